package datadir

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var owner = snapshot.Identity{Cluster: [16]byte{1}, Node: member.NodeID{2}}

// wallClock is the time at which these tests begin, and firstEpoch the epoch of a node that
// starts then.
const (
	wallClock  = 1_700_000_000 * int64(time.Second)
	firstEpoch = member.Epoch(1_700_000_000 * 256)
)

func open(t *testing.T, disk snapshot.FS) (*Keeper, State) { return openAt(t, disk, 0) }

// openAt opens the state after the wall clock has moved on.
func openAt(t *testing.T, disk snapshot.FS, after time.Duration) (*Keeper, State) {
	t.Helper()
	k, s, err := OpenState(Config{FS: disk, Dir: "data", Owner: owner, Logger: slog.New(slog.DiscardHandler), Wall: wallClock + int64(after)})
	if err != nil {
		t.Fatal(err)
	}
	return k, s
}

func full() State {
	return State{
		Epoch: 7,
		Facts: []Fact{{"zone", []byte("eu")}, {"empty", nil}, {"raw", []byte{0xff, 0}}},
		Peers: []Peer{
			{ID: member.NodeID{3}, Name: "b", Epoch: 4, State: member.Alive, Addr: netip.MustParseAddrPort("127.0.0.1:7946")},
			{ID: member.NodeID{4}, Name: "c", Epoch: math.MaxUint64, State: member.Dead, Addr: netip.MustParseAddrPort("[::1]:1")},
		},
	}
}

func TestStateSurvivesARestart(t *testing.T) {
	disk := snapshottest.NewDisk(1)
	k, s := open(t, disk)
	if want := (State{Epoch: firstEpoch}); !reflect.DeepEqual(s, want) {
		t.Fatalf("a new directory holds %+v, want %+v", s, want)
	}
	want := full()
	k.Run(func() State { return want })
	if err := k.Close(); err != nil {
		t.Fatal(err)
	}
	k, s = open(t, disk)
	want.Epoch = firstEpoch // the test has saved an older one
	want.Facts[1].Value = []byte{}
	if !reflect.DeepEqual(s, want) {
		t.Errorf("found %+v, want %+v", s, want)
	}
	k.Run(full)
	if err := k.Close(); err != nil {
		t.Error(err)
	}
}

// The epoch is synced before the first packet.
func TestEpochIsDurableWhenOpenReturns(t *testing.T) {
	disk := snapshottest.NewDisk(1)
	for want := firstEpoch; want < firstEpoch+5; want++ { // the clock stands still
		if _, s := open(t, disk); s.Epoch != want {
			t.Fatalf("epoch %d, want %d", s.Epoch, want)
		}
		disk.Reboot()
	}
}

// The new epoch is later than any that the node has used, even if its directory was lost,
// damaged, or restored from an old copy.
func TestAnOldDiskBeginsNoFormerEpoch(t *testing.T) {
	old, used := snapshottest.NewDisk(1), member.Epoch(0)
	for i := range 5 {
		disk := old
		if i > 2 {
			disk = snapshottest.NewDisk(1)
		}
		k, s := openAt(t, disk, time.Duration(i)*4*time.Millisecond)
		if s.Epoch <= used {
			t.Errorf("start %d: epoch %d after %d", i, s.Epoch, used)
		}
		used = s.Epoch
		if err := k.Close(); err != nil {
			t.Error(err)
		}
	}
}

// A caller that still sets Config.Now, in seconds, gets the same epoch as with Config.Wall.
func TestEpochsEnd(t *testing.T) {
	for _, last := range []member.Epoch{member.EpochMax, math.MaxUint64} {
		if _, err := nextEpoch(last, Config{Wall: wallClock}); !errors.Is(err, ErrEpochs) {
			t.Errorf("after epoch %d: got %v, want ErrEpochs", last, err)
		}
	}
}

