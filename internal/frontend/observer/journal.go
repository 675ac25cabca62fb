package observer

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/index"
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Journal remembers what a node found out about each member, and how its last probe of the
// member ended, for [Lens.Explain]. It belongs to the driver of a machine, which passes it all
// events. A member that was never in doubt costs 27 bytes.
type Journal struct {
	histories map[member.NodeID]*history
	reached   index.Table[reached]
}

// reached is a [view.Reach] with the time of the machine. There is one for each member.
type reached struct {
	at     member.Time
	micros uint32      // the round trip in microseconds, at most an hour
	path   effect.Path // 0: not at all
}

func reachedBy(path effect.Path, at member.Time, rtt time.Duration) reached {
	return reached{at, uint32(min(rtt, time.Hour).Microseconds()), path}
}

// history is what is remembered of one member, oldest first.
type history struct {
	notes   []note
	dropped int
}

// notesMax bounds the notes of one member. A death takes ten of them, so the last three deaths
// fit, in 4 kB.
const notesMax = 32

// note is a [view.Step] before names and text are looked up.
type note struct {
	finding
	reason, context string
	elapsed         time.Duration
	first, last     member.Time
	times           int
}

// finding has the fields of an event that are equal if it only repeats another, as late answers do on a network that
// loses packets.
type finding struct {
	claim        member.Claim
	by           member.NodeID
	count, total int32
	kind         effect.Kind
	path         effect.Path
	hasRestarted bool
}

// Note records an event that the machine of the node self has just reported.
func (j *Journal) Note(now member.Time, self member.NodeID, e *core.Event) {
	subject := e.ID
	switch e.Kind {
	case effect.ProbeAcked:
		*j.reached.Add(e.ID) = reachedBy(effect.PathDirect, now, e.Elapsed)
		return
	case effect.ProbeLate:
		*j.reached.Add(e.ID) = reachedBy(e.Path, now, e.Elapsed)
	case effect.ProbeFailed:
		*j.reached.Add(e.ID) = reached{at: now}
	case effect.MemberForgotten:
		delete(j.histories, e.ID)
		j.reached.Remove(e.ID)
		return
	case effect.Paused, effect.HealthChanged, effect.SelfRefuted, effect.SelfOutdated:
		subject = self
	case effect.MemberJoined:
		if j.histories[subject] == nil {
			return // a new member has no history
		}
	}
	if sentences[e.Kind] == nil {
		return
	}
	c := j.histories[subject]
	if c == nil {
		if j.histories == nil {
			j.histories = make(map[member.NodeID]*history)
		}
		c = new(history)
		j.histories[subject] = c
	}
	c.add(now, e)
}

func (c *history) add(now member.Time, e *core.Event) {
	found := finding{claim: e.Claim, by: e.By, count: int32(e.Count), total: int32(e.Total), kind: e.Kind, path: e.Path}
	found.hasRestarted = e.Former != 0 && e.Former != e.Claim.Epoch
	if last := len(c.notes) - 1; last >= 0 && c.notes[last].finding == found {
		c.notes[last].last = now
		c.notes[last].times++
		return
	}
	if len(c.notes) == notesMax {
		copy(c.notes, c.notes[1:])
		c.notes = c.notes[:notesMax-1]
		c.dropped++
	}
	c.notes = append(index.Grow(c.notes), note{finding: found, reason: e.Reason, context: e.Key, elapsed: e.Elapsed, first: now, last: now, times: 1})
}

// Explain returns why the node lists a member as alive, suspect, dead or left; false if it does
// not know the member.
func (l Lens) Explain(j *Journal, id member.NodeID) (view.Explanation, bool) {
	m, known := l.Lookup(id)
	if !known {
		return view.Explanation{}, false
	}
	x := view.Explanation{Member: m, Reach: l.reach(j, id)}
	if c := j.histories[id]; c != nil {
		x.Dropped = c.dropped
		for i := range c.notes {
			x.Steps = append(x.Steps, l.step(id, &c.notes[i]))
		}
	}
	return x, true
}

// Reach returns how the last probe of each member ended. Members that have left, or were never
// probed, are missing.
func (l Lens) Reach(j *Journal) map[member.NodeID]view.Reach {
	all := make(map[member.NodeID]view.Reach)
	for i := range l.Machine.Len() {
		if v := l.Machine.Member(i); v.Claim.State != member.Left {
			if r := l.reach(j, v.ID); !r.Time.IsZero() {
				all[v.ID] = r
			}
		}
	}
	return all
}

func (l Lens) reach(j *Journal, id member.NodeID) view.Reach {
	r := j.reached.Find(id)
	if r == nil {
		return view.Reach{}
	}
	return view.Reach{Time: l.Wall(r.at), Path: r.path.String(), RTT: time.Duration(r.micros) * time.Microsecond}
}

func (l Lens) step(about member.NodeID, n *note) view.Step {
	s := view.Step{
		Time: l.Wall(n.first), Last: l.Wall(n.last), Times: n.times, Kind: n.kind.String(),
		By: n.by, ByName: l.name(n.by), Path: n.path.String(), Count: int(n.count), Total: int(n.total),
		Elapsed: n.elapsed.Round(time.Microsecond), Reason: n.reason, Context: n.context, Epoch: uint64(n.claim.Epoch), Incarnation: uint64(n.claim.Incarnation),
	}
	s.Text = sentences[n.kind](&step{s, about, n.hasRestarted}, n.by == l.ID)
	if n.kind == effect.MemberReported && n.reason != view.OK.String() && !l.Machine.Doubts(n.by, about) {
		s.Text += "; this report has ended"
	}
	return s
}
