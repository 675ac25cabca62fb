package rotation

import (
	"context"
	cryptorand "crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// This file is how a node that has no key in common with its cluster gets back in.
//
// While it was outside, it may have met an expelled node, or another one that has. Members can write in each
// other's names, so no filter tells that data from the rest. Such a node saves the new key without using it,
// and starts again without its data.

// Exposed reports whether a node must start without the shared facts that it has saved, since they may come
// from an expelled node. remembered is [Config.Remembered], and ring is the ring to start with. It is true if the node
// had company while it was cut off from its cluster, and has none of the keys of that time any more.
func Exposed(remembered []byte, ring *seal.Ring) bool {
	var kept memo
	if json.Unmarshal(remembered, &kept) != nil || len(kept.Strayed) == 0 {
		return false
	}
	return !slices.ContainsFunc(ring.KeyIDs(), func(id seal.KeyID) bool { return slices.Contains(kept.Strayed, id) })
}

var errRestarting = errors.New("the node has a new key, and must start again")

// apart reports whether this node may be on the smaller side of a partition.
func (k *Keyring) apart() bool {
	f := k.node.Freshness()
	return f.Cause == hearsay.StaleMinority || f.Unmet != nil
}

// outside reports whether the cluster may go on to other keys without this node.
func (k *Keyring) outside() bool {
	_, recipient := k.machine.successor()
	return k.apart() || k.machine.pending() && !recipient
}

// settling is how long after a restart a node may not know yet that it is outside: the members that it
// hears of may be listed as alive for that long.
const settling = 2 * time.Minute

// noteCompany records whether this node has heard from another one since the last look, while it was or may have
// been outside. Only company without a doubt ends that.
func (k *Keyring) noteCompany() {
	m, s := k.machine, k.node.Stats()
	heard, outside := s.FramesReceived+s.ProbeRTT.Count, k.outside()
	if heard > k.heard {
		current := k.node.Freshness().Age == 0
		m.strayed = outside && k.wasOutside || m.strayed && (outside || !current)
		m.unsure = outside || !current || s.Dead > 0 || k.justBack()
	}
	k.heard, k.wasOutside = heard, outside
}

func (k *Keyring) justBack() bool { return len(k.cfg.Former) > 0 && time.Since(k.begun) < settling }

// met records that this node has just heard from another one. That is on disk before the facts that it brings.
func (k *Keyring) met() {
	m := k.machine
	strayed, unsure := m.strayed || k.outside(), m.unsure || k.justBack()
	if strayed == m.strayed && unsure == m.unsure {
		return
	}
	m.strayed, m.unsure = strayed, unsure
	if err := k.remember(m.plan); err != nil {
		k.fail(err)
	}
}

// offer is [seal.Returns].Offer. While a step holds the lock, the node has to ask again.
func (k *Keyring) offer(to member.NodeID) ([]byte, bool) {
	if !k.mu.TryLock() {
		return nil, false
	}
	defer k.mu.Unlock()
	return k.machine.offerTo(to)
}

// takeOffer is [seal.Returns].Take.
func (k *Keyring) takeOffer(from member.NodeID, key *seal.Ring, note []byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	m, members := k.machine, k.node.Members()
	o, wanted := m.wants(key.Primary(), note)
	if !wanted || o.Expulsion && m.noRestart || m.refuses(from, false, key.Primary(), members, k.apart()) != nil {
		return
	}
	if k.enter(key, o.Used, o.Expulsion && k.hadCompany()) != nil {
		_ = k.node.SetRing(m.ring) // it has had this ring
		return
	}
	k.cfg.Logger.Info("ring key received after an absence", "key", key.Primary(), "from", from)
}

// hadCompany reports whether a node that the cluster refuses may have heard from another one. Together they
// may have been the larger side, so it does not matter whether it has noticed that it was outside.
//
// If it knows of none, it first gives the node a key that nobody else has: a stream may be under way.
func (k *Keyring) hadCompany() bool {
	k.noteCompany()
	if k.machine.strayed || k.machine.unsure || len(k.node.Members()) > 1 {
		return true
	}
	key, err := seal.NewKey(cryptorand.Reader)
	if err == nil {
		err = k.node.SetRing(seal.RingOf(k.machine.ring.Cluster(), key))
	}
	return err != nil || k.node.Stats().StreamsOpened > 0
}

// enterByFile makes the node use the operator's file, if that has the key for which the node is refused, and
// none that it has.
func (k *Keyring) enterByFile() {
	id, lacked := k.node.LackedKey()
	if k.foreign == nil || !lacked || !slices.Contains(k.foreign.KeyIDs(), id) || !k.machine.trusts(id) {
		return
	}
	// A file does not say whether its key is that of an expulsion.
	if k.enter(k.foreign, installed, k.hadCompany()) != nil { // it publishes a failure, and the next look tries again
		_ = k.node.SetRing(k.machine.ring) // it has had this ring
	}
}

// enter replaces all keys of this node. The cluster has none of them any more. Only nodes that it has left out
// may, and one of them may have added a key that no member would ever remove.
func (k *Keyring) enter(ring *seal.Ring, at stage, exposed bool) (err error) {
	m := k.machine
	if m.strayed = exposed && k.cfg.Restart != nil; m.strayed {
		err = k.restartWith(ring)
	} else {
		m.awaited, m.enrolled, m.departed = nil, nil, nil // it may have missed the bans of these
		err = k.commit(ring, m.plan.with(ring.Primary(), at))
	}
	if err != nil {
		k.fail(fmt.Errorf("install key %s: %w", ring.Primary(), err))
		return err
	}
	k.file, k.foreign, k.wasOutside = nil, nil, false
	k.catchUp()
	k.wake()
	return nil
}

// restartWith saves a ring for the next start, at which [Exposed] is true.
func (k *Keyring) restartWith(ring *seal.Ring) error {
	if k.restarts {
		return nil
	}
	if err := k.remember(k.machine.plan); err != nil {
		return err
	}
	if k.cfg.Save != nil {
		if err := k.cfg.Save(ring); err != nil {
			return err
		}
	}
	k.restarts = true
	k.cfg.Logger.Warn("this node met others while it lacked the ring key, and one may be expelled; it starts again without its shared facts", "key", ring.Primary())
	k.cfg.Restart()
	return nil
}

// giversAbout is how many members give the primary key to one that is owed it, in each look. One would do if
// none failed.
const giversAbout = 3

// giveOwed delivers the primary key to members that have returned without it.
func (k *Keyring) giveOwed(ctx context.Context) {
	k.mu.Lock()
	if len(k.machine.awaited) == 0 {
		k.mu.Unlock()
		return
	}
	members := k.node.Members()
	owed, id := k.machine.owed(members), k.machine.ring.Primary()
	k.mu.Unlock()
	for i := range owed {
		if rand.IntN(k.node.Stats().Alive) < giversAbout { //nolint:gosec // it only spreads the work
			_ = k.deliver(ctx, &owed[i], id) // the next look tries again
		}
	}
}

// waitedFor returns omit without [Dead] unless this node is current. Otherwise both sides of a partition
// could go on to keys of their own.
func (k *Keyring) waitedFor(omit Members) Members {
	if k.node.Freshness().Age == 0 {
		return omit
	}
	return slices.DeleteFunc(slices.Clone(omit), func(name string) bool { return name == Dead })
}
