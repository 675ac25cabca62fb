//go:build e2e && linux

package e2e

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
)

// An operator installs this release on one host of a cluster that runs the release before the last.
func TestAnAgentThatSkipsAReleaseSaysWhichOneItNeeds(t *testing.T) {
	all, plans := releases.All(t), keyed(t, 2)
	tooOld := buildRelease(t, all[len(all)-2])
	for i := range plans {
		plans[i].program, plans[i].bind = tooOld, ports.Addr(t)
	}
	agents := cluster(t, plans)
	must(t, agents[0].Put(t.Context(), "k", []byte("outdated"), client.Terms{Copies: -1}))
	agents[1].signal(t, syscall.SIGTERM)
	agents[1].exit(t, patience)
	must(t, agents[0].Put(t.Context(), "k", []byte("current"), client.Terms{}))

	p := agents[1].plan
	p.program = binary
	skipped := p.run(t)
	await(t, patience, "the agent names the release", func() error {
		info, err := ask(skipped.Info)
		if err == nil && (info.Ready || len(info.Problems) != 1 || info.Problems[0].Code != api.ProblemReleaseSkipped) {
			err = fmt.Errorf("ready is %t, and the problems are %+v", info.Ready, info.Problems)
		}
		return err
	})
	for _, args := range [][]string{{"info"}, {"doctor"}, {"kv", "get", "k"}, {"kv", "put", "k", "unseen"}} {
		code, stdout, stderr := command(t, append(args, "--http", skipped.web)...)
		text := stdout + stderr
		if !strings.Contains(text, "this host needs 0.12 first") || (code == exitDone && args[0] != "info") {
			t.Errorf("%v: exit code %d, and no advice in:\n%s", args, code, text)
		}
		for _, misleading := range []string{"bootstrap", "force-leave", "hearsay join", "outdated"} {
			if strings.Contains(text, misleading) {
				t.Errorf("%v says %q:\n%s", args, misleading, text)
			}
		}
	}

	// The advice works.
	skipped.signal(t, syscall.SIGTERM)
	skipped.exit(t, patience)
	p.program = lastRelease(t)
	back := p.run(t)
	await(t, patience, "the agent catches up", func() error {
		pair, err := ask(func(ctx context.Context) (api.KVPair, error) { return back.Pair(ctx, "k") })
		if err == nil && string(pair.Value) != "current" {
			err = fmt.Errorf("the value is %q", pair.Value)
		}
		return err
	})
}
