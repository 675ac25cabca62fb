package rotation

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// saved is the part of a machine that is on disk as it is.
type saved struct {
	exclusions
	// Outdated are the members that were not known to have the primary key when this one removed a
	// key, and have not shown it since.
	Outdated nodeSet `json:"outdated,omitempty"`
	// Enrolled were members when the ring last got a key, and Awaited get the primary key when they
	// return; see absent.go. Awaited is ordered by ID.
	Enrolled nodeSet   `json:"enrolled,omitempty"`
	Awaited  []awaited `json:"awaited,omitempty"`
	// Passed is the first clean key that the node has had itself. A member that was away since lists no later one.
	Passed seal.KeyID `json:"passed,omitzero"`
	// Served are the keys in the operator's file that have been in use; see file.go.
	Served []seal.KeyID `json:"served,omitempty"`
	// Synced: the node has had the data of its cluster, in this run or an earlier one.
	Synced bool `json:"synced,omitempty"`
}

// memo is what a member keeps on disk beside its ring, as JSON.
type memo struct {
	Cluster string `json:"cluster"`
	saved
	Keys     []seal.KeyID `json:"keys,omitempty"`     // with which the node has last met others; nil from release 0.4
	Strayed  []seal.KeyID `json:"strayed,omitempty"`  // the same, once it knows that it has missed an expulsion
	Departed []awaited    `json:"departed,omitempty"` // those that have left; only from release 0.4
	// Stages is the plan, so that an older file of the operator undoes no step after a crash. It also
	// says who may lift bans, and tells a banned node that returns which of its keys are gone.
	Stages plan `json:"stages,omitempty"`
}

// memo returns what the member must not forget once it follows a plan.
func (m *machine) memo(p plan, now time.Time) []byte {
	kept := memo{Cluster: m.ring.Cluster().String(), saved: m.saved, Keys: m.lastKeys(), Stages: p}
	if m.strayed {
		kept.Strayed = kept.Keys
	}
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
	if kept.Cluster != m.ring.Cluster().String() {
		return nil
	}
	m.saved, m.plan = kept.saved, m.plan.merge(kept.Stages)
	m.Synced = (kept.Synced || kept.Keys == nil) && len(m.former) > 0 // a node that saves no members saves no facts
	m.former = withStopped(m.former, kept.Departed)
	if !m.noRestart && StartRing(text, m.ring) != m.ring {
		m.held = kept.Keys
	}
	return nil
}

// remember saves the exclusions and a plan if they have changed.
func (k *Keyring) remember(p plan) error {
	text := k.machine.memo(p, time.Now())
	if k.restarts || bytes.Equal(text, k.remembered) {
		return nil
	}
	if err := k.cfg.Remember(text); err != nil {
		k.unsaved = err.Error()
		return err
	}
	if k.unsaved != "" && k.problem == k.unsaved {
		k.problem = ""
		_ = k.publish() // the next step publishes it again
	}
	k.remembered, k.unsaved = text, ""
	return nil
}

// share saves and publishes the exclusions if they have changed.
func (k *Keyring) share() {
	var members []view.Member
	if m := k.machine; len(m.Awaited)+len(m.Bans)+len(m.Outdated)+len(m.Retired) > 0 { // a list for each member that joins would be quadratic
		members = k.node.Members()
	}
	k.machine.tidyExclusions(members, time.Now())
	if !bytes.Equal(encodeJSON(k.machine.exclusions), k.shared) {
		k.report(k.commit(k.machine.ring, k.machine.plan))
	}
}

func encodeJSON(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // all values of this package can be encoded
	}
	return text
}
