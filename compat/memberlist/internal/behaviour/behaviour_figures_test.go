package behaviour

import (
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/compat/memberlist"
)

var figures = flag.Int("figures", 0, "the nodes of TestFigures, which needs a network namespace of its own, and nft")

// bench is a cluster on real sockets, in real time.
type bench struct {
	*testing.T
	all []*app
}

func (b *bench) start(i int) {
	a := &app{name: fmt.Sprint("n", i), config: memberlist.DefaultLANConfig()}
	a.queue = memberlist.TransmitLimitedQueue{RetransmitMult: 4, NumNodes: func() int { return len(b.all) }}
	a.onMsg = func(msg []byte) {
		if len(a.with("msg "+string(msg))) == 1 {
			a.say(string(msg))
		}
	}
	c := a.config
	c.Name, c.BindAddr, c.LogOutput, c.Delegate, c.Events = a.name, fmt.Sprint("127.0.1.", i+1), io.Discard, a, a
	var err error
	if a.Memberlist, err = memberlist.Create(c); err != nil {
		b.Fatal(err)
	}
	b.all[i] = a
	if _, err := a.Join([]string{"127.0.1.1"}); err != nil {
		b.Fatal(err)
	}
}

// until returns how long it took until all of some nodes were done, or the limit.
func (b *bench) until(limit time.Duration, nodes []*app, done func(*app) bool) time.Duration {
	start := time.Now()
	for time.Since(start) < limit && slices.ContainsFunc(nodes, func(a *app) bool { return !done(a) }) {
		<-time.After(max(time.Millisecond, time.Since(start)/50))
	}
	return min(time.Since(start), limit)
}

func (b *bench) whole(a *app) bool { return a.NumMembers() == len(b.all) }

// drop makes the host drop the packets that match a rule, and no others.
func (b *bench) drop(rule string) {
	script := "flush ruleset\n"
	if rule != "" {
		script += "add table ip t\nadd chain ip t c { type filter hook input priority 0; }\nadd rule ip t c " + rule + " drop\n"
	}
	nft := exec.CommandContext(b.Context(), "nft", "-f", "-")
	nft.Stdin = strings.NewReader(script)
	if out, err := nft.CombinedOutput(); err != nil {
		b.Fatalf("nft: %v: %s", err, out)
	}
}

// traffic returns the bytes that the loopback interface has carried.
func (b *bench) traffic() int {
	text, err := os.ReadFile("/proc/self/net/dev")
	_, counters, found := strings.Cut(string(text), "lo:")
	if err != nil || !found {
		b.Fatal("no counters: ", err)
	}
	bytes, _ := strconv.Atoi(strings.Fields(counters)[0])
	return bytes
}

func (b *bench) median(what string, times int, measure func(i int) time.Duration) {
	all := make([]time.Duration, times)
	for i := range all {
		all[i] = measure(i)
	}
	slices.Sort(all)
	b.Logf("figure %s, median (ms): %d", what, all[times/2].Milliseconds())
}

// TestFigures measures a table of docs/reference/benchmarks.md. tools/compat runs it on both libraries.
func TestFigures(t *testing.T) {
	if *figures == 0 {
		return
	}
	if interfaces, err := net.Interfaces(); err != nil || slices.ContainsFunc(interfaces, func(i net.Interface) bool {
		return i.Flags&net.FlagUp != 0 && i.Flags&net.FlagLoopback == 0
	}) {
		t.Fatal("it changes the firewall, and so runs only where the loopback interface is the only one")
	}
	b, last := &bench{t, make([]*app, *figures)}, *figures-1
	for i := range b.all {
		b.start(i)
	}
	b.until(time.Minute, b.all, b.whole)
	<-time.After(30 * time.Second)

	before := b.traffic()
	<-time.After(time.Minute)
	t.Logf("figure idle traffic of a node (B/s): %d", (b.traffic()-before)/60/len(b.all))

	b.median("a message until all have it", 21, func(i int) time.Duration {
		<-time.After(1030 * time.Millisecond)
		text := fmt.Sprintf("%02d", i)
		b.all[0].say(text)
		return b.until(2*time.Second, b.all[1:], func(a *app) bool { return a.has("msg " + text) })
	})

	b.median("a silent host until all report it", 9, func(i int) time.Duration {
		<-time.After(5*time.Second + time.Duration(i)*time.Second/9)
		b.drop(fmt.Sprint("ip daddr 127.0.1.", last+1))
		b.all[last].Shutdown() //nolint:errcheck // it is a crash
		took := b.until(time.Minute, b.all[:last], func(a *app) bool { return !b.whole(a) })
		b.drop("")
		b.start(last)
		b.until(time.Minute, b.all, b.whole)
		return took
	})

	leaves := 0
	for _, a := range b.all {
		a.clear()
	}
	b.drop("numgen random mod 100 < 50")
	<-time.After(2 * time.Minute)
	for _, a := range b.all {
		leaves += len(a.with("leave"))
	}
	t.Logf("figure false leaves at a node in 2 min of 50%% loss: %.1f", float64(leaves)/float64(len(b.all)))

	b.drop("ip daddr 127.0.0.0/8")
	<-time.After(3 * time.Minute)
	b.drop("")
	t.Logf("figure end of a 3 min outage until all agree, 60 at most (s): %.1f", b.until(time.Minute, b.all, b.whole).Seconds())
}
