package host

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// see makes a member see some others, each with the given number as its run, its disk and its ID. The first is the primary.
func (h *Host) see(numbers ...byte) *view {
	v := viewOf(uint64(numbers[0]))
	v.Self.Phase = place.Serving
	v.Statuses[h.run] = place.Status{Run: h.run, Disk: 1, Phase: place.Serving}
	for _, n := range numbers {
		v.add(&peer{host: h}, place.Status{ID: member.NodeID{n}, Run: uint64(n), Disk: uint64(n), Phase: place.Serving})
	}
	h.show(v)
	h.ledger.note(v)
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
		h.wantMarks(t, "when one has just gone", holder{Disk: 2}, holder{Disk: 3, Alone: true})
		h.ledger.goOn(pair)
		h.wantMarks(t, "when the map has gone on without it", holder{Disk: 2, Behind: true}, holder{Disk: 3, Alone: true})
		if resting := h.ledger.resting(); len(resting) != 1 || !h.ledger.awaitsAny() {
			t.Errorf("after a stop, the member would keep the places of %v", resting)
		}
		three = h.see(2, 3)
		h.wantMarks(t, "when it is back", holder{Disk: 2}, holder{Disk: 3, Alone: true})
		three.Statuses[1] = place.Status{Run: 1, Disk: 1, Phase: place.Copying}
		h.show(three)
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
		h.ledger.adopt(holders.List{{Disk: 2}, {Disk: 3}})
		v := viewOf(2)
		v.Statuses = map[uint64]place.Status{2: {Disk: 2, Phase: place.Serving}, 3: *other}
		h.show(v)
		h.ledger.noteStop(v, false)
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
	if err := h.disk.close(context.Background()); err != nil {
		t.Fatal(err)
	}
	next := idleHost(t, h.node)
	next.cfg.FS, next.site.DataDir, next.site.Owner.Node = files, "data", node
	if err := openDisk(t.Context(), next); err != nil {
		t.Fatal(err)
	}
	next.disk.start()
	t.Cleanup(func() { _ = next.disk.close(context.Background()) })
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
			first.disk.Replace(0, nil, filled, holders.Note{Complete: true, Damaged: c.isDamaged})
			h = first.restart(t, files, c.node)
			synctest.Wait() // for the compaction that follows a damage
			s, former := h.shards[0], h.ledger.holders().Find(first.disk.id)
			_, note := s.ToSave()
			isSame := name == "sound"
			if (h.disk.id == first.disk.id) != isSame || slices.Contains(note.Next, first.disk.id) == isSame {
				t.Errorf("%s: the files %d have become %d, and the note is %+v", name, first.disk.id, h.disk.id, note)
			}
			if !isSame && (former == nil || !former.Alone || !former.GivenUp) {
				t.Errorf("%s: the former files are listed as %+v", name, former)
			}
			if s.IsSaved() == c.isDamaged || (s.Copy().Len() == 0) != c.isDamaged || h.disk.hasCopy.Load() == c.isDamaged {
				t.Errorf("%s: the copy has %d keys and the note %+v", name, s.Copy().Len(), note)
			}
			s = h.restart(t, files, c.node).shards[0]
			if kept, _ := s.ToSave(); kept.Len() != 1 {
				t.Errorf("%s: the third run has lost the key", name)
			}
		})
	}
}

func TestAnAbsentHolderFallsBehindOnlyWhenAllShardsAreWholeWithoutIt(t *testing.T) {
	withIdleHost(t, 1, func(t *testing.T, c *hearsaytest.Cluster, _ *Host) {
		advise := func(s *shard, advice message.Advice) { s.HandleAdvice(place.Status{}, s.Report(), advice) }
		for name, change := range map[string]func(*shard){
			"":                        func(*shard) {},
			"a shard is moving":       func(s *shard) { advise(s, message.AskAgain) },
			"a shard is unavailable":  func(s *shard) { advise(s, message.Keep|message.Unavailable) },
			"a shard is of the past":  func(s *shard) { s.view = viewOf(1) },
			"this member is stopping": func(s *shard) { s.view.Self.Phase = place.Draining },
		} {
			h := idleHost(t, c.Node(0))
			h.see(2, 3, 4)
			h.see(2, 3)
			advise(h.shards[0], message.Keep)
			change(h.shards[0])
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
		h.see(2)
		s.locked(func() {
			s.HandleOffer(place.Status{Run: 3}, message.Offer{Term: message.Term{N: 1, Run: 3}, Complete: true}, nil)
		})
		synctest.Wait()
		if _, err := h.onClaims(t.Context(), place.Status{Run: 2}, []message.Claim{{Term: message.Term{N: 2, Run: 2}}}); err != nil {
			t.Fatal(err)
		}
		h = idleHost(t, h.node).restart(t, files.Copy(1), member.NodeID{}) // after a power cut
		if _, note := h.shards[0].ToSave(); !slices.Equal(note.Next, []uint64{3, 2}) {
			t.Errorf("the copy names %v", note.Next)
		}
		h.wantMarks(t, "in the next run", holders.Holder{Disk: 2, Alone: true, Unseen: true})
	})
}
