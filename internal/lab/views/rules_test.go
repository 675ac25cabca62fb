package views

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/discover"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
)

// hosts run real or simulated nodes.
type hosts interface {
	// start starts a node, and calls [program.begin] and later [program.onReady].
	start(p *program)
	// stop ends a node in the way of a verb.
	stop(p *program, verb string)
	setCut(p *program, isCut bool)
	// pass lets time pass, and returns when all handlers have run or are stalled.
	pass(d time.Duration)
	elapsed() time.Duration

	// watch follows the KV store and the service "web" into a picture, as far as these nodes can.
	watch(p *program, seen *picture)
	// stall may let a handler take long.
	stall(p *program)
	// handleSlowly answers slowTopic with f, in slowRun for each request if these nodes' handlers can take time.
	handleSlowly(p *program, f func(text string) (string, error))
	// requestEntries returns how many entries the request table of a node has.
	requestEntries(p *program) int
}

// world is one play of a story.
type world struct {
	story
	hosts    hosts
	programs []*program // by host; nil while the host is down
	inboxes  []*inbox   // by host
	crashes  []int      // by host, how often it has lost its unsaved data
	isLost   []bool     // by host, whether its last run has ended in that way
	cutOff   []bool     // by host
	sent     int
	debts    []debt
	requests requests

	mu         sync.Mutex
	broken     map[string]string               // the first breach of each rule
	changed    time.Duration                   // the time of the last step, or of the expiry of a hold
	hasExpired bool                            // whether a hold has expired since the last step
	stopped    map[member.NodeID]time.Duration // when each member's last run ended
	cutTimes   []time.Duration                 // when a partition began and ended, by turns
}

// debt is a broadcast that an inbox must get, unless it gets a marker or the sender stops.
type debt struct {
	text    string
	sender  *program
	inbox   *inbox
	markers int // that the inbox had when the message was sent
}

func newWorld(s story) *world {
	n := s.hosts
	return &world{
		story: s, broken: map[string]string{},
		programs: make([]*program, n), inboxes: make([]*inbox, n), crashes: make([]int, n), cutOff: make([]bool, n),
		isLost: make([]bool, n), requests: newRequests(), stopped: map[member.NodeID]time.Duration{},
	}
}

func (w *world) breach(rule, what string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.broken[rule] == "" {
		w.broken[rule] = fmt.Sprintf("at %v, %s", w.hosts.elapsed(), strings.TrimSpace(what))
	}
}

func (w *world) noteStep() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.changed, w.hasExpired = w.hosts.elapsed(), false
	if wasCut := len(w.cutTimes)%2 == 1; wasCut != slices.Contains(w.cutOff, true) {
		w.cutTimes = append(w.cutTimes, w.changed)
	}
}

func (w *world) noteStop(id member.NodeID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped[id] = w.hosts.elapsed()
}

// noteEndOfHold counts the end of a hold as a change, but only at the first node, which the others must follow in time.
// An end soon after a step is a result of that step, and gets no time of its own.
func (w *world) noteEndOfHold() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now := w.hosts.elapsed(); !w.hasExpired && now-w.changed >= ringsAgree {
		w.changed, w.hasExpired = now, true
	}
}

func (w *world) sinceChange() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.hosts.elapsed() - w.changed
}

// The times after the last change by which the nodes of a healthy network must agree.
const (
	ringsAgree = 45 * time.Second
	allAgree   = 2 * time.Minute
	holdsEnd   = 12 * time.Minute
)

func (w *world) play() {
	for host := range w.story.hosts {
		w.do(step{start, host, 100 * time.Millisecond})
	}
	w.hosts.pass(5 * time.Second)
	for _, s := range w.steps {
		w.do(s)
	}
	for host := range w.story.hosts {
		if w.cutOff[host] {
			w.do(step{heal, host, 0})
		}
	}
	w.wait(allAgree)
	w.checkAgreement()
	w.checkMessages()
	w.checkRequests()
	if slices.ContainsFunc(w.running(), func(p *program) bool { return len(p.LiveMembers()) != len(p.AvailableMembers()) }) {
		w.wait(holdsEnd - allAgree)
	}
	for _, p := range w.running() {
		if i := slices.IndexFunc(p.LiveMembers(), func(m hearsay.Member) bool { return m.Held }); i >= 0 {
			p.breach("a hold ends after ten minutes", p.LiveMembers()[i].Name, "is held")
		}
		w.hosts.stop(p, closing)
	}
}

