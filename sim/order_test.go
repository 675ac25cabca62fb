package sim_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/sim"
	"github.com/hearsay-gossip/hearsay/view"
)

// numberAt returns the number with which the value of a key begins at a node, 0 if there is none.
func numberAt(n *sim.Node, key string) int {
	f, _ := n.Facts("").Get(key)
	text, _, _ := strings.Cut(f.Value, " ")
	number, _ := strconv.Atoi(text)
	return number
}

// A large configuration goes by stream, and its version in a datagram, which is faster.
func TestAVersionDoesNotOvertakeItsConfiguration(t *testing.T) {
	t.Parallel()
	for _, loss := range []float64{0, 0.1} {
		lab := sim.New(t, sim.Options{Nodes: 6, Seed: 1, Network: sim.Network{Latency: 2 * time.Millisecond, Jitter: time.Millisecond, Loss: loss}})
		lab.Advance(10 * time.Second)
		writer := lab.Node(0).Facts("")
		for version := 1; version <= 5; version++ {
			must(t, done(writer.Put(t.Context(), "config", fmt.Sprint(version, " ", strings.Repeat("x", 100_000)))))
			lab.Advance(time.Millisecond)
			must(t, done(writer.Put(t.Context(), "version", fmt.Sprint(version))))
			for slices.ContainsFunc(lab.Running(), func(n *sim.Node) bool { return numberAt(n, "version") < version }) {
				lab.Advance(time.Millisecond)
				for _, n := range lab.Running() {
					if config, shown := numberAt(n, "config"), numberAt(n, "version"); config < shown {
						t.Fatalf("loss %v: %s shows version %d with configuration %d", loss, n.Name(), shown, config)
					}
				}
			}
		}
	}
}

// No large value gets through to one member. It shows the next write after some seconds, and says that it
// is behind until it has both.
func TestAStuckValueDoesNotHoldUpARevocationForLong(t *testing.T) {
	t.Parallel()
	small := &smallPackets{to: -1}
	lab := sim.New(t, sim.Options{Nodes: 4, Seed: 1, Meddle: small})
	writer, reader := lab.Node(0).Facts(""), lab.Node(3)
	must(t, done(writer.Put(t.Context(), "token", "1")))
	lab.Advance(10 * time.Second)
	small.to = 3
	must(t, done(writer.Put(t.Context(), "large", "1 "+strings.Repeat("x", 100_000))))
	lab.Advance(time.Millisecond)
	must(t, done(writer.Delete(t.Context(), "token")))
	for begun := lab.Now(); numberAt(reader, "token") == 1; lab.Advance(time.Millisecond) {
		if lab.Now()-begun > 4*time.Second {
			t.Fatal("the token is not revoked after 4 s")
		}
	}
	for range 100 {
		if f := reader.Freshness(); numberAt(reader, "large") != 0 || f.Age == 0 || f.Cause != view.StaleBehind {
			t.Fatalf("the large value is %d, and the age %v (%s)", numberAt(reader, "large"), f.Age, f.Cause)
		}
		lab.Advance(10 * time.Millisecond)
	}
	small.to = -1
	lab.Advance(30 * time.Second)
	if f := reader.Freshness(); numberAt(reader, "large") != 1 || f.Age != 0 {
		t.Errorf("afterwards the large value is %d, and the age %v (%s)", numberAt(reader, "large"), f.Age, f.Cause)
	}
}

// smallPackets drops the large packets for one node.
type smallPackets struct{ to int }

func (s *smallPackets) Meddle(_, to int, p *core.Packet) sim.Fate {
	return sim.Fate{Lost: to == s.to && len(p.Payload)+len(p.Tail) > 500}
}

func TestAWatcherGetsChangesInTheOrderOfTheirWriter(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 2, Seed: 1})
	lab.Advance(5 * time.Second)
	changes := lab.Node(1).Facts("").Watch(t.Context(), "")
	_ = slices.Collect(changes)
	want := []string{"m", "z", "a"}
	for _, key := range want {
		must(t, done(lab.Node(0).Facts("").Put(t.Context(), key, "v")))
	}
	lab.Advance(time.Second)
	var got []string
	for range want {
		for c := range changes {
			got = append(got, c.Fact.Key)
			break
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
