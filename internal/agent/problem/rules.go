package problem

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// finding is what a rule sees in one sight.
type finding struct {
	// cause is empty if all is well. It should not say for how long, so that it stays the same.
	cause string
	// since is when it began; zero if the sight does not tell.
	since time.Time
}

func found(format string, args ...any) finding { return finding{cause: fmt.Sprintf(format, args...)} }

// foundIf returns a finding if a condition holds.
func foundIf(holds bool, format string, args ...any) finding {
	if !holds {
		return finding{}
	}
	return found(format, args...)
}

// foundFailure returns a finding that gives an effect and its reason, unless the reason is empty.
func foundFailure(effect, reason string) finding {
	return foundIf(reason != "", "%s: %s", effect, reason)
}

// foundAny returns a finding that lists some items after a text, unless there are no items.
func foundAny(text string, items []string) finding {
	return foundIf(len(items) > 0, "%s%s", text, listed(items))
}

const (
	// namesMax is how many names a cause lists.
	namesMax = 5
	// nearlyFull, in percent, leaves an operator time to act before writes fail.
	nearlyFull = 80
	// slowScore is the local health score from which a node is slow. One lost probe raises it by one.
	slowScore = 3
	keyAgeMax = 365 * day
	// A certificate is due two weeks ahead. One with a short life is renewed later than that, usually
	// after two thirds of it, so it is due in the last fifth.
	renewAhead, renewShare = 14 * day, 5
)

// listed returns some items in order, and how many more there are.
func listed(items []string) string {
	return plaintext.Some(slices.Sorted(slices.Values(items)), namesMax)
}

func (s *Sight) names(ids []member.NodeID) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = cmp.Or(s.NameOf(id), id.Short())
	}
	return listed(names)
}

// hung finds any operation that is under way. The patience of its kind tells those that hang.
func hung(o hang.Operation) finding {
	if o.What == "" {
		return finding{}
	}
	return finding{o.Err().Error(), o.Since}
}

func twin(s *Sight) finding {
	return foundIf(s.Twin.IsValid(), "another process, at %v, runs with the key of this node", s.Twin)
}

func nameConflict(s *Sight) finding {
	return foundIf(s.Rival.IsValid(), "another member, at %v, has the name of this node", s.Rival)
}

func keyMissing(s *Sight) finding {
	return foundIf(s.LackedKey != "", "the cluster encrypts with the ring key %s, which this node lacks", s.LackedKey)
}

func keyLeaked(s *Sight) finding {
	return foundAny("a ring key in use has reached a node that was expelled: ", s.KeyHolders)
}

// expulsionUnfinished leaves out a missing or leaked key, which says more.
func expulsionUnfinished(s *Sight) finding {
	isExplained := s.LackedKey != "" || len(s.KeyHolders) > 0
	return foundIf(s.Expelling && !isExplained, "an expulsion is unfinished: a member still accepts a key that the expelled node has")
}

func keyUnconfirmed(s *Sight) finding {
	return foundIf(s.KeyUnconfirmed, "the ring key is from after an expulsion, and no member has answered; writes to this agent may be given up")
}

func syncStalled(s *Sight) finding {
	return foundIf(errors.Is(s.Loading, door.ErrStalled) || errors.Is(s.Loading, door.ErrLost), "%v", s.Loading)
}

func cutOff(s *Sight) finding {
	if s.Deaf == 0 {
		return finding{}
	}
	return finding{"this agent hears from no other member", s.Now.Add(-s.Deaf)}
}

func partition(s *Sight) finding {
	switch {
	case s.LostTogether == 0:
		return finding{}
	case len(s.Freshness.Missing) == 0:
		return found("the network may be partitioned; members that went missing together: %d", s.LostTogether)
	}
	return found("the network may be partitioned; missing: %s", s.names(s.Freshness.Missing))
}

func membersMissing(s *Sight) finding {
	var silent []member.NodeID
	if s.LostTogether == 0 { // otherwise the partition names them
		silent = slices.Clone(s.Freshness.Missing)
	}
	for i := range s.Down { // the census does not count the peers of the last run that have not returned
		m := &s.Down[i]
		if m.State == member.Dead && m.Standing == member.Silent && !slices.Contains(s.Freshness.Missing, m.ID) {
			silent = append(silent, m.ID)
		}
	}
	return foundIf(len(silent) > 0, "silent, and perhaps behind a partition: %s", s.names(silent))
}

func membersDead(s *Sight) finding {
	var crashed []member.NodeID
	for i := range s.Down {
		if s.Down[i].Standing == member.Ended {
			crashed = append(crashed, s.Down[i].ID)
		}
	}
	return foundIf(len(crashed) > 0, "crashed, and not replaced: %s", s.names(crashed))
}

