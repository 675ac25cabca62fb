package httpapi

import (
	"container/list"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/encoded"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/gzipped"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/turnstile"
	"github.com/hearsay-gossip/hearsay/internal/agent/memory"
)

// An answer depends on three things: the query, the data, and what the token was allowed to see while the answer was
// made. So the cache notes each of those decisions. A reader shares an answer if it has the same query, the data is
// new enough, and its own token decides each of them in the same way. It would have made the same bytes.
//
// A short answer is encoded at once, and so is one that several readers wait for. Otherwise a long one is streamed: each part is
// encoded when a reader comes to it, and is kept only if there is a second reader. So one export makes no copy of the store.
//
// Sharing only between tokens with the same policies would share little: applications rarely have the same policies,
// even when they see the same services.

// The three sizes shrink under a memory limit; see [memory.CacheSize].
const (
	// answersBytes bounds the memory of all encoded answers, whether they are cached or being sent. Beyond it the
	// oldest parts are dropped, and a reader that still needs one encodes it again. So nobody waits for room.
	// Disconnecting that reader instead would break clients on slow links.
	answersBytes = 64 << 20
	// idleCatalogBytes bounds the answers about the catalog that nobody is reading. Clients repeat such lookups, and
	// those of 10,000 services with one instance each take 10 MB.
	idleCatalogBytes = 16 << 20
	// idleOtherBytes does so for keys, and for long answers. They stay for watchers that wake a little later
	// than the first. More room would only let a client that reads each key once make a copy of the store.
	idleOtherBytes = 4 << 20
	// idleWeightMin is the least that an answer counts there, which bounds their number.
	idleWeightMin = 1 << 10
	// answersAge is how long a part is kept. A long answer keeps alive the snapshot that it was made of.
	answersAge = time.Minute
	// answerWeight is what an answer counts beside its text, and decisionWeight what each decision adds.
	answerWeight   = 2 << 10
	decisionWeight = 64
	// decisionsMax bounds the decisions of an answer. One with more is shared only among equal rights.
	decisionsMax = 1 << 15
	// exportsMax is how many reads of an export make no copy. More within answersAge come from a client that polls.
	exportsMax = 3
	// variantsTried is how many answers to a query are tried for a token whose rights are new to it.
	variantsTried = 8
)

// query is equal for requests that get the same answer from the same data and decisions.
type query struct {
	path    string
	params  string // quoted, so that no two lists of them read the same
	pretty  bool
	gzip    gzipped.Level
	lenient bool // see [standing]
}

// cacheRead is what a request needs of the cache.
type cacheRead struct {
	query
	caller    *caller
	ofCatalog bool
	// version returns a number that grows whenever the data changes.
	version func() uint64
	// now is the time of the cluster, if the data may expire.
	now time.Time
	// read makes the answer. It must ask no other caller than the one that it is given.
	read func(*caller) (result, error)
}

// answers is the cache of encoded answers. It is safe for concurrent use.
type answers struct {
	turn    *turnstile.Turnstile
	limit   int         // of bytes
	isShort func() bool // of memory

	mu      sync.Mutex
	byQuery map[query]*variants
	queue   list.List // of keptPart, oldest first
	bytes   int       // of queue
	timer   *time.Timer
	ahead   *variants // see encodesAhead

	idleCatalog, idleOther idleAnswers
}

// idleAnswers are answers that are kept for future readers. One that is read again keeps its place, so that a hit costs nothing.
type idleAnswers struct {
	queue list.List // of idleAnswer, oldest first
	bytes int       // at most limit, unless there is only one answer
	limit int
}

type idleAnswer struct {
	*cached
	bytes int
}

// variants are the answers to one query.
type variants struct {
	query
	making   chan struct{} // has an element while one is made, so that the other readers find it
	makers   int           // make one, or wait for that
	byRights map[string]*cached
	latest   []*cached // some of byRights, the newest last
}

// keptPart is a text of an answer.
type keptPart struct {
	of    *cached
	index int
	bytes int
	since time.Time
}

func newAnswers() *answers {
	c := &answers{turn: turnstile.New(runtime.Gosched), limit: memory.CacheSize(answersBytes), isShort: memory.IsShort, byQuery: make(map[query]*variants)}
	c.idleCatalog.limit, c.idleOther.limit = min(idleCatalogBytes, c.limit/2), min(idleOtherBytes, c.limit/4)
	c.timer = time.AfterFunc(answersAge, func() { c.locked(c.trim) })
	return c
}