func (w *world) do(s step) {
	p := w.programs[s.host]
	switch {
	case p == nil && s.verb == start:
		w.start(s.host)
	case p == nil || s.verb == start:
	case s.verb == cut || s.verb == heal:
		w.cutOff[s.host] = s.verb == cut
		w.hosts.setCut(p, s.verb == cut)
	case deeds[s.verb] != nil:
		deeds[s.verb](p, w.hosts.elapsed().String())
	default:
		if s.verb == leave {
			w.busyBeforeLeave(p)
		}
		w.noteStop(p.Self().ID)
		w.programs[s.host], w.cutOff[s.host] = nil, false
		hasMetMember := p.ready.Load() && p.sawJoin.Load() // the last node of a cluster is ready by itself
		isStillLost := w.isLost[s.host] && !hasMetMember
		w.isLost[s.host] = s.verb == kill || s.verb == powerOff || isStillLost
		if w.isLost[s.host] {
			w.crashes[s.host]++
		}
		w.hosts.stop(p, s.verb)
	}
	w.noteStep()
	w.wait(s.then)
}

func (w *world) start(host int) {
	w.requests.setLeaving(host, nil)
	if w.inboxes[host] == nil || w.restarts != withDisk {
		w.inboxes[host], w.crashes[host] = &inbox{got: map[string]bool{}, last: map[hearsay.MessageID]uint64{}}, 0
	}
	if w.isLost[host] {
		w.inboxes[host].noteCrash()
	}
	w.programs[host] = &program{w: w, host: host, inbox: w.inboxes[host]}
	w.hosts.start(w.programs[host])
}

// wait lets time pass, and checks the rules every 45 s from the last change, and at the end.
func (w *world) wait(d time.Duration) {
	for {
		part := min(d, ringsAgree-w.sinceChange()%ringsAgree)
		w.hosts.pass(part)
		if part >= time.Second {
			w.checkPictures()
		}
		if w.sinceChange() >= ringsAgree && !slices.Contains(w.cutOff, true) {
			w.checkRings()
		}
		if d -= part; d == 0 {
			return
		}
	}
}

func (w *world) running() []*program {
	return slices.DeleteFunc(slices.Clone(w.programs), func(p *program) bool { return p == nil })
}

func (w *world) ready() []*program {
	return slices.DeleteFunc(w.running(), func(p *program) bool { return !p.ready.Load() })
}

// difference is a breach of a rule that may be transient.
type difference struct {
	rule      string
	program   *program
	got, want string
}

type differences []difference

func (all *differences) compare(rule string, p *program, got, want any) {
	if d := (difference{rule, p, fmt.Sprint(got), fmt.Sprint(want)}); d.got != d.want {
		*all = append(*all, d)
	}
}

// check reports the differences that are still the same two seconds later. Those are not due to a packet or an event
// that is on its way.
func (w *world) check(find func(*differences)) {
	var before, after differences
	if find(&before); len(before) == 0 {
		return
	}
	w.hosts.pass(2 * time.Second)
	find(&after)
	for _, d := range after {
		if slices.Contains(before, d) {
			d.program.breach(d.rule, d.got, "want", d.want)
		}
	}
}

// checkPictures checks that subscriptions and derived views give what reads give.
func (w *world) checkPictures() {
	w.check(func(all *differences) {
		for _, p := range w.running() {
			all.compare("Keeper.Ring is the ring of the present members", p, describe(p.keeper.Ring()), p.wantedRing())
			p.compareGrace(all)
			all.compare("AvailableMembers begins with the node itself", p, p.AvailableMembers()[0].Self, true)
			for _, m := range p.AvailableMembers() {
				listed, _ := p.LookupID(m.ID)
				all.compare("AvailableMembers has no member that Send refuses", p, listed.Live(), true)
			}
			if p.stalled.Load() == 0 {
				p.comparePicture(all)
			}
		}
	})
}

