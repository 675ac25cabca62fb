package loading

import (
	"iter"
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/core/census"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/core/freshness"
	"github.com/hearsay-gossip/hearsay/core/metadata"
	"github.com/hearsay-gossip/hearsay/core/swim"
	"github.com/hearsay-gossip/hearsay/member"
)

// Node is what a [Loader] needs of other parts.
type Node interface {
	// Fetch asks a member for all that it has, in place of the last fetch. Fetched returns how far that has come,
	// and FetchMayAdvance whether that may have changed.
	Fetch(from member.NodeID)
	Fetched(now member.Time) catchup.Fetch
	FetchMayAdvance() bool
	// Known yields all members of the table, as the census sees them.
	Known() iter.Seq[census.Member]
	// MetadataPending reports whether metadata of a member was announced and has not arrived yet.
	MetadataPending(id member.NodeID) bool
	// Zone returns the zone of a member; "" if it has none.
	Zone(id member.NodeID) string
	// Wall returns the time of the cluster, in nanoseconds since 1970.
	Wall(now member.Time) int64
}

// Config has what a [Loader] needs. All fields are required.
type Config struct {
	Node     Node
	ID       member.NodeID
	Swim     *swim.Machine
	Metadata *metadata.Store
	Facts    *facts.Store
	Ledger   *freshness.Ledger
	Search   *catchup.Search
	Out      *effect.Out
}

// Options say how a node begins.
type Options struct {
	Saved catchup.Saved
	// UnnamedPeers is set if the node has had members whose names it does not know. It then waits for a loaded one.
	UnnamedPeers bool
	// Quiet makes the node publish nothing of its state while it simply joins, has no shared facts, and gets
	// no [Loader.Speak]. Each member would check a signature for it, which takes longer than the rest of a join. Others take it for
	// loaded, so it answers no fetch while it may lack something.
	Quiet bool
	// Saves is set if the driver answers [catchup.Status.AwaitsDisk] with [Loader.OnFoundingSaved].
	Saves bool
}

// Loader gets a node its cluster's data. Until [Loader.Begin], the node counts as loaded, and publishes nothing about that.
type Loader struct {
	node     Node
	id       member.NodeID
	swim     *swim.Machine
	metadata *metadata.Store
	facts    *facts.Store
	ledger   *freshness.Ledger
	search   *catchup.Search
	out      *effect.Out

	machine *catchup.Machine // nil until Begin
	status  catchup.Status

	unnamedPeers, lacksKey, quiet bool
	mustSave                      bool                   // see [catchup.Sight.MustSave]
	misled                        map[member.NodeID]bool // see [Loader.OnDigest]
	contact                       member.NodeID          // see onJoined; zero once the node is loaded
	silent                        []netip.AddrPort       // see SilentSeeds

	known    int          // members in the table at the last look; those that died long ago are added without an event
	hadFacts bool         // at the last look
	nextLook effect.Timer // it is stopped while only news can change the decision
	allowed  member.Time  // from when a look fits the rate
}

const (
	// A look reads all members. So that looks take a small share of the time, there is one in lookEvery and lookShare
	// for each member, which is some twenty times what it takes. Up to lookBurst come at once, which is enough for a small sync.
	lookEvery = 20 * time.Millisecond
	lookShare = 25 * time.Microsecond
	lookBurst = 32
)

// New returns a loader that has not begun.
func New(cfg Config) *Loader {
	return &Loader{
		node: cfg.Node, id: cfg.ID, swim: cfg.Swim, metadata: cfg.Metadata, facts: cfg.Facts, ledger: cfg.Ledger, search: cfg.Search, out: cfg.Out,
	}
}

// Begin makes the node look for its cluster's data.
func (l *Loader) Begin(now member.Time, o Options) {
	l.machine, l.unnamedPeers, l.quiet = catchup.New(now, l.id, o.Saved), o.UnnamedPeers, o.Quiet
	l.mustSave = o.Saves
	l.nextLook.Set(now)
	l.allowed = now.Add(-lookBurst * lookEvery)
}

// Status returns whether the node has its cluster's data.
func (l *Loader) Status() catchup.Status { return l.status }

// SilentSeeds returns the seeds for which the node and its members wait before they found a cluster. The slice is
// replaced, never changed.
func (l *Loader) SilentSeeds() []netip.AddrPort { return l.silent }

// MetSeed reports whether a seed or a former peer has answered, or is a member.
func (l *Loader) MetSeed() bool { return l.search.Found(l.node.Known()).Met }

