package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

// firstWithMaps is the first release that stores sharded maps. Its more.go says what they hold.
const firstWithMaps = "5c9f4f1"

// holdingCarts returns a configuration with the map of agents that the releases have stored.
func holdingCarts(cfg Config) Config {
	cfg.Maps = []string{"carts"}
	return cfg
}

// Each disk is read without the other, since a member would fetch from its peer what it has failed to read.
func TestMapsOfEveryReleaseAreWholeOnEachDisk(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, release := range releases.Since(t, firstWithMaps) {
		cfgA, cfgB := leftBy(t, release)
		for peer, cfg := range map[string]Config{"b": cfgA, "a": cfgB} {
			t.Run(release+"/"+cfg.Name, func(t *testing.T) {
				t.Parallel()
				a := start(t, holdingCarts(cfg))
				scores := openScores(t, a)
				eventually(t, func() error { return a.Node().Retire(t.Context(), peer) })
				checkCarts(t, clientOf(t, a))
				checkScores(t, scores)
			})
		}
	}
}

func TestMapsOfEveryReleaseServeWhenBothMembersAreBack(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, release := range releases.Since(t, firstWithMaps) {
		cfgA, cfgB := leftBy(t, release)
		a := start(t, holdingCarts(cfgA))
		cfgB.Seeds = []string{gossipOf(a)}
		b := start(t, holdingCarts(cfgB))
		atA, atB := openScores(t, a), openScores(t, b)
		checkCarts(t, clientOf(t, b))
		checkScores(t, atB)
		must(t, atA.Put(t.Context(), "player-0", 1))
		if got, _, err := atB.Get(t.Context(), "player-0"); err != nil || got != 1 { // Merge would keep the larger value
			t.Errorf("%s: a new write does not replace the stored value: %d, %v", release, got, err)
		}
	}
}

func TestMapBackupsOfEveryReleaseAreRestored(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, release := range releases.Since(t, firstWithMaps) {
		c := clientOf(t, start(t, holderConfig(t)))
		awaitCarts(t, c)
		backup, err := os.Open(filepath.Join("testdata", "release", release, "carts.gz"))
		must(t, err)
		must(t, c.Map("carts").Restore(t.Context(), backup), backup.Close())
		checkCarts(t, c)
	}
}

func TestMapRulesOfEveryReleaseStillGrant(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, release := range releases.Since(t, firstWithMaps) {
		a := start(t, enforcing(t, holderConfig(t)))
		operator, reader := holderOf(t, a, managementToken), holderOf(t, a, "66666666-6666-4666-8666-666666666666")
		restore(t, operator, release, client.RestoreOptions{})
		awaitCarts(t, operator)
		if _, err := reader.Map("carts").Get(t.Context(), "ann"); client.ReasonOf(err) != api.ReasonUnknownKey {
			t.Errorf("%s: the rule lets it read: %v", release, err)
		}
		if _, err := reader.Map("carts").Put(t.Context(), "ann", nil, client.MapTerms{}); err == nil {
			t.Errorf("%s: it may write", release)
		}
	}
}

func eventually(t *testing.T, try func() error) {
	t.Helper()
	must(t, launch.Await(t.Context(), patience, 10*time.Millisecond, try))
}

func awaitCarts(t *testing.T, c *client.Client) {
	t.Helper()
	eventually(t, func() error {
		status, err := c.MapStatus(t.Context(), "carts")
		if err == nil && !status.Settled {
			return fmt.Errorf("the map is not settled: %s", status.Summary)
		}
		return err
	})
}

// checkCarts checks the map of agents, which must also lack the deleted key and the expired one.
func checkCarts(t *testing.T, c *client.Client) {
	t.Helper()
	awaitCarts(t, c)
	got := make(map[string]string)
	for e, err := range c.Map("carts").All(t.Context(), "") {
		must(t, err)
		got[string(e.Key)] = string(e.Value)
		if !e.Expires.IsZero() {
			got[string(e.Key)] += fmt.Sprintf(" until the %d00s", e.Expires.Year()/100)
		}
	}
	want := map[string]string{"overwritten": "second", "bytes": "\x00\xff\n", "empty": "", "lasting": "tea until the 2100s"}
	if !maps.Equal(got, want) {
		t.Errorf("the carts are %q, want %q", got, want)
	}
}

// openScores opens the map of programs at an agent's node.
func openScores(t *testing.T, a *Agent) *shard.Map[int] {
	t.Helper()
	scores, err := shard.Open(t.Context(), a.Node(), "scores", shard.Options[int]{Merge: func(x, y int) int { return max(x, y) }})
	must(t, err)
	return scores
}

// checkScores checks the map of programs, which must also lack the two deleted keys.
func checkScores(t *testing.T, scores *shard.Map[int]) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	must(t, scores.WaitSettled(ctx))
	want := make(map[string]int)
	for i := range 100 {
		want[fmt.Sprint("player-", i)] = i
	}
	for i := range 50 {
		want[fmt.Sprint("player-", i)] += 1000
	}
	var got map[string]int
	eventually(t, func() error { // a settled member may not yet know that its peer is back or retired
		got = make(map[string]int)
		for e, err := range scores.All(ctx, "") {
			if errors.Is(err, shard.ErrUnavailable) {
				return err
			}
			must(t, err)
			got[e.Key] = e.Value
		}
		return nil
	})
	if !maps.Equal(got, want) {
		t.Errorf("the scores are %v, want %v", got, want)
	}
}
