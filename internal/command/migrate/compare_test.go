package migrate

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
)

// inConsul has the keys of Patroni, of Vault and of an application that has no lock.
var inConsul = []consulPair{
	{KVPair: api.KVPair{Key: "jobs/.lock", LockIndex: 3}}, // nobody holds it
	{KVPair: api.KVPair{Key: "jobs/config", Value: []byte("new")}},
	{KVPair: api.KVPair{Key: "service/pg/leader"}, Session: "s"},
	{KVPair: api.KVPair{Key: "service/pg/members/b"}, Session: "t"},
	{KVPair: api.KVPair{Key: "service/pg/status", Value: []byte("new")}},
	{KVPair: api.KVPair{Key: "vault/core/lock"}, Session: "u"},
	{KVPair: api.KVPair{Key: "vault/logical/secret"}},
}

func TestAHeldLockExcusesNoDifference(t *testing.T) {
	ours := []api.KVPair{{Key: "jobs/.lock"}, {Key: "jobs/config"}, {Key: "service/pg/leader"}, {Key: "service/pg/status"}, {Key: "vault/core/lock"}}
	var c Comparison
	c.comparePairs(inConsul, ours, nil)
	want := []string{
		"key jobs/config: another value or other flags",
		"key service/pg/members/b: only in Consul",
		"key service/pg/status: another value or other flags",
		"key vault/logical/secret: only in Consul",
	}
	if c.Keys != 3 || !slices.Equal(c.Differences, want) || !slices.Equal(c.Busy, locks.Prefixes{"service/pg/", "vault/"}) {
		t.Errorf("got %+v", c)
	}
}

func TestALockAtTheTopLevelMakesNoOtherKeyBusy(t *testing.T) {
	theirs := []consulPair{{KVPair: api.KVPair{Key: "leader"}, Session: "s"}, {KVPair: api.KVPair{Key: "leaderboard"}}}
	var c Comparison
	c.comparePairs(theirs, []api.KVPair{{Key: "leader"}}, nil)
	if !slices.Equal(c.Differences, []string{"key leaderboard: only in Consul"}) || len(c.Busy) > 0 {
		t.Errorf("got %+v", c)
	}
}

func TestSkippedKeysAreNeitherDifferentNorExtra(t *testing.T) {
	ours := []api.KVPair{{Key: "jobs/.lock"}, {Key: "new"}, {Key: "service/pg/members/a"}, {Key: "vault/core/lock"}, {Key: "vault/logical/secret"}}
	var c Comparison
	c.comparePairs(inConsul, ours, locks.Prefixes{"service/pg/"})
	if want := []string{"key jobs/config: only in Consul"}; !slices.Equal(c.Differences, want) || !slices.Equal(c.Extra, []string{"new"}) {
		t.Errorf("got %+v", c)
	}
	if c.Keys != 3 || c.Skipped != 3 || len(c.Busy) > 0 {
		t.Errorf("got %+v", c)
	}
}