func TestLeftFlagIsReportedOnce(t *testing.T) {
	disk := snapshottest.NewDisk(1)
	k, _ := open(t, disk)
	k.Run(full)
	if err := k.Leave(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := k.Close(); err != nil { // saves again, with the flag
		t.Fatal(err)
	}
	k, s := open(t, disk)
	k.Run(full)
	if err := k.Close(); err != nil || !s.Left {
		t.Fatalf("left is %t after leaving: %v", s.Left, err)
	}
	if _, s = open(t, disk); s.Left {
		t.Error("Left is still set after a second start")
	}
}

func TestDirectoryHasOneOwnerAtATime(t *testing.T) {
	disk := snapshottest.NewDisk(1)
	open(t, disk)
	cfg := Config{FS: disk, Dir: "data", Owner: owner, Logger: slog.New(slog.DiscardHandler)}
	if _, _, err := OpenState(cfg); !errors.Is(err, snapshot.ErrLocked) {
		t.Errorf("a second process: %v, want ErrLocked", err)
	}
	disk.Reboot()
	cfg.Owner.Node = member.NodeID{9}
	cfg.Owner.Cluster = [16]byte{9}
	if _, _, err := OpenState(cfg); !errors.Is(err, snapshot.ErrIdentity) {
		t.Errorf("another cluster: %v, want ErrIdentity", err)
	}
}

// A directory that was copied without its key belongs to a new node. That node knows the cluster,
// and has an identity of its own.
func TestAnHeirKeepsPeersAndNothingOfItsOwn(t *testing.T) {
	disk := snapshottest.NewDisk(1)
	k, _ := open(t, disk)
	k.Run(func() State { s := full(); s.Left = true; return s })
	if err := k.Close(); err != nil {
		t.Fatal(err)
	}
	cfg := Config{FS: disk, Dir: "data", Owner: owner, Logger: slog.New(slog.DiscardHandler), Wall: wallClock}
	cfg.Owner.Node = member.NodeID{9}
	for range 2 { // the second start reads the new node's own state
		k, s, err := OpenState(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if len(s.Facts) > 0 || s.Left || len(s.Peers) != len(full().Peers) || s.Epoch < firstEpoch {
			t.Errorf("found %+v", s)
		}
		if err := k.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// A broken node returns an empty state, which must not replace the saved one.
func TestTheUnknownIsNotSaved(t *testing.T) {
	disk := snapshottest.NewDisk(1)
	k, _ := open(t, disk)
	broken := false
	k.Run(func() State {
		if broken {
			return State{}
		}
		return full()
	})
	if err := k.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	broken = true
	if err := k.Close(); !errors.Is(err, ErrUnknown) {
		t.Errorf("close: %v, want ErrUnknown", err)
	}
	if _, s := open(t, disk); len(s.Facts) != len(full().Facts) {
		t.Errorf("metadata was lost; only %v is left", s.Facts)
	}
}

func TestUnwritableDirectoryIsRefused(t *testing.T) {
	disk := snapshottest.NewDisk(1)
	disk.SetFull(true)
	if _, _, err := OpenState(Config{FS: disk, Dir: "data", Owner: owner, Logger: slog.New(slog.DiscardHandler)}); !errors.Is(err, snapshot.ErrDegraded) {
		t.Errorf("a full disk: %v, want ErrDegraded", err)
	}
}

func TestChangesAreGathered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, _ := open(t, snapshottest.NewDisk(1))
		k.Run(full)
		for range 10 {
			k.Touch()
			synctest.Sleep(SaveDelay / 10)
		}
		if done, _ := k.Saves(); done != 2 { // the first was by Open
			t.Errorf("%d saves after ten changes within the delay, want 2", done)
		}
		if err := k.Close(); err != nil {
			t.Error(err)
		}
	})
}

// fillable is a disk that another goroutine may declare full.
type fillable struct {
	*snapshottest.Disk
	full atomic.Bool
}

func (f *fillable) Create(name string) (snapshot.File, error) {
	if f.full.Load() {
		return nil, syscall.ENOSPC
	}
	return f.Disk.Create(name)
}

func TestFailingDiskIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &fillable{Disk: snapshottest.NewDisk(1)}
		k, _ := open(t, disk)
		k.Run(full)
		disk.full.Store(true)
		if err := k.Flush(t.Context()); !errors.Is(err, snapshot.ErrDegraded) || k.Problem() == "" {
			t.Fatalf("flush to a full disk: %v, problem %q", err, k.Problem())
		}
		synctest.Sleep(7*SaveDelay - 1) // pauses of 2 and 4 times the delay
		if done, failed := k.Saves(); done != 1 || failed != 3 {
			t.Errorf("%d saves and %d failures, want 1 and 3", done, failed)
		}
		disk.full.Store(false)
		synctest.Sleep(retryMax)
		if done, _ := k.Saves(); done != 2 || k.Problem() != "" {
			t.Errorf("%d saves after the disk recovered, problem %q", done, k.Problem())
		}
		if err := k.Close(); err != nil {
			t.Error(err)
		}
		if err := k.Flush(t.Context()); !errors.Is(err, ErrClosed) {
			t.Errorf("flush after close: %v", err)
		}
		if err := k.Close(); err != nil {
			t.Errorf("second close: %v", err)
		}
	})
}

