package core

import (
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/core/sketch"
	"github.com/hearsay-gossip/hearsay/internal/lab/heap"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// crowd returns a machine that knows a member of each state, 1 alive, 2
// suspect, 3 dead, 4 left, with room for two more.
func crowd(t testing.TB) *Machine {
	cfg := newPerson(0).config(1)
	cfg.MembersMax = 7
	m, err := New(0, cfg)
	if err != nil {
		t.Fatal(err)
	}
	say := func(now Time, from int, messages ...wire.Message) {
		checkInvariants(t, m, m.Step(now, &Receive{From: newPerson(from).peer(Datagram), Payload: payload(messages...)}))
	}
	for n := 1; n <= 4; n++ {
		say(1, n, newPerson(n).record(alive))
	}
	gone := alive
	gone.State = member.Suspect
	say(2, 1, &wire.Accuse{Subject: newPerson(3).id, Claim: gone, Accuser: newPerson(1).id})
	now := Time(2)
	for v, _ := m.Lookup(newPerson(3).id); v.Claim.State != member.Dead; v, _ = m.Lookup(newPerson(3).id) {
		now = m.Deadline()
		for _, n := range []int{1, 2, 4} { // keep these from being declared dead
			say(now, n, newPerson(n).record(alive))
		}
		m.Step(now, Tick{})
	}
	left := member.Claim{Epoch: 1, Incarnation: 1, State: member.Left}
	say(now, 4, newPerson(4).record(left))
	say(now, 1, &wire.Accuse{Subject: newPerson(2).id, Claim: gone, Accuser: newPerson(1).id})
	say(now, 1, &wire.MetaWrite{Owner: newPerson(1).id, Generation: metadata.FirstGeneration(1), Entry: newPerson(1).entry(metadata.FirstGeneration(1), 1, "k", "v")})
	for n, want := range []member.State{member.Alive, member.Alive, member.Suspect, member.Dead, member.Left} {
		if v, _ := m.Lookup(newPerson(n).id); v.Claim.State != want {
			t.Fatalf("person %d is %v", n, v.Claim)
		}
	}
	return m
}

// FuzzMachine gives any bytes as payload, from itself, a member of each state and a stranger, on
// both lanes. For all of them, the machine stays consistent, sends only valid messages, and stays
// within its memory limits.
func FuzzMachine(f *testing.F) {
	p := newPerson(1)
	g := metadata.FirstGeneration(1)
	d := wire.Digest{}
	d.SetHashes(make([]byte, 16))
	e := wire.StartEntries(2, nil)
	e.Cover(0)
	dead := member.Claim{Epoch: 1, State: member.Dead}
	e.SetStamps(wire.AppendStamp(nil, &wire.Stamp{ID: p.id, Claim: dead, Generation: g, Version: 5}))
	for _, seed := range [][]byte{
		nil,
		{0},
		{0xff, 0xff, 0xff},
		payload(&wire.Ping{Seq: 1}, &wire.Ack{Seq: 1}, &wire.Nack{Seq: 1}),
		payload(&wire.PingReq{Target: p.id, Addr: p.addr, Budget: time.Second}),
		payload(p.record(alive), newPerson(9).record(alive)),
		payload(&wire.Accuse{Subject: p.id, Claim: dead}, &wire.Accuse{Subject: newPerson(0).id, Claim: dead}),
		payload(&wire.MetaWrite{Owner: p.id, Generation: g, Entry: p.entry(g, 2, "l", "w")}, &wire.Advert{Owner: p.id, Generation: g, Version: 9}),
		payload(&d), payload(&e), payload(&wire.Want{ID: p.id, Record: true, Metadata: true}),
		payload(&wire.Join{Seq: 1}, &wire.JoinAck{Seq: 1}, &wire.Leave{ID: p.id}, &wire.LeaveAck{}),
	} {
		for from := range 6 {
			f.Add(seed, from, from%2 == 0)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte, from int, stream bool) {
		if len(b) > wire.FrameMax {
			return
		}
		m := crowd(t)
		lane := Datagram
		if stream {
			lane = Stream
		}
		in := &Receive{From: newPerson(((from % 6) + 6) % 6).peer(lane), Payload: b}
		before := slices.Clone(b)
		now := m.swimDeadline
		checkInvariants(t, m, m.Step(now, in))
		checkInvariants(t, m, m.Step(now, in)) // again
		for range 5 {
			now = max(now, m.Deadline())
			checkInvariants(t, m, m.Step(now, Tick{}))
		}
		if !slices.Equal(b, before) {
			t.Error("the payload was written to")
		}
	})
}

// TestHostilePayloadsAllocateInProportion checks that a payload makes a machine allocate at most
// 4 bytes for each of its own and 64 KiB, apart from what the machine keeps. It keeps nothing of
// these payloads.
func TestHostilePayloadsAllocateInProportion(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	repeat := func(n int, m wire.Message) []byte { return slices.Repeat(payload(m), n) }
	forged := newPerson(9).record(alive)
	forged.Signature[0]++
	write := &wire.MetaWrite{Owner: newPerson(1).id, Generation: metadata.FirstGeneration(1), Entry: newPerson(1).entry(1, 2, "k", "v")}
	for name, b := range map[string][]byte{
		"zeros":            make([]byte, 4096),
		"unknown types":    slices.Repeat([]byte{0x7f, 1, 0}, 1000),
		"forged records":   repeat(1000, forged),
		"forged writes":    repeat(1000, write),
		"unproven":         repeat(1, &wire.Accuse{Subject: newPerson(1).id, Claim: member.Claim{Epoch: 9, State: member.Dead}}),
		"unknown subjects": repeat(1000, &wire.Accuse{Subject: newPerson(9).id, Claim: member.Claim{Epoch: 9, State: member.Suspect}}),
		"nacks":            repeat(1000, &wire.Nack{}),
		"acks":             repeat(1000, &wire.Ack{}),
		"vectors":          repeat(1000, new(wire.Vector)),
		"sketches wanted":  repeat(100, &wire.SketchWant{Count: wire.SymbolsMax}),
		"gists":            repeat(1000, &wire.Gist{Gist: sketch.NewEncoder(sketch.Key{}).AppendGist(nil, 100)}),
		"dots in doubt":    repeat(1000, new(wire.Dots)),
		"rounds":           repeat(1000, new(wire.Round)),
		"slices":           repeat(1000, new(wire.SliceHashes)),
		"unknown owners":   repeat(1000, &wire.Advert{Owner: newPerson(9).id, Generation: 1 << 40, Version: 1}),
	} {
		m := crowd(t)
		in := &Receive{From: newPerson(1).peer(Stream), Payload: b}
		now := m.Deadline() - 1
		if got, limit := heap.Allocated(func() { m.Step(now, in) }), uint64(4*len(b)+64<<10); got > limit {
			t.Errorf("%s: %d bytes allocated for %d, limit %d", name, got, len(b), limit)
		}
	}
}

// anySpeech draws messages that are well formed and, where they must be,
// signed, about a handful of persons in a handful of epochs.
func anySpeech(t *rapid.T, m *Machine) wire.Message {
	one := newPerson(rapid.IntRange(0, 7).Draw(t, "of"))
	other := newPerson(rapid.IntRange(0, 7).Draw(t, "by"))
	claim := member.Claim{
		Epoch:       member.Epoch(rapid.SampledFrom([]uint64{1, 1, 1, 2, uint64(member.EpochMax), ^uint64(0)}).Draw(t, "epoch")),
		Incarnation: member.Incarnation(rapid.SampledFrom([]uint64{0, 0, 1, 2, ^uint64(0)}).Draw(t, "incarnation")),
	}
	seq := m.joiner.LastSeq() + wire.Seq(rapid.IntRange(-1, 1).Draw(t, "seq"))
	g := metadata.FirstGeneration(member.Epoch(rapid.IntRange(1, 2).Draw(t, "epoch"))) + wire.Generation(rapid.IntRange(0, 2).Draw(t, "generation"))
	v := wire.Version(rapid.IntRange(1, 6).Draw(t, "version"))
	age := rapid.SampledFrom([]time.Duration{0, time.Minute, 100 * time.Hour}).Draw(t, "age")
	key, value := fmt.Sprint(v%3), rapid.SampledFrom([]string{"", "v", string(make([]byte, 1000))}).Draw(t, "value")
	root := rapid.SampledFrom([]wire.Root{0, m.sync.Root()}).Draw(t, "root")
	switch rapid.IntRange(1, 28).Draw(t, "type") {
	case 23, 24, 25, 26:
		return anySharedSpeech(t, m, one.id, claim.Epoch)
	case 17, 18, 19, 20, 21, 22:
		return anyEventSpeech(t, one.id, claim.Epoch)
	case 1:
		return &wire.Ping{Seq: seq, Root: root}
	case 2:
		return &wire.Ack{Seq: seq, Root: root, Relayed: rapid.Bool().Draw(t, "relayed")}
	case 3:
		return &wire.PingReq{Seq: seq, Target: one.id, Addr: one.addr, Budget: age}
	case 4:
		return &wire.Nack{Seq: seq}
	case 5:
		claim.State = rapid.SampledFrom([]member.State{member.Alive, member.Alive, member.Left}).Draw(t, "state")
		if rapid.IntRange(0, 3).Draw(t, "twin") == 0 {
			one.name = other.name
		}
		return one.record(claim)
	case 6, 7:
		claim.State = rapid.SampledFrom([]member.State{member.Suspect, member.Dead, member.Left}).Draw(t, "state")
		return &wire.Accuse{Subject: one.id, Claim: claim, Accuser: other.id, Age: age}
	case 8:
		return &wire.MetaWrite{Owner: one.id, Generation: g, Entry: one.entry(g, v, key, value)}
	case 9:
		return &wire.Advert{Owner: one.id, Generation: g, Version: v}
	case 10:
		d := &wire.Delta{Owner: one.id, Generation: g, From: v - 1, To: v + 1, Latest: v + wire.Version(rapid.IntRange(1, 2).Draw(t, "left"))}
		first, second := one.entry(g, v, key, value), one.entry(g, v+1, key+"x", value)
		d.SetEntries(second.Append(first.Append(nil)))
		if rapid.Bool().Draw(t, "state") {
			return &wire.State{Delta: *d}
		}
		return d
	case 11:
		d := &wire.Digest{}
		d.SetHashes(make([]byte, 8<<rapid.IntRange(0, 4).Draw(t, "buckets")))
		return d
	case 12:
		e := wire.StartEntries(1, nil)
		if rapid.Bool().Draw(t, "covers") {
			e.Cover(0)
		}
		claim.State = rapid.SampledFrom([]member.State{member.Alive, member.Dead, member.Left}).Draw(t, "state")
		e.SetStamps(wire.AppendStamp(nil, &wire.Stamp{ID: one.id, Claim: claim, Age: age, Generation: g, Version: v}))
		return &e
	case 13:
		return &wire.Want{ID: one.id, Record: true, Metadata: true, Generation: g, From: v}
	case 14:
		return &wire.Join{Seq: seq}
	case 15:
		return &wire.JoinAck{Seq: seq, Status: rapid.SampledFrom([]wire.JoinStatus{wire.JoinAccepted, wire.JoinFull}).Draw(t, "status")}
	case 27:
		return &wire.Opinion{
			Subject: one.id, By: other.id, Outcome: wire.Outcome(rapid.IntRange(0, 3).Draw(t, "outcome")),
			Ask: rapid.Bool().Draw(t, "ask"), Context: []byte{},
		}
	case 28:
		length := rapid.SampledFrom([]int32{0, 500, -wire.CoordinateMax, wire.CoordinateMax})
		return &wire.Coordinate{Axes: [wire.CoordinateAxes]int32{length.Draw(t, "axis")}, Adjustment: length.Draw(t, "adjustment")}
	}
	if rapid.Bool().Draw(t, "ack") {
		return &wire.LeaveAck{Seq: seq}
	}
	return &wire.Leave{Seq: seq, ID: one.id}
}

// anySharedSpeech draws messages about a few shared facts, written by one origin.
func anySharedSpeech(t *rapid.T, m *Machine, origin member.NodeID, epoch member.Epoch) wire.Message {
	it := wire.Item{
		Dot:  wire.Dot{Origin: origin, Epoch: epoch, Seq: rapid.Uint64Range(1, 9).Draw(t, "seq")},
		Time: rapid.SampledFrom([]uint64{0, 1, 1 << 20, ^uint64(0)}).Draw(t, "time"),
		Key:  []byte(fmt.Sprint(rapid.IntRange(0, 3).Draw(t, "key"))), Tombstone: rapid.Bool().Draw(t, "tombstone"),
	}
	if !it.Tombstone {
		it.Value = make([]byte, rapid.SampledFrom([]int{0, 100, 3000}).Draw(t, "size"))
	}
	run := wire.Run{After: it.Seq - 1, To: it.Seq + rapid.SampledFrom([]uint64{0, 3, 1 << 40}).Draw(t, "length")}
	entry := wire.AppendVectorEntry(nil, &wire.VectorEntry{Ref: wire.RefOf(origin, epoch), Base: it.Seq}, 0)
	switch rapid.IntRange(0, 9).Draw(t, "about shared facts") {
	case 4:
		return &wire.SketchWant{From: it.Time % 3, Mark: it.Seq, Count: it.Time % wire.SymbolsMax}
	case 9:
		gist := sketch.NewEncoder(sketch.Key{}).AppendGist(nil, 100)
		gist[0] = byte(it.Seq % 3)
		return &wire.Gist{Gist: append(gist, make([]byte, sketch.SymbolSize*int(it.Seq%4))...)}
	case 5:
		run := sketch.NewEncoder(sketch.Key{}).AppendRun(nil, 0, 0, 4)
		return &wire.Sketch{Run: append(run, make([]byte, sketch.SymbolSize*int(it.Seq%3))...)}
	case 6:
		d := &wire.Dots{Fate: wire.Fate(it.Seq % 3)}
		d.SetList(entry)
		return d
	case 7:
		return &wire.SliceHashes{3: uint32(it.Seq)}
	case 8:
		return anySharedRound(t, m, entry[:8])
	case 0:
		return &wire.FactWrite{Item: it}
	case 1:
		return &wire.Roots{Context: it.Seq}
	case 2:
		v := &wire.Vector{Ask: rapid.Bool().Draw(t, "ask"), Covered: it.Time}
		v.SetEntries(entry)
		return v
	}
	r := &wire.Range{Origin: origin, Epoch: epoch, More: rapid.Bool().Draw(t, "more")}
	replaced := it
	replaced.Replaced, replaced.Tombstone, replaced.Time, replaced.Value = true, false, 0, nil
	replaced.Seq++
	r.SetItems(wire.NewRuns(wire.AppendRun(nil, 0, run), 0), 1, r.AppendItem(r.AppendItem(nil, &it), &replaced))
	return r
}

// anySharedRound draws a round of the members that the machine knows, in which some
// have taken part.
func anySharedRound(t *rapid.T, m *Machine, ref []byte) wire.Message {
	members := electorate{swim: m.swim}
	set, all, _ := members.Set()
	r := &wire.Round{Set: set, Number: rapid.Uint64Range(0, 3).Draw(t, "number"), Members: make([]byte, (len(all)+7)/8)}
	if len(r.Members) > 0 { // none once the machine has left
		r.Members[0] = rapid.Byte().Draw(t, "members")
	}
	if rapid.Bool().Draw(t, "any") {
		r.SetEntries(append(slices.Clone(ref), 1, 0, rapid.ByteRange(1, 9).Draw(t, "common"), 0))
	}
	return r
}

// anyEventSpeech draws messages about a few events of one origin.
func anyEventSpeech(t *rapid.T, origin member.NodeID, epoch member.Epoch) wire.Message {
	seq := rapid.Uint64Range(1, 9).Draw(t, "event")
	number := wire.Number(rapid.IntRange(0, 3).Draw(t, "number"))
	lane := wire.Lane(rapid.IntRange(0, 2).Draw(t, "lane"))
	run := wire.Run{After: seq, To: seq + rapid.SampledFrom([]uint64{1, 3, 1 << 40}).Draw(t, "length")}
	switch rapid.IntRange(0, 7).Draw(t, "about events") {
	case 0, 1, 2:
		c := wire.Content{
			Ordered: rapid.Bool().Draw(t, "ordered"), Query: rapid.Bool().Draw(t, "query"), Topic: []byte("t"), Timeout: time.Second,
			Payload: make([]byte, rapid.SampledFrom([]int{0, 100, 3000}).Draw(t, "size")),
		}
		c.SetFilter(&wire.Filter{})
		r := &wire.Relay{Dot: wire.Dot{Origin: origin, Epoch: epoch, Seq: seq}, Number: number, Hops: 1, Body: c.Append(nil)}
		if r.Delegate = rapid.Bool().Draw(t, "delegate"); !r.Delegate {
			r.Repair, r.Number = rapid.Bool().Draw(t, "repair"), 0
		}
		if rapid.Bool().Draw(t, "chunked") {
			r.Chunked, r.Size = true, rapid.SampledFrom([]int{len(r.Body), wire.ChunkSize + 1}).Draw(t, "of")
			r.Chunk = wire.Chunks(r.Size) - 1
			r.Body = make([]byte, r.Size-r.Chunk*wire.ChunkSize)
		}
		return r
	case 3:
		a := &wire.RelayAck{Lane: lane}
		a.SetRuns(wire.AppendAckRun(nil, wire.AckRun{First: number, Length: 1 << 16, Kind: wire.AckCounted}))
		return a
	case 4:
		r := &wire.Report{Number: number}
		r.SetRuns(wire.AppendReportRun(nil, wire.ReportRun{Lane: lane, First: number, Length: 1 << 16, Reached: 9}))
		return r
	case 5:
		h := &wire.Heard{Ask: rapid.Bool().Draw(t, "ask"), Baseline: rapid.Bool().Draw(t, "baseline")}
		e := &wire.HeardEntry{Origin: origin, Epoch: epoch, Floor: seq / 2, Base: seq - 1}
		e.Above = wire.NewRuns(wire.AppendRun(nil, e.Base, run), e.Base)
		h.SetEntries(wire.AppendHeardEntry(nil, e, 1))
		return h
	case 6:
		return &wire.Pull{Origin: origin, Epoch: epoch, Runs: wire.NewRuns(wire.AppendRun(nil, 0, run), 0)}
	}
	if rapid.Bool().Draw(t, "root") {
		return &wire.HeardRoot{Root: seq}
	}
	return &wire.Answer{Lane: lane, Number: number, Epoch: epoch, Seq: seq, Index: seq, Payload: []byte{}}
}

// speak runs a machine through one history of valid messages (in any order, from any
// sender), commands and ticks.
func speak(t *rapid.T, tb testing.TB) {
	m := crowd(tb)
	now := m.swimDeadline
	step := func(t *rapid.T, in Input) { checkInvariants(t, m, m.Step(now, in)) }
	t.Repeat(map[string]func(*rapid.T){
		"receive": func(t *rapid.T) {
			var b []byte
			for range rapid.IntRange(1, 4).Draw(t, "messages") {
				b = wire.Append(b, anySpeech(t, m))
			}
			lane := rapid.SampledFrom([]Lane{Datagram, Stream}).Draw(t, "lane")
			step(t, &Receive{From: newPerson(rapid.IntRange(0, 7).Draw(t, "from")).peer(lane), Payload: b})
		},
		"tick": func(t *rapid.T) {
			now = max(now, m.Deadline())
			step(t, Tick{})
			if m.Deadline() <= now { // one part has given another something to send, after that part's turn
				step(t, Tick{})
			}
			if m.Deadline() <= now {
				t.Fatalf("called twice at %v, wants to be called at %v", now, m.Deadline())
			}
		},
		"wait": func(t *rapid.T) {
			now = now.Add(rapid.SampledFrom([]time.Duration{time.Millisecond, time.Second, 40 * time.Hour}).Draw(t, "for"))
			step(t, Tick{})
		},
		"report": func(t *rapid.T) {
			outcome := wire.Outcome(rapid.IntRange(1, 3).Draw(t, "outcome"))
			step(t, &Report{Peer: newPerson(rapid.IntRange(0, 7).Draw(t, "on")).id, Outcome: outcome})
		},
		"write": func(t *rapid.T) {
			key := fmt.Sprint(rapid.IntRange(0, 3).Draw(t, "key"))
			if rapid.Bool().Draw(t, "delete") {
				step(t, &Delete{Key: key})
				return
			}
			step(t, &Put{Key: key, Value: make([]byte, rapid.SampledFrom([]int{0, 100, 2000, wire.ValueMax}).Draw(t, "size"))})
		},
		"share": func(t *rapid.T) {
			key := fmt.Sprint(rapid.IntRange(0, 3).Draw(t, "key"))
			if rapid.Bool().Draw(t, "delete") {
				step(t, &Erase{Key: key})
				return
			}
			size := rapid.SampledFrom([]int{0, 100, 2000, wire.SharedValueMax}).Draw(t, "size")
			step(t, &Write{Change: facts.Change{Key: key, Value: strings.Repeat("x", size)}})
		},
		"event": func(t *rapid.T) {
			size := rapid.SampledFrom([]int{0, 100, 3000, 100_000}).Draw(t, "size")
			if rapid.Bool().Draw(t, "ask") {
				step(t, &Ask{Topic: "t", Payload: make([]byte, size), Timeout: time.Second, WantAck: true})
				return
			}
			step(t, &Publish{Topic: "t", Payload: make([]byte, size), Ordered: rapid.Bool().Draw(t, "in order")})
		},
		"command": func(t *rapid.T) {
			addr := newPerson(rapid.IntRange(0, 9).Draw(t, "whose")).addr
			switch rapid.IntRange(0, 8).Draw(t, "command") {
			case 0:
				step(t, &Leave{})
			case 1, 2:
				step(t, &Retire{ID: newPerson(rapid.IntRange(0, 7).Draw(t, "whom")).id})
			case 3, 4:
				step(t, &Join{Addrs: []netip.AddrPort{addr}})
			case 5, 6:
				step(t, &Unreachable{Addr: addr})
			default:
				step(t, &Seeds{Addrs: []netip.AddrPort{addr}})
			}
		},
	})
}

func TestAnyConversationKeepsTheInvariants(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) { speak(rt, t) })
}

func FuzzMachineMessages(f *testing.F) {
	f.Add([]byte{})
	for i := range 8 {
		f.Add(slices.Repeat([]byte{byte(i * 31), 0, byte(i), 7, 0, 0, 0, 1}, 200))
	}
	f.Fuzz(func(t *testing.T, b []byte) { rapid.MakeFuzz(func(rt *rapid.T) { speak(rt, t) })(t, b) })
}
