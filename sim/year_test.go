package sim_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/sim"
	"github.com/hearsay-gossip/hearsay/view"
)

var (
	weeks     = flag.Int("weeks", 0, "how long the fleet of TestAFleetDoesNotGrowWithItsAge lives; see make fleet")
	fleetSize = flag.Int("fleet", 10, "how many members it has")
)

// perHost bounds the bytes that a snapshot keeps for good of a host that has written: that its writes are over, and
// its part of the counter.
const perHost = 150

// perForgotten bounds the bytes of each of the last 10,000 forgotten deletions. Their keys have the number of a day or
// a host, which gets two digits longer in a year.
const perForgotten = 37

// fleet is a cluster whose hosts come and go.
type fleet struct {
	t     *testing.T
	lab   *sim.Lab
	drawn *rand.Rand
	size  int
	hosts []int
	made  int
	heard int // messages, at all hosts
}

// add starts a host, which publishes a service, takes a lease, and counts itself.
func (f *fleet) add() {
	var contacts []int
	if len(f.hosts) > 0 {
		contacts = append(contacts, f.hosts[f.drawn.IntN(len(f.hosts))])
	}
	n, ctx := f.lab.Start(f.made, contacts...), f.t.Context()
	f.hosts, f.made = append(f.hosts, f.made), f.made+1
	n.OnMessage(func(sim.Message) { f.heard++ })
	f.lab.Advance(time.Second)
	must(f.t, n.Meta().Set(ctx, "service", []byte(n.Name())))
	must(f.t, done(n.Facts("up/").On(view.Terms{Lease: true}).Put(ctx, n.Name(), "1")))
	must(f.t, done(n.Facts("").Counter("starts").Add(ctx, 1)))
	f.lab.Advance(time.Second)
}

// remove ends the oldest host, so that none sees more than three days of the fleet's life.
func (f *fleet) remove(gracefully bool) {
	if gracefully {
		must(f.t, f.lab.Node(f.hosts[0]).Leave())
		f.lab.Advance(time.Second)
	}
	f.lab.Kill(f.hosts[0])
	f.lab.Discard(f.hosts[0]) // the 8,000 hosts of a year would not fit into memory
	f.hosts = f.hosts[1:]
}

func (f *fleet) any() *sim.Node { return f.lab.Node(f.hosts[f.drawn.IntN(len(f.hosts))]) }

// write makes the writes of a day, and takes back those of the day before.
func (f *fleet) write(day int) {
	ctx, value := f.t.Context(), strings.Repeat("v", 1000)
	for i := range 10 {
		facts, today, before := f.any().Facts(""), fmt.Sprint(day, "/", i), fmt.Sprint(day-1, "/", i)
		must(f.t, done(facts.On(view.Terms{TTL: time.Hour}).Put(ctx, "cache/"+today, value)))
		must(f.t, done(facts.Put(ctx, "job/"+today, value)))
		must(f.t, done(facts.Delete(ctx, "job/"+before)))
		must(f.t, done(facts.Set("open").Add(ctx, today)))
		must(f.t, done(facts.Set("open").Remove(ctx, before)))
	}
	_, err := f.any().Broadcast(ctx, sim.Message{Topic: "day"})
	must(f.t, err)
	f.lab.Advance(time.Second)
}

// live plays a day. Each week has a partition, and a day with a fifth of the hosts.
func (f *fleet) live(day int) {
	perDay := (f.size + 2) / 3
	if day%7 == 2 {
		f.lab.Cut(f.hosts[:f.size/5], f.hosts[f.size/5:])
		f.lab.Advance(2 * time.Hour)
		f.write(day)
		f.lab.Advance(time.Hour)
		f.lab.Heal()
		f.lab.Advance(3 * time.Hour)
	} else {
		f.write(day)
		f.lab.Advance(6 * time.Hour)
	}
	for range perDay {
		f.add()
	}
	for range perDay / 2 {
		f.remove(true)
	}
	f.lab.Advance(time.Minute)
	for range perDay - perDay/2 {
		f.remove(false)
	}
	f.lab.Advance(6 * time.Hour)
	for day%7 == 4 && len(f.hosts) > f.size/5 {
		f.remove(true)
	}
	for day%7 == 5 && len(f.hosts) < f.size {
		f.add()
	}
	f.lab.Advance(12 * time.Hour)
}

// load is the most that any host keeps.
type load struct{ members, entries, disk int }

// check compares each host's data with what was written, and returns the load.
func (f *fleet) check(day int) (most load) {
	for _, i := range f.hosts {
		n := f.lab.Node(i)
		n.Events()
		n.Messages()
		count := func(prefix string) int { return len(slices.Collect(n.Facts(prefix).All())) }
		got := fmt.Sprint(count("job/"), count("cache/"), count("up/"), len(slices.Collect(n.Facts("").Set("open").All())), n.Facts("").Counter("starts").Value())
		if want := fmt.Sprint(10, 0, len(f.hosts), 10, f.made); got != want {
			f.t.Fatalf("day %d: %s has %s jobs, cached values, leases, elements and starts; want %s", day, n.Name(), got, want)
		}
		entries, disk := n.Kept()
		forgotten := min(30*(day+1)+f.made, 10_000)
		disk -= perHost*f.made + perForgotten*forgotten
		most = load{max(most.members, len(n.Members())), max(most.entries, entries-f.made), max(most.disk, disk)}
	}
	return most
}

// Probes are 180 times as far apart as in a LAN, so that a week takes seconds. Retention and cleanup keep their times.
func TestAFleetDoesNotGrowWithItsAge(t *testing.T) {
	if *weeks == 0 {
		t.Skip("make fleet runs it")
	}
	timing := core.LAN()
	timing.ProbePeriod, timing.SuspicionMax, timing.HealPeriod = 3*time.Minute, 10*time.Minute, 15*time.Minute
	f := &fleet{t: t, size: *fleetSize, drawn: rand.New(rand.NewPCG(1, 2))}
	f.lab = sim.Prepare(t, sim.Options{Nodes: f.size * (1 + 4**weeks), Seed: 1, Timing: timing})
	for range f.size {
		f.add()
	}
	var second load
	for week := range *weeks {
		var most load
		sent := f.lab.Stats().FrameBytes
		for day := 7 * week; day < 7*week+7; day++ {
			f.live(day)
			now := f.check(day)
			most = load{max(most.members, now.members), max(most.entries, now.entries), max(most.disk, now.disk)}
		}
		t.Logf("week %d, %d hosts so far: %+v beside what stays of each host; %d MB on streams", week+1, f.made, most, (f.lab.Stats().FrameBytes-sent)/1e6)
		if week == 1 {
			second = most
		}
		if week > 1 && (10*most.members > 11*second.members || 10*most.entries > 11*second.entries || 10*most.disk > 11*second.disk) {
			t.Errorf("week %d: %+v, against %+v in the second", week+1, most, second)
		}
	}
	if f.heard == 0 {
		t.Error("no message has arrived")
	}
}