func TestFlushEndsWithItsContext(t *testing.T) {
	k, _ := open(t, snapshottest.NewDisk(1))
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := k.Flush(ctx); !errors.Is(err, context.Canceled) { // the keeper is not running
		t.Errorf("flush: %v", err)
	}
	k.Run(full)
	if err := k.Close(); err != nil {
		t.Error(err)
	}
}

func TestPeersAreBounded(t *testing.T) {
	var s State
	for i := range PeersMax + 5 {
		s.Peers = append(s.Peers, Peer{Name: member.Name("n" + strconv.Itoa(i)), State: member.Alive, Addr: netip.MustParseAddrPort("127.0.0.1:1")})
	}
	n := 0
	for r := range s.records() {
		if r.Type == recordPeer {
			n++
		}
	}
	if n != PeersMax {
		t.Errorf("%d peers are saved, want %d", n, PeersMax)
	}
}

func TestStrangeRecordsAreRefused(t *testing.T) {
	good := full().Peers[0].append(nil)
	badState := slices.Clone(good)
	badState[24] = 9
	tests := map[string]snapshot.Record{
		"short epoch":   {Type: recordEpoch, Payload: []byte{1}},
		"odd flag":      {Type: recordLeft, Payload: []byte{2}},
		"no key":        {Type: recordFact, Payload: []byte{0, 0, 'v'}},
		"short key":     {Type: recordFact, Payload: []byte{0, 9, 'k'}},
		"no fact":       {Type: recordFact},
		"short peer":    {Type: recordPeer, Payload: good[:20]},
		"short address": {Type: recordPeer, Payload: good[:len(good)-1]},
		"odd state":     {Type: recordPeer, Payload: badState},
	}
	for name, r := range tests {
		if _, err := decode([]snapshot.Record{r}); !errors.Is(err, ErrRecord) {
			t.Errorf("%s: %v, want ErrRecord", name, err)
		}
	}
	if s, err := decode([]snapshot.Record{{Type: 200, Payload: []byte("later")}}); err != nil || !reflect.DeepEqual(s, State{}) {
		t.Errorf("a type of a later release: %+v, %v", s, err)
	}
}

func FuzzDecode(f *testing.F) {
	s := full()
	for r := range s.records() {
		f.Add(r.Type, r.Payload)
	}
	f.Fuzz(func(t *testing.T, kind uint8, payload []byte) {
		s, err := decode([]snapshot.Record{{Type: kind, Payload: payload}})
		if err != nil || kind < recordFact || kind > recordPeer {
			return
		}
		for r := range s.records() { // a decoded record encodes to the same bytes
			if r.Type == kind && string(r.Payload) != string(payload) {
				t.Errorf("%x is written again as %x", payload, r.Payload)
			}
		}
	})
}

func TestAStateIsWrittenOnceForSeveralEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, state := snapshottest.NewDisk(1), full()
		k, _ := open(t, disk)
		k.Run(func() State { return state })
		flush := func() []string {
			err := k.Flush(t.Context())
			names, unlisted := disk.List("data")
			if err = errors.Join(err, unlisted); err != nil {
				t.Fatal(err)
			}
			return slices.Sorted(slices.Values(names))
		}
		first, again := flush(), flush()
		state.Epoch++
		if changed := flush(); !slices.Equal(first, again) || slices.Equal(again, changed) {
			t.Errorf("files: %v, for the same state %v, for another %v", first, again, changed)
		}
		if err := k.Close(); err != nil {
			t.Fatal(err)
		}
	})
}
