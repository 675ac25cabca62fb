//go:build e2e && large && linux

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// serfAgent is an agent of Serf that runs on compat/memberlist, or on memberlist.
type serfAgent struct {
	name   string
	binary string
	host   *netlab.Host
	events string // the file that it writes events to
	*process
}

// conflictVote is longer than Serf's vote on which node keeps a name.
const conflictVote = 8 * time.Second

// nameHold is longer than memberlist keeps a dead member's name from other addresses. An agent that
// comes sooner loses the vote, and quits.
const nameHold = 40 * time.Second

// TestSerfAgents needs the tag large, since it builds Serf twice, and takes three minutes.
func TestSerfAgents(t *testing.T) {
	netlab.Require(t)
	for _, library := range libraries {
		t.Run(library.name, func(t *testing.T) {
			playSerf(t, embedder(t, library.flags, "github.com/hashicorp/serf@v0.11.0", "github.com/hashicorp/serf/cmd/serf"))
		})
	}
}

// playSerf takes three agents through tags, events, a query, a cut, a move and a leave.
func playSerf(t *testing.T, binary string) {
	t.Helper()
	lab, err := netlab.New(t, 4)
	if err != nil {
		t.Fatal(err)
	}
	launch := func(name string, host *netlab.Host) *serfAgent {
		a := &serfAgent{name: name, binary: binary, host: host, events: filepath.Join(t.TempDir(), "events")}
		a.process = spawnProgram(t, binary, a.host, nil, "agent", "-node="+a.name, "-bind="+a.host.Addr().String(),
			"-tag=role=web", "-event-handler=user:deploy=cat >>"+a.events, "-event-handler=query:load=echo load of "+a.name,
			"-retry-join="+lab.Host(0).Addr().String(), "-retry-interval=1s")
		return a
	}
	var agents []*serfAgent
	for i := range 3 {
		agents = append(agents, launch(fmt.Sprintf("s%d", i+1), lab.Host(i)))
	}
	first, last := agents[0], agents[2]
	sees := func(want string) func() error {
		return func() error {
			for _, a := range agents {
				if got, err := a.members(t); a.Running() && got != want {
					return fmt.Errorf("%s sees %q, want %q: %w", a.name, got, want, err)
				}
			}
			return nil
		}
	}
	await(t, patience, "all are members", sees("s1 alive web, s2 alive web, s3 alive web"))

	last.ask(t, "tags", "-set", "role=db")
	await(t, patience, "a tag changes everywhere", sees("s1 alive web, s2 alive web, s3 alive db"))

	first.ask(t, "event", "deploy", "version 2\n")
	await(t, patience, "all get an event", func() error {
		for _, a := range agents {
			if text, err := os.ReadFile(a.events); string(text) != "version 2\n" {
				return fmt.Errorf("%s got %q: %w", a.name, text, err)
			}
		}
		return nil
	})

	answers := last.ask(t, "query", "load")
	for _, a := range agents {
		if !strings.Contains(answers, "load of "+a.name) {
			t.Errorf("%s did not answer a query:\n%s", a.name, answers)
		}
	}

	if err := lab.CutBoth([]int{0, 1}, []int{2}); err != nil {
		t.Fatal(err)
	}
	await(t, 2*time.Minute, "a cut is noticed", func() error {
		got, err := first.members(t)
		if want := "s1 alive web, s2 alive web, s3 failed db"; got != want {
			return fmt.Errorf("%s sees %q, want %q: %w", first.name, got, want, err)
		}
		return nil
	})
	if err := lab.Heal(); err != nil {
		t.Fatal(err)
	}
	took := await(t, time.Minute, "the cut heals", sees("s1 alive web, s2 alive web, s3 alive db"))
	t.Logf("all agents list each other %v after the cut healed", took.Round(100*time.Millisecond))

	last.Kill()
	await(t, 2*time.Minute, "a crash is noticed", sees("s1 alive web, s2 alive web, s3 failed db"))
	<-time.After(nameHold)
	last = launch(last.name, lab.Host(3))
	agents[2] = last
	await(t, patience, "one is back at another address", func() error {
		if got, err := first.command(t, "members"); !strings.Contains(got, last.host.Addr().String()) {
			return fmt.Errorf("%s lists %s: %w", first.name, got, err)
		}
		return sees("s1 alive web, s2 alive web, s3 alive web")()
	})
	select {
	case <-last.Ended():
		t.Fatal("the agent saw a name conflict with its former process, and quit")
	case <-time.After(conflictVote):
	}

	last.ask(t, "leave")
	await(t, patience, "one leaves", func() error {
		got, err := first.members(t)
		if want := "s1 alive web, s2 alive web, s3 left web"; got != want {
			return fmt.Errorf("%s sees %q, want %q: %w", first.name, got, want, err)
		}
		return nil
	})
}

// command runs one of Serf's commands beside the agent.
func (a *serfAgent) command(t *testing.T, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	out, err := a.host.Command(ctx, a.binary, args...).CombinedOutput()
	return string(out), err
}

// ask is like command, but fails the test on an error.
func (a *serfAgent) ask(t *testing.T, args ...string) string {
	t.Helper()
	out, err := a.command(t, args...)
	if err != nil {
		t.Fatalf("serf %s at %s: %v\n%s", strings.Join(args, " "), a.name, err, out)
	}
	return out
}

// members returns the members that an agent lists, each with its status and role.
func (a *serfAgent) members(t *testing.T) (string, error) {
	t.Helper()
	out, err := a.command(t, "members", "-format=json")
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	var list struct {
		Members []struct {
			Name, Status string
			Tags         map[string]string
		}
	}
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		return "", err
	}
	var all []string
	for _, m := range list.Members {
		all = append(all, fmt.Sprintf("%s %s %s", m.Name, m.Status, m.Tags["role"]))
	}
	slices.Sort(all)
	return strings.Join(all, ", "), nil
}
