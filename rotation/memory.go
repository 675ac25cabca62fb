package rotation

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/seal"
)

// memo is what a member keeps on disk beside its ring, as JSON.
type memo struct {
	Cluster string `json:"cluster"`
	exclusions
	Outdated nodeSet      `json:"outdated,omitempty"`
	Enrolled nodeSet      `json:"enrolled,omitempty"`
	Awaited  []awaited    `json:"awaited,omitempty"`
	Passed   seal.KeyID   `json:"passed,omitzero"`
	Synced   bool         `json:"synced,omitempty"`
	Keys     []seal.KeyID `json:"keys,omitempty"`     // with which the node has last run; release 0.4 has none of these three
	Departed []awaited    `json:"departed,omitempty"` // only release 0.4 writes those that have left here
	Strayed  []seal.KeyID `json:"strayed,omitempty"`
	// Stages is the plan, so that an older file of the operator undoes no step after a crash. It also
	// says who may lift bans, and tells a banned node that returns which of its keys are gone.
	Stages plan `json:"stages,omitempty"`
}

// memo returns what the member must not forget once it follows a plan.
func (m *machine) memo(p plan, now time.Time) []byte {
	kept := memo{
		Cluster: m.ring.Cluster().String(), exclusions: m.exclusions, Outdated: m.outdated, Enrolled: m.enrolled, Awaited: m.awaited,
		Passed: m.passed, Synced: m.synced, Keys: m.lastKeys(), Strayed: m.strayed, Stages: p,
	}
	if len(m.Bans) == 0 {
		kept.Stages = p.recent(now)
	}
	return encodeJSON(kept)
}

// lastKeys returns the keys with which this node has last been able to meet others.
func (m *machine) lastKeys() []seal.KeyID {
	if m.held != nil {
		return m.held
	}
	return m.ring.KeyIDs()
}

// ErrRemembered is returned by [Start] if [Config].Remembered is damaged.
var ErrRemembered = errors.New("read the remembered key steps and expulsions")

// recall takes what memo has returned in an earlier run, unless that was in another cluster.
func (m *machine) recall(text []byte) error {
	var kept memo
	if err := json.Unmarshal(text, &kept); err != nil {
		return fmt.Errorf("%w: %w", ErrRemembered, err)
	}
	if kept.Cluster != m.ring.Cluster().String() {
		return nil
	}
	m.restore(&kept.exclusions)
	m.outdated, m.plan = kept.Outdated, m.plan.merge(kept.Stages)
	m.enrolled, m.awaited, m.passed = kept.Enrolled, kept.Awaited, kept.Passed
	if kept.Keys == nil {
		m.notePassed()
	}
	m.synced = (kept.Synced || kept.Keys == nil) && len(m.former) > 0 // a node that saves no members saves no facts
	m.former = withStopped(m.former, kept.Departed)
	if !m.noRestart && StartRing(text, m.ring) != m.ring {
		m.held = kept.Keys
	}
	return nil
}

// restore adds exclusions that this member has had in an earlier run.
func (m *machine) restore(e *exclusions) {
	for _, b := range e.Bans {
		if m.add(b); b.Lifted {
			m.lift(func(own *ban) bool { return compareBans(*own, b) == 0 })
		}
	}
	m.leak(e.Leaked...)
	if len(e.Recipients) > 0 {
		m.Recipients = slices.Clone(e.Recipients)
	}
	m.Absent = cmp.Or(m.Absent, e.Absent)
}

// remember saves the exclusions and a plan if they have changed.
func (k *Keyring) remember(p plan) error {
	text := k.machine.memo(p, time.Now())
	if k.restarts || bytes.Equal(text, k.remembered) {
		return nil
	}
	if err := k.cfg.Remember(text); err != nil {
		return err
	}
	k.remembered = text
	return nil
}

// share saves and publishes the exclusions if they have changed.
func (k *Keyring) share() {
	k.machine.tidy(k.node.Members(), time.Now())
	if !bytes.Equal(encodeJSON(k.machine.exclusions), k.shared) {
		_ = k.failed(k.commit(k.machine.ring, k.machine.plan)) // the next look tries again
	}
}

func encodeJSON(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // all values of this package can be encoded
	}
	return text
}
