package host

import (
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// verdict is what a claimant makes of the copies that it has found.
type verdict uint8

const (
	whole      verdict = iota // they have every acknowledged write
	partial                   // they may lack some, which nobody will bring back
	incomplete                // a member that has only just been lost may have more; the shard takes a Put meanwhile
	waiting                   // the shard serves nothing, and nothing is copied, until members return
)

// step is what has become of a claim.
type step uint8

const (
	taken step = iota
	failed
	mustCollect
)

// takeOver begins to serve a shard whose claim was granted, if the claim still stands and the copy includes all others.
func (r *round) takeOver(s *shard, i int) step {
	if s.promised != r.claims[i].Term || !s.isOwn() {
		return failed
	}
	promises := make([]message.Promise, len(r.answers))
	for k, answer := range r.answers {
		promises[k] = answer.Shards[i]
	}
	isLive := s.complete || slices.ContainsFunc(promises, func(p message.Promise) bool { return p.Complete })
	if !isLive && s.view.Layout != r.view.Layout { // a member that was not asked may have the shard
		return failed
	}
	v, awaits := r.judge(s, promises, isLive)
	if v != waiting {
		if r.view.isCache {
			s.dropIfForked(promises)
		}
		if slices.ContainsFunc(promises, func(p message.Promise) bool { return !s.copy.Seen.Includes(p.Seen) }) {
			return mustCollect
		}
	}
	salvage := s.salvage
	s.complete = v == whole || v == partial
	if d := r.host.disk; d != nil && s.complete && !slices.ContainsFunc(r.answers, func(p message.Promises) bool { return p.Disk != 0 }) {
		d.hasCopy.Store(true)
	}
	s.beginLead(r.view.Layout, v == waiting, awaits)
	if v == partial {
		r.host.lost.Add(1)
		s.lead.rescue(salvage)
	}
	s.admitEarly()
	return taken
}

// judge also returns for whom an incomplete shard waits.
func (r *round) judge(s *shard, promises []message.Promise, isLive bool) (_ verdict, awaits string) {
	switch {
	case r.view.isCache:
		return whole, ""
	case isLive && r.hasNoRoom(s, promises):
		return waiting, "a member that has stopped, since the others have no room for its keys"
	case isLive:
		return whole, ""
	}
	copies := []holders.Copy{{Disk: r.host.disk.identity(), Complete: s.isSaved(), Next: s.note.Next}}
	for k, p := range promises {
		copies = append(copies, holders.Copy{Disk: r.answers[k].Disk, Complete: p.Saved, Next: p.Next})
	}
	if slices.ContainsFunc(copies, func(c holders.Copy) bool { return c.Complete }) {
		return r.judgeSaved(s, copies)
	}
	awaited := r.absent.Where(holders.Holder.IsAwaited)
	switch {
	case slices.ContainsFunc(awaited, func(h holders.Holder) bool { return h.Unseen && h.MayHaveMore() }):
		return waiting, namesOf(awaited)
	case len(awaited) > 0 || r.view.Missing > 0 || r.unsure:
		return incomplete, namesOf(awaited)
	case r.formerKeys || len(r.absent) > 0:
		return partial, ""
	}
	return whole, ""
}

// judgeSaved judges a shard of which the only complete copies are from disks.
func (r *round) judgeSaved(s *shard, copies []holders.Copy) (_ verdict, awaits string) {
	hasStrangers := slices.ContainsFunc(r.view.Absent, func(c place.Status) bool { return c.Disk == 0 })
	judged := holders.Judge(copies, r.absent, hasStrangers)
	switch {
	case judged == holders.Wait:
		return waiting, namesOf(r.absent.Where(holders.Holder.IsAwaited).Where(holders.Holder.MayHaveMore))
	case !r.view.Homes[s.index][0].Stays && r.view.Self.Phase == place.Serving: // it would fetch the shard only to pass it on
		return waiting, "members that are starting"
	case judged == holders.Partial:
		return partial, ""
	}
	return whole, ""
}

// hasNoRoom reports whether this member is full, and would have to take the shard from a member that can keep it on its disk.
func (r *round) hasNoRoom(s *shard, promises []message.Promise) bool {
	if s.complete || r.host.bytes.Load() < r.host.cfg.MaxBytes {
		return false
	}
	for k, p := range promises {
		if p.Complete && !r.peers[k].status.Load().Keeps {
			return false
		}
	}
	return true
}

func namesOf(awaited holders.List) string {
	var names []string
	for _, h := range awaited {
		names = append(names, strconv.Quote(h.Name))
	}
	return strings.Join(slices.Compact(names), ", ")
}

// dropIfForked empties a shard of a cache if two owners have changed it, since either may have missed an invalidation.
func (s *shard) dropIfForked(promises []message.Promise) {
	empty := replica.New()
	empty.Seen.Add(s.copy.Seen)
	for _, p := range promises {
		empty.Seen.Add(p.Seen)
	}
	hasAll := func(p message.Promise) bool { return p.Seen.Includes(empty.Seen) }
	if !s.copy.Seen.Includes(empty.Seen) && !slices.ContainsFunc(promises, hasAll) {
		s.install(empty, true, nil)
	}
}

// rescue writes those values of a damaged copy again that no other member has had. salvage may be nil.
func (l *lead) rescue(salvage *replica.Replica) {
	if salvage == nil {
		return
	}
	known, now := l.copy.Head().Seen, message.Now()
	for item := range salvage.Items {
		key, record := item.Split()
		versions := record.Versions()
		if last := versions[len(versions)-1]; !known.Has(last.Dot) {
			l.commit(replica.Change{Item: l.newItem(key, message.Edit{Value: []byte(last.Value), Expiry: message.At(last.Expires)}, now)})
		}
	}
}
