package httpapi

import (
	"bufio"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestARedactorReplacesWholeNames(t *testing.T) {
	x := redactor{"db-1": "1a", "vault.eu": "2b"}
	for text, want := range map[string]string{
		"missing: db-1, db-10, my-db-1 and vault.eu.": "missing: 1a, db-10, my-db-1 and 2b.",
		`dial db-1.internal:7946 ("db-1")`:            `dial 1a.internal:7946 ("1a")`,
		"missing: db-1, vau…":                         "missing: 1a, …",
		"missing: web…":                               "missing: web…",
	} {
		if got := x.text(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// accused is a node that has the member "vault", and names it wherever it can.
type accused struct{ Node }

var vault = hearsay.Member{ID: member.NodeID{0xab, 0xcd, 0xef}, Name: "vault", State: member.Alive}

func (n accused) Members() []hearsay.Member {
	return append(n.Node.Members(), vault, hearsay.Member{ID: member.NodeID{0xab, 0xcd}, Name: "other"})
}

func (n accused) LookupID(id member.NodeID) (hearsay.Member, bool) {
	if id == vault.ID {
		return vault, true
	}
	return n.Node.LookupID(id)
}

func (n accused) Explain(string) (hearsay.Explanation, error) {
	return hearsay.Explanation{Member: n.Self(), Steps: []hearsay.Step{{By: vault.ID, ByName: "vault", Text: "is suspected by vault"}}}, nil
}

func (accused) Lag() hearsay.Lag {
	return hearsay.Lag{Members: []hearsay.MemberLag{{ID: vault.ID, Name: "vault", Apart: 1e15}}}
}

// waiting is an agent that waits for "vault", and for a member of its last run.
type waiting struct{ Agent }

func (waiting) Describe() api.Info {
	return api.Info{Unmet: []string{"vault-old"}, Links: []api.Link{{Gateway: "vault", Problem: "vault is silent"}}}
}

func (waiting) Ready() error { return fmt.Errorf("%w: waiting for vault", hearsay.ErrAlone) }

func TestDiagnosticsNameOnlyTheNodesThatATokenMayRead(t *testing.T) {
	a := ruledAgent(t, "n1", tokens.Enforce, func(c *Config) {
		c.Node, c.Agent = accused{c.Node}, waiting{c.Agent}
		c.Problems = func(bool) []api.AgentProblem {
			return []api.AgentProblem{
				{Node: "n1", Cause: "missing: vault, vault-old"},
				{Node: "vault", Cause: "the disk is full"},
				{Node: "n1", Code: api.ProblemKeyLeaked, Cause: "a key has reached a node that was expelled: vault-forgotten"},
			}
		}
		c.Metrics = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintln(w, `hearsay_member_problem{code="members-dead",member="vault"} 1`)
		})
	})
	limited := a.holderOf(`agent_prefix "" { policy = "read" } node_prefix "" { policy = "read" } node_prefix "vault" { policy = "deny" }`)
	firstLines := func(secret, path string) string {
		resp := a.open(secret, "GET", path, "")
		defer resp.Body.Close()
		var text string
		for lines := bufio.NewScanner(resp.Body); !strings.Contains(text, "data: ") && lines.Scan(); {
			text += lines.Text()
		}
		return text
	}
	const v1 = api.Prefix
	for _, path := range []string{
		v1 + "self", v1 + "problems", v1 + "problems?all", v1 + "live", v1 + "lag", v1 + "explain/n1", v1 + "members/" + vault.ID.String(), v1 + "members/abcd",
		"/healthz", "/readyz", "/metrics", "/v1/agent/metrics?format=prometheus",
	} {
		if text := firstLines(master, path); !strings.Contains(text, "vault") {
			t.Errorf("%s hides a name from the management token: %s", path, text)
		}
		if text := firstLines(limited.secret, path); strings.Contains(text, "vault") || !strings.Contains(text, vault.ID.Short()) {
			t.Errorf("%s should have the ID in the place of the name: %s", path, text)
		}
	}
	a.check([]step{{"", "GET", "/healthz", "", 200, "!vault"}, {"unknown", "GET", "/readyz", "", 503, "!vault"}})
}
