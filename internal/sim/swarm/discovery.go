package swarm

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/internal/sim/offers"
)

// discovery makes each node an agent with a disk, runs the acts on services, and has package offers check
// all answers. It is nil in schedules without services.
type discovery struct {
	*play
	roster *roster
	offers *offers.Checker

	hosts []host // by slot
	ports int    // registrations so far
	ended bool
}

// host is a slot with what lasts over its restarts.
type host struct {
	agent     *agent // nil while it is down
	app       offers.App
	disk, old disk // old is what it held when the last run began, or half way through the first
	indexes   offers.Indexes

	begun, loaded time.Duration // when its run began, and when that was loaded
	revision      uint64        // of the catalogue on disk
	published     int           // the state that its metadata stands for
	writing       bool
	bootstrapped  bool // an operator has told it to go on, and it has not yet
}

// disk is a data directory, with what applications had been told when it was written.
type disk struct {
	saved [][]byte
	app   offers.App
}

func newDiscovery(p *play, r *roster) *discovery {
	if !p.s.hasServices() {
		return nil
	}
	return &discovery{play: p, roster: r, offers: offers.New(p.c.Len(), p.checker.Fail), hosts: make([]host, p.c.Len())}
}

// started starts the agent of a node.
func (d *discovery) started(slot int) {
	if d == nil || d.ended {
		return
	}
	h, a := &d.hosts[slot], newAgent(d.play, slot)
	m, err := services.New(a.now(), services.Config{Self: a.lens.At(0), Saved: slices.Values(h.disk.saved)})
	if err != nil {
		panic(err) // the catalogue wrote it
	}
	d.offers.Started(slot, d.witnesses(d.c.Now(), nil))
	a.machine, h.agent, h.old = m, a, h.disk
	h.begun, h.revision, h.published = d.c.Now(), 0, d.offers.State(slot)
	a.stepped = func(out *services.Output) { d.look(slot, out) }
	a.wrote = func(done bool) {
		if h.writing = !done; done {
			h.published = d.offers.State(slot)
			d.notePublished(slot)
		}
	}
	alone := false
	a.onLoad = func() { d.onLoad(slot, alone) }
	a.onReady = func() {
		alone = d.c.Machine(slot).Len() == 1
		if d.s.Disks { // otherwise the oracle does not know what a node remembers
			d.oracle.Founds(slot, d.roster.seedsOf(d.roster.nodes[slot]))
		}
	}
	h.app.Restart(a.now())
	a.tick()
	d.patrol(a)
}

// patrol looks at an agent now and then, so that a timer that it has forgotten to set is noticed.
func (d *discovery) patrol(a *agent) {
	a.later(time.Minute, func() {
		a.tick()
		d.patrol(a)
	})
}

// stopping ends the agent of a node.
func (d *discovery) stopping(slot int) {
	if d == nil || d.hosts[slot].agent == nil {
		return
	}
	h := &d.hosts[slot]
	h.agent.ended, h.agent = true, nil
}

// rollback gives a node that is down an old disk, or an empty one.
func (d *discovery) rollback(slot int, empty bool) {
	if d == nil {
		return
	}
	h := &d.hosts[slot]
	if h.disk = h.old; empty {
		h.disk = disk{}
	}
	h.app, h.indexes = h.disk.app.Clone(), offers.Indexes{}
}

// stepped passes on what the protocol of a node has done.
func (d *discovery) stepped(slot int, out *core.Output) {
	if d != nil && d.hosts[slot].agent != nil {
		d.hosts[slot].agent.hear(out)
		d.notePublished(slot)
		d.noteMeetings(slot, out)
		for i := range out.Events {
			if e := &out.Events[i]; e.Kind == effect.MetaSet {
				owner := d.roster.indexOf(e.ID)
				d.offers.Heard(slot, owner, d.version(slot, owner))
			}
		}
	}
}

func (d *discovery) notePublished(slot int) {
	if h := &d.hosts[slot]; !h.writing {
		d.offers.Published(slot, d.version(slot, slot), h.published)
	}
}

// version returns the version of an owner's metadata at a node.
func (d *discovery) version(slot, owner int) offers.Version {
	g, v := d.c.Machine(slot).MetaVersion(d.c.ID(owner))
	if v == 0 {
		return offers.Version{}
	}
	return offers.Version{Generation: uint64(g), Version: uint64(v)}
}

