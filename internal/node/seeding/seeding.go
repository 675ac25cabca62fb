// Package seeding decides which seeds a node asks to let it join its cluster, and when.
//
// A node asks its seeds until it has joined. It resolves their names for as long as it runs, since
// the core asks them again when it knows no other live member, and since they may be replaced (watch.go). This package neither resolves names
// nor joins: its caller does, and reports the results.
package seeding

import (
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/node/resolve"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// Interval is how often each member resolves names. The cluster as a whole does so more often; see watch.go.
	Interval = 30 * time.Second
	// IntervalAlone is how often names are resolved while the node knows no other live member.
	IntervalAlone = 5 * time.Second
	// RetryMin and RetryMax are the first and the longest pause between attempts to join. Seeds
	// that start together with the node answer one of the first attempts. If the cluster starts
	// much later, the node tries every five seconds until then.
	RetryMin = 250 * time.Millisecond
	RetryMax = 5 * time.Second
	// MoreAfter is how long a round waits for any answer before it asks more seeds. A live one answers
	// well within it, also from another continent.
	MoreAfter = time.Second
	// roundMax bounds the seeds that one round asks: four batches, and fewer than a node may dial at once.
	roundMax = 15 * contactsMax
	// contactsMax is how many addresses a round asks at first. A name may stand for a thousand nodes,
	// and any of them knows the others.
	contactsMax = 5
	// silentEvery is the pause before the node asks [Config.Silent] again, and silentMax how many of them it asks at once.
	silentEvery = 2 * RetryMin
	silentMax   = 3 * contactsMax
	// RecheckAlone and Recheck are how long an address that has led back to the node is left out,
	// while the node knows no other live member and while it does. Most such addresses are aliases,
	// for which each attempt is a wasted handshake.
	RecheckAlone = 10 * time.Second
	Recheck      = 5 * time.Minute
)

// Machine is what a search needs to know of the protocol.
type Machine interface {
	// Contact returns the address of another live member; false if there is none.
	Contact() (netip.AddrPort, bool)
	// Live returns how many members live, this node included.
	Live() int
	// Rank returns how many live members have a lower ID than this node.
	Rank() int
	// StrangeAddrs returns those of some addresses at which no live member is known to be.
	StrangeAddrs(addrs []netip.AddrPort) []netip.AddrPort
}

// Config describes a search.
type Config struct {
	Seeds []string // as configured
	Peers []string // addresses of members in an earlier epoch, which are asked as well
	// Silent returns the seeds whose answer the node needs although it has met other members. It may be nil.
	Silent  func() []netip.AddrPort
	Port    uint16 // for seeds without a port
	InPod   bool   // see [resolve.InPod]
	HasData bool   // the node had its cluster's data in its last run
	Machine Machine
	Start   time.Time               // the wall clock at the time 0
	Own     map[netip.AddrPort]bool // the address that the node advertises; the caller keeps it current
	Speaks  func(netip.Addr) bool   // reports whether the node can send to an address
	Log     *slog.Logger
}

// Search is how a node finds its cluster. One goroutine uses it, and goes round in three steps: at
// the time [Search.Next] it resolves the seeds that [Search.Begin] returns; it joins at the
// addresses that [Search.Resolved] selects; and it reports to [Search.Asked] how that ended.
type Search struct {
	Config

	seeds      []resolve.Seed     // the configured ones first
	listed     int                // how many of them decide whether the node is alone
	found      [][]netip.AddrPort // of each seed, as far as known
	existed    []bool             // of each seed: it has had an address since the start
	next       member.Time        // when the next round begins; member.Never during a round
	stopped    bool
	joined     bool
	wasRefused bool           // see Refused
	lookups    catchup.Lookup // the worst result of the last lookups of the configured seeds
	failures   int            // failed rounds so far, until the node has joined
	problem    string         // the error of name resolution that was logged last
	refusal    string         // the error of joining that was logged last
	cause      error          // refusal as an error, joined from those of all contacts
	lookup     string         // problem without what commands have printed
	resolved   bool           // Resolved has been called
	alone      bool           // as Resolved has returned it last
	skips      bool           // this round does not run all commands

	pod   podSearch
	watch watch

	spare []netip.AddrPort // the seeds that this round may still ask
	batch int              // how many it has asked last

	begun member.Time // when this round was due
	ended member.Time // when the last one ended
	// ledBack has the addresses that led to this node when they were last tried, with that time. They
	// count as its own, but are tried again: a load balancer may choose another node next.
	ledBack map[netip.AddrPort]member.Time
}

