package rotation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// stall is how long an expulsion waits for live members when none of them takes a step.
const stall = 2 * clearance

// Errors of expulsions, and of other steps that an expulsion forbids.
var (
	// ErrExpelled: the node gets no key until an operator calls [Keyring.Pardon].
	ErrExpelled = errors.New("member is expelled")
	// ErrNotExpelled: there is nothing to pardon.
	ErrNotExpelled = errors.New("member is not expelled")
	// ErrExpelling: no other step can be taken until [Keyring.Expel] has finished.
	ErrExpelling = errors.New("an expulsion is not finished")
	// ErrSuperseded: the new key cannot be trusted any more. Another call of [Keyring.Expel] goes on
	// with a key that can.
	ErrSuperseded = errors.New("another expulsion has begun meanwhile: repeat this one")
	// ErrNoRecipients: this node lacks the new key or the list of recipients. See [Order].Restart.
	ErrNoRecipients = fmt.Errorf("%w, and this node does not know its recipients: run the command where it was begun", ErrExpelling)
	// ErrLeftOut: a member was left out of a replacement that is not finished. An expulsion would
	// have to guess whether it is a stranger.
	ErrLeftOut = errors.New("member was left out of a key, and is still inside: expel it too, leave it out again, or give it that key first")
	// ErrSelf: a node cannot expel itself, since it would make the new key.
	ErrSelf = errors.New("a member cannot expel itself: ask another one")
	// ErrAmbiguous: several nodes have the name. The error lists their IDs.
	ErrAmbiguous = errors.New("several nodes have this name: give an ID")
	// ErrExpulsions: members remember 128 expulsions. One that was pardoned makes room once it is 30
	// days old, and its node is forgotten.
	ErrExpulsions = errors.New("members remember 128 expulsions, and have no room for more")
)

// Order says whom to expel.
type Order struct {
	// Members are the nodes to expel. A name stands for all nodes that have had it.
	Members Members
	// Without are members not to wait for. They are cut off, until [Keyring.Readmit] gives them the key.
	Without Members
	// Only limits the recipients and the awaited members to those of a preview, so that no node becomes
	// one after the operator has seen the list. Nil: no limit.
	Only []member.NodeID
	// Restart lets a node that does not know the recipients of an unfinished expulsion fix them again,
	// with another key. They may then include nodes that have joined since its start.
	Restart bool
	// Preview changes nothing, and returns what the order would do.
	Preview bool
}

// Expulsion says how far an expulsion has come. Its lists are ordered by name.
type Expulsion struct {
	// Key is the new key. In a preview it is zero if a new one would be made.
	Key      seal.KeyID
	Expelled []view.Member
	// Recipients get the key, or have it. This node is one of them.
	Recipients []view.Member
	// CutOff are the other members. They were left out, or have joined after the start.
	CutOff []view.Member
	// Left are the members that have said goodbye, as at a reboot, and lack the key. Nothing waits for
	// them. One that returns is cut off until it has the key.
	Left []view.Member
	// Awaited are those of them that get the key by themselves. The others need [Keyring.Readmit].
	Awaited []view.Member
	// Missing are the recipients for which the expulsion waits. Unless this is a preview, it is
	// finished if there are none. Until then the expelled nodes can read and write. It also has
	// each expelled node that has obtained the new key, for example from a directory that it shares with a member.
	Missing []Missing
}

// Expel replaces all keys by a new one that some nodes do not get. All members remember these nodes,
// and refuse them, whatever key they have, until [Keyring.Pardon] is called. The recipients are the members at the
// first call, so a node that joins later does not get the key, whatever its name.
//
// Expel returns when the former keys are removed everywhere, when members keep it from going on,
// or when ctx ends. Repeat it then, at any member that has the new key. It starts again with another key if there are
// further nodes to expel, or if an expelled node or a member that it leaves out has the new one.
func (k *Keyring) Expel(ctx context.Context, order Order) (Expulsion, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	m := k.machine
	k.bar()
	r, err := m.prepare(&order, k.node.Members())
	if err != nil {
		return Expulsion{}, fmt.Errorf("expel: %w", err)
	}
	if order.Preview {
		return k.expulsion(&r, m.obstacles(r.recipients, k.node.Members())), nil
	}
	if err := k.beginExpulsion(&r, order.Without); err != nil {
		return Expulsion{}, fmt.Errorf("expel: %w", err)
	}
	missing, err := k.runExpulsion(ctx, r.key)
	if err != nil {
		return Expulsion{}, fmt.Errorf("expel: %w", err)
	}
	k.bar()
	if !m.pending() {
		missing = m.unfinished(k.node.Members())
	}
	return k.expulsion(&r, missing), nil
}

// beginExpulsion makes the key if there is none, and saves and publishes what the roster says.
func (k *Keyring) beginExpulsion(r *roster, without Members) error {
	m, members, now := k.machine, k.node.Members(), time.Now()
	ring, p := m.ring, m.plan
	if r.key == (seal.KeyID{}) {
		var err error
		if ring, r.key, err = k.mint(true); err != nil {
			return err
		}
		if err := k.save(m.ring, m.Clean); err != nil { // a node that cannot save keys must not tell others of this one
			return err
		}
		if err := m.begin(r, r.key, members, now); err != nil {
			return err
		}
		p = p.with(r.key, installed)
		for i := range r.targets {
			k.cfg.Logger.Info("expelling a member", "peer", r.targets[i].Name, "id", r.targets[i].ID, "key", r.key, "recipients", len(r.recipients))
		}
	}
	m.Recipients = r.recipients
	m.leaveOut(r.key, members, without, now)
	return k.commit(ring, p)
}