// get returns an answer with data that is at least as new as it is now. The caller must release it.
func (c *answers) get(d *cacheRead) (e *cached, err error) {
	rights, version := "*", d.version()
	if d.caller != nil {
		st := d.caller.standing.Load()
		rights, d.lenient = st.ID(), st.lenient
	}
	current := func(e *cached) bool {
		return e != nil && e.of != nil && e.version >= version && (e.expires.IsZero() || d.now.Before(e.expires))
	}
	c.mu.Lock()
	v := c.byQuery[d.query]
	if v == nil {
		v = &variants{query: d.query, making: make(chan struct{}, 1), byRights: make(map[string]*cached)}
		c.byQuery[d.query] = v
	}
	if e = v.byRights[rights]; current(e) {
		e.readers++
		c.mu.Unlock()
	} else {
		v.makers++
		c.mu.Unlock()
		e, err = c.obtain(d, v, rights, current)
	}
	if err == nil && e.hidden != nil {
		d.caller.missed.CompareAndSwap(nil, e.hidden)
	}
	return e, err
}

// obtain finds an answer that another reader has made meanwhile, perhaps with other rights, or else makes one.
func (c *answers) obtain(d *cacheRead, v *variants, rights string, current func(*cached) bool) (*cached, error) {
	v.making <- struct{}{}
	defer func() { <-v.making }()
	defer c.locked(func() {
		v.makers--
		if c.ahead == v {
			c.ahead = nil
		}
		c.tidy(v)
	})
	var own *cached
	var tried []*cached
	c.locked(func() {
		own = v.byRights[rights]
		tried = slices.DeleteFunc(append([]*cached{own}, v.latest...), func(e *cached) bool { return !current(e) })
	})
	for _, e := range tried {
		if e == own || e.decisions.holdFor(d.caller) {
			c.locked(func() { c.list(e, v, rights) })
			return e, nil
		}
	}

	e := &cached{version: d.version(), idle: &c.idleOther, ofCatalog: d.ofCatalog}
	if d.ofCatalog {
		e.idle = &c.idleCatalog
	}
	witness := d.caller.noting(&e.decisions)
	res, err := d.read(witness)
	long := min(idleOtherBytes, e.idle.limit)
	if err == nil {
		e.body, e.texts, err = encoded.New(res.parts, c.previous(v, rights), encoded.Options{
			Pretty: d.pretty, Gzip: d.gzip, Bytes: res.bytes, StreamAbove: long, Turn: c.turn,
			IsKept: func(size int) bool { return size <= c.limit/2 && !c.isShort() && c.encodesAhead(v) },
		})
	}
	if err != nil {
		return nil, err
	}
	res.parts = nil // they would keep their snapshot alive
	e.result = res
	if e.body.PlainSize() > long {
		e.idle = &c.idleOther
	}
	if witness != nil {
		e.hidden, witness.noted = witness.missed.Load(), nil
	}
	c.locked(func() {
		e.of, e.kept = v, make([]*list.Element, len(e.texts))
		c.list(e, v, rights)
		v.latest = append(v.latest, e)
		v.latest = slices.Delete(v.latest, 0, max(len(v.latest)-variantsTried, 0))
		for i, text := range e.texts {
			if i == 0 || text != nil {
				c.keep(e, i, text)
			}
		}
		c.trim()
	})
	return e, nil
}

// previous returns the answer whose unchanged parts a new answer for some rights can reuse. Parts are compared by
// their items, after the token and the filter have selected those, so an answer for other rights is safe too.
func (c *answers) previous(v *variants, rights string) encoded.Previous {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := v.byRights[rights]
	if e == nil && len(v.latest) > 0 {
		e = v.latest[len(v.latest)-1]
	}
	if e == nil {
		return encoded.Previous{}
	}
	return encoded.Previous{Body: e.body, Texts: slices.Clone(e.texts)}
}

// encodesAhead reports whether a long answer is encoded at once, since other readers wait for it. Its texts count only
// when all are made, so one query at a time gets that.
func (c *answers) encodesAhead(v *variants) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ahead == nil && v.makers > 1 {
		c.ahead = v
	}
	return c.ahead == v
}

func (c *answers) locked(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// release ends the use of an answer.
func (c *answers) release(e *cached) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e.readers--
	e.reads++
	if e.readers == 0 && e.of != nil && e.idleAt == nil {
		c.keepIdle(e)
	}
	c.free(e)
}

// isExport reports whether an answer has so many keys that one repetition is not worth a copy.
func (c *answers) isExport(e *cached) bool {
	return e.body.IsStreamed() && !e.ofCatalog && e.body.PlainSize() > c.limit/2
}

// text returns a part of an answer that the caller has not released. A part that is not in the cache is encoded into
// the reader's buffer, and is valid until the next call, so that streaming makes no garbage.
func (c *answers) text(e *cached, i int, buffer *[]byte) (text []byte, err error) {
	look := func() { text = e.texts[i] }
	if c.locked(look); text != nil || i == 0 {
		return text, nil
	}
	e.encoding.Lock()
	defer e.encoding.Unlock()
	if c.locked(look); text != nil {
		return text, nil
	}
	if *buffer, err = e.body.Part(i, *buffer); err != nil {
		return nil, err
	}
	text = *buffer
	c.locked(func() {
		if c.isShared(e) {
			*buffer = nil // the cache takes it over
			c.keep(e, i, text)
			c.trim()
		}
	})
	return text, nil
}

