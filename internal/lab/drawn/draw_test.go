package drawn

import (
	"math/rand/v2"
	"reflect"
	"testing"
	"time"
)

// author draws a program in which each step is possible.
type author struct {
	program
	random  *rand.Rand
	running []bool
}

func oneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func (a *author) chance(percent int) bool { return a.random.IntN(100) < percent }

func (a *author) add(s step) { a.Steps = append(a.Steps, s) }

// draw returns the program with a number.
func draw(number uint64) program {
	a := author{random: rand.New(rand.NewPCG(number, 0))}
	a.drawSettings()
	for range 6 + a.random.IntN(10) {
		a.act(a.random.IntN(len(a.Nodes)))
		if a.chance(60) {
			a.add(step{Verb: verbPause, Span: oneOf(a.random, 50*time.Millisecond, 300*time.Millisecond, 2*time.Second, 2*time.Second, 40*time.Second)})
		}
	}
	a.add(step{Verb: verbPause, Span: 20 * time.Second})
	for _, node := range a.runningBut(-1) {
		a.read(node)
	}
	return a.program
}

// drawSettings gives most nodes the same settings, as a deployment does.
func (a *author) drawSettings() {
	count := 2 + a.random.IntN(4)
	some := func() settings {
		return settings{Seeds: oneOf(a.random, nil, nil, []int{0}, []int{0, 1, 2}[:min(3, count)]), Disk: a.chance(50), Meta: a.chance(50)}
	}
	a.Timing, a.Silent = oneOf(a.random, "lan", "lan", "wan", "local"), a.chance(25)
	a.running = make([]bool, count)
	usual := some()
	for range count {
		a.Nodes = append(a.Nodes, oneOf(a.random, usual, usual, usual, some()))
	}
}

func (a *author) runningBut(except int) (nodes []int) {
	for node, runs := range a.running {
		if runs && node != except {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func (a *author) act(node int) {
	if !a.running[node] {
		a.start(node)
		return
	}
	oneOf(a.random, a.write, a.write, a.write, a.setMeta, a.join, a.join, a.read, a.stop, a.restart, a.restartAll)(node)
}

func (a *author) start(node int) {
	a.running[node] = true
	a.add(step{Verb: verbStart, Node: node})
	switch {
	case a.chance(40):
	case a.Nodes[node].Seeds == nil:
		a.join(node)
	default:
		a.readWhenReady(node)
	}
	if a.chance(40) {
		a.write(node)
	}
}

func (a *author) join(node int) {
	if others := a.runningBut(node); others != nil {
		a.add(step{Verb: verbJoin, Node: node, Contact: oneOf(a.random, others...)})
		a.readWhenReady(node)
	}
}

func (a *author) read(node int) { a.add(step{Verb: verbRead, Node: node}) }

// readWhenReady follows a start or a join. WaitReady is drawn nowhere else: release 0.5 began its
// sync at the first call, so a late call there also fetched the writes that were still under way.
func (a *author) readWhenReady(node int) {
	if a.chance(85) {
		a.add(step{Verb: verbReady, Node: node})
	}
	a.read(node)
}

func (a *author) write(node int) {
	a.add(step{Verb: verbWrite, Node: node, Prefix: oneOf(a.random, "a", "b", "c"), Keys: oneOf(a.random, 1, 5, 60)})
	if a.chance(30) {
		a.add(step{Verb: verbReplicated, Node: node})
		a.read(oneOf(a.random, a.runningBut(-1)...))
	}
}

func (a *author) setMeta(node int) { a.add(step{Verb: verbSetMeta, Node: node}) }

func (a *author) stop(node int) {
	a.running[node] = false
	a.add(step{Verb: oneOf(a.random, verbLeave, verbClose), Node: node})
	if a.Nodes[node].Disk && a.chance(20) {
		a.add(step{Verb: verbWipe, Node: node})
	}
}

func (a *author) restart(node int) {
	a.stop(node)
	a.start(node)
}

// restartAll stops all nodes, and starts them again, beginning with one.
func (a *author) restartAll(first int) {
	others := a.runningBut(first)
	for _, node := range a.runningBut(-1) {
		a.stop(node)
	}
	a.start(first)
	for _, node := range others {
		a.start(node)
	}
}

func TestANumberNamesOneProgram(t *testing.T) {
	first, again, other := draw(1), draw(1), draw(2)
	if !reflect.DeepEqual(first, again) || reflect.DeepEqual(first, other) {
		t.Errorf("the programs 1, 1 and 2 are\n%s\n%s\n%s", first, again, other)
	}
}