// New returns a search that begins at once, or never if there are no seeds.
func New(c Config) (*Search, error) {
	s := &Search{Config: c, next: member.Never, listed: len(c.Seeds), ledBack: make(map[netip.AddrPort]member.Time)}
	for i, text := range slices.Concat(c.Seeds, c.Peers) {
		one, err := resolve.ParseSeed(text, c.Port)
		if err != nil {
			return nil, err
		}
		if i < len(c.Seeds) { // peers come from other nodes
			one = one.Local()
		}
		s.seeds = append(s.seeds, one)
	}
	if s.listed == 0 {
		s.listed = len(c.Peers)
	}
	if len(s.seeds) > 0 {
		s.next = 0
	}
	s.found = make([][]netip.AddrPort, len(s.seeds))
	s.existed = make([]bool, len(s.seeds))
	s.watch = newWatch(s.seeds[:len(c.Seeds)])
	return s, nil
}

// Next returns when to begin the next round. During a round it returns member.Never, unless a pod has a new question.
func (s *Search) Next() member.Time {
	next := s.next
	if s.next != member.Never && len(s.silent()) > 0 {
		next = min(next, s.ended.Add(silentEvery))
	}
	if s.InPod && len(s.Seeds) > 0 && !s.stopped {
		return s.pod.next(next, len(s.silent()) > 0)
	}
	return next
}

func (s *Search) silent() []netip.AddrPort {
	if s.Silent == nil || s.stopped {
		return nil
	}
	return s.Silent()
}

// Begin begins a round, and returns the seeds to resolve. While the node is in a cluster, commands run
// only in its turn: a thousand nodes would exceed the rate limit of a cloud's API.
func (s *Search) Begin() []resolve.Seed {
	s.begun, s.next = s.Next(), member.Never
	var prefixes []string
	if s.InPod {
		prefixes = s.pod.begin(s.begun, len(s.silent()) > 0)
	}
	var own []netip.AddrPort
	if s.HasData { // a new node that dropped the former pods would start an empty cluster before their successors are back
		own = slices.Collect(maps.Keys(s.Own))
	}
	s.watch.begin()
	inCluster := s.isInCluster(s.begun)
	s.skips = false
	seeds := make([]resolve.Seed, len(s.seeds))
	for i, seed := range s.seeds {
		if inCluster && seed.IsCommand() && !s.watch.runs(i) {
			seed, s.skips = seed.Paused(s.found[i]), true
		}
		seeds[i] = seed.AsService(prefixes, own)
	}
	return seeds
}

// isInCluster reports whether the node has members, and needs no join. A node that is the only seed never joins. It
// goes on looking for other seeds for as long as a list from before its start may be cached.
func (s *Search) isInCluster(now member.Time) bool {
	return s.Machine.Live() > 1 && (s.joined || (s.isOnlySeed() && now.Sub(0) > cacheMax))
}

// Stop ends the search.
func (s *Search) Stop() { s.next, s.watch.next, s.stopped = member.Never, member.Never, true }

// Cause returns why the seeds last refused to let the node join, or did not answer; nil if it is
// not known.
func (s *Search) Cause() error { return s.cause }

// Problem says why the node has not joined its cluster. It is empty if it has, or if there is none to
// join. It leaves out what commands have printed, which may be secret. Former peers that do not answer are missing
// members, so a node without seeds has a problem only if it is refused.
func (s *Search) Problem() string {
	if s.joined || s.isOnlySeed() || s.stopped || len(s.seeds) == 0 {
		return ""
	}
	if len(s.Seeds) == 0 && !s.wasRefused {
		return ""
	}
	known := slices.DeleteFunc([]string{s.refusal, s.lookup}, func(text string) bool { return text == "" })
	switch {
	case len(known) > 0:
		return strings.Join(known, "; ")
	case s.resolved:
		return "the seeds have not answered yet"
	}
	return "the lookup of the seeds has not ended"
}

// Doubt says why another seed may run a cluster of its own: this node has members, but of its seeds it finds only
// itself, and the name of another has never had an address. Otherwise it is empty. A name that has lost its
// address does not count, since that is what a stopped container looks like.
func (s *Search) Doubt() string {
	if s.stopped || s.lookups != catchup.NameAbsent || !s.isOnlySeed() || !slices.Contains(s.existed[:s.listed], false) {
		return ""
	}
	return "this node is the only seed that it can resolve, so another seed may have started a second cluster: " + s.lookup
}

