package migrate

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestTheKeysOfALockHolderAreNoDifference(t *testing.T) {
	theirs := []consulPair{
		{KVPair: api.KVPair{Key: "jobs/.lock", LockIndex: 3}}, // nobody holds it
		{KVPair: api.KVPair{Key: "jobs/config", Value: []byte("new")}},
		{KVPair: api.KVPair{Key: "leader"}, Session: "s"},
		{KVPair: api.KVPair{Key: "leaderboard"}},
		{KVPair: api.KVPair{Key: "service/pg/leader"}, Session: "s"},
		{KVPair: api.KVPair{Key: "service/pg/members/b"}},
		{KVPair: api.KVPair{Key: "service/pg/status", Value: []byte("new")}},
		{KVPair: api.KVPair{Key: "service/web/port"}},
	}
	ours := []api.KVPair{{Key: "jobs/.lock"}, {Key: "jobs/config"}, {Key: "service/pg/leader"}, {Key: "service/pg/status"}}
	var c Comparison
	c.comparePairs(theirs, ours)
	differences := []string{"key jobs/config: another value or other flags", "key leaderboard: only in Consul", "key service/web/port: only in Consul"}
	outdated := []string{"leader", "service/pg/members/b", "service/pg/status"}
	if c.Keys != 2 || !slices.Equal(c.Differences, differences) || !slices.Equal(c.Outdated, outdated) {
		t.Errorf("got %+v", c)
	}
}

func TestAFolderThatWasNeverImportedDiffersDespiteALock(t *testing.T) {
	theirs := []consulPair{
		{KVPair: api.KVPair{Key: "vault/core/lock"}, Session: "s"},
		{KVPair: api.KVPair{Key: "vault/logical/secret"}},
	}
	for _, ours := range [][]api.KVPair{nil, {{Key: "app/a"}, {Key: "vault2/a"}}} {
		var c Comparison
		c.comparePairs(theirs, ours)
		if !slices.Equal(c.Differences, []string{"key vault/logical/secret: only in Consul"}) {
			t.Errorf("beside %d other keys: got %+v", len(ours), c)
		}
	}
}
