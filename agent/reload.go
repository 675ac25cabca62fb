package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// Reload is what may change while an agent runs.
type Reload struct {
	// Seeds: the agent joins new ones at once, and uses all of them at the next start.
	Seeds []string
	// TokenFile is read again; empty: writes need no token any more.
	TokenFile string
	// ACLDefaultTokenFile is read again; empty: the anonymous token applies.
	ACLDefaultTokenFile string
}

// reloadJoin bounds the join of new seeds.
const reloadJoin = 10 * time.Second

// Reload applies new settings, and reads the definitions of services, the files for TLS and the file
// of the ring again. If one of these fails, it stays as it was.
func (a *Agent) Reload(r Reload) error {
	defer a.watches.files.Begin("a reload of the settings")()
	var errs []error
	if err := a.reloadToken(r.TokenFile); err != nil {
		errs = append(errs, err)
	}
	errs = append(errs, a.certs.reload(), a.loadDefaultToken(r.ACLDefaultTokenFile), a.audit.Reopen())
	if a.keys != nil {
		a.keys.Look()
	}
	if err := a.files.load(); err != nil {
		errs = append(errs, fmt.Errorf("%w: %w", ErrConfig, err))
	}
	fresh := slices.DeleteFunc(slices.Clone(r.Seeds), func(s string) bool { return slices.Contains(a.cfg.Seeds, s) })
	if err := (hearsay.Config{Name: a.cfg.Name, Insecure: true, Seeds: fresh}).Validate(); err != nil {
		errs = append(errs, fmt.Errorf("%w: %w", ErrConfig, err))
		return errors.Join(errs...)
	}
	a.seeds.Store(new(slices.Clone(r.Seeds)))
	if len(fresh) > 0 {
		a.running.Go(func() { a.joinFresh(fresh) })
	}
	return errors.Join(errs...)
}

// onReload returns [Config.OnReload] for requests, which must get an answer also if a file hangs.
func (a *Agent) onReload() func() error {
	if a.cfg.OnReload == nil {
		return nil
	}
	return func() error { return a.watches.files.Do("a reload of the settings", a.cfg.OnReload) }
}

func (a *Agent) reloadToken(file string) error {
	if file == "" {
		if a.cfg.RequireToken {
			return fmt.Errorf("%w: require-token needs a token-file", ErrConfig)
		}
		a.http.SetToken("")
		return nil
	}
	token, err := LoadToken(file)
	if err != nil {
		return err
	}
	a.http.SetToken(token)
	return nil
}

func (a *Agent) joinFresh(seeds []string) {
	ctx, cancel := context.WithTimeout(a.ctx, reloadJoin)
	defer cancel()
	contacts, err := a.node.Join(ctx, seeds...)
	if err != nil {
		a.cfg.Logger.Warn("new seeds do not answer", "seeds", seeds, "err", err)
		return
	}
	a.cfg.Logger.Info("new seeds joined", "contacts", contacts)
}
