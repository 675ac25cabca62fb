package timeline

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Each change belongs to nested scopes, such as a key, its folders, and all keys. Each scope has a token bucket. A change
// gets an entry if all its buckets have a token. Otherwise it is added to the summary of the innermost scope that has
// none, and costs the outer scopes nothing. The inner buckets refill more slowly, so one busy scope leaves most of
// the tokens to its siblings. After a while a summary goes on to the outer scopes, like a single change.

// level is the size and the rate of the buckets of one kind of scopes.
type level struct {
	// burst is how many tokens a bucket holds. Changes that follow each other within rushWithin may use only rush of
	// them, so that an import leaves some for the single write that comes after it.
	burst, rush int
	every       time.Duration // the time in which it gains a token
	summary     string        // the kind of a summary of several objects
}

// The outermost levels admit 282,000 tokens in a week, and 15,000 in bursts. That is 57 MiB at most.
var (
	objects = &level{burst: 10, rush: 10, every: 10 * time.Minute}

	subfolders = &level{60, 30, 2 * time.Minute, api.KindKeysChanged}
	folders    = &level{200, 50, 30 * time.Second, api.KindKeysChanged}
	allKeys    = &level{5000, 500, 5 * time.Second, api.KindKeysChanged}

	oneService  = &level{300, 100, 30 * time.Second, api.KindServicesChanged}
	allServices = &level{5000, 2500, 6 * time.Second, api.KindServicesChanged}

	oneSubject = &level{1000, 500, 40 * time.Second, api.KindMembersChanged} // metadata, problems, or suspicions
	allMembers = &level{5000, 4000, 10 * time.Second, api.KindMembersChanged}
)

const (
	rushWithin = time.Second
	// tokenBytes is how much of a file one token of an outermost scope pays for. Most entries are smaller.
	tokenBytes = 200
	// A summary is closed after windowMin, and each further one of its scope after twice the time. So a crash loses little
	// of a short burst, and a long one takes few entries.
	windowMin, windowMax = 5 * time.Second, 10 * time.Minute
)

// scope is an object, or a group of objects.
type scope struct {
	level *level
	name  string // of a group: the prefix of its keys, or the name of its service
	owner string // tells objects of the same name apart
}

type bucket struct {
	full    time.Time // when it has all its tokens again
	touched time.Time // when a change has last reached it
	last    *Entry    // the last entry that an object has got
	// lacksOutput is set if the last change of a check has come without its output.
	lacksOutput bool

	held   *Entry  // the open summary, or nil
	object scope   // of all changes in held; zero if they are of several
	outer  []scope // where held goes next
	due    time.Time
	window time.Duration
}

// limiter decides which changes get an entry of their own. It does no I/O, and is not safe for concurrent use.
type limiter struct {
	next  func() uint64 // returns a new revision
	admit func(*Entry)

	buckets map[scope]*bucket
	holding []*bucket // those with an open summary
}

// offer takes a change, and does not keep the pointer. The scopes begin with its object, and end with an outermost one.
// If the change becomes part of a summary, offer returns the scopes from that of the summary on.
func (l *limiter) offer(now time.Time, e *Entry, scopes []scope) (held []scope) {
	if b := l.buckets[scopes[0]]; b != nil {
		b.last = nil
	}
	return l.pass(now, e, scopes[0], scopes)
}

// pass is offer for a change or a summary, which has passed the scopes inside these.
func (l *limiter) pass(now time.Time, e *Entry, object scope, scopes []scope) (held []scope) {
	for i, s := range scopes {
		b := l.buckets[s]
		if b == nil {
			continue
		}
		tokens := s.level.burst
		if now.Sub(b.touched) < rushWithin {
			tokens = s.level.rush
		}
		b.touched = now
		if b.full.Sub(now) > time.Duration(tokens-1)*s.level.every {
			l.hold(now, b, e, object, scopes[i:])
			return scopes[i:]
		}
	}
	admitted := *e
	if admitted.ID == 0 {
		admitted.ID = l.next()
	}
	for _, s := range scopes[:len(scopes)-1] {
		l.charge(now, s, s.level.every)
	}
	l.write(now, &admitted, scopes[len(scopes)-1])
	if scopes[0] == object {
		l.buckets[object].last = &admitted
	}
	return nil
}

// write admits an entry, and charges an outermost scope for its size.
func (l *limiter) write(now time.Time, e *Entry, outermost scope) {
	text, _ := json.Marshal(e) // if it fails here, the entry is not saved either
	l.charge(now, outermost, outermost.level.every*time.Duration(max(len(text)+lineOverhead, tokenBytes))/tokenBytes)
	l.admit(e)
}

func (l *limiter) charge(now time.Time, s scope, cost time.Duration) {
	b := l.buckets[s]
	if b == nil {
		b = &bucket{touched: now}
		l.buckets[s] = b
	}
	if b.full.Before(now) {
		b.full = now
	}
	b.full = b.full.Add(cost)
}

