package demo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"github.com/hearsay-gossip/hearsay"
)

const (
	// frameEvery is the time between two frames. Twelve a second are smooth enough, and leave the
	// processor to the nodes.
	frameEvery = 80 * time.Millisecond
	// trafficEvery is how often rates are measured. It is several probe periods, so that the rates
	// of a calm cluster are steady.
	trafficEvery = time.Second
	// leaveBound is how long a goodbye may take.
	leaveBound = 2 * time.Second
)

// model is the live view. It changes only in Update, and uses the stage only in commands,
// except for calls that do not wait.
type model struct {
	ctx   context.Context
	stage stage
	rand  *rand.Rand // picks victims

	width, height int
	began         time.Time
	frame         frame
	read          int // notices so far
	rows          *rows
	traffic       traffic
	rate          rate
	wave          *wave
	writes        int          // set so far
	busy          map[int]bool // being started or stopped
	status        string       // what was done last, or why not
	failed        bool         // status is an error
}

func newModel(ctx context.Context, s stage, nodes int, seed uint64) *model {
	m := &model{
		ctx: ctx, stage: s, rand: rand.New(rand.NewPCG(seed, 0)),
		width: 80, height: 24, began: time.Now(),
		rows: newRows(), busy: make(map[int]bool), status: fmt.Sprintf("starting %d nodes …", nodes),
	}
	m.frame = s.look(entry{})
	return m
}

// Messages.
type (
	frameTime   struct{}
	trafficTime struct{}
	trafficMsg  traffic
	startedMsg  struct { // one of the first nodes; the next follows
		node int
		err  error
	}
	doneMsg struct { // an action is over
		node   int // that is no longer busy; -1: none
		said   string
		err    error
		waveOf *wave // of what was written
	}
)

// Init starts the nodes one after the other, so that the viewer sees them join.
func (m *model) Init() tea.Cmd {
	return tea.Batch(m.startNext(0), m.nextFrame(), m.nextTraffic())
}

func (m *model) nextFrame() tea.Cmd {
	return tea.Tick(frameEvery, func(time.Time) tea.Msg { return frameTime{} })
}

func (m *model) nextTraffic() tea.Cmd {
	return tea.Tick(trafficEvery, func(time.Time) tea.Msg { return trafficTime{} })
}

func (m *model) startNext(i int) tea.Cmd {
	for i < len(m.frame.nodes) && m.frame.nodes[i].running { // the one that serves the page
		i++
	}
	if i == len(m.frame.nodes) {
		if !m.failed {
			m.say("all nodes are up; break something", nil)
		}
		return nil
	}
	m.busy[i] = true
	return func() tea.Msg {
		return startedMsg{i, m.stage.start(m.ctx, i)}
	}
}

// Update takes one message.
func (m *model) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	switch msg := msg.(type) {
	case tea.WindowSizeMsg:
		m.width, m.height = msg.Width, msg.Height
	case tea.KeyPressMsg:
		return m, m.onKey(msg.String())
	case frameTime:
		m.onFrame()
		return m, m.nextFrame()
	case trafficTime:
		return m, func() tea.Msg { return trafficMsg(m.stage.traffic()) }
	case trafficMsg:
		m.rate = rateBetween(m.traffic, traffic(msg))
		m.traffic = traffic(msg)
		return m, m.nextTraffic()
	case startedMsg:
		delete(m.busy, msg.node)
		if msg.err != nil {
			m.say("", msg.err)
		}
		return m, m.startNext(msg.node + 1)
	case doneMsg:
		m.onDone(msg)
	}
	return m, nil
}

func (m *model) onFrame() {
	var f entry
	if m.wave != nil {
		f = m.wave.of
	}
	m.frame = m.stage.look(f)
	if m.wave != nil {
		m.wave.observe(m.frame.at, m.frame.arrivals, len(m.running()))
		if m.wave.over(m.frame.at) {
			m.wave = nil
		}
	}
	var fresh []notice
	fresh, m.read = m.stage.since(m.read)
	m.rows.take(fresh, &m.frame, m.stage.find)
}

func (m *model) onDone(msg doneMsg) {
	delete(m.busy, msg.node)
	if msg.waveOf != nil {
		m.wave = msg.waveOf
	}
	m.say(msg.said, msg.err)
}

func (m *model) say(text string, err error) {
	m.status, m.failed = text, err != nil
	if err != nil {
		m.status = err.Error()
	}
}

