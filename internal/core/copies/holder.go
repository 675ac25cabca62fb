package copies

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Holder saves the writes of members that ask for it, and those of this node. It needs no timer.
type Holder struct {
	cfg    *Config
	writer *Writer

	requests []request // at most one for each member
	saving   bool
	promises []promise   // what the save that is under way has
	resting  member.Time // until when requests fail without a try
}

// request is what a member has asked for, and no save has yet.
type request struct {
	from  member.NodeID
	epoch member.Epoch
	after uint64
	// A save is due once the writes up to oldest are here. To wait for newest would starve a steady writer.
	oldest, newest uint64
	until          member.Time
	helper         member.NodeID // through which the last request has come, and the answer goes; zero: none
}

// promise says that a save has the writes of a member up to a number.
type promise struct {
	to     member.NodeID
	epoch  member.Epoch
	seq    uint64
	helper member.NodeID // as in request
}

const (
	// requestLife is how long a request waits for its writes. A writer that still waits repeats it sooner.
	requestLife = 5 * time.Second
	// rest is how long other members get no save after one has failed. The next one writes the whole state,
	// so they could otherwise keep a node with a full disk busy.
	rest = time.Second
)

// New returns the two roles of a node.
func New(cfg Config) (*Writer, *Holder) {
	w := &Writer{cfg: &cfg}
	return w, &Holder{cfg: &cfg, writer: w}
}

// OnSave takes the request of a member.
func (h *Holder) OnSave(now member.Time, from member.NodeID, m *wire.Save) {
	from, helper, isOwn := h.cfg.arrive(from, m, &m.Hop)
	if !isOwn {
		return
	}
	if epoch, known := h.cfg.Members.EpochOf(from); !known || epoch != m.Epoch || from == h.cfg.ID {
		return // its writes are not taken either, and it asks again
	}
	asked := promise{from, m.Epoch, m.Writes.To, helper}
	switch {
	case !h.cfg.Disk:
		h.answer(asked, wire.SaveNoDisk)
	case now < h.resting:
		h.answer(asked, wire.SaveFailed)
	case !slices.ContainsFunc(h.promises, asked.within):
		h.note(request{from, m.Epoch, m.Writes.After, asked.seq, asked.seq, now.Add(requestLife), helper})
		if !helper.IsZero() && h.cfg.Writes.ShownAfter(from, m.Epoch, m.Writes.After) < asked.seq {
			h.fetch(now, helper)
		}
	}
}

// fetch asks a helper for the writes that are missing here. Their broadcast may have taken the path that does not work.
func (h *Holder) fetch(now member.Time, helper member.NodeID) {
	addr, known := h.cfg.Members.Addr(helper)
	if known && h.cfg.Congestion.Spend(now, congestion.Retry) {
		h.cfg.Writes.Compare(now, effect.Peer{ID: helper, Addr: addr})
	}
}

func (p promise) within(other promise) bool {
	return p.to == other.to && p.epoch == other.epoch && p.seq <= other.seq && p.helper == other.helper
}

// note adds a request to the earlier ones of its sender.
func (h *Holder) note(r request) {
	at := slices.IndexFunc(h.requests, func(old request) bool { return old.from == r.from })
	if at < 0 {
		h.requests = append(h.requests, r)
		return
	}
	if old := h.requests[at]; old.epoch == r.epoch && old.after == r.after {
		r.oldest, r.newest = min(r.oldest, old.oldest), max(r.newest, old.newest)
	}
	h.requests[at] = r
}

// Begin reports whether the driver must begin a save now. It must then call [Holder.End] once.
func (h *Holder) Begin(now member.Time) bool {
	if h.saving {
		return false
	}
	waiting := h.requests[:0]
	for _, r := range h.requests {
		if seq := h.cfg.Writes.ShownAfter(r.from, r.epoch, r.after); seq >= r.oldest {
			h.promises = append(h.promises, promise{r.from, r.epoch, seq, r.helper})
			if seq >= r.newest {
				continue
			}
			r.oldest = r.newest
		}
		if now < r.until {
			waiting = append(waiting, r)
		}
	}
	h.requests = waiting
	if h.writer.awaitsOwnDisk() {
		epoch, own := h.cfg.Writes.Own()
		h.promises = append(h.promises, promise{to: h.cfg.ID, epoch: epoch, seq: own.To})
	}
	h.saving = len(h.promises) > 0
	if h.saving {
		h.writer.onSaveBegun(now)
	}
	return h.saving
}

// End takes the result of a save.
func (h *Holder) End(now member.Time, failed bool) {
	status := wire.SaveDone
	if failed {
		status, h.resting = wire.SaveFailed, now.Add(rest)
	}
	for _, p := range h.promises {
		if p.to == h.cfg.ID {
			h.writer.onOwnSave(p, failed)
		} else {
			h.answer(p, status)
		}
	}
	h.writer.onSaveEnded(now, failed)
	h.saving, h.promises = false, h.promises[:0]
}

func (h *Holder) answer(p promise, status wire.SaveStatus) {
	own, _ := h.cfg.Writes.Own()
	to, hop := route(p.to, p.helper)
	h.cfg.send(to, &wire.Saved{Status: status, Epoch: p.epoch, Seq: p.seq, Holder: own, Hop: hop})
}
