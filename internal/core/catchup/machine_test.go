package catchup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

const s = time.Second

var (
	ours, theirs = Lineage{{Time: 2}}, Lineage{{Time: 1}}

	// Members.
	ready      = Member{Report: Report{Readiness: Ready, Data: Loaded, Lineage: ours, Facts: 7}}
	empty      = Member{Report: Report{Readiness: Ready, Data: Loaded, Lineage: ours}}
	foreign    = Member{Report: Report{Readiness: Ready, Data: Loaded, Lineage: theirs, Facts: 8}, Relation: Relation{Weight: Foreign}}
	larger     = Member{Report: foreign.Report, Relation: Relation{Weight: Heavy}}
	lone       = Member{Report: Report{Readiness: Ready, Lone: true, Data: Loaded, Lineage: theirs, Facts: 8}}
	contact    = Member{Report: lone.Report, Relation: Relation{Contact: true, Need: Required}}
	fresh      = Member{}
	expecting  = Member{Report: Report{Readiness: Expecting}}
	restarting = Member{Report: Report{Data: Loaded, Lineage: ours, Facts: 7}}
	halfSynced = Member{Report: Report{Data: Syncing, Lineage: ours, Facts: 5}}
	gone       = Member{Heard: -1} // it keeps a place in a list

	// Pasts.
	wasLoaded  = Past{Saved: Saved{State: Loaded, Lineage: ours}, Peers: PeersKnown, HasFacts: true}
	wasSyncing = Past{Saved: Saved{State: Syncing, Lineage: ours}, Peers: PeersKnown, HasFacts: true}

	complete = Fetch{Stage: Complete}
)

// scene is what a node sees from some time on. Its members are a, b, and so on.
type scene struct {
	from          time.Duration
	members       []Member
	unknown, rank int
	found         Found
	fetch         Fetch
	frozen        byte // this member answers no fetch
	moves         bool // the fetch makes progress
	facts         uint64
	refused       bool
	bootstrap     bool
	lead          time.Duration
	hasFormerPeer bool
	peersGone     bool
}

func with(members ...Member) []Member { return members }

func (c *scene) sight(now member.Time, asked member.NodeID) *Sight {
	sight := &Sight{Found: func() Found { return c.found }, Rank: func() int { return c.rank }, Facts: c.facts, Refused: c.refused, Wall: 9, FoundWithin: 15 * s}
	sight.Lead, sight.HasFormerPeer = func() time.Duration { return c.lead }, c.hasFormerPeer
	for i, o := range c.members {
		if o != gone {
			o.ID, o.Heard = member.NodeID{byte('a' + i)}, now
			sight.Members = append(sight.Members, o)
		}
	}
	sight.Others = len(sight.Members) + c.unknown
	if o, ok := find(sight.Members, asked); ok && asked[0] != c.frozen {
		sight.Fetch, sight.Answer = c.fetch, o.Report
	}
	if c.moves {
		sight.Fetch.Progress = uint64(now)
	}
	return sight
}

// story steps a machine for two minutes, and returns the changes of its status.
func story(past Past, scenes []scene) string {
	m := New(0, member.NodeID{'z'}, past)
	var lines []string
	var last string
	var asked member.NodeID
	for now := time.Duration(0); now < 120*s; now += 100 * time.Millisecond {
		if len(scenes) > 1 && now >= scenes[1].from {
			scenes = scenes[1:]
		}
		sight := scenes[0].sight(member.Time(now), asked)
		if scenes[0].bootstrap && now == scenes[0].from {
			m.Bootstrap(member.Time(now), sight)
		}
		if scenes[0].peersGone {
			m.Confirm()
		}
		d := m.Step(member.Time(now), sight)
		if !d.Fetched.IsZero() {
			scenes[0].members[d.Fetched[0]-'a'].Need = NoNeed
		}
		if !d.Fetch.IsZero() {
			asked = d.Fetch
		}
		if status := describe(d.Status); status != last {
			last, lines = status, append(lines, fmt.Sprint(now, " ", status))
		}
	}
	return strings.Join(lines, ", ")
}

