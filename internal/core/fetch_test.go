package core

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/admission"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/fetch"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/metasync"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// tell gives a machine some messages from nobody, so that it passes nothing on.
func (n *mesh) tell(i int, messages ...wire.Message) {
	n.machines[i].Step(n.now, &Receive{From: Peer{Lane: Stream}, Payload: payload(messages...)})
}

// The members that addSource lists. Their view takes several batches.
const listedFirst, listedCount = 100, 40

// addSource adds a machine that lists members outside the mesh, each with a value of some size.
func (n *mesh) addSource(size int) int {
	i, g := n.add(0), metadata.FirstGeneration(1)
	for k := range listedCount {
		p := newPerson(listedFirst + k)
		n.tell(i, p.record(alive))
		if size > 0 {
			entry := p.entry(g, 1, "k", string(make([]byte, size)))
			delta := &wire.Delta{Owner: p.id, Generation: g, To: 1, Latest: 1}
			delta.SetEntries(entry.Append(nil))
			n.tell(i, delta)
		}
	}
	return i
}

// fetched reports whether the fetch of a machine is complete. It fails if that is claimed too early.
func (n *mesh) fetched(i, source int) bool {
	n.t.Helper()
	m, held := n.machines[i], 0
	for k := range listedCount {
		id := newPerson(listedFirst + k).id
		if _, known := m.Lookup(id); known && m.MetaCount(id) == n.machines[source].MetaCount(id) {
			held++
		}
	}
	complete := m.Fetched(n.now).Stage == catchup.Complete
	if complete && held < listedCount {
		n.t.Fatalf("the fetch is complete with %d of %d members", held, listedCount)
	}
	return complete
}

// A contact drops all that it owes when its view is declined, and ends the transfer as if nothing were left.
func TestAFetchOutlastsAViewThatIsDeclined(t *testing.T) {
	n := &mesh{t: t}
	other, source, late := n.addLarge(), n.addSource(60_000), n.add(0)
	n.tell(late, newPerson(source).record(alive))
	n.edit = func(_, _ int, _ wire.Type, message []byte) []byte {
		n.fetched(late, source)
		return message
	}
	n.step(late, &Join{Addrs: []netip.AddrPort{newPerson(other).addr, newPerson(source).addr}}, &Fetch{From: newPerson(source).id})
	if !n.fetched(late, source) {
		t.Error("the fetch is not complete")
	}
}

// A stream that breaks loses frames, and the next one carries the rest of the answer.
func TestAFetchIsIncompleteIfAPartOfItsAnswerIsLost(t *testing.T) {
	for name, tt := range map[string]struct {
		size int
		lost wire.Type
	}{
		"digest":   {1, wire.TypeDigest},
		"entries":  {1, wire.TypeEntries},
		"wants":    {1, wire.TypeWant},
		"records":  {0, wire.TypeRecord},
		"metadata": {1, wire.TypeDelta},
		"flow":     {20_000, wire.TypeFlow},
	} {
		t.Run(name, func(t *testing.T) {
			n := &mesh{t: t}
			source, late := n.addSource(tt.size), n.add(0)
			n.tell(late, newPerson(source).record(alive))
			n.tell(source, newPerson(late).record(alive))
			n.edit = func(_, _ int, t wire.Type, message []byte) []byte {
				if t == tt.lost {
					return nil
				}
				return message
			}
			fetch := &Fetch{From: newPerson(source).id}
			n.step(late, fetch)
			if n.fetched(late, source) {
				t.Fatal("nothing was lost")
			}
			n.edit = nil
			n.run(1100 * time.Millisecond)
			n.step(late, fetch)
			if !n.fetched(late, source) {
				t.Error("the second fetch is not complete")
			}
		})
	}
}

func TestAFetchIsCompleteIfNothingDiffers(t *testing.T) {
	n := &mesh{t: t}
	source, late := n.addSource(1), n.add(0)
	n.join(late, source)
	n.step(late, &Fetch{From: newPerson(source).id})
	if n.machines[late].Root() != n.machines[source].Root() || !n.fetched(late, source) {
		t.Error("the fetch is not complete")
	}
}

// The source may have been loading itself when it gave that answer.
func TestAFetchIgnoresTheAnswerToAnEarlierOne(t *testing.T) {
	n := &mesh{t: t}
	source, late := n.add(0), n.add(0)
	n.join(late, source)
	fetch := &Fetch{From: newPerson(source).id}
	var early []byte
	n.edit = func(from, _ int, _ wire.Type, message []byte) []byte {
		if from != source {
			return message
		}
		early = append(early, message...)
		return nil
	}
	n.step(late, fetch)
	n.edit, n.now = nil, n.now.Add(time.Millisecond)
	n.machines[late].Step(n.now, fetch) // its digest is lost
	n.step(late, &Receive{From: newPerson(source).peer(Stream), Payload: early})
	if f := n.machines[late].Fetched(n.now); f.Answered() {
		t.Errorf("%+v", f)
	}
}