// hold adds a change to the summary of the first of some scopes, whose bucket is b.
func (l *limiter) hold(now time.Time, b *bucket, e *Entry, object scope, scopes []scope) {
	if b.held == nil {
		b.open(e, object, scopes, l.next())
		b.window = min(max(2*b.window, windowMin), windowMax)
		b.due = now.Add(b.window)
		l.holding = append(l.holding, b)
		return
	}
	if endsDeletion(b, e) {
		l.closeSummary(now, b)
		b.open(e, object, scopes, l.next()) // it takes the place of the closed one in holding, and its due time
		return
	}
	old := *b.held
	if b.object != object || object == (scope{}) {
		b.object = scope{}
		*b.held = common(&old, e, scopes[0])
	} else if !e.Time.Before(old.Time) || e.Changes == 0 {
		*b.held = *e
	}
	h := b.held
	h.ID, h.Revision = old.ID, l.next()
	h.Changes = max(old.Changes, 1) + max(e.Changes, 1)
	h.First = slices.MinFunc([]time.Time{old.begin(), e.begin()}, time.Time.Compare)
	h.Time = slices.MaxFunc([]time.Time{old.Time, e.Time}, time.Time.Compare)
}

// open begins a summary with a change.
func (b *bucket) open(e *Entry, object scope, scopes []scope, id uint64) {
	b.held, b.object, b.outer = new(*e), object, slices.Clone(scopes)
	b.held.ID, b.held.Revision = id, 0
}

// endsDeletion reports whether a change follows the deletion of a folder. That keeps a summary of its own, since its writer
// would be lost among the writes that restore the keys. An outermost scope has no exception, because nothing limits its summaries.
func endsDeletion(b *bucket, e *Entry) bool {
	isLargeDeletion := b.held.Detail == allDeletions && b.held.Changes >= objects.burst
	return isLargeDeletion && !isAllDeletions(e) && len(b.outer) > 1
}

// merge adds a summary to that of the first of some scopes.
func (l *limiter) merge(now time.Time, e *Entry, scopes []scope) {
	l.charge(now, scopes[0], 0) // so that it has a bucket
	l.hold(now, l.buckets[scopes[0]], e, scope{}, scopes)
}

// common returns what the changes of several objects in a group have in common.
func common(a, b *Entry, group scope) (e Entry) {
	e.Kind = group.level.summary
	switch e.Kind {
	case api.KindKeysChanged:
		e.Key = group.name
		if isAllDeletions(a) && isAllDeletions(b) {
			e.Detail = allDeletions
		}
	case api.KindServicesChanged:
		e.Service = group.name
	}
	if a.Member == b.Member {
		e.Member = a.Member
	}
	if a.Accessor == b.Accessor {
		e.Accessor = a.Accessor
	}
	return e
}

// allDeletions is the detail of a summary of several keys that has only deletions.
const allDeletions = "all of them deletions"

func isAllDeletions(e *Entry) bool {
	return e.Detail == allDeletions || (e.Kind == keyDeleted && e.Changes == 0)
}

// amend sets the detail of an object's last change, if that has the given status.
func (l *limiter) amend(now time.Time, scopes []scope, status, detail string) {
	b := l.buckets[scopes[0]]
	switch {
	case b == nil:
	case b.last != nil && b.last.Status == status:
		amended := *b.last
		amended.Detail, amended.Revision = detail, l.next()
		b.last = nil
		l.write(now, &amended, scopes[len(scopes)-1])
	case b.held != nil && b.held.Status == status:
		b.held.Detail, b.held.Revision = detail, l.next()
	}
}

// release closes the summaries that are due, or all of them, and returns when the next is due; zero if none is open.
func (l *limiter) release(now time.Time, all bool) (next time.Time) {
	for len(l.holding) > 0 {
		holding := l.holding
		l.holding = nil
		for _, b := range holding {
			if all || !b.due.After(now) {
				l.closeSummary(now, b)
			} else {
				l.holding = append(l.holding, b)
			}
		}
		if !all {
			break
		}
	}
	for _, b := range l.holding {
		if next.IsZero() || b.due.Before(next) {
			next = b.due
		}
	}
	return next
}

func (l *limiter) closeSummary(now time.Time, b *bucket) {
	e := b.held
	b.held = nil
	if len(b.outer) == 1 {
		l.write(now, e, b.outer[0])
	} else {
		l.pass(now, e, b.object, b.outer[1:])
	}
}

// sweep forgets the buckets that are full.
func (l *limiter) sweep(now time.Time) {
	maps.DeleteFunc(l.buckets, func(_ scope, b *bucket) bool { return b.held == nil && b.full.Before(now) })
}
