package journal

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	catalogue "github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// followChanges records keys, metadata, services and messages until the journal has not been used for idleMax.
func (j *Journal) followChanges(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var all sync.WaitGroup
	defer j.forgetChanges()
	defer all.Wait()
	defer cancel()

	began := time.Now().UTC().Round(0)
	published := j.from.Node.SelectedEvents(ctx, func(e *hearsay.Event) bool {
		return isMetadata(e) && !strings.HasPrefix(e.Key, catalogue.Prefix) // those are the agents' own encodings
	})
	before, after := j.from.Messages.Follow(ctx, j.from.MessageMax)
	for i := range before {
		j.recordMessage(&before[i])
	}
	all.Go(func() {
		for m := range after {
			j.recordMessage(&m)
		}
	})
	all.Go(func() { j.recordEvents(metadata, published) })
	all.Go(func() { j.recordServices(ctx) })
	all.Go(func() { j.recordKeys(ctx, began) })
	for {
		select {
		case <-j.used:
		case <-time.After(idleMax):
			return
		case <-ctx.Done():
			return
		}
	}
}

// forgetChanges removes what was followed, since the next reader could not tell where it has a gap.
func (j *Journal) forgetChanges() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries = [subjects][]entry{members: j.entries[members]}
	j.changesSince = time.Time{}
}

func (j *Journal) recordMessage(m *hearsay.Message) {
	h := api.Happening{Time: cmp.Or(m.Time, time.Now()), Member: m.OriginName}
	switch {
	case m.Lagged > 0:
		h.Kind, h.Count = api.KindLagged, m.Lagged
	case m.Missed > 0:
		h.Kind, h.Count = api.KindMissed, m.Missed
	default:
		h.Kind, h.Topic, h.Value = api.KindMessage, m.Topic, beginning(m.Payload)
	}
	j.add(messages, "", h)
}

// recordKeys begins with the latest writes among the present values, which have their own times.
func (j *Journal) recordKeys(ctx context.Context, began time.Time) {
	facts := j.from.Node.Facts("")
	isListing := true
	for c := range facts.Watch(ctx, "") {
		h := api.Happening{Kind: api.KindKey + c.Kind.String(), Time: time.Now(), Key: c.Fact.Key}
		switch {
		case c.Kind == hearsay.ChangeResync:
			isListing = true
		case c.Kind == hearsay.ChangeCurrent:
			isListing = false
			j.mu.Lock()
			j.changesSince = began
			j.mu.Unlock()
		case c.Kind == hearsay.ChangeSet:
			h.Time, h.Member, h.Value = c.Fact.Time, j.nameOf(c.Fact.Dot.Origin), beginning(c.Fact.Value)
			j.add(keys, c.Fact.Dot.String()+c.Fact.Key, h)
		case isListing: // a counter, a set or a register has no time
		case c.Kind == hearsay.ChangeMerged:
			h.Value = beginning(mergedText(facts, c.Fact.Key))
			j.add(keys, "", h)
		default:
			j.add(keys, "", h)
		}
	}
}

// mergedText describes the counter, the set and the register under a key.
func mergedText(facts hearsay.Facts, key string) string {
	var parts, elements, values []string
	if n := facts.Counter(key).Value(); n != 0 {
		parts = append(parts, fmt.Sprint("counter: ", n))
	}
	for element := range facts.Set(key).All() {
		if len(elements) == valueMax { // more than can be shown
			break
		}
		elements = append(elements, element)
	}
	if len(elements) > 0 {
		parts = append(parts, "set: "+strings.Join(elements, ", "))
	}
	for _, v := range facts.Register(key).Values() {
		values = append(values, v.Value)
	}
	if len(values) > 0 {
		parts = append(parts, "register: "+strings.Join(values, " or "))
	}
	return cmp.Or(strings.Join(parts, "; "), "0 or empty")
}
