package memberlist

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	// gossipPause is the least time between two rounds that do not wait for the interval: messages that are queued meanwhile
	// share a packet.
	gossipPause = 2 * time.Millisecond
	// lastRounds is how many rounds a leave may use at once. memberlist takes about that many to tell of it.
	lastRounds = 4
	// datagramRoom is how many bytes of a batch fit into a datagram of hearsay.
	datagramRoom = 1000
	// messageOverhead is what a message of the program costs in a packet: its length and its type.
	messageOverhead = legacyPartOverhead + 1
)

// gossiper sends what the program has queued for all members. Each call of GetBroadcasts uses up a
// transmission, and gives one packet for one member, as in memberlist. With hearsay's protocol the
// packets of a round may be sent early; see [budget].
type gossiper struct {
	m      *Memberlist
	wake   chan struct{} // a queue has got a message
	urgent chan struct{} // there is a claim that should not wait for the interval
	tasks  chan func()

	mu     sync.Mutex
	echoes echoes

	// The rest belongs to the goroutine of run.
	broadcasts
	budget  budget
	asked   bool    // memberlist would have called GetBroadcasts by now; before that the program may have no queue
	targets []*Node // in a random order
	version int     // of the roster, when targets were chosen
	turn    int     // how many were used since then
}

func newGossiper(m *Memberlist) *gossiper {
	return &gossiper{m: m, wake: make(chan struct{}, 1), urgent: make(chan struct{}, 1), tasks: make(chan func())}
}

func (g *gossiper) with(f func(*echoes)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f(&g.echoes)
}

// run gossips in each interval. With hearsay's protocol it also looks for messages when a queue has
// got one.
func (g *gossiper) run(interval time.Duration) {
	m := g.m
	rounds := interval > 0 && m.config.GossipNodes > 0
	if interval <= 0 {
		interval = time.Second
	}
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		var arrived <-chan struct{}
		if g.receipt != nil && !g.unpaced {
			arrived = g.receipt.Done()
		}
		select {
		case <-g.wake:
			g.budget.onQueued()
		case <-arrived:
			g.receipt = nil
		case <-ticker.C:
			g.legacyRound(rounds, m.sendLater)
			g.asked = g.asked || (m.size() > 1 && !view(m, m.isEntering))
			g.budget.onInterval(interval, m.probePeriod)
		case <-g.urgent:
			g.legacyRound(false, m.sendLater)
		case task := <-g.tasks:
			task()
		case <-m.ctx.Done():
			return
		}
		if g.asked {
			g.send()
		}
	}
}

// fanout returns how many members get a packet in a round. If that is 0, messages go only in the place of pings and acks.
func (g *gossiper) fanout() int {
	c := g.m.config
	if !g.m.toAll && (c.GossipInterval <= 0 || c.GossipNodes <= 0) {
		return 0
	}
	return min(max(c.GossipNodes, 1), g.m.size()-1)
}

// send sends what is due by hearsay's rules.
func (g *gossiper) send() {
	m, start := g.m, time.Now()
	switch {
	case !m.toAll:
		if g.budget.spend(g.fanout(), g.round) > 0 {
			m.since(metricGossip, start)
		}
	case g.broadcastRound():
		m.since(metricGossip, start)
		sleep(m.ctx, gossipPause)
	}
}

// mayPoll reports whether the program's messages are for hearsay's protocol now. Otherwise they stay
// in its queue.
func (g *gossiper) mayPoll() bool {
	m := g.m
	d := m.config.Delegate
	if d != nil && m.left.Load() && !m.dual && len(d.GetBroadcasts(messageOverhead, m.room())) > 0 {
		m.warn("messages not sent, since this node has left")
	}
	return d != nil && !m.left.Load() && view(m, func() bool { return m.roster.shown > 0 && m.protocol() == byHearsay })
}

// round sends at most so many packets, and returns how many the program had messages for.
func (g *gossiper) round(most int) (packets int) {
	m := g.m
	if !g.mayPoll() {
		return 0
	}
	g.chooseTargets()
	if m.config.NodeSelection != nil {
		most = min(most, len(g.targets))
	}
	for ; packets < most && len(g.targets) > 0; packets++ {
		messages := m.config.Delegate.GetBroadcasts(messageOverhead, m.room())
		if len(messages) == 0 {
			break
		}
		g.sendTo(g.nextTarget(packets), messages)
	}
	return packets
}

// drain sends what is queued before a leave.
func (g *gossiper) drain(ctx context.Context) {
	if g.m.toAll {
		g.drainToAll(ctx)
		return
	}
	g.round(lastRounds * g.fanout())
}

