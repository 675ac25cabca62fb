package catchup

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

const s = time.Second

// self has a lower ID than the other members.
var self = member.NodeID{1}

// with returns members a, b, … with some marks.
func with(marks ...Mark) (members []Member) {
	for i, mark := range marks {
		members = append(members, Member{ID: member.NodeID{byte('a' + i)}, Mark: mark})
	}
	return members
}

// story steps a machine for two minutes, and returns the changes of its decision, one a line. world
// gets the time, and how long ago which member was asked.
func story(saved Saved, world func(now, asked time.Duration, source byte) Sight) string {
	m := New(0, self, saved)
	var lines []string
	var last string
	var mark Mark
	var asked time.Duration
	var source byte
	for now := time.Duration(0); now < 120*s; now += 100 * time.Millisecond {
		sight := world(now, now-asked, source)
		sight.Mark = mark
		d := m.Step(member.Time(now), &sight)
		if mark = d.Mark; !d.Fetch.IsZero() {
			asked, source = now, d.Fetch[0]
		}
		state := "first"
		if e := (Error{}); errors.As(d.Err, &e) {
			names := map[error]string{ErrNoSeed: "no seed", ErrPeers: "peers", ErrStarting: "starting", ErrLoading: "loading", ErrStalled: "stalled", ErrLost: "lost", ErrSilent: "silent", ErrNoName: "no name"}
			state = names[e.Cause] + [...]string{Facts: "+facts", Everything: "+all"}[e.Shows]
		} else if d.Settled {
			state = "loaded"
		}
		if (d.Err == nil) != (mark == Unmarked) && !(m.left && member.Time(now) < m.grace) {
			state += " with a wrong mark"
		}
		if state != last {
			last, lines = state, append(lines, fmt.Sprint(now, " ", state))
		}
	}
	return strings.Join(lines, ", ")
}

