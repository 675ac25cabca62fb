//go:build e2e && linux

package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/seal"
)

// keyed returns the plans of agents on hosts of their own: each has its copy of the ring.
func keyed(t *testing.T, size int) []plan {
	t.Helper()
	dir := t.TempDir()
	succeed(t, "init", "--dir", filepath.Join(dir, "0"))
	ring, err := os.ReadFile(filepath.Join(dir, "0", seal.RingFile))
	must(t, err)
	plans := make([]plan, size)
	for i := range plans {
		own := filepath.Join(dir, fmt.Sprint(i))
		if i > 0 {
			must(t, os.Mkdir(own, 0o700), os.WriteFile(filepath.Join(own, seal.RingFile), ring, 0o600))
		}
		plans[i] = plan{name: fmt.Sprintf("n%d", i), ring: own, data: filepath.Join(own, "data"), more: []string{"--dns", "off"}}
	}
	return plans
}

// step runs a command of hearsay keys at an agent.
func (a *agent) step(t *testing.T, args ...string) (s api.RingStep) {
	t.Helper()
	text := succeed(t, append(append([]string{"keys"}, args...), "--json", "--http", a.web)...)
	must(t, json.Unmarshal([]byte(text), &s))
	return s
}

// A key has leaked while one of four hosts is down. The others replace it. The host that was
// down reports the missing key, and rejoins after one command. No fact is lost.
func TestALeakedKeyIsReplacedWhileAHostIsDown(t *testing.T) {
	t.Parallel()
	plans := keyed(t, 4)
	plans[3].bind, plans[3].web = ports.Addr(t), ports.Addr(t)
	agents := []*agent{plans[0].run(t)}
	for i := 1; i < len(plans); i++ {
		plans[i].seeds = []string{agents[0].gossip}
		agents = append(agents, plans[i].run(t))
	}
	seesAlive := func(a *agent, want int) {
		t.Helper()
		await(t, patience, fmt.Sprintf("%s sees %d alive", a.plan.name, want), func() error {
			n := 0
			for _, m := range a.members(t) {
				if m.State == "alive" {
					n++
				}
			}
			if n != want {
				return fmt.Errorf("it sees %d", n)
			}
			return nil
		})
	}
	for _, a := range agents {
		seesAlive(a, 4)
	}
	succeed(t, "kv", "put", "k", "v", "--copies", "all", "--http", agents[3].web)
	keys, err := ask(agents[0].RingKeys)
	must(t, err)
	old := keys[0].ID
	// This saves its members at once. It takes a key only from one that it remembers.
	succeed(t, "meta", "set", "rack", "7", "--http", agents[3].web)
	agents[3].Kill()
	seesAlive(agents[0], 3)

	fresh := agents[0].step(t, "install")
	if len(fresh.Confirmed) != 3 || len(fresh.Missing) != 1 || fresh.Missing[0].Member != "n3" {
		t.Fatalf("install: %+v", fresh)
	}
	for _, args := range [][]string{{"use", fresh.ID}, {"remove", old}} {
		refused := append(append([]string{"keys"}, args...), "--http", agents[1].web)
		if code, _, stderr := command(t, refused...); code != 1 || !strings.Contains(stderr, "n3 (dead)") && args[0] == "use" {
			t.Fatalf("keys %v: %d %s", args, code, stderr)
		}
	}
	agents[1].step(t, "use", fresh.ID, "--without", "n3")
	agents[2].step(t, "remove", old, "--without", "n3")

	agents[3] = plans[3].run(t)
	await(t, patience, "n3 says what it lacks", func() error {
		if s, err := ask(agents[3].RingStatus); err != nil || s.Lacks != fresh.ID {
			return fmt.Errorf("it lacks %q, %w", s.Lacks, err)
		}
		return nil
	})
	agents[0].step(t, "install", "--to", "n3")
	seesAlive(agents[3], 4)
	if text := succeed(t, "kv", "get", "k", "--http", agents[3].web); strings.TrimSpace(text) != "v" {
		t.Errorf("k = %q", text)
	}
	for _, a := range agents {
		await(t, patience, a.plan.name+" has the new key alone", func() error {
			keys, err := ask(a.RingKeys)
			if err != nil || len(keys) != 1 || keys[0].ID != fresh.ID {
				return fmt.Errorf("%+v, %w", keys, err)
			}
			return nil
		})
		text, err := os.ReadFile(filepath.Join(a.plan.ring, seal.RingFile))
		must(t, err)
		if !strings.Contains(string(text), "primary "+fresh.ID) || strings.Contains(string(text), old) {
			t.Errorf("ring.key of %s does not match the keys in use", a.plan.name)
		}
	}
}

// A secret that a platform mounts is read-only. The agent then keeps a new key in the data
// directory for the next start. Without a data directory it refuses new keys.
func TestKeysBesideAMountedSecret(t *testing.T) {
	t.Parallel()
	netlab.Require(t) // for the right to mount
	plans := keyed(t, 2)
	must(t, os.Mkdir(plans[0].ring+"-data", 0o700))
	plans[0].data, plans[1].data = plans[0].ring+"-data", ""
	for _, p := range plans {
		mountReadOnly(t, p.ring)
	}
	a := plans[0].run(t)
	plans[1].seeds = []string{a.gossip}
	b := plans[1].run(t)
	await(t, patience, "both are members", func() error {
		if n := len(a.members(t)); n != 2 {
			return fmt.Errorf("%d are", n)
		}
		return nil
	})
	if code, _, stderr := command(t, "keys", "install", "--http", b.web); code != 1 || !strings.Contains(stderr, "set --data") {
		t.Errorf("install without a data directory: %d %s", code, stderr)
	}
	code, stdout, _ := command(t, "keys", "install", "--json", "--http", a.web)
	var fresh api.RingStep
	if err := json.Unmarshal([]byte(stdout), &fresh); err != nil || code != 1 {
		t.Fatalf("install with a member that cannot save the key: %d %s", code, stdout)
	}
	if len(fresh.Missing) != 1 || !strings.Contains(fresh.Missing[0].Reason, "cannot write") {
		t.Errorf("install: %+v", fresh)
	}
	a.step(t, "use", fresh.ID, "--without", "n1")
	a.signal(t, 15)
	<-a.Ended()
	a = plans[0].run(t)
	keys, err := ask(a.RingKeys)
	if err != nil || !slices.ContainsFunc(keys, func(k api.RingKey) bool { return k.ID == fresh.ID && k.State == "primary" }) {
		t.Errorf("after a restart: %+v, %v", keys, err)
	}
}

// mountReadOnly mounts a directory over itself so that it cannot be written.
func mountReadOnly(t *testing.T, dir string) {
	t.Helper()
	must(t, unix.Mount(dir, dir, "", unix.MS_BIND, ""))
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	must(t, unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, ""))
}
