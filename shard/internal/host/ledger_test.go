package host

import (
	"cmp"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
	"github.com/hearsay-gossip/hearsay/shard/internal/store"
)

// idleHost returns a member with one shard, none of whose goroutines run.
func idleHost(t *testing.T, node *hearsay.Node) *Host {
	h := &Host{run: 1, ctx: t.Context(), node: node, log: slog.New(slog.DiscardHandler), cfg: Config{Name: "m", Shards: 1, MaxBytes: 1 << 20}}
	h.site = sharding.Site{ForgetAfter: time.Hour, IsRetired: func(member.NodeID, uint64) bool { return false }}
	h.ledger, h.doubts, h.roster = newLedger(h), newDoubts(h), roster.New(t.Context(), node, "m", 1, 3, &place.Status{})
	h.view.Store(viewOf(h.run))
	h.shards = []*shard{{host: h, copy: replica.New(), view: h.view.Load()}}
	return h
}

func withIdleHost(t *testing.T, nodes int, test func(*testing.T, *hearsaytest.Cluster, *Host)) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: nodes})
		test(t, c, idleHost(t, c.Node(0)))
	})
}

// see makes a member see some others, each with the given number as its run, its disk and its ID.
func (h *Host) see(numbers ...byte) *view {
	v := viewOf(h.run)
	v.Self.Phase, v.Peers, v.Statuses = place.Serving, map[uint64]*roster.Peer{}, map[uint64]place.Status{}
	for _, n := range numbers {
		v.Peers[uint64(n)], v.Statuses[uint64(n)] = nil, place.Status{ID: member.NodeID{n}, Disk: uint64(n), Phase: place.Serving}
	}
	h.view.Store(v)
	h.ledger.note(v.View)
	return v
}

// wantMarks checks the marks of the holders, in the order of their disks.
func (h *Host) wantMarks(t *testing.T, when string, want ...holders.Holder) {
	t.Helper()
	var got []holders.Holder
	for _, one := range h.ledger.holders() {
		got = append(got, holders.Holder{Disk: one.Disk, Alone: one.Alone, Behind: one.Behind, GivenUp: one.GivenUp, Unseen: one.Unseen})
	}
	slices.SortFunc(got, func(a, b holders.Holder) int { return int(a.Disk) - int(b.Disk) })
	if !slices.Equal(got, want) {
		t.Errorf("%s, the holders are %+v, want %+v", when, got, want)
	}
}

func TestTheLedgerMarksAHolderThatMayHaveWrittenAlone(t *testing.T) {
	withIdleHost(t, 1, func(t *testing.T, _ *hearsaytest.Cluster, h *Host) {
		type holder = holders.Holder
		h.see(2)
		h.wantMarks(t, "in a pair", holder{Disk: 2, Alone: true})
		three := h.see(2, 3)
		h.wantMarks(t, "while a third member copies", holder{Disk: 2, Alone: true}, holder{Disk: 3})
		h.ledger.goOn(three)
		h.wantMarks(t, "when that has its shards", holder{Disk: 2}, holder{Disk: 3})
		pair := h.see(3)
		h.ledger.goOn(three)
		h.wantMarks(t, "when one has just gone", holder{Disk: 2}, holder{Disk: 3})
		h.ledger.goOn(pair)
		h.wantMarks(t, "when the map has gone on without it", holder{Disk: 2, Behind: true}, holder{Disk: 3, Alone: true})
		if resting := h.ledger.resting(); len(resting) != 1 || !h.ledger.awaitsAny() {
			t.Errorf("after a stop, the member would keep the places of %v", resting)
		}
		three = h.see(2, 3)
		h.wantMarks(t, "when it is back", holder{Disk: 2}, holder{Disk: 3, Alone: true})
		three.isPair = true
		h.ledger.goOn(three)
		h.wantMarks(t, "while only two serve", holder{Disk: 2, Alone: true}, holder{Disk: 3, Alone: true})
	})
}

func TestAStoppingMemberMarksTheOnlyDiskThatGoesOn(t *testing.T) {
	for other, want := range map[*place.Status]bool{
		{Disk: 3, Phase: place.Serving}:                       false,
		{Disk: 3, Phase: place.Draining}:                      true,
		{Disk: 3, Phase: place.Serving, Health: place.Failed}: true,
		{Phase: place.Serving}:                                true,
	} {
		h := new(Host)
		h.ledger = newLedger(h)
		h.ledger.list = holders.List{{Disk: 2}, {Disk: 3}}
		h.ledger.noteStop(&view{View: &roster.View{Statuses: map[uint64]place.Status{2: {Disk: 2, Phase: place.Serving}, 3: *other}}}, false)
		h.wantMarks(t, "after the stop", holders.Holder{Disk: 2, Alone: want}, holders.Holder{Disk: 3})
	}
}

