package main

import (
	"slices"
	"sync"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
)

// operation is one Put or Get under way, at the node that took it.
type operation struct {
	cache *Cache
	key   string
	store *Entry // nil: a Get
	done  func(newest Entry, err error)

	mu       sync.Mutex
	asked    []member.NodeID
	failed   []member.NodeID
	homeless []member.NodeID // homes that missed the write and have no stand-in
	answers  []answer
	pending  int
	finished bool
	newest   Entry
}

type answer struct {
	from  member.NodeID
	entry Entry
}

// start asks all places at once: the homes, and the stand-ins of those that are suspect.
func (o *operation) start() {
	o.mu.Lock()
	o.askMore()
	finish := o.decide()
	o.mu.Unlock()
	finish()
}

// askMore asks the places that have not been asked.
func (o *operation) askMore() (asked int) {
	for _, r := range o.cache.ring().Replicas([]byte(o.key), o.failed...).Reachable() {
		if !slices.Contains(o.asked, r.ID) {
			o.asked = append(o.asked, r.ID)
			o.ask(r)
			asked++
		}
	}
	return asked
}

func (o *operation) ask(r ring.Replica) {
	req := Request{Key: o.key, Store: o.store, For: r.For}
	if r.ID == o.cache.self {
		o.note(answer{r.ID, o.cache.Serve(req)})
		return
	}
	o.pending++
	o.cache.peers.Ask(r.ID, req, func(e Entry, err error) { o.onAnswer(r, e, err) })
}

// onAnswer counts an answer. If there was none, it asks the stand-in.
func (o *operation) onAnswer(r ring.Replica, e Entry, err error) {
	o.mu.Lock()
	o.pending--
	if err == nil {
		o.note(answer{r.ID, e})
	} else {
		o.failed = append(o.failed, r.ID)
		if o.askMore() == 0 {
			home := r.For
			if home.IsZero() {
				home = r.ID
			}
			o.homeless = append(o.homeless, home)
		}
	}
	finish := o.decide()
	o.mu.Unlock()
	finish()
}

func (o *operation) note(a answer) {
	o.answers = append(o.answers, a)
	if a.entry.Version.Compare(o.newest.Version) > 0 {
		o.newest = a.entry
	}
}

// decide returns the call of done when the result is known, to be made without the lock. A
// read that has found nothing waits for all answers: a stand-in lacks what was written
// before it stood in.
func (o *operation) decide() (finish func()) {
	enough := len(o.answers) >= quorum && (o.store != nil || o.newest.Version != Version{})
	if o.pending == 0 {
		o.repair()
	}
	if o.finished || !enough && o.pending > 0 {
		return func() {}
	}
	o.finished = true
	var err error
	if len(o.answers) < quorum {
		err = ErrReplicas
	}
	newest := o.newest // late answers change nothing
	return func() { o.done(newest, err) }
}

// repair updates the members that answered with an older entry. For homes without a
// stand-in it leaves a hint with the first member that answered.
func (o *operation) repair() {
	if o.newest.Version == (Version{}) {
		return
	}
	newest := o.newest
	for _, a := range o.answers {
		if a.entry.Version.Compare(newest.Version) < 0 {
			o.tell(a.from, Request{Key: o.key, Store: &newest})
		}
	}
	if o.store == nil {
		return
	}
	for _, home := range o.homeless {
		o.tell(o.answers[0].from, Request{Key: o.key, Store: o.store, For: home})
	}
	o.homeless = nil
}

// tell makes a request whose answer does not matter.
func (o *operation) tell(to member.NodeID, req Request) {
	if to == o.cache.self {
		o.cache.Serve(req)
	} else {
		o.cache.peers.Ask(to, req, func(Entry, error) {})
	}
}