func describe(status Status) string {
	names := map[error]string{
		ErrNoSeed: "no seed", ErrPeers: "peers", ErrStarting: "starting", ErrLoading: "loading", ErrStalled: "stalled",
		ErrLost: "lost", ErrSilent: "silent", ErrNoName: "no name", ErrRefused: "refused", ErrUnfound: "unfound", ErrUnconfirmed: "unconfirmed",
	}
	switch e, waits := errors.AsType[Error](status.Err); {
	case waits:
		return names[e.Cause] + [...]string{Facts: "+facts", Everything: "+all"}[e.Shows]
	case status.Unconfirmed:
		return "outdated"
	case status.Stale:
		return "stale"
	case status.Joining:
		return "joining"
	case status.Settled:
		return "synced"
	}
	return "ready"
}

type stories map[string]struct {
	past   Past
	scenes []scene
	want   string
}

func (all stories) check(t *testing.T) {
	t.Helper()
	for name, tt := range all {
		if got := story(tt.past, tt.scenes); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tt.want)
		}
	}
}

func TestANodeIsReadyOnlyWithAllOfItsSource(t *testing.T) {
	stories{
		"a seed comes up late": {
			Past{},
			[]scene{{found: Found{Seeded: true}}, {from: 50 * s, members: with(ready), fetch: complete}},
			"0s no seed, 5s no seed+facts, 30s no seed+all, 50s loading, 50.1s synced",
		},
		"a slow transfer has no limit": {
			Past{}, []scene{{members: with(ready), moves: true}, {from: 110 * s, members: with(ready), fetch: complete}}, "0s loading, 1m50s synced",
		},
		"the first member is frozen": {Past{}, []scene{{members: with(ready, ready), fetch: complete, frozen: 'a'}}, "0s loading, 2.1s synced"},
		"the request is lost, while others bring new writes": {
			Past{}, []scene{{members: with(ready, ready), fetch: complete, frozen: 'a', moves: true}}, "0s loading, 2.1s synced",
		},
		"no member answers":             {Past{}, []scene{{members: with(ready), fetch: Fetch{Refuses: true}}}, "0s loading, 30s stalled+all"},
		"the rest does not fit":         {Past{}, []scene{{members: with(ready), fetch: Fetch{Stage: HasMembers, Refuses: true}}}, "0s loading, 30s synced"},
		"metadata does not arrive":      {Past{}, []scene{{members: with(ready), fetch: Fetch{Stage: LacksMembers, Refuses: true}}}, "0s loading, 30s stalled+all"},
		"its seeds are of two clusters": {Past{}, []scene{{members: with(ready, larger), fetch: complete}}, "0s loading, 100ms loading+all, 200ms synced"},
	}.check(t)
}

func TestARestartedNodeGivesItsPeersTimeBesideAStranger(t *testing.T) {
	stranger := Member{Report: ready.Report, Relation: Relation{Stranger: true}} // it has synced from the node since
	first := scene{members: with(stranger), fetch: complete}
	stories{
		"none answers": {wasLoaded, []scene{first}, "0s starting, 300ms loading, 400ms synced"},
		"one does": {
			wasLoaded, []scene{first, {from: s / 10, members: with(stranger, ready), fetch: complete, frozen: 'a'}}, "0s starting, 100ms loading, 200ms synced",
		},
	}.check(t)
}

