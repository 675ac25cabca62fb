package host

import (
	"errors"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

func TestChangeReachesExactlyTheSubscriptionsOfItsPrefixes(t *testing.T) {
	var all subscriptions
	all.backlogMax.Store(backlogMin)
	all.noteService(message.Reset{Service: message.Served})
	prefixes := []string{"", "a", "ab", "ab", "ac", "abc", "abcd", "b"}
	for id, prefix := range prefixes {
		all.add(uint64(id), prefix, 1)
		all.next(all.byID[uint64(id)])
	}
	all.remove(all.byID[1])
	all.remove(all.byID[2])
	all.noteChange("abc", 0)
	var reached []string
	for _, id := range slices.Sorted(maps.Keys(all.byID)) {
		if len(all.next(all.byID[id]).keys) > 0 {
			reached = append(reached, prefixes[id])
		}
	}
	if !slices.Equal(reached, []string{"", "ab", "abc"}) || !slices.Equal(all.lengths, []int{0, 1, 2, 3, 4}) {
		t.Errorf("the change has reached %q, and the lengths are %v", reached, all.lengths)
	}
}

func TestSubscriptionThatExceedsItsShareIsReset(t *testing.T) {
	var all subscriptions
	all.backlogMax.Store(4 * changedKeyBytes)
	all.noteService(message.Reset{Service: message.Served})
	all.add(1, "busy", 1)
	all.add(2, "calm", 1)
	busy, calm := all.byID[1], all.byID[2]
	all.next(busy)
	all.next(calm)
	for _, key := range []string{"busy1", "busy2", "busy3", "calm1", "busy4", "busy5"} {
		all.noteChange(key, 0)
	}
	if n := all.next(busy); len(n.resets) != 1 || len(n.keys) != 0 {
		t.Errorf("the busy subscription has %+v", n)
	}
	if n := all.next(calm); len(n.resets) != 0 || len(n.keys) != 1 {
		t.Errorf("the calm subscription has %+v", n)
	}
	all.noteReported(calm, 1)
	if backlog := all.backlog.Load(); backlog != 0 {
		t.Errorf("%d bytes are left", backlog)
	}
}

// A subscriber would otherwise miss the changes in a response that was lost, or that went to the duplicate of a request.
func TestPollOutOfTurnIsRefused(t *testing.T) {
	withHosts(t, 1, func(t *testing.T, hosts []*Host) {
		var got []message.Status
		for _, number := range []uint64{1, 0, 0, 1, 3} {
			q := &message.Request{Op: message.Changes, Session: 7, Seq: number, Token: uint64(message.PollNow)}
			hosts[0].Serve(q, func(r message.Response) { got = append(got, r.Status) })
			synctest.Wait()
		}
		if want := []message.Status{message.Conflict, message.OK, message.Conflict, message.OK, message.Conflict}; !slices.Equal(got, want) {
			t.Errorf("the polls get %v, want %v", got, want)
		}
	})
}

func TestOnlyTheWatchOfOwnKeysWorksBesideAnOlderOwner(t *testing.T) {
	withHosts(t, 2, func(t *testing.T, hosts []*Host) {
		older, other := hosts[0], hosts[1]
		if len(older.view.Load().owns) == 0 {
			older, other = other, older
		}
		older.roster.Amend(func(self *place.Status) bool {
			self.Protocol = 1
			return true
		})
		older.roster.Publish()
		synctest.Sleep(5 * time.Second)
		for isOwn, want := range map[bool]error{false: hearsay.ErrTooOld, true: nil} {
			other.Calls.WatchAll(t.Context(), call.Scope{IsOwn: isOwn}, func(_ call.ChangeKind, _ message.Entry, err error) bool {
				if !errors.Is(err, want) {
					t.Errorf("the watch yields %v, want %v", err, want)
				}
				return false
			})
		}
	})
}

func TestSubscriptionOfAnotherPrefixCostsAWriteNoAllocation(t *testing.T) {
	s := &shard{host: new(Host), server: new(server)}
	s.host.subscriptions.add(1, "other", 1)
	item := replica.ItemOf("some key", "")
	if n := testing.AllocsPerRun(100, func() { s.Proposed(item) }); n > 0 {
		t.Errorf("a change takes %v allocations", n)
	}
}