func TestARetryTakesALateAnswer(t *testing.T) {
	n := &mesh{t: t}
	source, late := n.add(0), n.add(0)
	n.join(late, source)
	var answer []byte
	n.edit = func(from, _ int, _ wire.Type, message []byte) []byte {
		if from != source {
			return message
		}
		answer = append(answer, message...)
		return nil
	}
	n.step(late, &Fetch{From: newPerson(source).id})
	n.edit, n.now = nil, n.now.Add(time.Millisecond)
	n.machines[late].fetch.Want(newPerson(source).id, true)
	n.tell(late) // its digest is lost
	n.step(late, &Receive{From: newPerson(source).peer(Stream), Payload: answer})
	if f := n.machines[late].Fetched(n.now); f.Stage != catchup.Complete {
		t.Errorf("%+v", f)
	}
}

// Each source would list the same, so the node would never be ready.
func TestAFetchDoesNotWaitForWhatHasArrivedAndWasRefused(t *testing.T) {
	for name, refuse := range map[string]func(n *mesh, late int){
		"metadata": func(n *mesh, _ int) {
			n.edit = func(_, _ int, t wire.Type, message []byte) []byte {
				if t == wire.TypeDelta {
					message[len(message)-1]++ // in the signature
				}
				return message
			}
		},
		"members beyond those that are remembered": func(n *mesh, late int) {
			n.machines[late] = newMachineAdmitting(t, late, func(id member.NodeID) bool { return id == newPerson(0).id })
			for k := range admission.RejectedMax {
				n.tell(late, newPerson(1000+k).record(alive))
			}
		},
	} {
		n := &mesh{t: t}
		source, late := n.addSource(1), n.add(0)
		refuse(n, late)
		n.tell(late, newPerson(source).record(alive))
		n.step(late, &Fetch{From: newPerson(source).id})
		if f := n.machines[late].Fetched(n.now); f.Stage != catchup.Complete || n.machines[late].MetaCount(newPerson(listedFirst).id) > 0 {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

// The owner may have died while it sent the later generation.
func TestAFetchDoesNotWaitForAGenerationThatIsBeingReplaced(t *testing.T) {
	m, owner, g := newMachine(t, 0), newPerson(1), metadata.FirstGeneration(1)
	messages := []wire.Message{owner.record(alive)}
	for later := range wire.Generation(2) {
		entry := owner.entry(g+later, 1, "k", "v")
		delta := &wire.Delta{Owner: owner.id, Generation: g + later, To: 1, Latest: 2}
		delta.SetEntries(entry.Append(nil))
		messages = append(messages, delta)
	}
	m.Step(1, &Receive{From: owner.peer(Stream), Payload: payload(messages...)})
	holds := func(g wire.Generation) bool {
		return m.fetch.Holds(owner.id, wire.Stamp{ID: owner.id, Claim: alive, Generation: g, Version: 2})
	}
	if !holds(g) || holds(g+1) {
		t.Errorf("holds the earlier generation: %v, and the later one: %v", holds(g), holds(g+1))
	}
}

// run is one life of an owner, whose metadata takes two deltas.
type run struct {
	person
	epoch member.Epoch
}

func (r run) begin() *wire.Record { return r.record(member.Claim{Epoch: r.epoch, State: member.Alive}) }

func (r run) part(v, latest wire.Version) *wire.Delta {
	g := metadata.FirstGeneration(r.epoch)
	entry := r.entry(g, v, fmt.Sprint("k", v), "v")
	delta := &wire.Delta{Owner: r.id, Generation: g, From: v - 1, To: v, Latest: latest}
	delta.SetEntries(entry.Append(nil))
	return delta
}

func TestAFetchFollowsAnOwnerThatRestarts(t *testing.T) {
	const source, late = 0, 1
	first, second, other := run{newPerson(100), 1}, run{newPerson(100), 2}, run{newPerson(101), 1}
	request := &Fetch{From: newPerson(source).id}
	expect := func(n *mesh, complete bool, when string) {
		n.t.Helper()
		if f := n.machines[late].Fetched(n.now); (f.Stage == catchup.Complete) != complete {
			n.t.Fatalf("%s: %+v", when, f)
		}
	}
	for name, rest := range map[string]func(*mesh){
		"in the middle": func(n *mesh) {
			n.tell(late, second.begin())
			n.tell(late, second.part(1, 2), other.part(2, 2))
			expect(n, false, "with half of the second run")
			n.tell(late, second.part(2, 2))
		},
		"after its first run has arrived": func(n *mesh) {
			n.tell(late, first.part(2, 2))
			expect(n, false, "without the other owner")
			n.tell(late, second.begin())
			n.tell(late, second.part(1, 2), other.part(2, 2))
			expect(n, false, "with half of the second run")
			n.tell(late, second.part(2, 2))
		},
		"on a slow link": func(n *mesh) {
			n.tell(late, second.begin())
			n.tell(late, second.part(1, 2))
			expect(n, false, "without the other owner")
			n.machines[late].metaSync.Tick(n.now.Add(metasync.AnnouncementMax))
			n.tell(late, other.part(2, 2))
			expect(n, false, "after the announcement has expired")
			n.tell(late, second.part(2, 2))
		},
		"and keeps writing": func(n *mesh) {
			n.tell(late, second.begin())
			n.tell(late, second.part(1, 2), other.part(2, 2))
			expect(n, false, "with half of the second run")
			n.tell(late, second.part(2, 3))
		},
		"again and again": func(n *mesh) {
			n.tell(late, other.part(2, 2))
			next := second
			for range fetch.FollowsMax {
				n.tell(late, next.begin())
				n.tell(late, next.part(1, 2))
				expect(n, false, "with half of a run")
				n.step(late, request)
				next.epoch++
			}
			n.tell(late, next.begin())
			n.tell(late, next.part(1, 2))
		},
		"and dies": func(n *mesh) {
			n.tell(late, second.begin())
			n.tell(late, second.part(1, 2), other.part(2, 2))
			expect(n, false, "with half of the second run")
			n.machines[late].metaSync.Tick(n.now.Add(metasync.AnnouncementMax))
			n.step(late, request)
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := &mesh{t: t}
			n.add(0)
			n.join(n.add(0), source)
			for _, r := range []run{first, other} {
				n.tell(source, r.begin(), r.part(1, 2), r.part(2, 2))
				n.tell(late, r.begin(), r.part(1, 2))
			}
			n.edit = func(_, _ int, t wire.Type, message []byte) []byte {
				if t == wire.TypeWant || t == wire.TypeDelta || t == wire.TypeRecord || t == wire.TypeAdvert {
					return nil // the test says what arrives
				}
				return message
			}
			n.step(late, request)
			expect(n, false, "with half of the first run")
			rest(n)
			expect(n, true, "in the end")
		})
	}
}

func TestAFetchWaitsForTheWritesThatAnEarlierSourceHasNamed(t *testing.T) {
	for _, writerLives := range []bool{true, false} {
		n := &mesh{t: t}
		writer, source, next, late := n.add(0), n.add(0), n.add(0), n.add(0)
		n.step(writer, &Write{Change: facts.Change{Key: "k", Value: "v"}})
		n.step(source, &Join{Addrs: []netip.AddrPort{newPerson(writer).addr}})
		n.edit = func(_, to int, t wire.Type, message []byte) []byte {
			if to == writer || t == wire.TypeRange || t == wire.TypeFactWrite {
				return nil
			}
			return message
		}
		for _, i := range []int{source, next} {
			n.tell(i, newPerson(late).record(alive))
			n.tell(late, newPerson(i).record(alive))
		}
		n.step(late, &Fetch{From: newPerson(source).id})
		if f := n.machines[late].Fetched(n.now); !f.Answered() || f.Stage == catchup.Complete {
			t.Fatalf("the first fetch: %+v", f)
		}
		if !writerLives {
			n.tell(late, newPerson(writer).record(member.Claim{Epoch: 1, State: member.Left}))
		}
		n.step(late, &Fetch{From: newPerson(next).id})
		if f := n.machines[late].Fetched(n.now); !f.Answered() || (f.Stage == catchup.Complete) == writerLives {
			t.Errorf("the writer lives: %t; the fetch from a member that lacks its write: %+v", writerLives, f)
		}
	}
}

func TestANodeDoesWithoutFactsOnlyIfItHasRefusedThem(t *testing.T) {
	for _, arrive := range []bool{true, false} {
		n := &mesh{t: t}
		source := n.addFounder()
		n.step(source, &Write{Change: facts.Change{Key: "k", Value: string(make([]byte, 10_000))}})
		n.run(time.Second)
		small := n.add(0)
		cfg := newPerson(small).config(1)
		cfg.SharedLimits.Bytes = 1000
		var err error
		if n.machines[small], err = New(n.now, cfg); err != nil {
			t.Fatal(err)
		}
		if !arrive {
			n.lose(wire.TypeRange)
		}
		n.begin(small, CatchUp{}, source)
		n.run(time.Minute)
		if n.isLoaded(small) != arrive {
			t.Errorf("the facts arrive: %t; %+v", arrive, n.machines[small].Loading())
		}
	}
}