func TestANewNodeThatIsItsOwnOnlySeedOnLoopbackWaitsForASecondNode(t *testing.T) {
	const waits = "0s unfound, 5s unfound+facts"
	own := Found{Listed: true}
	stories{
		"nobody comes":         {Past{}, []scene{{found: own}}, waits + ", 15s ready"},
		"it is on localhost":   {Past{}, []scene{{found: Found{Listed: true, Local: true}}}, "0s ready"},
		"it has kept its data": {Past{Saved: wasLoaded.Saved, HasFacts: true}, []scene{{found: own}}, "0s ready"},
		"its cluster finds it": {
			Past{}, []scene{{found: own}, {from: 9 * s, found: own, members: with(ready), fetch: complete}}, waits + ", 9s loading, 9.1s synced",
		},
		"another new node joins": {
			Past{},
			[]scene{{found: own}, {from: s, found: own, members: with(fresh), fetch: complete}},
			"0s unfound, 1s starting, 1.3s loading, 1.4s synced",
		},
	}.check(t)
}

func TestWhenANodeBootstraps(t *testing.T) {
	const atOnce, waits = "0s starting, 300ms loading, 400ms synced", "0s starting, 5s starting+facts"
	met, silent, nameless := Found{Seeded: true, Met: true}, Found{Seeded: true, Met: true, Silent: true}, []scene{{found: Found{Lookup: NameAbsent}}}
	stories{
		"it has no seeds":          {Past{}, []scene{{}}, "0s ready"},
		"its peers are gone":       {wasLoaded, []scene{{found: Found{Missing: true}}}, "0s peers, 5s peers+facts, 30s ready"},
		"all seeds have answered":  {Past{}, []scene{{members: with(fresh), found: met, fetch: complete}}, atOnce},
		"a seed is silent":         {Past{}, []scene{{members: with(fresh), found: silent, fetch: complete}}, "0s silent, 5s silent+facts, 30s loading, 30.1s synced"},
		"and the peers are back":   {wasLoaded, []scene{{members: with(restarting), found: silent, fetch: complete}}, atOnce},
		"a member has not told":    {Past{}, []scene{{members: with(fresh), unknown: 1, fetch: complete}}, waits},
		"a member expects others":  {Past{}, []scene{{members: with(expecting), fetch: complete}}, waits + ", 30s loading, 30.1s synced"},
		"a member has a lower ID":  {Past{}, []scene{{members: with(fresh), rank: 1, fetch: complete}}, "0s starting, 3.3s loading, 3.4s synced"},
		"members have other facts": {wasLoaded, []scene{{members: with(restarting, restarting, restarting), fetch: complete}}, "0s starting, 300ms loading, 600ms synced"},
		"members have the same":    {wasLoaded, []scene{{members: with(restarting, restarting, restarting), fetch: complete, facts: 7}}, atOnce},
		"it lacks the ring key":    {Past{}, []scene{{members: with(fresh), fetch: complete, refused: true}}, "0s refused"},
		"a member lacks the key":   {Past{}, []scene{{members: with(Member{Report: Report{Readiness: Refused}}), fetch: complete}}, "0s refused"},

		"no name, and it is new":             {Past{}, nameless, "0s no name+all"},
		"no name, and it has stored nothing": {Past{Saved: wasLoaded.Saved}, nameless, "0s no name+all"},
		"no name, and it was the last":       {Past{Saved: wasLoaded.Saved, HasFacts: true}, nameless, "0s no name+all, 30s ready"},
		"no name, and its peers have left":   {Past{Saved: wasLoaded.Saved, Peers: PeersLeft}, nameless, "0s no name+all, 30s ready"},
		"no name, and an operator's word":    {Past{Saved: Saved{Loaded, ours, true}}, nameless, "0s ready"},
	}.check(t)
}

