package agent

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/audit"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/door"
)

// ACL says what an agent does with policies and tokens.
type ACL string

// The modes.
const (
	// ACLOff ignores them: there is one token, for writes.
	ACLOff ACL = tokens.Off
	// ACLLog refuses nothing that ACLOff allows, and accepts every valid token. What ACLEnforce would
	// refuse or hide goes to the audit log.
	ACLLog ACL = tokens.Log
	// ACLEnforce denies what no rule allows.
	ACLEnforce ACL = tokens.Enforce
)

// The values of [Config].AuditLog that name no file.
const (
	AuditToLog = "log"
	NoAudit    = "off"
)

// validateACL returns what is wrong with the settings for policies and tokens.
func (c *Config) validateACL() error {
	switch {
	case c.ACL != ACLOff && c.ACL != ACLLog && c.ACL != ACLEnforce:
		return fmt.Errorf("acl %q: want off, log or enforce", c.ACL)
	case c.ACL == ACLOff && c.ACLDefaultTokenFile != "":
		return errors.New("acl-default-token-file needs acl to be log or enforce")
	case c.ACL == ACLOff && c.ACLSecretsKeyFile != "":
		return errors.New("acl-secrets-key-file needs acl to be log or enforce")
	}
	return nil
}

// openAudit opens the audit log. Its lines go to the handler of the configuration and not to the
// agent's own logger, whose lines every client with agent:read may follow.
func (a *Agent) openAudit(to slog.Handler) (err error) {
	switch where := a.cfg.AuditLog; {
	case where == NoAudit, where == "" && a.cfg.ACL == ACLOff:
	case where == AuditToLog, where == "":
		a.audit = audit.To(to)
	default:
		a.audit, err = audit.Open(where)
	}
	return err
}

// startTokens begins to follow the policies and tokens of the cluster, unless rules are off.
func (a *Agent) startTokens(management string) error {
	if a.cfg.ACL == ACLOff {
		return nil
	}
	key, err := tokenIn(a.cfg.ACLSecretsKeyFile)
	if err != nil {
		return fmt.Errorf("acl-secrets-key-file: %w", err)
	}
	a.tokens = tokens.New(tokens.Config{
		Node: a.node, Mode: string(a.cfg.ACL), Loaded: a.nodeLoading, Save: surface{a}.SaveFacts, Logger: a.cfg.Logger,
		Datacenter: a.cfg.Datacenter, SecretsKey: key, TrustsDisk: a.trustsStoredTokens,
	})
	a.tokens.SetManagement(management)
	a.running.Go(func() { a.tokens.Run(a.ctx) })
	return a.loadDefaultToken(a.cfg.ACLDefaultTokenFile)
}

// loadDefaultToken reads the token for DNS and for requests without one; no file: the anonymous one.
func (a *Agent) loadDefaultToken(file string) error {
	if a.tokens == nil {
		return nil
	}
	secret, err := tokenIn(file)
	if err != nil {
		return err
	}
	a.tokens.SetDefault(secret)
	a.federation.SetDefaultToken(secret)
	return nil
}

// tokenFailure says why requests without a token are refused; empty if the default token is valid, or may still arrive.
func (a *Agent) tokenFailure() string {
	if a.cfg.ACL != ACLEnforce || a.tokens == nil {
		return ""
	}
	if _, err := a.tokens.Resolve(""); !errors.Is(err, acl.ErrNotFound) {
		return ""
	}
	return "the default token is unknown, revoked or expired, so DNS and requests without a token fail"
}

// nodeLoading returns why the node is not loaded; nil if it is. The catalog says the same only a moment later.
// An agent that is locked out does not count as loaded, since it hears of no revocation.
func (a *Agent) nodeLoading() (err error) {
	if err := a.lockedOut(); err != nil {
		return err
	}
	for err = range a.node.Loading(a.ctx) {
		break
	}
	return err
}

// trustsStoredTokens reports whether an agent that is not loaded may use the tokens on its disk. That holds only for the last agent
// of a cluster, while its seed names do not exist and it has met no member: it knows of nobody who could have revoked a token.
func (a *Agent) trustsStoredTokens(unloaded error) bool {
	wasLast := a.disk.opened != nil && a.disk.opened.ResumesAlone
	return wasLast && errors.Is(unloaded, door.ErrNoName) && len(a.node.Members()) == 1
}
