package host

import (
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// security says up to which change an owner may answer. Its positions only grow.
//
// The owner hands a change to its own disk when a follower has it in memory. The follower's disk has begun by then, but its
// report has the way back still before it, so the two finish together.
type security struct {
	copied   position // a second member has it, or need not
	secure   position // so have enough disks
	readable position // it is secure, or copied while too few disks work

	isAlone  bool   // no follower counts
	hasDisks bool   // some member that counts has one
	badDisks string // names their members while too few disks work

	own     saving           // this member's disk
	unsaved []replica.Change // that it has not been given yet
	// noted is the ticket of the note that names the followers. Nothing becomes secure on their disks before that is saved, or else
	// this member could return from a crash without knowing that they may have more.
	noted uint64

	removals []removal // that are not readable yet, in their order
	waiters  []waiter
}

// removal is a change that has left no dot of its own in the record of its key.
type removal struct {
	key string
	at  position
}

// waiter is a response that is held back until a change is secure.
type waiter struct {
	at       position
	isWrite  bool
	since    tick
	response message.Response
	reply    message.Reply
}

func newSecurity(s *shard) security {
	return security{copied: nowhere, secure: nowhere, readable: nowhere, own: saving{shard: s, saved: nowhere}}
}

// noteChange remembers a new change for the disk and for reads.
func (l *lead) noteChange(c replica.Change) {
	if l.host.disk != nil {
		l.unsaved = append(l.unsaved, c)
	}
	key, record := c.Item.Split()
	if v, _ := record.Cut(); v.Dot != c.Dot {
		l.removals = append(l.removals, removal{key, l.position()})
	}
}

// positionOf returns the last change of a key, whose record is given. It is 0 if that was before this writer.
func (l *lead) positionOf(key string, r replica.Record) (at position) {
	for v := range r.All {
		if v.Writer == l.pen.Writer {
			at = max(at, position(v.N))
		}
	}
	for _, removed := range l.removals {
		if removed.key == key {
			at = max(at, removed.at)
		}
	}
	return at
}

// answer sends a response as soon as the change on which it rests is secure.
func (l *lead) answer(c parked, r message.Response, at position, isWrite bool) {
	if at > 0 {
		r.Dot = replica.Dot{Writer: l.pen.Writer, N: uint64(at)}
	}
	w := waiter{at, isWrite, c.since, r, c.reply}
	switch {
	case l.release(w):
	case at > 0 && l.callerCounts(c.Request):
		r.Awaits = true
		c.reply(r)
	default:
		l.waiters = append(l.waiters, w)
	}
}

// release answers a waiter if its wait is over, and reports whether it is.
func (l *lead) release(w waiter) bool {
	switch {
	case w.at <= l.secure, w.at <= l.readable && !w.isWrite:
		w.reply(w.response)
	case w.at > l.copied || l.badDisks == "":
		return false
	case l.view.hasSuccessor: // the caller tries again, until the member has stopped or a disk works
		w.reply(message.Response{Status: message.Interrupted})
	default:
		w.reply(message.Response{Status: message.NoDisk, Value: l.badDisks})
	}
	return true
}

// callerCounts reports whether a change is secure as soon as the caller's own copy has it.
func (l *lead) callerCounts(q *message.Request) bool {
	if q.Follower == 0 || q.Promised != l.promised || l.hasDisks {
		return false
	}
	i := slices.IndexFunc(l.followers, func(f *follower) bool { return f.peer.Run == q.Follower })
	return i >= 0 && l.followers[i].state == current && !l.followers[i].standsIn && l.followers[i].isSecond(l.spansZones())
}

func (l *lead) interruptWaiters(is func(waiter) bool) {
	l.waiters = slices.DeleteFunc(l.waiters, func(w waiter) bool {
		if !is(w) {
			return false
		}
		w.reply(message.Response{Status: message.Interrupted})
		return true
	})
}

// advance finds out how far the followers and the disks have come, and answers the calls that have waited for that.
func (l *lead) advance() {
	copied, secure, badDisks := l.copied, l.secure, l.badDisks
	l.copied = max(copied, l.copiedUpTo())
	l.save(l.copied)
	l.secure = max(secure, min(l.copied, l.savedUpTo()))
	l.readable = max(l.readable, l.secure)
	if l.badDisks != "" {
		l.readable = l.copied
	}
	if l.secure != secure || (l.badDisks != "" && (l.copied != copied || badDisks == "")) {
		l.waiters = slices.DeleteFunc(l.waiters, l.release)
		for len(l.removals) > 0 && l.removals[0].at <= l.readable {
			l.removals = l.removals[1:]
		}
	}
	if !l.isPlaced && l.readable >= l.mark && l.allHave(l.mark) {
		l.isPlaced = true
		l.host.changed.Notify()
	}
}

// spansZones reports whether a follower in another zone is not known to need a snapshot. Only such a follower can then be the second
// member, so that the loss of a zone loses no acknowledged write.
func (l *lead) spansZones() bool {
	return slices.ContainsFunc(l.followers, func(f *follower) bool {
		return f.isSecond(true) && (f.state == appointed || f.state == current)
	})
}

// copiedUpTo returns the last change that a second member has, or need not have.
func (l *lead) copiedUpTo() position {
	l.isAlone = !slices.ContainsFunc(l.followers, (*follower).counts)
	if l.isAlone {
		return l.position()
	}
	at, spansZones := nowhere, l.spansZones()
	for _, f := range l.followers {
		if f.state == current && f.isSecond(spansZones) {
			at = max(at, f.acked)
		}
	}
	return at
}

// save gives this member's disk the changes up to a position.
func (l *lead) save(upTo position) {
	n, ticket := 0, uint64(0)
	for ; n < len(l.unsaved) && position(l.unsaved[n].N) <= upTo; n++ {
		ticket = l.host.disk.Change(l.index, l.unsaved[n])
	}
	if n > 0 {
		l.host.disk.expect(&l.own, ticket, position(l.unsaved[n-1].N))
		l.unsaved = slices.Delete(l.unsaved, 0, n)
	}
	if len(l.unsaved) == 0 && cap(l.unsaved) > sliceKept {
		l.unsaved = nil
	}
}

// sliceKept is the capacity up to which an empty slice of changes is used again.
const sliceKept = 4

// awaitNote notes that this member's disk has just been given the copy's note.
func (l *lead) awaitNote() {
	if d := l.host.disk; d != nil {
		l.noted = d.Ticket()
		d.expect(&l.own, l.noted, l.position()-position(len(l.unsaved)))
	}
}

// disks gathers the disks of a shard's members.
type disks struct {
	all, slow, failed int
	first, second     position // of the two that are furthest
}

func (d *disks) add(c *place.Status, saved position) {
	if c.Disk == 0 {
		return
	}
	d.all++
	switch c.Health {
	case place.Slow:
		d.slow++
	case place.Failed:
		d.failed++
	case place.Working:
	}
	d.first, d.second = max(d.first, saved), max(d.second, min(d.first, saved))
}

// savedUpTo returns the last change that enough disks have: two, or all that there are. In a pair, one is enough while the other
// does not work, since each member waits for the other after a crash.
func (l *lead) savedUpTo() position {
	self, d := &l.view.Self, disks{first: nowhere, second: nowhere}
	d.add(self, l.own.saved)
	for _, f := range l.followers {
		if f.counts() {
			d.add(&f.status, f.disk.saved)
		}
	}
	needed := min(d.all, 2)
	switch {
	case l.view.hasSuccessor && self.Disk != 0 && d.all == 1:
		needed = 2
	case l.view.isPair && d.slow+d.failed > 0:
		needed = 1
	}
	l.hasDisks = d.all > 0
	namesNoPeer := l.view.namesNoPeer
	switch {
	case namesNoPeer != nil && namesNoPeer.Health == place.Failed:
		l.badDisks = strconv.Quote(l.host.nameOf(namesNoPeer.ID))
	case d.all-d.failed >= needed:
		l.badDisks = ""
	case l.badDisks == "":
		l.badDisks = l.nameBadDisks()
	}
	switch {
	case namesNoPeer != nil:
		return nowhere
	case needed == 0:
		return l.position()
	case self.Disk != 0 && self.Health == place.Working && l.host.disk.saved.Load() < l.noted:
		return nowhere
	case needed == 1:
		return d.first
	}
	return d.second
}

func (l *lead) nameBadDisks() string {
	var names []string
	for _, home := range l.view.Homes[l.index] {
		if c := l.view.Statuses[home.Run]; c.Health == place.Failed {
			names = append(names, strconv.Quote(l.host.nameOf(c.ID)))
		}
	}
	if len(names) == 0 {
		return "a member that is stopping"
	}
	return strings.Join(names, " and ")
}