// LedBack notes that an address has led to the node itself.
func (s *Search) LedBack(now member.Time, addr netip.AddrPort) { s.ledBack[addr] = now }

// Refused notes that a node of the cluster has answered a join, and has not let this node in.
func (s *Search) Refused() { s.wasRefused = true }

// LedOn notes that an address has led to another node.
func (s *Search) LedOn(addr netip.AddrPort) {
	delete(s.ledBack, addr)
	s.pod.answered = true
}

// IsOwn reports whether an address is that of the node, or led to it when it was last tried.
func (s *Search) IsOwn(addr netip.AddrPort) bool {
	_, back := s.ledBack[addr]
	return back || s.Own[addr]
}

// rechecks returns the seeds that have led back to the node, and should be tried again now.
func (s *Search) rechecks() []netip.AddrPort {
	pause := Recheck
	if s.Machine.Live() == 1 {
		pause = RecheckAlone
	}
	var due []netip.AddrPort
	for _, addr := range resolve.Distinct(s.found) {
		tried, back := s.ledBack[addr]
		if back && !s.Own[addr] && s.begun.Sub(tried) >= pause && len(due) < contactsMax {
			s.ledBack[addr], due = s.begun, append(due, addr)
		}
	}
	return due
}

// Resolved takes the addresses of the seeds. A seed whose name could not be resolved now keeps
// those that it had.
//
// It returns the addresses of others, and those of them at which to join now. alone is true if no
// lookup has failed, and the configured seeds have no address but those of the node itself. If no seeds are
// configured, those of an earlier epoch count.
func (s *Search) Resolved(res resolve.Resolution) (others, contacts []netip.AddrPort, alone bool) {
	problem := describe(res.Errs)
	mayPersist := problem == "" && s.skips // the command that has failed has not run again
	if problem != s.problem && !mayPersist {
		s.problem = problem
		if problem == "" {
			s.Log.Info("seeds resolved", "addrs", len(res.Addrs))
		} else {
			s.Log.Warn("seeds not resolved, retrying", "addrs", len(res.Addrs), "err", problem)
		}
	}
	s.resolved, s.lookup = true, describe(resolve.WithoutOutput(res.Errs))
	s.pod.resolving = false
	if s.watch.isOn {
		s.watch.known = resolve.Distinct(s.found)
	}
	s.lookups = catchup.Resolved
	for i, err := range res.Errs {
		outcome := catchup.Resolved
		switch {
		case err == nil:
			s.found[i] = res.Found[i]
		case errors.Is(err, resolve.ErrEmptyList):
			s.found[i], outcome = nil, catchup.ListEmpty
		case errors.Is(err, resolve.ErrNoAddress):
			s.found[i], outcome = res.Found[i], catchup.NameAbsent
		default:
			s.seeds[i], outcome = s.seeds[i].Patient(), catchup.Unresolved
			if len(res.Found[i]) > 0 {
				s.found[i] = res.Found[i]
			}
		}
		s.existed[i] = s.existed[i] || len(s.found[i]) > 0
		if i < s.listed {
			s.lookups = max(s.lookups, outcome)
		}
	}
	others, s.spare = s.others(s.found), nil
	if silent := slices.DeleteFunc(slices.Clone(s.silent()), s.IsOwn); len(silent) > 0 {
		rand.Shuffle(len(silent), func(i, j int) { silent[i], silent[j] = silent[j], silent[i] })
		contacts = silent[:min(len(silent), silentMax)]
	} else if !s.joined && !s.stopped {
		contacts = s.contacts(others)
	}
	if len(s.ledBack) > 0 && !s.stopped {
		contacts = append(contacts, s.rechecks()...)
	}
	alone = s.lookups != catchup.Unresolved && len(s.others(s.found[:s.listed])) == 0
	s.alone = alone
	return others, contacts, alone
}

// isOnlySeed reports whether the node is the only seed that exists. A name without an address leaves that in doubt
// until the node has members. The doubt that is left then is [Search.Doubt].
func (s *Search) isOnlySeed() bool {
	isSeed := slices.ContainsFunc(slices.Concat(s.found[:s.listed]...), s.IsOwn)
	return s.alone && (s.lookups == catchup.Resolved || (isSeed && s.Machine.Live() > 1))
}