// running returns the nodes that run and are not being stopped.
func (m *model) running() []int {
	var running []int
	for i := range m.frame.nodes {
		if n := &m.frame.nodes[i]; n.running && !n.frozen && !m.busy[i] {
			running = append(running, i)
		}
	}
	return running
}

// pick returns a random node that runs.
func (m *model) pick() (int, bool) {
	running := m.running()
	if len(running) == 0 {
		m.say("", errFew)
		return 0, false
	}
	return running[m.rand.IntN(len(running))], true
}

// pickVictim returns a random node that may be ended: not the last, nor the one that serves the page.
func (m *model) pickVictim() (int, bool) {
	running := m.running()
	victims := slices.DeleteFunc(slices.Clone(running), func(i int) bool { return m.frame.nodes[i].serves })
	if len(running) < 2 || len(victims) == 0 {
		m.say("", errFew)
		return 0, false
	}
	victims = m.frame.victimsAmong(victims)
	return victims[m.rand.IntN(len(victims))], true
}

// lastDown returns the node that went down last.
func (m *model) lastDown() (last int, ok bool) {
	for i := range m.frame.nodes {
		n := &m.frame.nodes[i]
		if !n.running && !m.busy[i] && (!ok || n.ended.After(m.frame.nodes[last].ended)) {
			last, ok = i, true
		}
	}
	return last, ok
}

// onKey runs the action of a key.
func (m *model) onKey(key string) tea.Cmd {
	switch key {
	case "q", "esc", "ctrl+c":
		return tea.Quit
	case "k":
		return m.kill()
	case "r":
		return m.restart()
	case "l":
		return m.leave()
	case "w", "f":
		return m.set(prefix + "greeting")
	case "m":
		return m.set("greeting")
	case "c":
		m.cut()
	case "h":
		m.heal()
	}
	return nil
}

func (m *model) kill() tea.Cmd {
	i, ok := m.pickVictim()
	if !ok {
		return nil
	}
	name := m.frame.nodes[i].name
	m.busy[i] = true
	m.say("killing "+name+" …", nil)
	return func() tea.Msg {
		err := m.stage.kill(i)
		return doneMsg{node: i, said: name + " is killed, without a graceful leave", err: err}
	}
}

func (m *model) restart() tea.Cmd {
	i, ok := m.lastDown()
	if !ok {
		m.say("", errAllUp)
		return nil
	}
	name := m.frame.nodes[i].name
	m.busy[i] = true
	m.say("restarting "+name+" …", nil)
	return func() tea.Msg {
		err := m.stage.start(m.ctx, i)
		return doneMsg{node: i, said: name + " is back, with the same key in a new epoch", err: err}
	}
}

func (m *model) leave() tea.Cmd {
	i, ok := m.pickVictim()
	if !ok {
		return nil
	}
	name := m.frame.nodes[i].name
	m.busy[i] = true
	m.say(name+" leaves gracefully …", nil)
	return func() tea.Msg {
		ctx, cancel := context.WithTimeout(m.ctx, leaveBound)
		defer cancel()
		report, err := m.stage.leave(ctx, i)
		return doneMsg{node: i, err: err, said: goodbye(name, report)}
	}
}

func goodbye(name string, r hearsay.LeaveReport) string {
	return fmt.Sprintf("%s has left; %d of the %d that it told directly confirmed", name, r.Acked, r.Asked)
}

func (m *model) set(key string) tea.Cmd {
	i, ok := m.pick()
	if !ok {
		return nil
	}
	m.writes++
	name, value := m.frame.nodes[i].name, fmt.Sprintf("hello %d", m.writes)
	return func() tea.Msg {
		began := time.Now()
		f, err := m.stage.set(m.ctx, i, key, value)
		if err != nil {
			return doneMsg{node: -1, err: err}
		}
		return doneMsg{
			node: -1, said: fmt.Sprintf("%s writes %s = %q", name, key, value),
			waveOf: &wave{of: f, value: value, writer: name, began: began},
		}
	}
}

func (m *model) cut() {
	if m.frame.cut {
		m.say("", errCut)
		return
	}
	m.stage.cut()
	m.frame.cut = true
	m.say("the network is partitioned; each half will declare the other dead", nil)
}

func (m *model) heal() {
	if !m.frame.cut {
		m.say("", errWhole)
		return
	}
	m.stage.heal()
	m.frame.cut = false
	m.say("the partition has healed; the nodes have to find out", nil)
}
