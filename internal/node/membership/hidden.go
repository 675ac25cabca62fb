package membership

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// metadataWait is how long a new member is hidden while its metadata is on its way. Metadata
// that is too large to come with the member's record has to be asked for.
const metadataWait = time.Second

// hiddenMember hides a new member until its metadata has come.
type hiddenMember struct {
	until  core.Time
	events []view.Event // about the member; the first says that it joined
}

// hides reports whether the member of an event is hidden. It keeps the event until the member is
// shown.
func (p *Publisher) hides(e *view.Event) bool {
	id := e.Member.ID
	v := p.hidden[id]
	if v != nil && e.Kind == view.Forgotten { // it was not admitted after all
		delete(p.hidden, id)
		p.outdated.any = true
		return true
	}
	if v == nil {
		if e.Kind != view.Joined || !p.cfg.Lens.Machine.MetaPending(id) {
			return false
		}
		v = &hiddenMember{until: p.cfg.Now().Add(metadataWait)}
		if p.hidden == nil {
			p.hidden = make(map[member.NodeID]*hiddenMember)
		}
		p.hidden[id] = v
		p.outdated.any = true
	}
	v.events = append(v.events, *e)
	return true
}

// showHidden shows the members whose metadata has come, or has not come in time. It returns when to
// call it again.
func (p *Publisher) showHidden(now core.Time) core.Time {
	next := member.Never
	for id, v := range p.hidden {
		if p.cfg.Lens.Machine.MetaPending(id) && now < v.until {
			next = min(next, v.until)
			continue
		}
		delete(p.hidden, id)
		p.outdated.any = true
		for _, e := range v.events {
			p.Emit(e)
		}
	}
	return next
}