// Found returns the result of the last lookups, for the protocol.
func (s *Search) Found() catchup.Seeds {
	configured := s.others(s.found[:len(s.Seeds)])
	seeds := catchup.Seeds{Addrs: s.others(s.found), Lookup: s.lookups}
	own := slices.DeleteFunc(slices.Concat(s.found[:len(s.Seeds)]...), func(a netip.AddrPort) bool { return !s.IsOwn(a) })
	seeds.Listed = len(own) > 0
	seeds.Local = seeds.Listed && len(slices.DeleteFunc(own, isLocalhost)) == 0
	seeds.Remote = slices.ContainsFunc(s.seeds[:len(s.Seeds)], func(seed resolve.Seed) bool { return !seed.IsLoopback() })
	seeds.Remembered = slices.DeleteFunc(slices.Clone(seeds.Addrs), func(a netip.AddrPort) bool {
		_, is := slices.BinarySearchFunc(configured, a, netip.AddrPort.Compare)
		return is
	})
	return seeds
}

// isLocalhost reports whether an address is one of those of the name localhost. Other loopback addresses do not
// count, since Debian gives one to the name of the host, which other hosts may have as their seed.
func isLocalhost(a netip.AddrPort) bool {
	ip := a.Addr().Unmap()
	return ip == netip.AddrFrom4([4]byte{127, 0, 0, 1}) || ip == netip.IPv6Loopback()
}

// others returns the distinct addresses that are not the node's own. It leaves out addresses to
// which the node cannot send, if there are others.
func (s *Search) others(found [][]netip.AddrPort) []netip.AddrPort {
	addrs := slices.DeleteFunc(resolve.Distinct(found), s.IsOwn)
	within := func(a netip.AddrPort) bool { return s.Speaks(a.Addr()) }
	if slices.ContainsFunc(addrs, within) {
		addrs = slices.DeleteFunc(addrs, func(a netip.AddrPort) bool { return !within(a) })
	}
	return addrs
}

// contacts returns the addresses at which to join next. A seed that did not answer may be busy
// with a thousand others. By then the node often knows another member, so it asks that one and the
// seeds in turn.
func (s *Search) contacts(seeds []netip.AddrPort) []netip.AddrPort {
	if len(seeds) == 0 {
		return nil
	}
	if addr, ok := s.Machine.Contact(); ok && s.failures%2 == 1 {
		return []netip.AddrPort{addr}
	}
	few := slices.Clone(seeds)
	rand.Shuffle(len(few), func(i, j int) { few[i], few[j] = few[j], few[i] })
	s.batch = min(len(few), contactsMax)
	s.spare = few[s.batch:min(len(few), roundMax)]
	return few[:s.batch]
}

// HasMore reports whether this round has seeds left that are worth asking.
func (s *Search) HasMore() bool { return len(s.spare) > 0 && !s.stopped && s.Machine.Live() == 1 }

// More returns further seeds to ask in this round, since no node has answered for [MoreAfter]: twice as many
// as the last time. A list from a cloud's API or an old file may consist mostly of hosts that are gone.
func (s *Search) More() (contacts []netip.AddrPort) {
	if s.HasMore() {
		s.batch = min(2*s.batch, len(s.spare))
		contacts, s.spare = s.spare[:s.batch], s.spare[s.batch:]
	}
	return contacts
}

// Asked ends a round. errs has the outcome of the join at each contact that is another node, nil for
// success.
//
// The next round begins after half to one and a half times the usual pause, so that nodes which
// start together do not ask together for ever.
func (s *Search) Asked(now member.Time, errs []error) {
	s.ended = now
	s.joined = s.joined || slices.Contains(errs, nil)
	overtaken := s.InPod && s.pod.answered // by a later round
	if refusal := describe(errs); !s.joined && !s.stopped && !overtaken && len(errs) > 0 && refusal != s.refusal {
		s.refusal, s.cause = refusal, errors.Join(errs...)
		s.Log.Warn("join failed, retrying", "err", refusal)
	}
	wait := Interval
	switch {
	case s.stopped:
		return
	case s.isInCluster(now):
	case !s.joined:
		wait = min(RetryMin<<min(s.failures, 10), RetryMax)
		s.failures++
	default:
		wait = IntervalAlone
	}
	s.next = now.Add(wait/2 + rand.N(wait))
}

// describe returns the texts of all errors, each once and in alphabetical order.
func describe(errs []error) string {
	var texts []string
	for _, err := range errs {
		if err != nil {
			texts = append(texts, err.Error())
		}
	}
	slices.Sort(texts)
	return strings.Join(slices.Compact(texts), "; ")
}