func (p *program) comparePicture(all *differences) {
	p.mu.Lock()
	if p.reported != nil {
		all.compare("callbacks reach the present ring", p, describe(p.reported), describe(p.keeper.Ring()))
	}
	p.mu.Unlock()
	seen := p.picture
	seen.mu.Lock()
	defer seen.mu.Unlock()
	live, meta := p.readMembers()
	all.compare("events give the members", p, seen.live, live)
	for id := range live {
		all.compare("events give the metadata", p, fmt.Sprintf("%.20q", seen.meta[id]), fmt.Sprintf("%.20q", meta[id]))
	}
	all.compare("watching gives the facts", p, seen.facts, p.readFacts())
	if seen.services != nil && p.services.Loading() == nil {
		all.compare("Services.Watch gives what Find gives", p, seen.services, p.services.Find("web"))
	}
}

// checkRings checks that all nodes name the same owners. Package ring makes an exception for flapping members.
func (w *world) checkRings() {
	flapping := map[member.NodeID]bool{}
	for _, p := range w.running() {
		for _, m := range p.Members() {
			flapping[m.ID] = flapping[m.ID] || m.Flapping
		}
	}
	w.checkGraces(flapping)
	var want string
	for i, p := range w.ready() {
		r := p.keeper.Ring()
		got := describe(r.With(slices.DeleteFunc(slices.Clone(r.Members()), func(m ring.Member) bool { return flapping[m.ID] })))
		if i == 0 {
			want = got
		} else if got != want {
			p.breach("all nodes have one ring 45 s after the last change", got, "want", want)
		}
	}
}

// checkAgreement checks that all nodes know who runs, and have the same data.
func (w *world) checkAgreement() {
	if len(w.ready()) == 0 { // the nodes with the cluster's data have stopped before a new node could sync from them
		return
	}
	programs := w.running()
	running := sortedNames(programs, func(p *program) string { return p.Self().Name })
	w.check(func(all *differences) {
		for _, p := range programs {
			reachable := slices.Concat(p.AvailableMembers(), slices.DeleteFunc(slices.Clone(p.Members()), func(m hearsay.Member) bool { return !m.Flapping }))
			all.compare("AvailableMembers lists those that run, unless they are flapping", p, sortedNames(reachable, func(m hearsay.Member) string { return m.Name }), running)
			all.compare("Find lists those that run", p, sortedNames(p.services.Find("web"), func(i discover.Instance) string { return i.Node }), running)
			all.compare("the leases are of those that run", p, slices.Collect(p.facts.Set("workers").All()), running)
			all.compare("all nodes have the same facts", p, p.readFacts(), programs[0].readFacts())
			for _, other := range programs {
				id := other.Self().ID
				all.compare("all nodes have the same metadata", p, fmt.Sprintf("%.20q", p.MetaOf(id)), fmt.Sprintf("%.20q", other.MetaOf(id)))
			}
		}
	})
}

func sortedNames[T any](all []T, name func(T) string) (sorted []string) {
	for _, x := range all {
		sorted = append(sorted, name(x))
	}
	slices.Sort(sorted)
	return sorted
}

// owe notes a broadcast for each node that is ready, and for each node that will restart with its disk.
func (w *world) owe(sender *program, text string) {
	for host, in := range w.inboxes {
		p := w.programs[host]
		isMember := p != nil && p.ready.Load()
		if isMember || (p == nil && w.restarts == withDisk) {
			in.mu.Lock()
			w.debts = append(w.debts, debt{text, sender, in, in.markers})
			in.mu.Unlock()
		}
	}
}

func (w *world) checkMessages() {
	for _, p := range w.running() {
		p.inbox.mu.Lock()
		var lacking []string
		for _, d := range w.debts {
			senderRuns := w.programs[d.sender.host] == d.sender
			if d.inbox == p.inbox && senderRuns && !p.inbox.got[d.text] && p.inbox.markers == d.markers {
				lacking = append(lacking, d.text)
			}
		}
		if len(lacking) > p.inbox.missed {
			p.breach("a node gets each message or a marker", "it lacks", lacking, "and was told of", p.inbox.missed)
		}
		if p.inbox.markers > 2*w.crashes[p.host] { // a late join brings a second one
			p.breach("only a crash causes a marker without an origin", p.inbox.markers, "markers after", w.crashes[p.host], "crashes")
		}
		p.inbox.mu.Unlock()
	}
}
