//go:build unix

package main

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// These tests install hearsay as a newcomer does who reads nothing but what the program prints.

// newHost is a directory, and the variables that stand in for the name and the default ports of a host.
type newHost struct {
	*testing.T
	dir, gossip, variables string
}

func hostNamed(t *testing.T, name string) newHost {
	h := newHost{T: t, dir: t.TempDir(), gossip: ports.Addr(t)}
	h.variables = fmt.Sprintf("export HEARSAY_NAME=%s HEARSAY_BIND=%s HEARSAY_HTTP=%s HEARSAY_DNS=off; ", name, h.gossip, ports.Addr(t))
	return h
}

func (h newHost) fails(line string) string {
	h.Helper()
	out, err := inShell(h.T, h.dir, h.variables+line)
	if err == nil {
		h.Fatalf("%s succeeds: %s", line, out)
	}
	return out
}

// startAgent runs a line that starts an agent, and waits until the agent is ready.
func (h newHost) startAgent(line string) {
	h.Helper()
	h.launchAgent(line)
	h.awaitReady()
}

func (h newHost) launchAgent(line string) {
	h.Helper()
	ctx, cancel := context.WithTimeout(h.Context(), scriptTime)
	defer cancel()
	cmd := exec.CommandContext(h.Context(), "sh", "-c", h.variables+"exec "+line)
	cmd.Dir = h.dir
	p, _, err := launch.Agent(ctx, cmd)
	if err != nil {
		h.Fatalf("%s: %v", line, err)
	}
	h.Cleanup(p.Kill)
}

func (h newHost) awaitReady() {
	h.Helper()
	succeeds(h.T, h.dir, h.variables+"hearsay info --ready --wait 50s")
}

func (h newHost) awaitMembers(count int) {
	h.Helper()
	if err := launch.Await(h.Context(), scriptTime, 100*time.Millisecond, func() error {
		if out := succeeds(h.T, h.dir, h.variables+"hearsay members"); strings.Count(out, "alive") != count {
			return fmt.Errorf("want %d members that are alive:\n%s", count, out)
		}
		return nil
	}); err != nil {
		h.Fatal(err)
	}
}

func TestTheAdviceOfACommandWithoutAnAgentStartsOne(t *testing.T) {
	testsize.Slow(t)
	h := hostNamed(t, "a")
	h.startAgent(lineAfter(t, h.fails("hearsay members"), "on this host, run "))
	h.awaitMembers(1)
}

func TestTheAdviceOfAFirstInstallationFormsOneCluster(t *testing.T) {
	testsize.Medium(t)
	first := hostNamed(t, "a")
	create, _, _ := strings.Cut(lineAfter(t, first.fails("hearsay agent"), "`"), "`")
	if same := lineAfter(t, first.fails("hearsay keygen"), "run "); same != create {
		t.Errorf("the agent advises %q, and keygen %q", create, same)
	}
	start := "hearsay agent " + lineAfter(t, succeeds(t, first.dir, strings.ReplaceAll(create, "DIR", "'the key'")), "hearsay agent ")
	second := hostNamed(t, "b")
	start = strings.NewReplacer("FIRST_HOST", first.gossip, "SECOND_HOST", second.gossip).Replace(start)
	first.launchAgent(start) // it waits for the second
	for _, h := range []newHost{second, hostNamed(t, "c")} {
		succeeds(t, first.dir, "cp -Rp 'the key' "+h.dir)
		h.startAgent(start)
	}
	first.awaitReady()
	first.awaitMembers(3)
	succeeds(t, first.dir, first.variables+"hearsay kv put k v --copies all") // it fails unless all agents have a disk
}