// The methods below need the lock.

// isShared reports whether an answer that is being read has a second reader, or is repeated often enough to expect one.
func (c *answers) isShared(e *cached) bool {
	isRepeated := e.idleAt != nil && (!c.isExport(e) || e.reads >= exportsMax)
	return e.readers > 1 || isRepeated
}

// list gives an answer one more reader, and makes it the one for some rights in the place of an older one.
func (c *answers) list(e *cached, v *variants, rights string) {
	e.readers++
	old := v.byRights[rights]
	if old == e || e.of == nil {
		return
	}
	if old != nil {
		c.unlist(old)
	}
	v.byRights[rights], e.rights = e, append(e.rights, rights)
}

// keepIdle keeps a listed answer for future readers, in the place of the oldest such answers.
func (c *answers) keepIdle(e *cached) {
	idle, bytes := e.idle, max(e.length()+e.keyBytes(), idleWeightMin)
	for idle.queue.Len() > 0 && idle.bytes+bytes > idle.limit {
		oldest := idle.queue.Front().Value.(idleAnswer).cached
		idle.remove(oldest)
		if oldest.readers == 0 { // otherwise its last reader brings it back
			c.unlist(oldest)
		}
	}
	e.idleAt = idle.queue.PushBack(idleAnswer{e, bytes})
	idle.bytes += bytes
}

func (a *idleAnswers) remove(e *cached) {
	if e.idleAt != nil {
		a.bytes -= a.queue.Remove(e.idleAt).(idleAnswer).bytes
		e.idleAt = nil
	}
}

// keyBytes returns the size of what readers find a listed answer by.
func (e *cached) keyBytes() int {
	return len(e.of.path) + len(e.of.params) + decisionWeight*len(e.decisions.allowed)
}

// unlist hides an answer from new readers.
func (c *answers) unlist(e *cached) {
	v := e.of
	if v == nil {
		return
	}
	for _, rights := range e.rights {
		delete(v.byRights, rights)
	}
	v.latest = slices.DeleteFunc(v.latest, func(other *cached) bool { return other == e })
	e.of, e.rights = nil, nil
	e.idle.remove(e)
	c.tidy(v)
	c.free(e)
}

// tidy forgets a query that nobody needs.
func (c *answers) tidy(v *variants) {
	if v.makers == 0 && len(v.byRights) == 0 {
		delete(c.byQuery, v.query)
	}
}

// free drops the parts of an answer that nobody reads or can find.
func (c *answers) free(e *cached) {
	if e.readers > 0 || e.of != nil {
		return
	}
	for _, place := range e.kept {
		if place != nil {
			c.drop(place)
		}
	}
}

func (c *answers) keep(e *cached, i int, text []byte) {
	part := keptPart{of: e, index: i, bytes: cap(text), since: time.Now()}
	if i > 0 {
		e.texts[i] = text
	} else {
		part.bytes += answerWeight + e.keyBytes()
	}
	e.kept[i] = c.queue.PushBack(part)
	c.bytes += part.bytes
}

// drop drops a part. The first one stays with the present readers of its answer, and there are no new ones.
func (c *answers) drop(place *list.Element) {
	part := c.queue.Remove(place).(keptPart)
	c.bytes -= part.bytes
	part.of.kept[part.index] = nil
	if part.index == 0 {
		c.unlist(part.of)
	} else {
		part.of.texts[part.index] = nil
	}
}

// trim drops parts until the rest is within the bounds, and sets the timer for when the oldest no longer is.
func (c *answers) trim() {
	limit := c.limit
	if c.isShort() {
		limit /= 4 // encoding again is better than being killed
	}
	for c.queue.Len() > 0 {
		oldest := c.queue.Front()
		left := answersAge - time.Since(oldest.Value.(keptPart).since)
		if left > 0 && c.bytes <= limit {
			c.timer.Reset(left)
			return
		}
		c.drop(oldest)
	}
}

// decisions are the accesses that a token was asked for while an answer was made.
type decisions struct {
	allowed map[acl.Access]bool
	tooMany bool
}

func (d *decisions) note(a acl.Access, allowed bool) {
	switch {
	case d.tooMany:
	case len(d.allowed) == decisionsMax:
		*d = decisions{tooMany: true}
	case d.allowed == nil:
		d.allowed = map[acl.Access]bool{a: allowed}
	default:
		d.allowed[a] = allowed
	}
}

// holdFor reports whether a caller's token decides all of them in the same way.
func (d *decisions) holdFor(c *caller) bool {
	for a, allowed := range d.allowed {
		if c.has(a) != allowed {
			return false
		}
	}
	return !d.tooMany
}