func TestOnlyTheLastMemberGoesOnWithoutItsSeeds(t *testing.T) {
	const looks = "0s no seed, 5s no seed+facts"
	const goesOn, waits = looks + ", 30s ready", looks + ", 30s no seed+all"
	last := Past{Saved: wasLoaded.Saved, Peers: PeersLeft}
	refusing, silent := Found{Seeded: true}, Found{Seeded: true, Silent: true}
	stories{
		"the seeds refuse connections": {last, []scene{{found: refusing}}, goesOn},
		"the seeds are silent":         {last, []scene{{found: silent}}, goesOn},
		"one name does not exist":      {last, []scene{{found: Found{Seeded: true, Lookup: NameAbsent}}}, goesOn},
		"the resolver fails":           {last, []scene{{found: Found{Seeded: true, Silent: true, Lookup: Unresolved}}}, goesOn},
		"a seed returns in time": {
			last, []scene{{found: silent}, {from: 29 * s, members: with(ready), fetch: complete}}, looks + ", 29s loading, 29.1s synced",
		},
		"a seed returns later": {
			last, []scene{{found: silent}, {from: 40 * s, members: with(ready), fetch: complete}}, goesOn + ", 40s loading, 40.1s synced",
		},
		"its peers may be running": {wasLoaded, []scene{{found: silent}}, waits},
		"it never had a peer":      {Past{Saved: last.Saved, HasFacts: true}, []scene{{found: silent}}, waits},
		"it has never synced":      {Past{Peers: PeersLeft}, []scene{{found: silent}}, waits},
		"a seed has a newer key":   {last, []scene{{found: refusing, refused: true}}, waits},
		"it has met a member since": {
			last, []scene{{found: silent, unknown: 1}, {from: 10 * s, found: silent}}, waits,
		},
	}.check(t)
}

func TestOnlyItsClusterOrAnOperatorEndsHalfASync(t *testing.T) {
	const stuck, goesOn = "0s lost, 5s lost+facts, 30s lost+all", "0s loading, 1s lost, 31s loading, 31.1s synced"
	dies := func(source Member, facts uint64) []scene {
		return []scene{{members: with(source, fresh)}, {from: s, members: with(gone, fresh), fetch: complete, facts: facts}}
	}
	beside := func(o Member) []scene { return []scene{{members: with(o), fetch: complete}} }
	decided, merged, unsure := ready, ready, Saved{State: Unsure, Lineage: ours}
	decided.Lineage, merged.Lineage = ours.withGap(), ours.Union(theirs)
	stories{
		"the source dies":            {Past{}, dies(ready, 0), "0s loading, 1s lost, 31s lost+all"},
		"it had no facts":            {Past{}, dies(empty, 0), goesOn},
		"it may have got some since": {Past{}, dies(empty, 5), "0s loading, 1s lost, 31s lost+all"},
		"the node had all its facts": {
			Past{}, []scene{{members: with(ready, fresh), facts: ready.Facts}, dies(ready, 5)[1]}, goesOn,
		},
		"the node was loaded before":       {wasLoaded, dies(ready, 7), goesOn},
		"a restart":                        {wasSyncing, beside(fresh), stuck},
		"a restart, unsure with facts":     {Past{Saved: unsure, HasFacts: true}, beside(fresh), stuck},
		"a restart, unsure without":        {Past{Saved: unsure}, beside(fresh), "0s starting, 300ms loading, 400ms synced"},
		"a member has a part":              {Past{}, beside(halfSynced), stuck},
		"another cluster":                  {wasSyncing, beside(larger), stuck},
		"its cluster has merged":           {wasSyncing, beside(merged), "0s loading, 100ms synced"},
		"an operator has decided for both": {wasSyncing, beside(decided), "0s loading, 100ms synced"},
		"its source restarts, and hangs":   {wasSyncing, []scene{{members: with(restarting)}}, "0s starting, 300ms loading, 30.3s stalled+all"},
		"an operator decides, and the source returns": {
			wasSyncing,
			[]scene{{facts: 5}, {from: s, facts: 5, bootstrap: true}, {from: 2 * s, facts: 5, members: with(ready), fetch: complete}},
			"0s lost, 1s ready, 2s loading+all, 2.1s synced",
		},
	}.check(t)
}

