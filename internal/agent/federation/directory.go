package federation

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/member"
)

// advert is what a gateway publishes under [services.GatewayKey].
type advert struct {
	// Run changes when the gateway may have lost requests.
	Run   string               `json:"run"`
	Links map[string]linkState `json:"links"`
	Copy  Copy                 `json:"copy,omitzero"`
}

// Copy says how current the policies and tokens are that a gateway copies from the primary datacenter.
type Copy struct {
	Current bool      `json:"current,omitempty"`
	Since   time.Time `json:"since,omitzero"` // when they last were; zero: not since the gateway has started
	Problem string    `json:"problem,omitempty"`
}

// linkState is the state of one gateway's link to one datacenter.
type linkState struct {
	State   string        `json:"state"`
	RTT     time.Duration `json:"rtt,omitempty"`
	Problem string        `json:"problem,omitempty"`
}

// gateway is a member that has published an advert. It never changes.
type gateway struct {
	hearsay.Member
	advert
	*session
}

// session lasts as long as requests that were sent to a gateway can be expected to be answered.
type session struct {
	ctx   context.Context
	end   context.CancelFunc
	lines sync.Map // of *line, by datacenter
}

// link returns the state of the link to a datacenter as other members must see it.
func (g *gateway) link(datacenter string) (linkState, bool) {
	l, has := g.Links[datacenter]
	if !g.Live() {
		l = linkState{State: api.LinkDown, Problem: "the gateway is " + g.State.String()}
	}
	return l, has
}

// directory knows the gateways of this cluster. It is safe for concurrent use.
type directory struct {
	ctx  context.Context
	self member.NodeID
	own  string
	node *hearsay.Node
	log  *slog.Logger
	// remotes are the datacenters in the settings of this agent, which it knows before it has published its links.
	remotes []string
	primary string // see [Config.Primary]

	reading  sync.Mutex // held by whoever reads the members into the directory, and guards warned
	caughtUp sync.Once

	mu       sync.RWMutex
	gateways map[member.NodeID]*gateway
	// best has the best link to each datacenter. One stays known while no gateway is live, so that it is
	// unreachable then, and not unknown.
	best   map[string]linkState
	warned map[string]bool // other names that members have for this datacenter

	misnamed sync.Map // the datacenter name, by node ID, of each agent whose name differs from own
}

// follow keeps the directory up to date until its context ends.
func (d *directory) follow() {
	events := d.node.SelectedEvents(d.ctx, func(e *hearsay.Event) bool {
		return e.Key == "" || e.Key == services.GatewayKey || e.Key == services.DatacenterKey
	})
	d.readAll()
	for e := range events {
		if e.Kind == hearsay.Resync {
			d.readAll()
			continue
		}
		d.reading.Lock()
		if e.Kind == hearsay.MetaSet || e.Kind == hearsay.MetaDeleted || d.gateways[e.Member.ID] != nil {
			d.read(e.Member.ID)
		}
		d.reading.Unlock()
	}
}

// CatchUp is for an agent that is loaded. It returns once the directory has the gateways of the initial sync, whose
// events may still be on their way.
func (d *directory) CatchUp() { d.caughtUp.Do(d.readAll) }

func (d *directory) readAll() {
	d.reading.Lock()
	defer d.reading.Unlock()
	for _, id := range slices.Collect(maps.Keys(d.gateways)) {
		d.read(id)
	}
	for _, m := range d.node.Members() {
		d.read(m.ID)
	}
}

func (d *directory) read(id member.NodeID) {
	m, known := d.node.LookupID(id)
	meta := d.node.LastMetaOf(id)
	name := string(meta[services.DatacenterKey]) // empty unless the member is an agent
	isMisnamed := known && name != "" && name != d.own
	if isMisnamed {
		d.misnamed.Store(id, name)
	} else {
		d.misnamed.Delete(id)
	}
	if isMisnamed && m.Live() && !d.warned[name] {
		d.warned[name] = true
		d.log.Warn("a member has another datacenter name; give all agents of a cluster the same one", "datacenter", d.own, "peer", m.Name, "other", name)
	}
	now := &gateway{Member: m}
	if !known || name != d.own || json.Unmarshal(meta[services.GatewayKey], &now.advert) != nil {
		now = nil
	}
	d.set(id, now)
}

// set replaces a gateway; nil removes it.
func (d *directory) set(id member.NodeID, now *gateway) {
	d.mu.Lock()
	defer d.mu.Unlock()
	was := d.gateways[id]
	switch {
	case was == nil && now == nil:
		return
	case was != nil && now != nil && was.Run == now.Run && (was.State == now.State || now.State == member.Alive):
		now.session = was.session
	case was != nil: // waiting for a suspect to be declared dead would take seconds
		was.end()
	}
	if delete(d.gateways, id); now != nil {
		if now.session == nil {
			now.session = new(session)
			now.ctx, now.end = context.WithCancel(d.ctx)
		}
		d.gateways[id] = now
	}
	d.summarize()
}

// stateOrder has the states of links from the best to the worst.
var stateOrder = map[string]int{api.LinkUp: -2, api.LinkConnecting: -1}

func compareLinks(a, b linkState) int {
	return cmp.Or(cmp.Compare(stateOrder[a.State], stateOrder[b.State]), cmp.Compare(a.RTT, b.RTT))
}

