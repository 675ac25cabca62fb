package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// fullTable is a machine among many members, of which the dead have the addresses of live ones. All are in one zone.
type fullTable struct {
	*Machine
	now     Time
	longest time.Duration // of a step
}

const largeLive, largeDead = 10_000, 15_000

var stopwatch = func(begun time.Time) func() time.Duration {
	return func() time.Duration { return time.Since(begun) }
}(time.Now())

// scattered returns a person whose ID looks like a hash, as the indexes expect.
func scattered(n int) person {
	p := newPerson(n)
	sum := p.keys.Sign(nil)
	copy(p.keys.public[:], sum[:])
	copy(p.id[:], sum[:])
	if n > largeLive {
		p.addr = newPerson(1 + n%largeLive).addr
	}
	return p
}

func (f *fullTable) step(in Input) {
	begun := stopwatch()
	f.Step(f.now, in)
	f.longest = max(f.longest, stopwatch()-begun)
}

// receive hands in messages about some members, in frames of the usual size.
func (f *fullTable) receive(from, to int, about func(person) []byte) {
	var frame []byte
	for n := from; n <= to; n++ {
		frame = append(frame, about(scattered(n))...)
		if len(frame) > wire.FrameTarget || n == to {
			f.step(&Receive{From: scattered(1).peer(Stream), Payload: frame})
			frame = nil
		}
	}
}

// run lets time pass, in which only member 1 is heard.
func (f *fullTable) run(d time.Duration) {
	for end := f.now.Add(d); f.now < end; f.now = f.now.Add(100 * time.Millisecond) {
		f.step(&Receive{From: scattered(1).peer(Datagram), Payload: payload(&wire.Ping{})})
		for i := 0; i < 1000 && f.Deadline() <= f.now; i++ {
			f.step(Tick{})
		}
	}
}

func living(p person) []byte {
	g := metadata.FirstGeneration(1)
	return payload(p.record(alive), &wire.MetaWrite{Owner: p.id, Generation: g, Entry: p.entry(g, 1, broadcast.ZoneKey, "a")})
}

func deceased(p person) []byte {
	return payload(&wire.Accuse{Subject: p.id, Claim: member.Claim{Epoch: 1, State: member.Dead}, Accuser: p.id, Age: time.Hour}, p.record(alive))
}

func newFullTable(b testing.TB) *fullTable {
	cfg := scattered(0).config(1)
	cfg.MembersMax, cfg.Admit = 1+largeLive+largeDead, func(member.NodeID) error { return nil }
	m, err := New(0, cfg)
	if err != nil {
		b.Fatal(err)
	}
	f := &fullTable{Machine: m}
	f.step(&Write{Change: facts.Change{Key: "k", Value: "v"}})
	f.receive(1, largeLive, living)
	f.receive(largeLive+1, largeLive+largeDead, deceased)
	return f
}

func TestThousandsOfDeadMembersAreForgottenInSmallSteps(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	f := newFullTable(t)
	f.now = f.now.Add(f.cfg.Timing.DeadRetention)
	for end := f.now.Add(10 * time.Second); f.now < end; f.now = max(f.now, f.Deadline()) {
		before := f.Len()
		f.step(Tick{})
		if forgotten := before - f.Len(); forgotten > 128 {
			t.Fatalf("%d members were forgotten in one step", forgotten)
		}
	}
	last := scattered(largeLive).id
	if i, _ := f.IndexOf(last); f.Len() != 1+largeLive || f.Member(i).ID != last {
		t.Errorf("%d members are left, and the last one has index %d", f.Len(), i)
	}
}