func TestALoneNodeIsTheNewcomer(t *testing.T) {
	meets := func(o Member, facts uint64, then scene) []scene {
		then.from, then.facts = 2*s, facts
		return []scene{{facts: facts}, {from: s, facts: facts, members: with(o)}, then}
	}
	stories{
		"of a cluster":                            {Past{}, meets(ready, 1, scene{members: with(ready), fetch: complete}), "0s ready, 1s loading+all, 2s synced"},
		"of a lone node with facts":               {Past{}, meets(lone, 0, scene{members: with(lone), fetch: complete}), "0s ready, 1s loading+all, 2s synced"},
		"which stops":                             {Past{}, meets(lone, 0, scene{}), "0s ready, 1s loading+all, 2s ready"},
		"which hangs":                             {Past{}, meets(lone, 0, scene{members: with(lone)}), "0s ready, 1s loading+all, 31s synced"},
		"of its contact, which stops":             {Past{}, meets(contact, 0, scene{}), "0s ready, 1s loading+all, 1.2s loading, 2s lost, 32s lost+all"},
		"of a cluster that it joins, which stops": {Past{}, meets(Member{Report: ready.Report, Relation: Relation{Contact: true}}, 1, scene{}), "0s ready, 1s loading+all, 1.2s loading, 2s lost, 32s lost+all"},
		"not of a new node":                       {Past{}, meets(fresh, 1, scene{members: with(fresh)}), "0s ready, 1s synced"},
		"nor of one that tells nothing":           {Past{}, []scene{{}, {from: s, unknown: 1}}, "0s ready, 1s joining, 3s ready"},
	}.check(t)
}

func TestAMemberWaitsOnlyForALargerClusterThatAnswers(t *testing.T) {
	const first = "0s loading, 100ms synced"
	meets := func(o, later Member, fetch Fetch) []scene {
		return []scene{{members: with(ready), fetch: complete}, {from: s, members: with(ready, o)}, {from: 2 * s, members: with(ready, later), fetch: fetch}}
	}
	stories{
		"a lone node":                 {Past{}, meets(lone, gone, Fetch{}), first},
		"the last of another cluster": {Past{}, meets(Member{Report: foreign.Report}, gone, Fetch{}), first},
		"its contact":                 {Past{}, meets(contact, contact, complete), first + ", 1s joining, 2s synced"},
		"a contact whose facts have come from others": {
			Past{},
			[]scene{
				{members: with(ready), fetch: complete},
				{from: s, members: with(ready, Member{Report: ready.Report, Relation: Relation{Need: Required, Weight: Heavy}}), unknown: 20},
				{from: 2 * s, members: with(ready, ready), unknown: 20},
			},
			first + ", 1s loading+all, 2s synced",
		},
		"a smaller cluster": {Past{}, meets(foreign, foreign, complete), first + ", 1s stale, 2s synced"},
		"a larger one":      {Past{}, meets(larger, larger, complete), first + ", 1s loading+all, 2s synced"},
		"which stops":       {Past{}, meets(larger, gone, Fetch{}), first + ", 1s loading+all, 2s synced"},
		"which hangs":       {Past{}, meets(larger, larger, Fetch{}), first + ", 1s loading+all, 31s stale"},
	}.check(t)
}

func TestOnlyAnOptionalFetchIsGivenUp(t *testing.T) {
	joins := func(need Need) []scene {
		silent := Member{Report: ready.Report, Relation: Relation{Contact: true, Need: need}}
		return []scene{{members: with(ready), fetch: complete}, {from: s, members: with(silent)}}
	}
	stories{
		"no need":  {Past{}, joins(NoNeed), "0s loading, 100ms synced"},
		"optional": {Past{}, joins(Optional), "0s loading, 100ms synced, 1s joining, 3s synced"},
		"required": {Past{}, joins(Required), "0s loading, 100ms synced, 1s joining"},
	}.check(t)
}