func TestFilesAreGivenUpWhenTheirMemberIsBackWithOthers(t *testing.T) {
	withIdleHost(t, 1, func(t *testing.T, _ *hearsaytest.Cluster, h *Host) {
		h.ledger.restore(holders.List{{Disk: 8, ID: member.NodeID{2}}, {Disk: 9, ID: member.NodeID{9}}}, 0)
		h.see(2)
		h.wantMarks(t, "after its return", holders.Holder{Disk: 2}, holders.Holder{Disk: 8, GivenUp: true, Unseen: true}, holders.Holder{Disk: 9, Unseen: true})
	})
}

func TestAnAbsentHolderIsGivenUpOnlyForAReason(t *testing.T) {
	withIdleHost(t, 2, func(t *testing.T, c *hearsaytest.Cluster, _ *Host) {
		stranger, running := member.NodeID{9}, c.Node(1).Self()
		lastStatus := func(epoch, disk uint64) func(*Host) {
			return func(h *Host) { h.roster.Learn(place.Status{ID: stranger, Epoch: epoch, Phase: place.Gone, Disk: disk}) }
		}
		for name, one := range map[string]struct {
			holder holders.Holder
			change func(*Host)
			want   bool
		}{
			"it is down":                        {holders.Holder{ID: stranger, Unseen: true}, nil, false},
			"it is forgotten":                   {holders.Holder{ID: stranger}, func(h *Host) { h.site.ForgetAfter = -1 }, true},
			"it is retired":                     {holders.Holder{ID: stranger}, func(h *Host) { h.site.IsRetired = func(member.NodeID, uint64) bool { return true } }, true},
			"another has its name":              {holders.Holder{ID: stranger, Name: running.Name}, nil, true},
			"it is this member":                 {holders.Holder{ID: c.Node(0).Self().ID}, nil, true},
			"it is still reading its files":     {holders.Holder{ID: running.ID, Name: running.Name, Unseen: true}, nil, false},
			"it has handed all over":            {holders.Holder{ID: stranger, Epoch: 2}, lastStatus(2, 0), true},
			"it has stopped with its files":     {holders.Holder{ID: stranger, Epoch: 2}, lastStatus(2, 9), false},
			"an earlier run of it had no files": {holders.Holder{ID: stranger, Epoch: 2}, lastStatus(1, 0), false},
		} {
			h := idleHost(t, c.Node(0))
			one.holder.Disk = 9
			h.ledger.adopt(holders.List{one.holder})
			if one.change != nil {
				one.change(h)
			}
			h.ledger.giveUp()
			if h.ledger.awaitsAny() == one.want || (h.roster.Self().GivenUp > 0) != one.want {
				t.Errorf("%s: the holders are %+v", name, h.ledger.holders())
			}
		}
	})
}

// A replaced member stays so, even if the one that took its name has gone too.
func TestAHolderIsGivenUpWhenItsReplacementHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3})
		h, first := idleHost(t, c.Node(0)), c.Node(1).Self()
		h.ledger.adopt(holders.List{{Disk: 9, ID: first.ID, Name: first.Name}})
		c.Crash(1)
		time.Sleep(time.Minute)
		if h.ledger.giveUp(); !h.ledger.awaitsAny() {
			t.Fatal("the holder is given up because it has crashed")
		}
		c.Start(1) // without a data directory, it has a new ID
		time.Sleep(time.Minute)
		c.Crash(1)
		time.Sleep(time.Minute)
		if h.ledger.giveUp(); h.ledger.awaitsAny() {
			t.Error("the map still waits for the holder")
		}
	})
}

// restart stops a member's disk, if it has one, and returns the member's next run on the same files.
func (h *Host) restart(t *testing.T, files *snapshottest.Disk, node member.NodeID) *Host {
	t.Helper()
	if err := h.disk.close(); err != nil {
		t.Fatal(err)
	}
	next := idleHost(t, h.node)
	next.cfg.FS, next.site.DataDir, next.site.Owner.Node = files, "data", node
	if err := openDisk(t.Context(), next); err != nil {
		t.Fatal(err)
	}
	next.disk.start()
	t.Cleanup(func() { _ = next.disk.close() })
	return next
}