// runExpulsion takes all steps that can be taken, and returns the members that hold up the next one.
// The caller holds mu, which is released meanwhile.
func (k *Keyring) runExpulsion(ctx context.Context, key seal.KeyID) ([]Missing, error) {
	m := k.machine
	patience, cancel := context.WithCancel(ctx)
	var giving sync.WaitGroup // one member that takes its time must not keep the key from those that confirm later
	defer func() {
		cancel()
		k.mu.Unlock()
		defer k.mu.Lock()
		giving.Wait()
	}()
	stalled := time.AfterFunc(stall, cancel)
	defer stalled.Stop()
	tried, waiting := make(map[member.NodeID]bool), 0
	watched := false
	for {
		next, err := m.advance(key, k.node.Members(), time.Now())
		if isUse := next.plan != nil && !m.plan[key].isUsed(); isUse && !watched && m.mayRead(k.node.Members()) {
			// Members hear the account of an expelled node only until the new key is in use.
			stalled.Reset(stall)
			k.await(context.WithoutCancel(ctx), readWait, func() bool { return len(m.holders(k.node.Members())) > 0 })
			stalled.Reset(stall)
			watched = true
			continue
		}
		if err == nil && next.plan != nil {
			if err = k.commit(m.dueBy(next.plan), next.plan); err == nil {
				continue
			}
		}
		if err != nil {
			return nil, err
		}
		k.share()
		if len(next.missing) != waiting {
			waiting = len(next.missing)
			stalled.Reset(stall)
		}
		give := slices.DeleteFunc(next.give, func(mem view.Member) bool { return tried[mem.ID] })
		switch {
		case patience.Err() != nil || !slices.ContainsFunc(next.missing, mayFollow):
			return next.missing, nil
		case len(give) > 0:
			for i := range give {
				tried[give[i].ID] = true
			}
			giving.Go(func() { k.deliverAll(patience, key, give) })
			stalled.Reset(stall)
		default:
			k.wait(patience)
		}
	}
}

// mayFollow reports whether it is worth waiting for a member.
func mayFollow(m Missing) bool { return m.Member.Live() }

// obstacles returns the recipients that are known to hold up an expulsion before it begins.
func (m *machine) obstacles(recipients nodeSet, members []view.Member) (missing []Missing) {
	for _, mem := range m.among(recipients, members) {
		if reason := cmp.Or(unless(mem.Live(), ReasonUnreachable), unless(m.peers[mem.ID] != nil, ReasonOld)); reason != "" {
			missing = append(missing, Missing{mem, reason})
		}
	}
	return missing
}

func (k *Keyring) expulsion(r *roster, missing []Missing) Expulsion {
	e := Expulsion{Key: r.key, Expelled: r.targets, Missing: missing}
	for _, mem := range k.machine.remembered(k.node.Members()) {
		switch {
		case r.recipients.has(mem.ID):
			e.Recipients = append(e.Recipients, mem)
		case mem.State != member.Left && !containsMember(r.targets, mem.ID) && (mem.Live() || !k.machine.expelled(mem.ID)):
			e.CutOff = append(e.CutOff, mem)
		}
	}
	e.Left = slices.DeleteFunc(k.machine.leftWithout(r.key, k.node.Members()), func(mem view.Member) bool { return containsMember(r.targets, mem.ID) })
	e.Awaited = slices.DeleteFunc(slices.Clone(e.Left), func(mem view.Member) bool {
		return !containsMember(r.stopped, mem.ID) && !r.recipients.has(mem.ID) || k.machine.needsOperator(mem.ID, true)
	})
	for i := range e.Missing {
		if miss := &e.Missing[i]; !miss.Member.Live() && miss.Reason != ReasonUnreachable && miss.Reason != ReasonHolds {
			miss.Reason = ReasonUnreachable + ", and " + miss.Reason
		}
	}
	e.Expelled, e.Recipients, e.CutOff = byName(e.Expelled), byName(e.Recipients), byName(e.CutOff)
	slices.SortStableFunc(e.Missing, func(a, b Missing) int { return strings.Compare(a.Member.Name, b.Member.Name) })
	return e
}

// Pardon ends the expulsion of a node, by name or ID, on all members. It gives the node no key:
// [Keyring.Readmit] does that.
func (k *Keyring) Pardon(nameOrID string) (view.Member, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	m := k.machine
	mem, err := m.choose(nameOrID, k.node.Members(), true)
	if err == nil {
		m.lift(func(b *ban) bool { return b.Expelled && b.Node == mem.ID })
		err = k.commit(m.ring, m.plan)
	}
	if err != nil {
		return view.Member{}, fmt.Errorf("readmit %q: %w", nameOrID, err)
	}
	k.cfg.Logger.Info("expulsion ended", "peer", mem.Name, "id", mem.ID)
	return mem, nil
}
