package drawn

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

var isPlayer = flag.Bool("player", false, "play the job on standard input, and print its mistakes")

// patience is how long a call may take. Nodes wait up to 30 s for silent seeds.
const patience = time.Minute

func TestPlayer(t *testing.T) {
	if !*isPlayer {
		t.Skip("the comparison runs it")
	}
	var j job
	must(t, json.NewDecoder(os.Stdin).Decode(&j))
	var all []mistake
	for run := j.First; run < j.End; run++ {
		all = append(all, play(t, &j.Program, run)...)
	}
	must(t, json.NewEncoder(os.Stdout).Encode(all))
}

// play runs a program once.
func play(t *testing.T, p *program, run int) (mistakes []mistake) {
	t.Helper()
	cryptotest.SetGlobalRandom(t, uint64(run))
	synctest.Test(t, func(t *testing.T) {
		w := world{t: t, program: p, network: newNetwork(p, run), dir: t.TempDir(), processes: make([]process, len(p.Nodes)), written: make(map[string]int)}
		t.Cleanup(func() { time.Sleep(time.Second) }) // the relays end after the nodes
		for i, s := range p.Steps {
			w.step = i
			w.do(s)
		}
		mistakes = w.mistakes
	})
	return mistakes
}

// world is the state of one run.
type world struct {
	t         *testing.T
	program   *program
	network   *network
	dir       string
	processes []process
	step      int
	written   map[string]int // the step that has last written below a prefix
	mistakes  []mistake
}

// process is the present or last run of a node.
type process struct {
	node    *hearsay.Node // nil while it is stopped
	meta    string
	last    hearsay.Dot
	unready error // of the WaitReady before a read
	crashed bool  // now or earlier, so members may rightly list a process that has ended
}

func (w *world) wrong(what string, got any) {
	w.mistakes = append(w.mistakes, mistake{read{w.step, what}, fmt.Sprint(got)})
}

func valueOf(step int) string { return fmt.Sprint("of step ", step) }

func (w *world) do(s step) {
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	p := &w.processes[s.Node]
	var err error
	switch s.Verb {
	case verbStart:
		w.start(s.Node)
	case verbJoin:
		_, err = p.node.Join(ctx, addrOf(s.Contact).String())
	case verbReady:
		p.unready = p.node.WaitReady(ctx)
	case verbWrite:
		err = w.write(ctx, p, s)
	case verbReplicated:
		err = p.node.WaitReplicated(ctx, p.last, hearsay.Everybody)
	case verbSetMeta:
		p.meta = valueOf(w.step)
		err = p.node.Meta().Set(ctx, "role", []byte(p.meta))
	case verbRead:
		w.read(p)
	case verbLeave:
		_, _ = p.node.Leave(ctx) // later reads show whether members have heard it
		w.close(s.Node)
	case verbClose:
		p.crashed = true
		w.close(s.Node)
	case verbWipe:
		must(w.t, os.RemoveAll(filepath.Join(w.dir, nameOf(s.Node))))
	case verbPause:
		time.Sleep(s.Span)
	}
	if err != nil {
		w.wrong("the call", err)
	}
	time.Sleep(time.Microsecond) // no two steps have the same time
}

func (w *world) start(index int) {
	p, s := &w.processes[index], w.program.Nodes[index]
	listener, err := w.network.Listen(addrOf(index))
	must(w.t, err)
	w.network.up[index].Store(true)
	cfg := map[string]hearsay.Config{"lan": hearsay.LAN(), "wan": hearsay.WAN(), "local": hearsay.Local()}[w.program.Timing]
	cfg.Name = nameOf(index)
	cfg.Ring = seal.DevRing("drawn")
	cfg.Transport = host{listener, w.network}
	cfg.Logger = slog.New(slog.DiscardHandler)
	for _, seed := range s.Seeds {
		cfg.Seeds = append(cfg.Seeds, addrOf(seed).String())
	}
	if s.Disk {
		cfg.DataDir = filepath.Join(w.dir, cfg.Name)
	}
	if s.Meta {
		p.meta = valueOf(w.step)
		cfg.Meta = map[string][]byte{"role": []byte(p.meta)}
	}
	p.node, err = hearsay.Start(w.t.Context(), cfg)
	must(w.t, err)
	w.t.Cleanup(func() { w.close(index) })
}