// act runs an act on services. One about an instance that is not there does nothing.
func (d *discovery) act(slot int, w *Write) {
	h := &d.hosts[slot]
	h.agent.tick() // what is due comes first
	h.agent.step(func(m *services.Machine) {
		now := h.agent.now()
		is, there := h.app.Service(w.Key)
		var err error
		switch status := (map[string]string{pass: offers.Passing, warn: offers.Warning, fail: offers.Critical})[w.Do]; {
		case w.Do == register:
			err = d.register(m, h, w)
		case w.Do == maintain && w.Key == "":
			h.app.Maintain("", !h.app.Maintained)
			err = m.Maintain("", h.app.Maintained, "")
		case !there:
		case w.Do == maintain:
			h.app.Maintain(w.Key, !is.Maintained)
			err = m.Maintain(w.Key, !is.Maintained, "")
		case w.Do == deregister:
			h.app.Deregister(w.Key)
			err = m.Deregister(w.Key)
		case is.TTL > 0:
			h.app.Result(now, w.Key, status)
			err = m.Report("service:"+w.Key, services.Status(status), w.At.String())
		default:
			h.app.Result(now, w.Key, status)
			m.Observe("service:"+w.Key, 0, services.Status(status), w.At.String())
		}
		if err != nil {
			d.checker.Fail(check.D1, slot, "it refuses to %s %s: %v", w.Do, w.Key, err)
		}
	})
}

func (d *discovery) register(m *services.Machine, h *host, w *Write) error {
	d.ports++
	s := offers.Service{ID: w.Key, Name: w.Key[:1], Port: d.ports, Status: offers.Critical}
	s.Guard = strings.HasSuffix(serviceNames, s.Name)
	definition := services.Definition{TCP: "localhost:1", Interval: offers.Interval}
	if w.For > 0 {
		s.TTL = max(time.Duration(w.For), services.TTLMin)
		definition = services.Definition{TTL: s.TTL}
	}
	if s.Reaped = w.Lease; s.Reaped {
		definition.DeregisterAfter = offers.ReapAfter
	}
	h.app.Register(h.agent.now(), s)
	return m.Register(services.Registration{
		Service: services.Service{
			ID: s.ID, Name: s.Name, Port: s.Port, Tags: []string{fmt.Sprint(s.Port % 4)}, Meta: map[string]string{services.GuardMeta: fmt.Sprint(s.Guard)},
		},
		Checks: []services.Definition{definition},
	}, true)
}

// save writes the disk of an agent if the catalogue asks for that, as a real agent does before it answers.
func (d *discovery) save(h *host, out *services.Output) {
	m := h.agent.machine
	if !out.Save && m.Revision() == h.revision {
		return
	}
	if h.old.saved == nil || len(h.old.saved) == 1 && d.c.Now()-h.begun < time.Duration(d.s.Horizon)/2 {
		h.old = h.disk
	}
	h.disk.saved, h.disk.app, h.revision = m.Export(), h.app.Clone(), m.Revision()
}

// onLoad checks an agent that has become loaded. It must have what its members had, unless one of them
// was not loaded when it started: then it may have loaded from a member that knew less. If its node knew
// no other member when it became ready, alone is set, and members that it has met since then prove nothing.
func (d *discovery) onLoad(slot int, alone bool) {
	h := &d.hosts[slot]
	h.loaded = d.c.Now()
	answers := func(seed int) bool { return seed != slot && !d.checker.MayRefuse(seed, d.c.Epoch(seed)) }
	d.oracle.Answers(slot, !slices.ContainsFunc(d.roster.slots[:d.s.Seeds], answers))
	live := func(other int) bool {
		state := d.c.StateOf(slot, other)
		return other != slot && state != 0 && !state.Gone()
	}
	witnesses := d.witnesses(h.begun, live)
	if alone || len(witnesses) == 0 || len(witnesses) < d.c.Machine(slot).Live()-1 || d.s.buggified(tightMembers) {
		return
	}
	steady := func(owner int) bool {
		o := &d.hosts[owner]
		return o.agent != nil && o.loaded < h.begun && o.begun < h.begun && live(owner)
	}
	d.offers.Loaded(slot, d.shown(h.agent, true), witnesses, steady)
}

// witnesses returns the instances of the agents that have been loaded since a time, and are wanted.
func (d *discovery) witnesses(since time.Duration, wanted func(slot int) bool) (all [][]offers.Shown) {
	for slot := range d.hosts {
		if h := &d.hosts[slot]; h.agent != nil && h.agent.loaded && h.loaded <= since && (wanted == nil || wanted(slot)) {
			all = append(all, d.shown(h.agent, true))
		}
	}
	return all
}

// offerOne gives each service a usable instance, so that every run shows what is offered beside one.
func (d *discovery) offerOne(slot int) {
	if d == nil {
		return
	}
	for _, name := range serviceNames {
		d.act(slot, &Write{Do: register, Key: string(name) + "99"})
		d.act(slot, &Write{Do: warn, Key: string(name) + "99"})
	}
}

// end ends the agents, so that the cluster comes to rest.
func (d *discovery) end() {
	if d == nil {
		return
	}
	for slot := range d.hosts {
		if d.hosts[slot].agent != nil {
			d.oracle.Serves(slot, nil)
		}
		d.stopping(slot)
	}
	d.ended = true
}