func TestWhenANodeIsLoaded(t *testing.T) {
	done := Fetch{Answered: true, Complete: true}
	for name, tt := range map[string]struct {
		world func(now, asked time.Duration, source byte) Sight
		want  string
	}{
		"a lone node is first at once": {func(_, _ time.Duration, _ byte) Sight { return Sight{} }, "0s first"},
		"all seeds are down": {
			func(_, _ time.Duration, _ byte) Sight { return Sight{Found: Found{Seeded: true}} },
			"0s no seed, 5s no seed+facts, 30s no seed+all",
		},
		"a seed comes up late": {func(now, asked time.Duration, _ byte) Sight {
			if now < 50*s {
				return Sight{Found: Found{Seeded: true}}
			}
			return Sight{Members: with(Unmarked), Fetch: Fetch{Complete: asked >= s}}
		}, "0s no seed, 5s no seed+facts, 30s no seed+all, 50s loading, 51s loaded"},
		"remembered peers are gone for good": {
			func(_, _ time.Duration, _ byte) Sight { return Sight{Found: Found{Missing: true}} },
			"0s peers, 5s peers+facts, 30s first",
		},
		"a slow transfer has no limit": {func(now, _ time.Duration, _ byte) Sight {
			return Sight{Members: with(Unmarked), Fetch: Fetch{Progress: uint64(now / (20 * s)), Complete: now >= 110*s}}
		}, "0s loading, 1m50s loaded"},
		"the first member is frozen": {func(_, _ time.Duration, source byte) Sight {
			return Sight{Members: with(Unmarked, Unmarked), Fetch: Fetch{Complete: source == 'b'}}
		}, "0s loading, 2.1s loaded"},
		"the request is lost, while other members bring new writes": {func(now, _ time.Duration, source byte) Sight {
			return Sight{Members: with(Unmarked, Unmarked), Fetch: Fetch{Progress: uint64(now), Complete: source == 'b'}}
		}, "0s loading, 2.1s loaded"},
		"no member answers": {func(now, _ time.Duration, _ byte) Sight {
			return Sight{Members: with(Unmarked), Fetch: Fetch{Progress: uint64(max(now-59*s, 0) / s), Complete: now >= 70*s}}
		}, "0s loading, 30s stalled+all, 1m0s loading, 1m10s loaded"},
		"members answer, and the rest does not fit": {
			func(_, _ time.Duration, _ byte) Sight {
				return Sight{Members: with(Unmarked), Fetch: Fetch{Answered: true, Refuses: true}}
			},
			"0s loading, 30s loaded",
		},
		"members answer, and their metadata does not arrive": {
			func(_, _ time.Duration, _ byte) Sight {
				return Sight{Members: with(Unmarked), Fetch: Fetch{Answered: true, Partial: true, Refuses: true}}
			},
			"0s loading, 30s stalled+all",
		},
		"the only source dies": {func(now, _ time.Duration, _ byte) Sight {
			if now <= s {
				return Sight{Members: with(Unmarked)}
			}
			return Sight{}
		}, "0s loading, 1.1s lost, 31.1s lost+all"},
		"the seed is still looking for its own peers": {func(now, _ time.Duration, source byte) Sight {
			if now < 10*s {
				return Sight{Members: with(MarkSearching), Fetch: done}
			}
			return Sight{Members: with(MarkSearching, Unmarked), Fetch: Fetch{Complete: source == 'b'}}
		}, "0s starting, 5s starting+facts, 10s loading, 10.1s loaded"},
		"the mark of the seed comes with its answer": {func(now, _ time.Duration, _ byte) Sight {
			if now == 0 {
				return Sight{Members: with(Unmarked)}
			}
			return Sight{Members: with(MarkStarting), Fetch: done}
		}, "0s loading, 100ms starting, 300ms loading, 400ms first"},
		"a member searches for ever": {
			func(_, _ time.Duration, _ byte) Sight { return Sight{Members: with(MarkSearching), Fetch: done} },
			"0s starting, 5s starting+facts, 30s loading, 30.1s first",
		},
		"all restart, and each is asked": {func(now, _ time.Duration, _ byte) Sight {
			if now < 2*s {
				return Sight{Found: Found{Missing: true}, Members: with(MarkSearching, MarkSearching)}
			}
			return Sight{Members: with(MarkStarting, MarkStarting, MarkStarting), Fetch: done}
		}, "0s peers, 2s starting, 2.3s loading, 2.6s first"},
		"all restart, and one dies again": {func(now, _ time.Duration, _ byte) Sight {
			if now < 2*s {
				return Sight{Members: with(MarkStarting, MarkSearching)}
			}
			return Sight{Members: with(MarkStarting), Fetch: done}
		}, "0s starting, 2.3s loading, 2.4s first"},
		"all restart, and the node is cut off": {func(now, _ time.Duration, _ byte) Sight {
			if now < 2*s {
				return Sight{Members: with(MarkStarting, MarkSearching)}
			}
			return Sight{Found: Found{Missing: true}}
		}, "0s starting, 2s peers, 5s peers+facts, 30s first"},
		"a first node meets a cluster that knows more": {func(now, _ time.Duration, _ byte) Sight {
			if now < 9*s {
				return Sight{}
			}
			return Sight{Members: with(Unmarked), Fetch: Fetch{Progress: uint64(now), Complete: now >= 20*s}}
		}, "0s first, 9.3s loading, 20s loaded"},
		"a first node is not disturbed by those that join it": {func(now, _ time.Duration, _ byte) Sight {
			switch {
			case now < 9*s:
				return Sight{}
			case now < 12*s:
				return Sight{Members: with(MarkSearching)}
			}
			return Sight{Members: with(Unmarked), Fetch: Fetch{Complete: now >= 15*s}}
		}, "0s first, 15s loaded"},
	} {
		if got := story(Presumed(strings.HasPrefix(name, "all restart")), tt.world); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tt.want)
		}
	}
}

func TestARefusedNodeFoundsNoCluster(t *testing.T) {
	for name, tt := range map[string]struct {
		refusedFrom time.Duration // 0: never
		members     []Member
		want        error
	}{
		"alone":                       {s / 10, nil, ErrRefused},
		"with others that start":      {s / 10, with(MarkStarting, MarkStarting), ErrRefused},
		"beside one that was refused": {0, with(MarkStarting, MarkRefused), ErrRefused},
		"when it was first already":   {time.Minute, with(MarkStarting), nil},
	} {
		m := New(0, self, Saved{})
		var d Decision
		for now := time.Duration(0); now < time.Hour; now += s / 10 {
			refused := tt.refusedFrom != 0 && now >= tt.refusedFrom
			d = m.Step(member.Time(now), &Sight{Refused: refused, Found: Found{Seeded: tt.members == nil}, Members: tt.members, Fetch: Fetch{Answered: true, Complete: true}})
		}
		if !errors.Is(d.Err, tt.want) || tt.want != nil && Allows(d.Err, Facts) {
			t.Errorf("%s: %+v, want %v", name, d, tt.want)
		}
	}
}

func TestASeedWithoutAnAddressIsNoEvidenceOfBeingFirst(t *testing.T) {
	for missing, from := range []time.Duration{0, Patience} {
		m := New(0, self, Saved{})
		for now := time.Duration(0); now < time.Hour; now += s {
			d := m.Step(member.Time(now), &Sight{Found: Found{Nameless: true, Missing: missing > 0}})
			if d.Err == nil || errors.Is(d.Err, Error{ErrNoName, Everything, true}) != (now >= from) {
				t.Fatalf("after %v, with %d peers missing: %+v", now, missing, d)
			}
		}
	}
}