func TestFilesThatMayLackWritesAreNotThoseForWhichOthersWait(t *testing.T) {
	for name, c := range map[string]struct {
		node      member.NodeID
		isDamaged bool
	}{"sound": {}, "damaged": {isDamaged: true}, "copied from another member": {node: member.NodeID{2}}} {
		withIdleHost(t, 1, func(t *testing.T, _ *hearsaytest.Cluster, h *Host) {
			files, filled := snapshottest.NewDisk(1), replica.New()
			put(filled, "k")
			first := h.restart(t, files, member.NodeID{})
			first.disk.Replace(0, nil, filled, store.Note{Complete: true, Damaged: c.isDamaged})
			h = first.restart(t, files, c.node)
			synctest.Wait() // for the compaction that follows a damage
			s, former := h.shards[0], h.ledger.holders().Find(first.disk.id)
			isSame := name == "sound"
			if (h.disk.id == first.disk.id) != isSame || slices.Contains(s.note.Next, first.disk.id) == isSame {
				t.Errorf("%s: the files %d have become %d, and the note is %+v", name, first.disk.id, h.disk.id, s.note)
			}
			if !isSame && (former == nil || !former.Alone || !former.GivenUp) {
				t.Errorf("%s: the former files are listed as %+v", name, former)
			}
			if s.isSaved() == c.isDamaged || (s.copy.Len() == 0) != c.isDamaged || h.disk.hasCopy.Load() == c.isDamaged {
				t.Errorf("%s: the copy has %d keys and the note %+v", name, s.copy.Len(), s.note)
			}
			s = h.restart(t, files, c.node).shards[0]
			if kept := cmp.Or(s.salvage, s.copy); kept.Len() != 1 {
				t.Errorf("%s: the third run has lost the key", name)
			}
		})
	}
}

func TestAnAbsentHolderFallsBehindOnlyWhenAllShardsAreWholeWithoutIt(t *testing.T) {
	withIdleHost(t, 1, func(t *testing.T, c *hearsaytest.Cluster, _ *Host) {
		for name, change := range map[string]func(*shard){
			"":                        func(*shard) {},
			"a shard is moving":       func(s *shard) { s.advice = message.AskAgain },
			"a shard is unavailable":  func(s *shard) { s.advice |= message.Unavailable },
			"a shard is of the past":  func(s *shard) { s.view = viewOf(1) },
			"this member is stopping": func(s *shard) { s.view.Self.Phase = place.Draining },
		} {
			h := idleHost(t, c.Node(0))
			h.see(2, 3, 4)
			s := h.shards[0]
			s.view, s.advice = h.see(2, 3), message.Keep
			change(s)
			h.ledger.review()
			if isBehind := h.ledger.holders().Find(4).Behind; isBehind != (name == "") {
				t.Errorf("%q: the holder is behind: %t", name, isBehind)
			}
		}
	})
}

// Without the fact, a new member would take the map for new.
func TestTheFactOfAStoppingMemberStaysUnlessItsFilesAreEmpty(t *testing.T) {
	withIdleHost(t, 1, func(t *testing.T, _ *hearsaytest.Cluster, h *Host) {
		h.disk = &disk{id: 1}
		h.bytes.Store(1)
		h.ledger.writeFact()
		for _, isEmpty := range []bool{false, true} {
			h.ledger.noteStop(h.view.Load(), isEmpty)
			if HasFacts(h.node, "m") == isEmpty {
				t.Errorf("the files are empty: %t, and the fact stays: %t", isEmpty, isEmpty)
			}
		}
	})
}

func TestTheDiskNamesTheHoldersAndAClaimantBeforeThatServes(t *testing.T) {
	withIdleHost(t, 1, func(t *testing.T, _ *hearsaytest.Cluster, h *Host) {
		files := snapshottest.NewDisk(1)
		h = h.restart(t, files, member.NodeID{})
		s := h.shards[0]
		s.locked(func() { s.setNote(true, nil) })
		h.see(2)
		synctest.Wait()
		s.claimedBy(t, 2, message.Term{N: 1, Run: 2})
		h = idleHost(t, h.node).restart(t, files.Copy(1), member.NodeID{}) // after a power cut
		if next := h.shards[0].note.Next; !slices.Equal(next, []uint64{2}) {
			t.Errorf("the copy names %v", next)
		}
		h.wantMarks(t, "in the next run", holders.Holder{Disk: 2, Alone: true, Unseen: true})
	})
}