// dataStale finds old data with which the agent answers. One that is loading refuses to answer.
func dataStale(s *Sight) finding {
	f := &s.Freshness
	if f.Age == 0 || !door.Allows(s.Loading, door.ShowsEverything) {
		return finding{}
	}
	out := finding{since: s.Now.Add(-f.Age)}
	switch f.Cause {
	case view.StaleNeverSynced:
		out = found("this agent has not compared its data with any member since its start")
	case view.StaleNoContact:
		out.cause = "this agent cannot compare its data with any member"
	case view.StaleMinority:
		out.cause = "this agent may be on the smaller side of a partition"
	case view.StaleBehind:
		out.cause = "this agent lacks data that it cannot get"
	}
	if len(f.Unmet) > 0 {
		names := make([]string, len(f.Unmet))
		for i, name := range f.Unmet {
			names[i] = string(name)
		}
		out.cause = "since its start this agent has found at most half of its cluster; not found: " + listed(names)
	}
	if len(f.Behind) > 0 {
		out.cause += "; newer data is at " + s.names(f.Behind)
	}
	if len(f.Missing) > 0 {
		out.cause += "; missing: " + s.names(f.Missing)
	}
	return out
}

// writesUnsent finds writes that do not reach all members. Only their writer reports them.
func writesUnsent(s *Sight) finding {
	if s.Freshness.Unsent {
		return found("other members cannot get the services or the metadata of this agent")
	}
	return finding{cause: s.Lag}
}

// brokenPaths returns the rule for one fault, whose cause is a text and the names of the peers.
func brokenPaths(fault view.PathFault, text string) func(*Sight) finding {
	return func(s *Sight) (out finding) {
		var peers []member.NodeID
		for _, b := range s.Broken {
			if b.Fault != fault {
				continue
			}
			peers = append(peers, b.Peer)
			if out.since.IsZero() || b.Since.Before(out.since) {
				out.since = b.Since
			}
		}
		for _, p := range s.accusations() {
			if p.Fault == fault && !slices.Contains(peers, p.From) {
				peers = append(peers, p.From)
			}
		}
		if len(peers) > 0 {
			out.cause = text + s.names(peers)
		}
		return out
	}
}

func addressUnreachable(s *Sight) finding {
	return foundIf(s.misplaced, "members cannot reach this agent at %v, and get its packets from another address", s.Self.Addr)
}

func foreignTraffic(s *Sight) finding {
	return foundIf(s.foreign, "this agent keeps getting packets that are encrypted with another ring key")
}

// unreachableDatacenters returns the datacenters to which the links of all gateways are down, each with a reason.
func (s *Sight) unreachableDatacenters() map[string]string {
	reasons := make(map[string]string)
	for _, l := range s.Links {
		if l.State == api.LinkDown {
			reasons[l.Datacenter] = l.Problem
		}
	}
	for _, l := range s.Links {
		if l.State == api.LinkUp {
			delete(reasons, l.Datacenter)
		}
	}
	return reasons
}

func datacenterUnreachable(s *Sight) finding {
	var down []string
	for name, reason := range s.unreachableDatacenters() {
		down = append(down, name+" ("+reason+")")
	}
	return foundIf(len(down) > 0, "no gateway reaches %s", listed(down))
}

// linkFailing leaves out unreachable datacenters, which are a problem of their own.
func linkFailing(s *Sight) finding {
	var all []string
	unreachable := s.unreachableDatacenters()
	for name, faults := range s.Federation.LinkFaults {
		if _, isUnreachable := unreachable[name]; !isUnreachable {
			all = append(all, faults...)
		}
	}
	return foundAny("this gateway has a faulty link to ", all)
}

// replicationFailing leaves out an unreachable primary datacenter for the same reason.
func replicationFailing(s *Sight) finding {
	f := &s.Federation
	_, isUnreachable := s.unreachableDatacenters()[f.Primary]
	return foundIf(f.CopyFailure != "" && !isUnreachable, "policies and tokens are not copied from %s: %s", f.Primary, f.CopyFailure)
}

func datacenterMismatch(s *Sight) finding {
	return foundAny("members have another datacenter name than this agent: ", s.Federation.Misnamed)
}

func servicesUnpublished(s *Sight) finding {
	return foundFailure("the services of this agent are not published", s.Records.PublishFailure)
}

func recordUnreadable(s *Sight) finding {
	return foundAny("this agent cannot read ", s.Records.Unreadable)
}

func queryConflict(s *Sight) finding {
	return foundAny("prepared queries are ignored, because other queries have their names: ", s.Records.QueryConflicts)
}

