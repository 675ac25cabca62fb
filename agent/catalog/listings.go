package catalog

import (
	"maps"
	"slices"
	"sync/atomic"
)

// listings are the instances of each service, by its name.
type listings struct {
	*common
	indexes *indexes

	byName map[string]*listing
}

// listing is all that is known of a service name.
type listing struct {
	offers map[offerKey]*offer
	// tags are those of all instances that are shown, sorted; count is how many there are.
	tags   []string
	count  int
	answer atomic.Pointer[Answer] // cached; nil after a change
	guard  guard
}

type offerKey struct {
	host *host
	id   string
}

// set changes an instance of a service, or removes it if now is nil.
func (s *listings) set(name string, h *host, id string, now *offer, index uint64) {
	l := s.byName[name]
	if l == nil {
		l = &listing{offers: make(map[offerKey]*offer)}
		s.byName[name] = l
		s.indexes.filled(TopicService(name))
		s.indexes.filled(TopicServiceChecks(name))
	}
	key := offerKey{h, id}
	was := l.offers[key]
	if now == nil {
		delete(l.offers, key)
	} else {
		l.offers[key] = now
	}
	s.touchListing(name, l, index)
	if was == nil || now == nil || was.record.Edition != now.record.Edition {
		s.retag(l, index)
	}
	if len(l.offers) == 0 {
		if l.guard.timer != nil {
			l.release()
		}
		delete(s.byName, name)
		s.indexes.emptied(TopicService(name))
		s.indexes.emptied(TopicServiceChecks(name))
	}
}

// move changes an instance whose host has changed, and may be shown or hidden now.
func (s *listings) move(h *host, id string, now *offer, index uint64) {
	name := now.record.Service.Name
	l := s.byName[name]
	l.offers[offerKey{h, id}] = now
	s.touchListing(name, l, index)
	s.retag(l, index)
}

// redraw shows new output of the checks of an instance. It changes no index and wakes no reader.
func (s *listings) redraw(h *host, id string) {
	now := h.offers[id]
	name := now.record.Service.Name
	if l := s.byName[name]; l != nil {
		l.offers[offerKey{h, id}] = now
		l.answer.Store(nil)
		s.indexes.redraw(TopicService(name), TopicServiceChecks(name))
	}
}

// touch gives a service a new index, if it has instances.
func (s *listings) touch(name string, index uint64) {
	if l := s.byName[name]; l != nil {
		s.touchListing(name, l, index)
	}
}

func (s *listings) touchListing(name string, l *listing, index uint64) {
	s.watch(name, l)
	l.answer.Store(nil)
	for _, t := range []Topic{TopicService(name), TopicServiceChecks(name), TopicServices} {
		s.indexes.touch(t, index)
	}
}

// retag counts the instances of a name that are shown, and gathers their tags.
func (s *listings) retag(l *listing, index uint64) {
	tags, count := make(map[string]bool), 0
	for _, o := range l.offers {
		if o.shown() {
			count++
			for _, t := range o.record.Service.Tags {
				tags[t] = true
			}
		}
	}
	sorted := slices.Sorted(maps.Keys(tags))
	if (count > 0) != (l.count > 0) || !slices.Equal(sorted, l.tags) {
		s.indexes.touch(TopicNames, index)
	}
	l.tags, l.count = sorted, count
}
