package timeline

import (
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// NoteChanges takes the changes of one step of the catalog.
func (t *Timeline) NoteChanges(changes []services.Change) {
	now, isLoading := time.Now(), t.isLoading()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.hosts.step++
	for i := range changes {
		switch c := &changes[i]; {
		case c.Move != nil:
			t.noteMove(c, now)
		case c.NewCheck != nil:
			t.noteCheck(c, now, isLoading)
		case c.OldCheck != nil:
			t.noteRemovedCheck(c, now)
		default:
			t.noteService(c, now, isLoading)
		}
	}
	if len(t.statuses.unsaved)+len(t.hosts.unsaved) > 0 {
		t.saver.touch()
	}
}

func (t *Timeline) noteCheck(c *services.Change, now time.Time, isLoading bool) {
	old, k := c.OldCheck, c.NewCheck
	since := t.statuses.note(c, now)
	_, hasFailed := t.hosts.failed[checkKey{k.Node, k.ID}]
	delete(t.hosts.failed, checkKey{k.Node, k.ID})
	e := entryOf(k, now)
	switch {
	case old == nil && isLoading:
		// It is news only if it has changed while this agent was down.
		hasChanged := k.Status != services.Passing || k.Changed != k.Created
		if t.lastRun.IsZero() || !since.After(t.lastRun) || !hasChanged {
			return
		}
		e.Time = since
	case old == nil && k.Status == services.Passing && !hasFailed:
		return
	case old != nil && old.Status == k.Status:
		t.noteOutput(c, &e, now)
		return
	}
	switch {
	case isMaintenance(k):
		e.Kind, e.Detail = api.KindMaintenanceBegan, FirstLine(k.Notes)
	case c.OutputLags:
		e.Kind, e.Status = api.KindCheckChanged, string(k.Status)
	default:
		e.Kind, e.Status, e.Detail = api.KindCheckChanged, string(k.Status), FirstLine(k.Output)
	}
	scopes := scopesOf(&e)
	t.offer(&e, scopes...)
	if b := t.limiter.buckets[scopes[0]]; b != nil {
		b.lacksOutput = c.OutputLags || k.Output == services.FirstOutput || k.Output == services.RestartOutput
	}
}

// noteOutput adds the output to the entry of a status that has come without one.
func (t *Timeline) noteOutput(c *services.Change, e *Entry, now time.Time) {
	scopes := scopesOf(e)
	b := t.limiter.buckets[scopes[0]]
	if b == nil || !b.lacksOutput || c.OutputLags || c.OldCheck.Output == c.NewCheck.Output {
		return
	}
	b.lacksOutput = false
	t.limiter.amend(now, scopes, string(c.NewCheck.Status), FirstLine(c.NewCheck.Output))
	t.saver.touch()
}

func (t *Timeline) noteRemovedCheck(c *services.Change, now time.Time) {
	t.statuses.remove(c.OldCheck, now)
	_, isRestarting := t.hosts.restarting[c.Node]
	if c.WithOwner || isRestarting {
		if c.OldCheck.Status != services.Passing {
			t.hosts.failed[checkKey{c.OldCheck.Node, c.OldCheck.ID}] = now
		}
		return
	}
	e := entryOf(c.OldCheck, now)
	e.Kind = api.KindCheckRemoved
	if isMaintenance(c.OldCheck) {
		e.Kind = api.KindMaintenanceEnded
	}
	t.offer(&e, scopesOf(&e)...)
}

func isMaintenance(k *services.Check) bool { return k.Type == string(services.KindMaintenance) }

func entryOf(k *services.Check, now time.Time) Entry {
	return Entry{Time: now, Member: k.Node, Service: k.ServiceName, Instance: k.ServiceID, Check: k.ID}
}

// scopesOf returns the scopes of an entry about an instance or a check. The checks of nodes count as one service.
func scopesOf(e *Entry) []scope {
	object := scope{objects, strings.Join([]string{"check", e.Service, e.Instance, e.Check}, "\x00"), e.Member}
	return []scope{object, {oneService, e.Service, ""}, {level: allServices}}
}