func memoryLow(s *Sight) finding {
	return foundIf(s.ExhaustedMemory > 0, "the agent has nearly used up its memory limit of %d MiB", s.ExhaustedMemory>>20)
}

func connectionsExhausted(s *Sight) finding {
	return foundIf(s.refusing, "the agent keeps refusing HTTP clients, because too many connections or files are open")
}

// cannotStart leaves out an agent with invalid TLS or service files, which are problems of their own.
func cannotStart(s *Sight) finding {
	if s.TLSFailure != "" || s.FilesFailure != "" {
		return finding{}
	}
	return foundFailure("the agent would not start again", s.StartFailure)
}

// keyChangeFailing leaves out an outdated key file, which is a problem of its own.
func keyChangeFailing(s *Sight) finding {
	if keyFileOutdated(s).cause != "" {
		return finding{}
	}
	return foundFailure("the agent cannot change its ring keys", s.KeyFailure)
}

func lastResort(s *Sight) finding {
	return foundIf(s.LastResort > 0, "a service has no passing instance; offered as a last resort: %d", s.LastResort)
}

func storeNearlyFull(s *Sight) finding {
	return foundIf(s.PercentFull >= nearlyFull, "the KV store, or the share of it that one agent may write, is %d %% full", s.PercentFull)
}

func etcdSettingsDiffer(s *Sight) finding {
	return finding{cause: s.Etcd.Disagreement()}
}

func etcdHidesKeys(s *Sight) finding {
	return foundIf(len(s.Etcd.Hiding) > 0, "etcd-prefixes hides gossiped keys below %s", listed(s.Etcd.Hiding))
}

// backupOverdue leaves out an agent with old data, which may have missed the news of the last backup.
func backupOverdue(s *Sight) finding {
	if s.BackupDue.IsZero() || s.Now.Before(s.BackupDue) || s.Loading != nil || s.Freshness.Age > 0 {
		return finding{}
	}
	return finding{"no backup was written by " + s.BackupDue.Format(time.RFC3339) + ", when the next was due", s.BackupDue}
}

// off says how far a clock is wrong.
func off(ahead time.Duration) string {
	if ahead < 0 {
		return (-ahead).Round(time.Second).String() + " behind"
	}
	return ahead.Round(time.Second).String() + " ahead"
}

func clockWrong(s *Sight) finding {
	for _, c := range s.WrongClocks {
		if c.ID == s.Self.ID {
			return found("the clock of this host is %s", off(c.Ahead))
		}
	}
	return finding{}
}

func memberClockWrong(s *Sight) finding {
	var wrong []string
	for _, c := range s.WrongClocks {
		if c.ID != s.Self.ID {
			wrong = append(wrong, c.Name+" ("+off(c.Ahead)+")")
		}
	}
	return foundIf(len(wrong) > 0, "the clock is wrong on %s", listed(wrong))
}

func degraded(s *Sight) finding {
	return foundIf(s.Self.Degraded != "", "many members report failures of this node: %s", s.Self.Degraded)
}

func overloaded(s *Sight) finding {
	if s.Overloaded == 0 {
		return finding{}
	}
	return finding{"this agent is overloaded, and uses only plain gossip: " + s.OverloadCause, s.Now.Add(-s.Overloaded)}
}

// slow leaves out an agent that is cut off, whose probes all fail, and one that is listed as overloaded, which says more.
func slow(s *Sight) finding {
	if s.Overloaded >= overloadPatience {
		return finding{}
	}
	return foundIf(s.LocalHealth >= slowScore && s.Deaf == 0, "this agent or its network is slow, so it gives other members more time to answer")
}

func keyOld(s *Sight) finding {
	return foundIf(s.KeyAge > keyAgeMax, "the ring key has been in use for more than a year")
}

func rotationUnfinished(s *Sight) finding {
	return foundIf(s.Keys > 1, "a key rotation is unfinished: the agent accepts %d ring keys", s.Keys)
}

// settings lists the settings whose certificates match.
func (s *Sight) settings(match func(Certificate) bool) string {
	var names []string
	for _, c := range s.Certificates {
		if match(c) {
			names = append(names, c.Setting)
		}
	}
	return listed(names)
}

func certificateExpired(s *Sight) finding {
	names := s.settings(func(c Certificate) bool { return c.Left <= 0 })
	return foundIf(names != "", "a certificate has expired in %s", names)
}

func certificateExpiring(s *Sight) finding {
	names := s.settings(func(c Certificate) bool { return c.Left > 0 && c.Left < min(c.Lifetime/renewShare, renewAhead) })
	return foundIf(names != "", "a certificate expires soon in %s", names)
}
