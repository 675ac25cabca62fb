package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func awaitSight(t *testing.T, a *Agent, holds func(*problem.Sight) bool) {
	t.Helper()
	succeed(t, launch.Await(t.Context(), patience, 20*time.Millisecond, func() error {
		if s := a.sight(); !holds(s) {
			return fmt.Errorf("the agent observes %+v", s)
		}
		return nil
	}))
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestFaultyRecordsAreObservedUntilTheyAreDeleted(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.ACL = ACLLog
	a := start(t, cfg)
	const query = `{"Name": "web", "Service": {"Service": "web"}}`
	faulty := []struct {
		kind       records.Kind
		key, value string
	}{
		{records.ACL, acl.PolicyKey + "1", "{"},
		{records.Externals, "x/node", `{"address":"`},
		{records.Queries, "1", "{"},
		{records.Queries, "2", query},
		{records.Queries, "3", query},
	}
	for _, r := range faulty {
		_, err := r.kind.Facts(a.node).Put(t.Context(), r.key, r.value)
		succeed(t, err)
	}
	awaitSight(t, a, func(s *problem.Sight) bool {
		return len(s.Records.Unreadable) == 3 && len(s.Records.QueryConflicts) == 1
	})
	for _, r := range faulty {
		_, err := r.kind.Facts(a.node).Delete(t.Context(), r.key)
		succeed(t, err)
	}
	awaitSight(t, a, func(s *problem.Sight) bool { return len(s.Records.Unreadable)+len(s.Records.QueryConflicts) == 0 })
}

func TestTheFaultsOfAReloadAreObservedUntilTheyAreCorrected(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	t.Parallel()
	cfg := config("a", secret(t))
	cfg.TokenFile = filepath.Join(t.TempDir(), "token")
	token := []byte("11111111-2222-3333-4444-555555555555")
	succeed(t, os.WriteFile(cfg.TokenFile, token, 0o600))
	a := start(t, cfg)
	succeed(t, os.Remove(cfg.TokenFile))
	if a.Reload(Reload{TokenFile: cfg.TokenFile, Seeds: []string{ports.Addr(t)}}) == nil {
		t.Fatal("the reload has succeeded")
	}
	awaitSight(t, a, func(s *problem.Sight) bool { return s.StartFailure != "" && s.SeedProblem != "" })
	succeed(t, os.WriteFile(cfg.TokenFile, token, 0o600))
	succeed(t, a.Reload(Reload{TokenFile: cfg.TokenFile}))
	awaitSight(t, a, func(s *problem.Sight) bool { return s.StartFailure == "" && s.SeedProblem == "" })
}

func TestAMemberWithAnotherDatacenterNameIsObservedWhileItRuns(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	t.Parallel()
	cfg := config("a", secret(t))
	cfg.Datacenter = "eu"
	a := start(t, cfg)
	cfg.Name, cfg.Datacenter, cfg.Seeds = "b", "us", []string{gossipOf(a)}
	b := start(t, cfg)
	awaitSight(t, a, func(s *problem.Sight) bool { return fmt.Sprint(s.Federation.Misnamed) == `[b ("us")]` })
	stop(t, b)
	awaitSight(t, a, func(s *problem.Sight) bool { return len(s.Federation.Misnamed) == 0 })
}

func TestASeedThatIsTheAgentItselfIsNoFault(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a := start(t, config("a", secret(t)))
	if _, err := a.node.Join(t.Context(), gossipOf(a)); !isOnlySelf(err) {
		t.Errorf("the agent's own address counts as a fault: %v", err)
	}
	if _, err := a.node.Join(t.Context(), gossipOf(a), ports.Addr(t)); isOnlySelf(err) {
		t.Errorf("the agent's own address hides a seed that is down: %v", err)
	}
}