// BenchmarkLongestStep reports the longest step of a node among 10,000 live and 15,000 dead members.
func BenchmarkLongestStep(b *testing.B) {
	for _, c := range []struct {
		name string
		do   func(*fullTable)
	}{
		{"join", nil},
		{"evict", func(f *fullTable) { f.receive(30_000, 32_000, living) }},
		{"reconsider", func(f *fullTable) { f.step(&Reconsider{}) }},
		{"refusal", func(f *fullTable) {
			f.now = f.now.Add(time.Minute)
			f.step(&Unreachable{Addr: scattered(5).addr, Refused: true})
		}},
		{"expire", func(f *fullTable) {
			f.now = f.now.Add(f.cfg.Timing.DeadRetention)
			f.run(time.Second)
		}},
		{"leave", func(f *fullTable) {
			f.receive(2, largeLive/2, func(p person) []byte { return payload(p.record(member.Claim{Epoch: 1, State: member.Left})) })
		}},
		{"partition", func(f *fullTable) {
			f.now = f.now.Add(2 * time.Minute)
			e, stamps := wire.StartEntries(1, nil), []byte(nil)
			e.Cover(0)
			for n := 2; n <= largeLive/2; n++ {
				stamps = wire.AppendStamp(stamps, &wire.Stamp{ID: scattered(n).id, Claim: member.Claim{Epoch: 1, State: member.Dead}})
			}
			e.SetStamps(stamps)
			f.step(&Receive{From: scattered(1).peer(Stream), Payload: payload(&e)})
			f.run(f.cfg.Timing.SuspicionMax + 5*time.Second)
		}},
		{"answers", func(f *fullTable) {
			f.step(&Confirm{})
			for n := 1; n <= largeLive; n++ {
				f.confirm.OnShown(f.now, scattered(n).id, f.SharedDot().Seq)
				f.step(Flush{})
			}
		}},
		{"restart", func(f *fullTable) {
			former, seeds := &Former{}, &Seeds{}
			for n := range 1000 {
				former.Names, seeds.Addrs = append(former.Names, member.Name(fmt.Sprint("former", n))), append(seeds.Addrs, newPerson(40_000+n).addr)
			}
			f.run(time.Second)
			f.step(former)
			f.step(seeds)
			for _, addr := range seeds.Addrs {
				f.step(&Unreachable{Addr: addr, Refused: true})
			}
			f.run(time.Second)
		}},
	} {
		b.Run(c.name, func(b *testing.B) {
			var longest, all time.Duration
			for b.Loop() {
				begun := stopwatch()
				f := newFullTable(b)
				if c.do != nil {
					f.longest, begun = 0, stopwatch()
					c.do(f)
				}
				longest, all = max(longest, f.longest), stopwatch()-begun
			}
			b.ReportMetric(longest.Seconds()*1000, "ms/step")
			b.ReportMetric(all.Seconds()*1000, "ms/case")
		})
	}
}

// The peer knows few members, so its digest has a single bucket.
func TestATableThatExceedsAFrameIsListedInParts(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	const members = 40_000
	cfg := scattered(0).config(1)
	cfg.MembersMax = 1 + members
	m, err := New(0, cfg)
	if err != nil {
		t.Fatal(err)
	}
	f := &fullTable{Machine: m}
	f.receive(1, 1, living)
	f.receive(2, members, func(p person) []byte {
		claim := member.Claim{Epoch: 1 << 40, State: member.Alive}
		record := p.record(claim)
		claim.State = member.Dead
		return payload(&wire.Accuse{Subject: p.id, Claim: claim, Accuser: p.id, Age: time.Hour}, record)
	})
	var digest wire.Digest
	digest.SetHashes(make([]byte, 8))
	var parts []wire.Entries
	for _, p := range f.Step(f.now, &Receive{From: scattered(1).peer(Stream), Payload: payload(&digest, &wire.Echo{})}).Packets {
		kind, body, rest, err := wire.Next(p.Payload)
		if err != nil || len(p.Payload) > wire.FrameMax {
			t.Fatalf("a frame of %d bytes: %v", len(p.Payload), err)
		}
		var part wire.Entries
		if kind != wire.TypeEntries || part.Decode(body) != nil {
			continue
		}
		if next, _, _, _ := wire.Next(rest); next == wire.TypeEcho {
			t.Error("a part passes for the whole answer")
		}
		parts = append(parts, part)
	}
	listed := make(map[member.NodeID]bool)
	for i, part := range parts {
		for s := (wire.Stamp{}); part.Next(&s); {
			listed[s.ID] = true
			for k, other := range parts {
				if other.Covers(wire.Bucket(s.ID, other.Buckets())) != (k == i) {
					t.Fatalf("part %d lists a member, and part %d is wrong about its bucket", i, k)
				}
			}
		}
	}
	if len(parts) < 2 || len(listed) != 1+members {
		t.Errorf("%d parts list %d members", len(parts), len(listed))
	}
}
