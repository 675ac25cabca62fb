package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// This file decides the steps of an expulsion, at the member where an operator runs it:
//
//	1. It makes a key, fixes the recipients, bans the node, and declares all other keys leaked.
//	2. A recipient that publishes the ban gets the key. So whoever has the key knows not to pass it on.
//	3. When all recipients prove the key, it is used. When all seal with it, the leaked keys are removed.

// roster is whom an expulsion concerns.
type roster struct {
	targets    []view.Member
	recipients nodeSet
	stopped    []view.Member // get the key when they return
	key        seal.KeyID    // to go on with; zero if a new one is needed
}

// find returns the nodes that a name or an ID stands for. A name stands for all nodes that have
// had it.
func (m *machine) find(nameOrID string, members []view.Member) (found []view.Member) {
	for _, mem := range m.nameable(members) {
		switch nameOrID {
		case mem.ID.String(): // it wins over a node that has taken this ID as its name
			return []view.Member{mem}
		case mem.Name:
			found = append(found, mem)
		}
	}
	return found
}

// choose returns the one node, among the expelled ones or among the others, that an operator means by a name or an ID.
func (m *machine) choose(nameOrID string, members []view.Member, expelled bool) (view.Member, error) {
	named := slices.DeleteFunc(m.find(nameOrID, members), func(mem view.Member) bool { return mem.Self && !expelled })
	found := slices.DeleteFunc(slices.Clone(named), func(mem view.Member) bool { return m.expelled(mem.ID) != expelled })
	switch {
	case len(named) == 0:
		return view.Member{}, hearsay.ErrUnknownMember
	case m.pending():
		return view.Member{}, ErrExpelling
	case len(found) > 1:
		return view.Member{}, ambiguous(nameOrID, found)
	case len(found) == 1:
		return found[0], nil
	case expelled:
		return view.Member{}, ErrNotExpelled
	}
	return view.Member{}, ErrExpelled
}

func ambiguous(name string, found []view.Member) error {
	var ids []string
	for i := range found {
		ids = append(ids, fmt.Sprintf("%s (%s, %s)", found[i].ID, found[i].State, found[i].Addr))
	}
	return fmt.Errorf("%q: %w: %s", name, ErrAmbiguous, strings.Join(ids, ", "))
}

// targets returns the nodes to expel.
func (m *machine) targets(names Members, members []view.Member) (targets []view.Member, err error) {
	for _, name := range names {
		found := m.find(name, members)
		switch {
		case len(found) == 0 || name == "":
			return nil, fmt.Errorf("%q: %w", name, hearsay.ErrUnknownMember)
		case len(slices.DeleteFunc(slices.Clone(found), func(mem view.Member) bool { return !mem.Live() })) > 1:
			return nil, ambiguous(name, found)
		}
		for _, mem := range found {
			if mem.Self {
				return nil, ErrSelf
			}
			if !containsMember(targets, mem.ID) {
				targets = append(targets, mem)
			}
		}
	}
	if len(targets) == 0 {
		return nil, fmt.Errorf("no name: %w", hearsay.ErrUnknownMember)
	}
	return targets, nil
}

func containsMember(members []view.Member, id member.NodeID) bool {
	return slices.ContainsFunc(members, func(mem view.Member) bool { return mem.ID == id })
}

// prepare returns how an expulsion begins or goes on. It changes nothing.
func (m *machine) prepare(order *Order, members []view.Member) (r roster, err error) {
	if m.expelled(m.self) {
		return r, fmt.Errorf("this node: %w", ErrExpelled)
	}
	if r.targets, err = m.targets(order.Members, members); err != nil {
		return r, err
	}
	goesOn := m.mayKeepKey(order, r.targets, members)
	if !m.pending() && goesOn {
		r.key = m.ring.Primary() // only confirmations can be missing
	}
	// Without the new key, this member cannot tell the list of an operator from a forged one.
	has, lists := m.hasSuccessor(), m.lists(r.targets)
	if m.pending() && len(m.Recipients) == 0 && (!has || len(lists) == 0) && !order.Restart {
		return r, ErrNoRecipients
	}
	if has && len(lists) > 0 && !slices.ContainsFunc(lists[0], m.expelled) && goesOn {
		r.key = m.successor()
	}
	// With lists, a dead recipient counts although another node has taken its name.
	candidates := m.remembered(members)
	if len(lists) == 0 {
		candidates = m.counted(members, nil)
	}
	for _, mem := range candidates {
		switch {
		case mem.Self || mem.State == member.Left || containsMember(r.targets, mem.ID) || m.expelled(mem.ID) || order.Without.has(&mem):
		case !every(lists, func(list nodeSet) bool { return list.has(mem.ID) }) || order.Only != nil && !slices.Contains(order.Only, mem.ID):
		case !m.shutOut(mem.ID):
			r.recipients = r.recipients.with(mem.ID)
		case !m.pending() && r.key == (seal.KeyID{}) && mem.Live() && m.hasPrimary(mem.ID): // only the operator knows why it was left out
			return r, fmt.Errorf("%q: %w", mem.Name, ErrLeftOut)
		}
	}
	r.recipients = r.recipients.with(m.self)
	r.stopped = m.stopped(order, r.targets, members)
	return r, nil
}