// summarize finds the best link to each datacenter, and logs changes.
func (d *directory) summarize() {
	best, anyLive := make(map[string]linkState), false
	for _, g := range d.gateways {
		anyLive = anyLive || g.Live()
		for name := range g.Links {
			l, _ := g.link(name)
			if old, has := best[name]; name != d.own && (!has || compareLinks(l, old) < 0) {
				best[name] = l
			}
		}
	}
	for name := range d.best {
		if _, has := best[name]; !has && !anyLive {
			best[name] = linkState{State: api.LinkDown, Problem: "this cluster has no gateway"}
		}
	}
	for name, l := range best {
		switch {
		case l.State == d.best[name].State:
		case l.State == api.LinkUp:
			d.log.Info("datacenter is reachable", "datacenter", name, "rtt", l.RTT)
		case l.State == api.LinkDown:
			d.log.Warn("datacenter is unreachable", "datacenter", name, "err", l.Problem)
		}
	}
	d.best = best
}

// choose returns a gateway whose link to a datacenter is up and whose session was not tried, or nil. A
// gateway chooses itself. Other agents spread over the gateways, and each stays with its own.
func (d *directory) choose(datacenter string, tried []*session) (chosen *gateway) {
	rank := func(g *gateway) string {
		draw := sha256.Sum256(slices.Concat(d.self[:], g.ID[:]))
		return fmt.Sprint(!g.Self, g.State != member.Alive || g.Unreachable, string(draw[:8])) // "false" sorts first
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, g := range d.gateways {
		if l, _ := g.link(datacenter); l.State == api.LinkUp && !slices.Contains(tried, g.session) && (chosen == nil || rank(g) < rank(chosen)) {
			chosen = g
		}
	}
	return chosen
}

func (d *directory) state(datacenter string) (l linkState, known bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	l, known = d.best[datacenter]
	return l, known
}

// Knows reports whether a name is that of another datacenter.
func (d *directory) Knows(datacenter string) bool {
	_, known := d.state(datacenter)
	return known
}

// Blind returns an error while the cluster has no live gateway, although a gateway or another datacenter is known.
// Then there may be datacenters that this agent has never heard of. The datacenters that a query has named count as
// known, because an agent that starts after the last gateway has left has no other sign of them.
func (d *directory) Blind(named []string) error {
	d.mu.RLock()
	defer d.mu.RUnlock()
	isOther := func(name string) bool { return name != "" && !strings.EqualFold(name, d.own) }
	knowsOther := len(d.best) > 0 || len(d.remotes) > 0 || isOther(d.primary) || slices.ContainsFunc(named, isOther)
	if len(d.gateways) == 0 && !knowsOther {
		return nil
	}
	for _, g := range d.gateways {
		if g.Live() {
			return nil
		}
	}
	return fmt.Errorf("other datacenters are %w: this cluster has no gateway", ErrUnreachable)
}

// Datacenters returns the names of all datacenters: this one, the reachable ones by round trip, and then the rest.
func (d *directory) Datacenters() []string {
	d.mu.RLock()
	defer d.mu.RUnlock()
	others := slices.AppendSeq(slices.Clone(d.remotes), maps.Keys(d.best))
	slices.SortFunc(others, func(a, b string) int { return cmp.Or(compareLinks(d.best[a], d.best[b]), strings.Compare(a, b)) })
	return append([]string{d.own}, slices.Compact(others)...)
}

// Links returns the links of all gateways, by datacenter and gateway.
func (d *directory) Links() (all []api.Link) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for name, best := range d.best {
		before := len(all)
		for _, g := range d.gateways {
			if l, has := g.link(name); has {
				if own, used := g.lines.Load(name); used && l.State == api.LinkUp && own.(*line).isSilent() {
					l = linkState{State: api.LinkDown, Problem: "this agent gets no response from the gateway"}
				}
				all = append(all, api.Link{Datacenter: name, Gateway: g.Name, State: l.State, RTTSeconds: l.RTT.Seconds(), Problem: l.Problem})
			}
		}
		if len(all) == before {
			all = append(all, api.Link{Datacenter: name, State: best.State, Problem: best.Problem})
		}
	}
	slices.SortFunc(all, func(a, b api.Link) int {
		return cmp.Or(strings.Compare(a.Datacenter, b.Datacenter), strings.Compare(a.Gateway, b.Gateway), strings.Compare(a.State, b.State))
	})
	return all
}

// Turn returns how many gateways that copy from a datacenter come before this one.
func (d *directory) Turn(datacenter string) (before int) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	for _, g := range d.gateways {
		if l, _ := g.link(datacenter); l.State == api.LinkUp && g.Copy.Current && g.ID.Compare(d.self) < 0 {
			before++
		}
	}
	return before
}

// CopyState returns the best state of the live gateways that copy from the primary, and whether there is one.
func (d *directory) CopyState() (best Copy, running bool) {
	d.mu.RLock()
	defer d.mu.RUnlock()
	best.Problem = "no live gateway has the settings primary-datacenter and acl"
	for _, g := range d.gateways {
		better := !running || g.Copy.Current || (!best.Current && g.Copy.Since.After(best.Since))
		if g.Live() && g.Copy != (Copy{}) && better {
			best, running = g.Copy, true
		}
	}
	return best, running
}