func (w *world) close(index int) {
	p := &w.processes[index]
	if p.node != nil {
		w.network.up[index].Store(false)
		must(w.t, p.node.Close())
		*p = process{crashed: p.crashed}
	}
}

// write deletes the keys below a prefix that it does not overwrite, also those that the node lacks. One key always remains, so a
// node that has heard nothing does not seem to know of the deletions.
func (w *world) write(ctx context.Context, p *process, s step) (err error) {
	facts := p.node.Facts(s.Prefix)
	time.Sleep(2 * time.Millisecond) // writes at different nodes are ordered to the millisecond
	most := 0
	for _, earlier := range w.program.Steps[:w.step] {
		if earlier.Prefix == s.Prefix {
			most = max(most, earlier.Keys)
		}
	}
	w.written[s.Prefix] = w.step
	for key := s.Keys; key < most; key++ {
		if _, err = facts.DeleteAnyway(ctx, fmt.Sprint(key)); err != nil {
			return err
		}
	}
	for key := range s.Keys {
		if p.last, err = facts.Put(ctx, fmt.Sprint(key), valueOf(w.step)); err != nil {
			return err
		}
	}
	return nil
}

// read checks each prefix, the metadata of each other node, and the members. After a WaitReady that has failed
// all of these are wrong, since the application would not have them.
func (w *world) read(p *process) {
	check := func(what string, got, want any) {
		switch {
		case p.unready != nil:
			w.wrong(what, p.unready)
		case fmt.Sprint(got) != fmt.Sprint(want):
			w.wrong(what, fmt.Sprintf("%v, want %v", got, want))
		}
	}
	for _, prefix := range slices.Sorted(maps.Keys(w.written)) {
		values := make(map[string]int)
		for fact := range p.node.Facts(prefix).All() {
			values[fact.Value]++
		}
		last := w.written[prefix]
		check("the keys below "+prefix, values, map[string]int{valueOf(last): w.program.Steps[last].Keys})
	}
	var listed, running []string
	members := p.node.Members()
	for i, other := range w.processes {
		name := nameOf(i)
		isListed := slices.ContainsFunc(members, func(m hearsay.Member) bool { return m.Name == name && m.Live() })
		if other.node != nil {
			running = append(running, name)
		}
		if isListed && (other.node != nil || !other.crashed) {
			listed = append(listed, name)
		}
		if other.meta != "" && other.node != p.node {
			check("the metadata of "+name, string(p.node.MetaOf(other.node.Self().ID)["role"]), other.meta)
		}
	}
	check("the members", listed, running)
	p.unready = nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestReadsAreWrongUntilTheNodeHasJoined(t *testing.T) {
	p := program{Timing: "lan", Nodes: []settings{{Meta: true}, {}}, Steps: []step{
		{Verb: verbStart},
		{Verb: verbWrite, Prefix: "a", Keys: 5},
		{Verb: verbWrite, Prefix: "a", Keys: 1},
		{Verb: verbStart, Node: 1},
		{Verb: verbRead, Node: 1},
		{Verb: verbJoin, Node: 1},
		{Verb: verbPause, Span: time.Minute},
		{Verb: verbRead, Node: 1},
	}}
	var got []read
	for _, m := range play(t, &p, 0) {
		got = append(got, m.Read)
	}
	if want := []read{{4, "the keys below a"}, {4, "the metadata of n0"}, {4, "the members"}}; !slices.Equal(got, want) {
		t.Errorf("wrong are %v, want %v", got, want)
	}
}
