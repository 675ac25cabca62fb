package replication

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// The tests in this package put one shard into some state, and check one rule. Those in package replication_test play whole maps.

// bareEnv is a member that does nothing but fail the test if an invariant does not hold.
type bareEnv struct{ t *testing.T }

func (bareEnv) NewWriter() uint64           { return 99 }
func (bareEnv) NameOf(member.NodeID) string { return "n" }
func (bareEnv) FateOf(member.NodeID) Fate   { return Stopped }
func (bareEnv) AwaitsOthers() bool          { return false }
func (bareEnv) Changed()                    {}
func (bareEnv) Resized()                    {}
func (bareEnv) Proposed(replica.Item)       {}
func (bareEnv) SteppedDown()                {}
func (e bareEnv) Violated(invariant string) { e.t.Errorf("expected that %s", invariant) }

// hungDisk never syncs.
type hungDisk struct{}

func (hungDisk) Synced() uint64  { return 0 }
func (hungDisk) Notify(*Durable) {}

// countingLog gives each entry one ticket.
type countingLog struct {
	hungDisk
	entries uint64
}

func (l *countingLog) add() uint64 {
	l.entries++
	return l.entries
}

func (l *countingLog) Ticket() uint64                    { return l.entries }
func (l *countingLog) Change(int, replica.Change) uint64 { return l.add() }
func (l *countingLog) Note(int, holders.Note) uint64     { return l.add() }

func (l *countingLog) Replace(int, *replica.Replica, *replica.Replica, holders.Note) uint64 {
	return l.add()
}

// silentPeer is sent nothing.
type silentPeer struct {
	hungDisk
	status place.Status
}

func (p *silentPeer) Status() *place.Status   { return &p.status }
func (*silentPeer) Schedule(*Progress)        {}
func (*silentPeer) Snapshot(*Progress, int64) {}

// viewOf returns the view of the run 1, in which some run is the shard's only home.
func viewOf(primary uint64) *View {
	return &View{Members: Members{Layout: &place.Layout{Homes: [][]place.Home{{{Run: primary}}}}, Self: place.Status{Run: 1}}}
}

// attempt is a claim whose answers a test may change before they arrive.
type attempt struct {
	*Shard
	round   *Round
	answers []message.Promises
	own     message.Promises

	isUnsure, isFull bool
}

// claimant returns the claim of a member without a copy, which its only peer is about to grant.
func claimant(t *testing.T) *attempt {
	s := New(0, 1, bareEnv{t})
	s.SetView(viewOf(1))
	a := &attempt{Shard: s, round: NewRound(s.view), answers: []message.Promises{{Shards: []message.Promise{{Granted: true}}}}}
	a.round.Peers = []Peer{&silentPeer{}}
	s.Campaign(a.round, 10)
	return a
}

// promise returns the answer of the peer.
func (a *attempt) promise() *message.Promise { return &a.answers[0].Shards[0] }

// finish lets the answers arrive, and returns the verdict.
func (a *attempt) finish() Verdict {
	c := a.round.Claims[0]
	defer c.End()
	a.round.HandleAnswers(a.answers, a.own, a.isUnsure)
	if !c.HandlePromises() {
		return Failed
	}
	return c.TakeOver(a.isFull)
}

// put makes the next change of the writer 7.
func put(r *replica.Replica, key string) {
	d := replica.Dot{Writer: 7, N: r.Seen[7] + 1}
	r.Apply(replica.Change{Dedup: replica.Dedup{Dot: d}, Item: replica.NewItem(key, replica.Version{Dot: d}, []byte("v"))})
}

// memberWithKey returns the shard of a serving member with one key, whose layout makes the run 2 the primary.
func memberWithKey(t *testing.T) *Shard {
	s, v := New(0, 3, bareEnv{t}), viewOf(2)
	v.Self.Phase, v.Peers = place.Serving, map[uint64]Peer{2: &silentPeer{}}
	s.SetView(v)
	s.Promise(message.Term{N: 10, Run: 2})
	put(s.copy, "k")
	s.complete, s.note.Complete, s.writer = true, true, replica.Dot{Writer: 7, N: 1}
	return s
}

// primaryOfThree returns a primary with the run 1 that has made five changes, and has the followers 2 and 3. They are current, are in the
// primary's zone, and have the changes up to 4 and 3 in memory. Nobody has a disk.
func primaryOfThree(t *testing.T) *Primary {
	a := claimant(t)
	if a.finish() != Whole {
		t.Fatal("the member does not serve the shard")
	}
	s, p := a.Shard, a.primary
	s.copies, s.writer.N, p.isAlone = 3, 5, false
	s.copy.Seen[s.writer.Writer] = s.writer.N
	for i, match := range []Index{4, 3} {
		status := place.Status{Run: uint64(2 + i), Phase: place.Serving}
		f := newProgress(p, &silentPeer{status: status})
		f.status, f.state, f.match, f.sent = status, current, match, p.last()
		p.followers = append(p.followers, f)
	}
	return p
}

// giveDisks gives the primary and then its followers disks that have the changes up to some indexes.
func (p *Primary) giveDisks(own Index, others ...Index) {
	p.shard.log, p.shard.view.Self.Disk, p.disk.synced = new(countingLog), 1, own
	for i, synced := range others {
		f := p.followers[i]
		f.status.Disk, f.disk.synced = f.status.Run, synced
	}
}

// giveHomes puts the primary's followers into its layout, so that they remain when it chooses its followers again.
func (p *Primary) giveHomes() {
	for _, f := range p.followers {
		f.peer = p.shard.view.addHome(f.status, false)
	}
}

// addHome makes another member the shard's last home, and returns it.
func (v *View) addHome(status place.Status, standsIn bool) Peer {
	if v.Statuses == nil {
		v.Statuses, v.Peers = map[uint64]place.Status{}, map[uint64]Peer{}
	}
	v.Homes[0] = append(v.Homes[0], place.Home{Run: status.Run, StandsIn: standsIn})
	v.Statuses[status.Run], v.Peers[status.Run] = status, &silentPeer{status: status}
	return v.Peers[status.Run]
}