func TestLineagesAgreeInAnyOrder(t *testing.T) {
	order := []int64{3, 7, 1, 5, 2, 6, 4}
	for range order {
		order = append(order[1:], order[0])
		var halves [2]Lineage
		for i, at := range order {
			halves[i%2] = halves[i%2].Union(Lineage{{Time: at}})
		}
		if got := halves[0].Union(halves[1]); got != (Lineage{{Time: 1}, {Time: 5}, {Time: 6}, {Time: 7}}) {
			t.Errorf("%v: %v", order, got)
		}
	}
}

func TestASavedStateIsReadBackAlsoByRelease06(t *testing.T) {
	want := Saved{Loaded, Lineage{{Time: -1, Node: 3, Gaps: 2}, {Time: 4}}, true}
	b := want.Append(nil)
	if got, ok := ParseSaved(append(b, "later"...)); !ok || got != want {
		t.Errorf("got %+v", got)
	}
	old := []byte("\xff\x02\x02\xff\xff\xff\xff\xff\xff\xff\xff\x00\x00\x00\x00\x00\x00\x00\x03")
	if got, _ := ParseSaved(old); !slices.Equal(b[:len(old)], old) || got != (Saved{State: Loaded, Lineage: Lineage{want.Lineage[0]}}) {
		t.Errorf("it writes %q, and reads %+v", b, got)
	}
	for n := range old {
		if _, ok := ParseSaved(b[:n]); ok {
			t.Errorf("%d bytes are enough", n)
		}
	}
}

func TestTheSourceIsAskedAgainAtThePaceOfItsAnswers(t *testing.T) {
	for want, fetch := range map[string]Fetch{
		"[0s 2s 6s]":                            {},
		"[0s 6s]":                               {Delay: 3 * s},
		"[0s 100ms 300ms 700ms 1.5s 3.1s 5.1s]": {Stage: Declined},
	} {
		m, c := New(0, member.NodeID{'z'}, Past{}), scene{members: with(ready), fetch: fetch}
		var asked []time.Duration
		for now := member.Time(0); now < member.Time(7*s); now = m.Deadline(now) {
			if !m.Step(now, c.sight(now, member.NodeID{'a'})).Fetch.IsZero() {
				asked = append(asked, time.Duration(now))
			}
		}
		if got := fmt.Sprint(asked); got != want {
			t.Errorf("%+v: asked at %s, want %s", fetch, got, want)
		}
	}
}

func TestOneSourceWithTheSameFactsDoesNotHideAHalfSync(t *testing.T) {
	same, both := scene{members: with(lone), facts: lone.Facts}, scene{members: with(lone, ready), facts: lone.Facts}
	for _, first := range []scene{same, both} {
		m := New(0, member.NodeID{'z'}, Past{})
		var d Decision
		for i, c := range []scene{first, both, {members: with(fresh), facts: 5}} {
			now := member.Time(0).Add(time.Duration(i) * s)
			d = m.Step(now, c.sight(now, member.NodeID{}))
		}
		if want := (Saved{State: Syncing, Lineage: ours}); d.Saved != want {
			t.Errorf("with %d sources at first it saves %+v, want %+v", len(first.members), d.Saved, want)
		}
	}
}

// A node with facts joins several lone ones at once, and these hear from each other first.
func TestAnnouncedFactsAreAwaitedBesideOtherLoneNodes(t *testing.T) {
	m := New(0, member.NodeID{'z'}, Past{})
	if d := m.Step(0, new(scene).sight(0, member.NodeID{})); d.Err != nil {
		t.Fatalf("alone: %v", d.Err)
	}
	invited := scene{members: with(Member{Report: Report{Lone: true, Readiness: Expecting, Data: Loaded, Lineage: theirs}}), unknown: 1}
	for _, waited := range []time.Duration{0, retryMin - 1, retryMin} {
		now := member.Time(s + waited)
		sight := invited.sight(now, member.NodeID{})
		sight.Announced = true
		if d := m.Step(now, sight); (d.Err == nil) != (waited == retryMin) {
			t.Errorf("%v after the join, the error is %v", waited, d.Err)
		}
	}
}
