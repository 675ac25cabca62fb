package catalog

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// outputEvery is how often the output of a check is published while its status stays the same.
const outputEvery = 5 * time.Minute

// results takes the results of the checks of this node: from the runner, from applications, and for
// aliases from the catalogue.
type results struct {
	*common
	indexes   *indexes
	hosts     *hosts
	registry  *registry
	exports   *exports
	publisher *publisher
}

// Observe takes a result of a check from the runner. It cuts long output, and ignores checks that
// do not exist any more.
func (r *results) Observe(checkID string, s Status, output string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if k := r.registry.checks[checkID]; k != nil && k.kind != KindMaintenance {
		r.observe(k, s, output)
	}
}

// Report takes a result of a TTL check from its application. Errors: [ErrUnknownCheck],
// [ErrNotTTL], [ErrInvalid].
func (r *results) Report(checkID string, s Status, output string) error {
	if !s.Valid() {
		return invalid("Status %q is not passing, warning or critical", s)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.registry.checks[checkID]
	switch {
	case k == nil:
		return fmt.Errorf("%w: %q", ErrUnknownCheck, checkID)
	case k.kind != KindTTL:
		return fmt.Errorf("%w: %q is of kind %s", ErrNotTTL, checkID, k.kind)
	}
	k.heard = time.Now()
	r.awaitReport(k)
	r.observe(k, s, output)
	return nil
}

func (r *results) observe(k *ownCheck, s Status, output string) {
	now := time.Now()
	r.exports.renew(k.definition.ServiceID)
	former := k.output
	k.output = cut(output, OutputMax)
	changed := s != k.status
	switch {
	case s != Critical:
		k.critical = time.Time{}
	case k.critical.IsZero():
		k.critical = now
	}
	if told := cut(output, publishedMax); told != k.told && (changed || now.Sub(k.toldAt) >= outputEvery) {
		k.told, k.toldAt = told, now
		r.publisher.publishOutput(k)
	}
	if changed {
		k.status, k.changed = s, r.indexes.tick()
		r.publisher.publishStatus(k)
	} else if k.output != former {
		r.publisher.showOutput(k)
	}
	r.indexes.settle()
}

// expect waits for the results of a check that the runner does not run.
func (r *results) expect(k *ownCheck) {
	switch k.kind {
	case KindTTL:
		r.awaitReport(k)
	case KindAlias:
		r.mirror(k)
	}
}

// awaitReport makes a TTL check critical unless its application reports in time.
func (r *results) awaitReport(k *ownCheck) {
	if k.end != nil {
		k.end()
	}
	if k.heard.IsZero() {
		k.heard = time.Now()
	}
	timer := time.AfterFunc(time.Until(k.heard.Add(k.definition.TTL)), func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.registry.checks[k.definition.ID] != k || time.Since(k.heard) < k.definition.TTL || k.status == Critical {
			return
		}
		r.observe(k, Critical, fmt.Sprintf("TTL of %v expired; the last report was: %s", k.definition.TTL, k.output))
	})
	k.end = func() { timer.Stop() }
}

// mirror gives an alias check the status of its target whenever that changes.
func (r *results) mirror(k *ownCheck) {
	ctx, cancel := context.WithCancel(r.ctx)
	k.end = cancel
	d := k.definition
	r.running.Go(func() {
		for ctx.Err() == nil {
			topic, index, s, output := r.target(&d)
			r.mu.Lock()
			if r.registry.checks[d.ID] == k {
				r.observe(k, s, output)
			}
			r.mu.Unlock()
			r.indexes.Wait(ctx, topic, index)
		}
	})
}

// target returns the status of the target of an alias check, and the topic and index with which to
// wait for its next change. It takes the lock.
func (r *results) target(d *Definition) (topic Topic, index uint64, s Status, output string) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	h := r.hosts.self
	if d.AliasNode != "" {
		h = r.hosts.find(d.AliasNode)
	}
	if h == nil {
		return TopicNodes, r.indexes.index(TopicNodes), Critical, "No node " + d.AliasNode
	}
	topic = TopicNode(h.node.Name)
	checks := h.nodeChecks()
	if d.AliasService != "" {
		o := h.offers[d.AliasService]
		if o == nil {
			return topic, r.indexes.index(topic), Critical, fmt.Sprintf("No service %s on node %s", d.AliasService, h.node.Name)
		}
		topic = TopicService(o.record.Service.Name)
		checks = append(checks, o.checks...)
	}
	checks = slices.DeleteFunc(checks, func(k *Check) bool { return k.ID == d.ID && k.Node == r.hosts.self.node.Name })
	s, output = aggregate(checks)
	if s == Maintenance {
		s = Critical
	}
	if s == Passing {
		output = "All checks pass"
	}
	return topic, r.indexes.index(topic), s, output
}
