package shard

import (
	"cmp"
	"encoding/json"
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// phase is how far a run has come. It only increases.
type phase uint8

const (
	waiting  phase = iota // for the node to know its cluster; unknown to the others
	greeting              // makes itself known, and has no data
	copying               // follows the shards that it will have
	serving               // owns and follows shards
	draining              // still serves, while its successors copy its shards
	leaving               // keeps its copies until the owners release them
	gone
)

// card is what a member says about its run.
type card struct {
	ID       member.NodeID
	Epoch    uint64 // of the node
	Opening  uint64 // counts the runs within the epoch
	Run      uint64
	Zone     string
	Phase    phase
	Full     bool
	Revision uint64 // counts the changes of Phase and Full
}

func (c card) newerThan(other card) bool {
	return cmp.Or(cmp.Compare(c.Epoch, other.Epoch), cmp.Compare(c.Opening, other.Opening),
		cmp.Compare(c.Phase, other.Phase), cmp.Compare(c.Revision, other.Revision)) > 0
}

type heardCard struct {
	card
	heard time.Time
}

// unlistedPatience is how long a card counts although the node does not list its member yet. Gossip needs a few seconds at most.
const unlistedPatience = 15 * time.Second

// firstCard returns the card of a new run. The node's metadata has that of the previous run, if there was one.
func (h *host) firstCard() card {
	var last card
	if text, found := h.node.Meta().Get(h.topic()); found {
		_ = json.Unmarshal(text, &last) // anything else is overwritten
	}
	self := h.node.Self()
	return card{ID: self.ID, Epoch: self.Epoch, Opening: last.Opening + 1, Run: h.run, Zone: self.Zone, Revision: 1}
}

// followMembers keeps the roster up to date until the map is closed, and closes the map when the node stops.
func (h *host) followMembers(events iter.Seq[hearsay.Event]) {
	for e := range events {
		switch e.Kind {
		case hearsay.MetaSet:
			if e.Key == h.topic() {
				h.learnPublished(e.Value)
			}
			continue
		case hearsay.Resync:
			h.readMetadata()
		}
		h.mu.Lock()
		h.refresh()
		h.mu.Unlock()
	}
	h.stop()
}

func (h *host) readMetadata() {
	for _, m := range h.node.Members() {
		h.learnPublished(h.node.LastMetaOf(m.ID)[h.topic()])
	}
}

func (h *host) learnPublished(text []byte) {
	var c card
	if json.Unmarshal(text, &c) == nil {
		h.learn(c)
	}
}

// learn adds cards to the roster, unless it has newer ones.
func (h *host) learn(cards ...card) {
	h.mu.Lock()
	defer h.mu.Unlock()
	news := false
	for _, c := range cards {
		if c.ID != h.self.ID && c.Phase != waiting && c.newerThan(h.cards[c.ID].card) {
			h.cards[c.ID] = heardCard{c, time.Now()}
			news = true
		}
	}
	if news {
		h.refresh()
	}
}

func (h *host) noteClosed(p *peer) {
	h.mu.Lock()
	c := h.cards[p.id].card
	h.mu.Unlock()
	if c.Run == p.run {
		c.Phase = gone
		h.learn(c)
	}
}

// presence is what the failure detector says about a run.
type presence uint8

const (
	reachable presence = iota
	absent             // suspected, or dead but possibly behind a partition
	dropped
	forgotten
)

func (h *host) presenceOf(c heardCard) presence {
	m, listed := h.node.LookupID(c.ID)
	unlisted := !listed || m.Epoch < c.Epoch
	switch {
	case unlisted && time.Since(c.heard) > unlistedPatience:
		return forgotten
	case c.Phase == gone, listed && m.Epoch > c.Epoch:
		return dropped
	case unlisted, m.State == member.Alive:
		return reachable
	case m.Held, m.State == member.Suspect && !m.Abandoned:
		return absent
	}
	return dropped
}

// refresh derives the peers and the layout from the cards and the node's member list. The caller holds mu.
func (h *host) refresh() {
	if epoch := h.node.Self().Epoch; epoch != h.self.Epoch { // the node has had to outrank an earlier run
		h.self.Epoch = epoch
		h.notify()
		go h.publish()
	}
	present := map[uint64]card{}
	missing := 0
	for id, c := range h.cards {
		switch h.presenceOf(c) {
		case reachable:
			present[c.Run] = c.card
		case absent:
			missing++
			h.doubted[id] = c.Run
		case forgotten:
			delete(h.cards, id)
			delete(h.doubted, id)
		case dropped:
			h.doubted[id] = c.Run
			h.bereaved = h.bereaved || (copying <= c.Phase && c.Phase < gone)
		}
	}
	changed := false
	for run, p := range h.peers {
		if _, stays := present[run]; !stays {
			p.drop()
			delete(h.peers, run)
			h.bereaved, changed = true, true
		}
	}
	for run, c := range present {
		if h.peers[run] == nil {
			h.addPeer(c)
			changed = true
		}
	}
	present[h.run] = h.self
	if changed || !h.layout.isFor(present, missing) {
		h.layout = newLayout(present, missing, h.opts, h.layout)
		for _, s := range h.shards {
			h.reassign(s)
		}
		h.notify()
	}
}
