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
	Cleared  nodeSet      `json:"cleared,omitempty"`
	Strayed  []seal.KeyID `json:"strayed,omitempty"`
	// Stages is the plan, so that an older file of the operator undoes no step after a crash. It also
	// says who may lift bans, and tells a banned node that returns which of its keys are gone.
	Stages plan `json:"stages,omitempty"`
}

// memo returns what the member must not forget once it follows a plan.
func (m *machine) memo(p plan, now time.Time) []byte {
	kept := memo{Cluster: m.ring.Cluster().String(), exclusions: m.exclusions, Outdated: m.outdated, Enrolled: m.enrolled, Awaited: m.awaited, Cleared: m.cleared, Strayed: m.strayed, Stages: p}
	if len(m.Bans) == 0 {
		kept.Stages = p.recent(now)
	}
	return encodeJSON(kept)
}

// ErrRemembered is returned by [Start] if [Config].Remembered is damaged.
var ErrRemembered = errors.New("read the remembered key steps and expulsions")

// recall takes what memo has returned in an earlier run, unless that was in another cluster.
func (m *machine) recall(text []byte) error {
	var kept memo
	if err := json.Unmarshal(text, &kept); err != nil {
		return fmt.Errorf("%w: %w", ErrRemembered, err)
	}
	if kept.Cluster == m.ring.Cluster().String() {
		m.restore(&kept.exclusions)
		m.outdated, m.plan = kept.Outdated, m.plan.merge(kept.Stages)
		m.enrolled, m.awaited, m.cleared = kept.Enrolled, kept.Awaited, kept.Cleared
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
	if k.cfg.Remember == nil || k.restarts || bytes.Equal(text, k.remembered) {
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
		k.settle(k.machine.ring)
	}
}

// settle commits a ring with the present plan, or publishes why it cannot and returns false.
func (k *Keyring) settle(ring *seal.Ring) bool {
	err := k.commit(ring, k.machine.plan)
	if err != nil {
		k.fail(err)
	}
	return err == nil
}

func encodeJSON(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // all values of this package can be encoded
	}
	return text
}