// Deadline returns when OnEvents has something to do without any event.
func (l *Loader) Deadline() member.Time { return l.nextLook.Deadline() }

// SetSeeds replaces the addresses at which the cluster may be found.
func (l *Loader) SetSeeds(now member.Time, seeds catchup.Seeds) {
	l.hurry(now)
	if l.search.SetSeeds(seeds) {
		l.ledger.OnMembers(now)
	}
}

// SetLacksKey says whether another node of the cluster uses a ring key that this node lacks.
func (l *Loader) SetLacksKey(now member.Time, lacks bool) {
	l.lacksKey = lacks
	l.hurry(now)
}

// OnFoundingSaved notes that the disk has the node's founding, or has failed.
func (l *Loader) OnFoundingSaved(now member.Time) {
	l.mustSave = false
	l.nextLook.Hasten(now)
}

// Expect makes the node wait for the members of an earlier epoch, up to a time.
func (l *Loader) Expect(now member.Time, names []member.Name, until member.Time) {
	l.search.Expect(names, until)
	l.ledger.OnMembers(now)
}

// Retire stops waiting for a member of an earlier epoch, and reports whether it was one.
func (l *Loader) Retire(now member.Time, name member.Name) bool {
	if !l.search.Retire(name) {
		return false
	}
	l.hurry(now)
	l.ledger.OnMembers(now)
	return true
}

// OnUnreachable notes that a stream has failed, and whether the host has refused it.
func (l *Loader) OnUnreachable(now member.Time, addr netip.AddrPort, refused bool) {
	l.hurry(now)
	if l.search.OnUnreachable(addr, refused) {
		l.ledger.OnMembers(now)
	}
}

// hurry makes a node that is not loaded look in this step, since the search may have another result.
func (l *Loader) hurry(now member.Time) {
	if l.status.Err != nil {
		l.nextLook.Hasten(now)
	}
}

// Bootstrap makes a node that is not loaded go on with the data that it has. It changes nothing, and reports busy, if
// the node is getting the data from a member.
func (l *Loader) Bootstrap(now member.Time) (busy bool) {
	err, unloaded := l.status.Err.(catchup.Error) //nolint:errorlint // it is never wrapped
	if !unloaded {
		return false
	}
	if err.Cause == catchup.ErrLoading { //nolint:errorlint // nor is this
		return true
	}
	l.machine.Bootstrap(l.sight(now))
	l.search.End()
	l.nextLook.Set(now)
	l.allowed = min(l.allowed, now)
	l.ledger.OnMembers(now)
	return false
}

// OnEvents looks whether the node is loaded, if this step may have changed that.
func (l *Loader) OnEvents(now member.Time) {
	if l.machine == nil {
		return
	}
	l.speakOfData(now)
	if l.machine.IsEmpty() && l.hasFacts() && (!l.hadFacts || l.swim.Live() == 1) {
		l.nextLook.Hasten(now)
	}
	waits := l.status.Err != nil || !l.nextLook.Stopped()
	changed := l.nextLook.Due(now) || (waits && (l.node.FetchMayAdvance() || l.swim.Len() != l.known))
	for i := range l.out.Events {
		e := &l.out.Events[i]
		if e.Kind == effect.JoinDone {
			l.search.OnAnswer(e.Addr)
			l.onJoined(e.ID)
		}
		matters := e.Kind == effect.JoinDone || e.Claim.State.Valid() || e.Kind == effect.MetaSet || e.Kind == effect.MetaDeleted
		changed = changed || (waits && matters) || l.showsSource(e)
	}
	switch {
	case !changed:
	case l.swim.IsGone(l.id):
		l.nextLook.Stop()
	case now < l.allowed:
		l.nextLook.Set(l.allowed)
	default:
		pause := lookEvery + time.Duration(l.swim.Len())*lookShare
		l.allowed = max(l.allowed, now.Add(-lookBurst*pause)).Add(pause)
		l.look(now)
	}
}

// showsSource reports whether an event is about a member from which the node would sync.
func (l *Loader) showsSource(e *effect.Event) bool {
	isAboutState := e.Claim.State.Valid() || catchup.OwnsKey(e.Key)
	if e.ID == l.id || !isAboutState {
		return false
	}
	_, state, known := l.swim.Reach(e.ID)
	return known && !state.Gone() && l.machine.IsSource(l.published(e.ID))
}