// chooseTargets orders the members anew if they have changed, or the program may prefer one for each round.
func (g *gossiper) chooseTargets() {
	m := g.m
	if version := view(m, func() int { return m.version }); g.targets == nil || version != g.version || m.config.NodeSelection != nil {
		g.targets, g.turn, g.version = m.pick(m.size()), 0, version
	}
}

// nextTarget goes round the members, so that the transmissions of a message reach as many as they can. Those that
// this round has served come last in a new lap. It returns nil if there is none.
func (g *gossiper) nextTarget(served int) *Node {
	n := len(g.targets)
	if n == 0 {
		return nil
	}
	if g.turn > 0 && g.turn%n == 0 { // or a queue that fills a whole number of laps would repeat each message to one member
		mixed := n - served%n
		rand.Shuffle(mixed, func(i, j int) { g.targets[i], g.targets[j] = g.targets[j], g.targets[i] })
	}
	g.turn++
	return g.targets[(g.turn-1)%len(g.targets)]
}

// sendTo sends the messages of one packet to a member.
func (g *gossiper) sendTo(to *Node, messages [][]byte) {
	m := g.m
	if m.carrier(to.addrPort()) == nil && m.dual {
		m.warnOf(m.writeLegacy(to.addrPort(), to.Name, legacyUserParts(messages)), "gossip not sent", "node", to.Name)
		return
	}
	var batch []byte
	for _, message := range messages {
		if len(batch) > 0 && len(batch)+len(message)+messageOverhead > datagramRoom {
			g.relay(to, batch)
			batch = nil
		}
		batch = appendMessage(batch, message)
	}
	g.relay(to, batch)
}

// relay hands a batch to one member by hearsay's protocol.
func (g *gossiper) relay(to *Node, batch []byte) {
	if to == nil {
		return
	}
	if p := g.m.route(to.addrPort()); p != nil {
		if err := g.m.sendSoon(p.id, topicRelay, batch); err != nil {
			g.m.log.Debug("gossip not sent", "node", to.Name, "err", err)
		}
	}
}

// do runs a task in the goroutine of run, and waits until it is done or ctx ends. So a caller that
// holds a lock which GetBroadcasts needs gets a timeout, and no deadlock.
func (g *gossiper) do(ctx context.Context, task func()) {
	done := make(chan struct{})
	if put(ctx, g.tasks, func() { task(); close(done) }) {
		get(ctx, done)
	}
}

// legacyRound sends claims, and the program's messages if they are wanted, to a few members by
// memberlist's protocol. send runs the function that writes a packet.
func (g *gossiper) legacyRound(messages bool, send func(write func())) {
	m := g.m
	audience := view(m, func() []*legacyMember {
		if !m.dual || m.old.Queued() == 0 && m.protocol() == byHearsay {
			return nil
		}
		return m.old.Audience(time.Now())
	})
	if len(audience) == 0 {
		return
	}
	defer m.since(metricGossip, time.Now())
	for _, to := range choose(m.config.NodeSelection, m.config.GossipNodes, audience, stateOfClaim) {
		parts := m.withGossip(nil, messages)
		if len(parts) == 0 {
			return
		}
		send(func() { m.warnOf(m.writeLegacy(to.Addr, to.Name, parts), "gossip not sent", "node", to.Name) })
	}
}

// pick returns up to n other members at random, from those that the program selects.
func (m *Memberlist) pick(n int) []*Node {
	return choose(m.config.NodeSelection, n, view(m, m.roster.nodes), m.stateOfNode)
}

// choose returns up to n of some members at random, and at least one. If there is a delegate, it says
// which may be chosen, and which must be.
func choose[T comparable](d NodeSelectionDelegate, n int, all []T, state func(T) *NodeState) []T {
	var first []T
	if d != nil && len(all) > 0 {
		states, members := make([]*NodeState, len(all)), make(map[*NodeState]T, len(all))
		for i, each := range all {
			states[i] = state(each)
			members[states[i]] = each
		}
		selected, preferred := d.SelectNodes(states)
		if each, ok := members[preferred]; ok {
			first = []T{each}
		}
		all = nil
		for _, s := range selected {
			if each, ok := members[s]; ok && s != preferred {
				all = append(all, each)
			}
		}
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	all = append(first, all...)
	return all[:min(max(n, 1), len(all))]
}

func stateOfClaim(c *legacyMember) *NodeState {
	return &NodeState{Node: *nodeOf(c), Incarnation: c.Incarnation, State: NodeStateType(c.State), StateChange: c.Since}
}

func (m *Memberlist) stateOfNode(n *Node) *NodeState {
	s := &NodeState{Node: *n}
	if p := view(m, func() *process { return m.processes.holders[n.Name] }); p != nil {
		s.Incarnation, s.StateChange = uint32(p.incarnation), p.since
	}
	return s
}