// mayKeepKey reports whether an order can do without another key: its nodes are expelled already, and nobody whom
// it must lock out has the present one.
func (m *machine) mayKeepKey(order *Order, targets, members []view.Member) bool {
	isOmitted := func(miss Missing) bool { return order.Without.has(&miss.Member) }
	isOutside := func(mem view.Member) bool { return m.expelled(mem.ID) && !m.trusted(m.peers[mem.ID]) }
	return every(targets, isOutside) && len(m.holders(members)) == 0 && !slices.ContainsFunc(m.exposed(members), isOmitted)
}

// stopped returns the members that have left, and get the key of an expulsion when they return. The operator
// sees them in the preview. If another expulsion is unfinished, they must be on its list.
func (m *machine) stopped(order *Order, targets, members []view.Member) []view.Member {
	return slices.DeleteFunc(m.leftWithout(seal.KeyID{}, members), func(mem view.Member) bool {
		_, awaited := m.awaits(mem.ID)
		trusted := awaited || !m.pending() && m.inside(mem.ID)
		shown := order.Only == nil || slices.Contains(order.Only, mem.ID)
		return !trusted || !shown || m.banned(mem.ID) || containsMember(targets, mem.ID) || order.Without.has(&mem)
	})
}

// hasPrimary reports whether a member says that it has the key with which this one seals.
func (m *machine) hasPrimary(id member.NodeID) bool { return m.peers[id].has(m.ring.Primary()) }

func every[T any](all []T, holds func(T) bool) bool {
	return !slices.ContainsFunc(all, func(one T) bool { return !holds(one) })
}

// lists returns the recipients of an unfinished expulsion, as each member has fixed them at which
// it was run; this member's own first. A node must be in all lists, so a forged one cannot add any.
func (m *machine) lists(targets []view.Member) (lists []nodeSet) {
	if !m.pending() {
		return nil
	}
	for id, a := range m.peers {
		if len(a.Recipients) > 0 && !m.expelled(id) && !containsMember(targets, id) && (m.trusted(a) || !m.hasSuccessor() && len(a.proven) > 0) {
			lists = append(lists, a.Recipients)
		}
	}
	slices.SortFunc(lists, func(a, b nodeSet) int { return slices.CompareFunc(a, b, member.NodeID.Compare) })
	if len(m.Recipients) > 0 {
		lists = slices.Insert(lists, 0, m.Recipients)
	}
	return lists
}

// begin records an expulsion with a key that no member has yet. If another one is unfinished, this
// one takes its place: its key is leaked, too, and its nodes are banned from the new one.
func (m *machine) begin(r *roster, key seal.KeyID, members []view.Member, now time.Time) error {
	var bans []ban
	for _, mem := range r.targets {
		bans = append(bans, ban{Node: mem.ID, Name: mem.Name})
	}
	for _, b := range m.Bans {
		if b.Expelled && !b.Lifted && m.pending() && !m.plan[b.Key].isUsed() && !m.plan[b.Key].isRemoved() &&
			!slices.ContainsFunc(bans, func(o ban) bool { return o.Node == b.Node }) {
			bans = append(bans, b)
		}
	}
	if len(bans) > m.room(true) {
		return ErrExpulsions
	}
	for _, b := range m.Bans {
		if b.Expelled && !m.has(b.Key) && !m.plan[b.Key].isRemoved() {
			m.leak(b.Key)
		}
	}
	for _, b := range bans {
		m.add(ban{Node: b.Node, Name: b.Name, Key: key, Time: now.Unix(), Expelled: true})
	}
	m.leak(m.ring.KeyIDs()...)
	r.key, m.Recipients = key, r.recipients
	m.leakOthers(key, members)
	m.Awaited = nil
	m.expect(key, r.stopped, now)
	return nil
}

