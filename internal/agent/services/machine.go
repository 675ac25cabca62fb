package services

import (
	"cmp"
	"iter"
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/view"
)

// Config configures a machine.
type Config struct {
	// Self is this node, and Meta the metadata that it has already.
	Self view.Member
	Meta map[string][]byte
	// Saved is what [Machine.Export] has returned in an earlier run; nil if there was none.
	Saved iter.Seq[[]byte]
	// Guard treats instances without [GuardMeta] as if it were "true".
	Guard bool
	// Datacenter is that of all nodes. Default [DefaultDatacenter].
	Datacenter string
	// OutputInterval is the least time between two outputs of a check in the catalogue, while its status stays
	// the same. Default [OutputInterval]; a negative one is none.
	OutputInterval time.Duration
	// DiscardOutput keeps the outputs of this node's checks out of the catalogue.
	DiscardOutput bool
	// ReportsChanges fills [Output.Changes].
	ReportsChanges bool
	// Unpublished keeps the services of this node from other members until [Machine.Publish].
	Unpublished bool
	// Version is the release of the agent; empty if this node is none. It is published after the services; see restart.go.
	Version string
	// Unlisted is how many members the cluster has beside those that the machine is told of. The stand-ins of a
	// benchmark are told of none.
	Unlisted int
}

// Machine is the catalogue as one node knows it. It connects the parts, and has their exported methods.
type Machine struct {
	step
	*reader
	*standIn
	*members
	*externals
	*outbox
	*results
	*own
}

// New returns a machine in its first step, which ends with [Machine.Drain]. Error: [ErrSaved].
func New(now time.Time, cfg Config) (*Machine, error) {
	reserved, saved, err := readSaved(cfg.Saved)
	if err != nil {
		return nil, err
	}
	m := &Machine{step: step{now: now}}
	m.connect(&cfg)
	m.members.datacenter = cmp.Or(cfg.Datacenter, DefaultDatacenter)
	m.own.indexes.begin(reserved, cfg.Self.ID)
	m.own.hosts.self = m.own.hosts.set(string(cfg.Self.ID[:]), m.members.nodeOf(&cfg.Self), reachable)
	m.standIn.port = int(cfg.Self.Addr.Port())
	m.adopt(cfg.Meta)
	for _, id := range sortedKeys(saved) {
		if r := saved[id]; r.Standing != nil {
			m.setStanding(id, *r.Standing)
		} else {
			m.restore(r)
		}
	}
	m.continueSaved(saved)
	return m, nil
}

// connect makes the parts, and gives each of them the parts that it uses.
func (m *Machine) connect(cfg *Config) {
	s := &m.step
	x := &indexes{step: s, topics: make(map[Topic]uint64)}
	l := &listings{step: s, indexes: x, byName: make(map[string]*listing), departed: make(map[string]*departed)}
	h := &hosts{step: s, indexes: x, listings: l, guard: cfg.Guard, byAddr: make(map[netip.AddrPort][]*host), byKey: make(map[string]*host), byName: make(map[string][]*host), byID: make(map[string][]*host)}
	h.reports = cfg.ReportsChanges
	m.reader = &reader{indexes: x, listings: l, hosts: h}
	m.standIn = &standIn{indexes: x, listings: l, hosts: h}
	m.externals = &externals{step: s, hosts: h, byName: make(map[string]*externalFacts), unreadable: make(map[string]string)}

	r := &registry{entries: map[string]*entry{"": newEntry(new(Service))}, checks: make(map[string]*ownCheck), standing: make(map[string]standing)}
	m.outbox = &outbox{step: s, hosts: h, registry: r, hashes: make(map[string]uint64), others: make(map[string]bool)}
	m.outbox.closed = cfg.Unpublished
	m.outbox.version = valueOf([]byte(cfg.Version))
	m.pause.fire, m.retry.fire = func() {}, m.writeAgain
	m.members = &members{step: s, indexes: x, hosts: h, outbox: m.outbox}
	p := &publisher{step: s, indexes: x, hosts: h, registry: r, outbox: m.outbox, discard: cfg.DiscardOutput}
	o := &outputs{step: s, hosts: h, registry: r, publisher: p, interval: cmp.Or(cfg.OutputInterval, OutputInterval), unlisted: cfg.Unlisted}
	o.turn.fire = o.onTurn
	m.results = &results{step: s, indexes: x, registry: r, publisher: p, outputs: o}
	a := &aliases{step: s, indexes: x, hosts: h, results: m.results}
	m.own = &own{step: s, indexes: x, hosts: h, registry: r, publisher: p, results: m.results, aliases: a}
}

// Advance begins a step: it sets the time, which must not go back, and does what is due.
func (m *Machine) Advance(now time.Time) {
	m.now = now
	m.timers.fire(now)
}

// changedKept is for how many topics the next step reuses memory: more than a step of a join changes.
const changedKept = 256

// Drain ends a step, and returns what the driver must do.
func (m *Machine) Drain() Output {
	m.members.finish()
	m.aliases.finish()
	m.reader.listings.finish()
	m.standIn.finish()
	m.outbox.finish()
	out := m.out
	m.out, m.own.indexes.taken = Output{}, false
	if cap(out.Changed) <= changedKept {
		m.out.Changed = out.Changed[:0]
	}
	return out
}

// Deadline returns when the next step is due even without input; zero if none is.
func (m *Machine) Deadline() time.Time { return m.timers.next() }
