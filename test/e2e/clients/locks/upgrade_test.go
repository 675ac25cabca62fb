//go:build e2e && linux

package locks

import (
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// sessionKinds are the bodies of a session with a TTL, a session that its agent renews, and an endless session.
var sessionKinds = []string{`{"TTL":"1h"}`, `{}`, `{"Checks":[]}`}

// mixed is a cluster whose agents change their release.
type mixed struct {
	*cluster
	rival   string
	holders map[string]string // the sessions by key
}

func TestAgentsShareEtcdWithTheLastRelease(t *testing.T) {
	t.Parallel()
	c := &mixed{cluster: startCluster(t, "locks/"), holders: make(map[string]string)}
	source, old := t.TempDir(), filepath.Join(t.TempDir(), "hearsay")
	run(t, "../../../../tools/release", source)
	run(t, "env", "GOWORK=off", "go", "-C", source, "build", "-trimpath", "-o", old, "./cmd/hearsay") // the workspace has only this checkout
	staysOld, staysNew, moves := c.agents[0], c.agents[1], c.agents[2]
	c.restart(staysOld, old)
	c.restart(moves, old)
	c.rival = c.session(staysNew, `{"TTL":"1h"}`)

	// One agent is upgraded, and then rolled back. Each step lasts longer than a session that no agent renews.
	destroyers := make(map[string]*server)
	for _, next := range []*server{staysNew, staysOld} {
		for _, body := range sessionKinds {
			session := c.session(moves, body)
			c.holders["locks/"+session], destroyers[session] = session, next
			c.want(moves, "kv/locks/"+session+"?acquire="+session, true)
		}
		c.restart(moves, next.command[0])
		for over := time.Now().Add(35 * time.Second); time.Now().Before(over); sleep.For(t.Context(), time.Second) {
			c.checkHolders()
		}
	}
	for _, a := range c.agents {
		for _, session := range c.holders {
			must(t, a.call(t.Context(), "PUT", agentURL+"session/renew/"+session, "", new(any)))
		}
	}

	// Each release frees the lock of a holder that has died at the other release.
	for _, a := range []*server{staysOld, staysNew} {
		c.want(a, fmt.Sprintf("kv/locks/dead%d?acquire=%s", a.number, c.session(a, `{"TTL":"10s","LockDelay":"2s"}`)), true)
	}
	c.awaitLock(staysOld, fmt.Sprint("locks/dead", staysNew.number))
	c.awaitLock(staysNew, fmt.Sprint("locks/dead", staysOld.number))

	// Each release can destroy the sessions of the other release, which starts their lock delay.
	for key, session := range c.holders {
		c.want(destroyers[session], "session/destroy/"+session, true)
		for _, a := range c.agents {
			c.want(a, "kv/"+key+"?acquire="+c.rival, false)
		}
	}

	// A session that both releases have renewed is protected from a returning leader.
	session := c.session(staysOld, `{"TTL":"20s"}`)
	c.want(staysOld, "kv/locks/revoked?acquire="+session, true)
	must(t, staysNew.call(t.Context(), "PUT", agentURL+"session/renew/"+session, "", new(any)))
	c.revokeLeases(c.leader())
	c.want(staysNew, "kv/locks/revoked?acquire="+c.rival, false)
	c.want(staysOld, "kv/locks/revoked?acquire="+c.rival, false)
	c.awaitLock(staysOld, "locks/revoked")
}

func (c *mixed) restart(a *server, program string) {
	a.command[0] = program
	c.kill(a)()
	await(c.t, "a restart", func() error { return a.call(c.t.Context(), "GET", agentURL+"session/list", "", new(any)) })
}

func (c *mixed) session(a *server, body string) string {
	var session struct{ ID string }
	must(c.t, a.call(c.t.Context(), "PUT", agentURL+"session/create", body, &session))
	return session.ID
}

// want sends a PUT request, and compares its result.
func (c *mixed) want(a *server, path string, want bool) {
	c.t.Helper()
	var got bool
	must(c.t, a.call(c.t.Context(), "PUT", agentURL+path, "", &got))
	if got != want {
		c.t.Fatalf("%s at a%d: got %v, want %v", path, a.number-size, got, want)
	}
}

// checkHolders checks that every agent shows each holder, and refuses the rival.
func (c *mixed) checkHolders() {
	c.t.Helper()
	for _, a := range c.agents {
		for key, session := range c.holders {
			c.want(a, "kv/"+key+"?acquire="+c.rival, false)
			var pairs [1]struct{ Session string }
			must(c.t, a.call(c.t.Context(), "GET", agentURL+"kv/"+key, "", &pairs))
			if pairs[0].Session != session {
				c.t.Fatalf("%s has lost its holder at a%d", key, a.number-size)
			}
		}
	}
}

func (c *mixed) awaitLock(a *server, key string) {
	c.t.Helper()
	await(c.t, key, func() error {
		var acquired bool
		if err := a.call(c.t.Context(), "PUT", agentURL+"kv/"+key+"?acquire="+c.rival, "", &acquired); err != nil || acquired {
			return err
		}
		return errors.New("the lock is not free")
	})
}