// leakOthers declares leaked whatever else a recipient has. The expelled node may have given it a key
// that this member lacks.
func (m *machine) leakOthers(key seal.KeyID, members []view.Member) {
	for _, mem := range m.among(m.Recipients, members) {
		if a := m.peers[mem.ID]; a != nil {
			m.leak(slices.DeleteFunc(slices.Clone(a.keys), func(id seal.KeyID) bool { return id == key || m.plan[id].isRemoved() })...)
		}
	}
}

// among returns the other members that are in a set, and have not left.
func (m *machine) among(set nodeSet, members []view.Member) []view.Member {
	return m.others(members, func(mem *view.Member) bool { return mem.State != member.Left && set.has(mem.ID) })
}

// move is what an expulsion does next. If all fields are empty, it is finished.
type move struct {
	plan    plan          // to commit
	give    []view.Member // get the key now
	missing []Missing     // the expulsion waits for them
}

// advance returns the next move of the expulsion with a key.
func (m *machine) advance(key seal.KeyID, members []view.Member, now time.Time) (next move, err error) {
	if !m.pending() {
		return move{missing: m.exposed(members)}, nil
	}
	if !m.hasSuccessor() || m.successor() != key || slices.ContainsFunc(m.Recipients, m.expelled) {
		return next, ErrSuperseded
	}
	m.leakOthers(key, members)
	recipients := m.among(m.Recipients, members)
	next.missing = m.check(recipients, func(a *account) string {
		return cmp.Or(unless(m.follows(a, key), ReasonUnaware), unless(slices.Contains(a.proven, key), ReasonLacks))
	})
	for _, miss := range next.missing {
		if a := m.peers[miss.Member.ID]; miss.Member.Live() && a != nil && m.follows(a, key) && !a.has(key) {
			next.give = append(next.give, miss.Member)
		}
	}
	if len(next.missing) > 0 {
		return next, nil
	}
	if !m.plan[key].isUsed() {
		m.expect(key, slices.DeleteFunc(m.leftWithout(key, members), func(mem view.Member) bool { return !m.Recipients.has(mem.ID) }), now)
		// Members that are away accept only a later use than theirs. But the expelled node may have chosen that time.
		const aheadMax = 3600                            // seconds
		at := stage(max(now.Unix(), int64(installed)+2)) //nolint:gosec // positive
		if last := m.plan[m.ring.Primary()]; last >= at && last < at+aheadMax {
			at = last + 1
		}
		return move{plan: m.plan.with(m.ring.Primary(), at-1).with(key, at)}, nil
	}
	next.missing = m.check(recipients, func(a *account) string { return unless(a.keys[0] == key, ReasonBehind) })
	if len(next.missing) == 0 {
		next.plan = m.plan
		for _, id := range m.Leaked {
			next.plan = next.plan.remove(id, now)
		}
	}
	return next, nil
}

// follows reports whether the writer of an account has recorded the expulsion with a key, and would
// trust no other key.
func (m *machine) follows(a *account, key seal.KeyID) bool {
	return !a.isLeaked(key) && every(a.keys, func(id seal.KeyID) bool { return id == key || a.isLeaked(id) }) &&
		!m.any(func(b *ban) bool { return b.Expelled && b.Key == key && !a.says(*b) })
}

// exposed returns the members that have a present key, and also one that an expelled node may have.
func (m *machine) exposed(members []view.Member) []Missing {
	inside := m.others(members, func(mem *view.Member) bool {
		return mem.State != member.Left && m.trusted(m.peers[mem.ID]) && !m.expelled(mem.ID)
	})
	isUnsafe := func(id seal.KeyID) bool {
		return m.isLeaked(id) || (m.plan[id].isRemoved() && !slices.Contains(m.Clean, id))
	}
	return m.check(inside, func(a *account) string { return unless(!slices.ContainsFunc(a.keys, isUnsafe), ReasonKeeps) })
}
