package services

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// namesakes returns a reader and two members called "host". The first holds the name, and has the only db.
func namesakes(t *testing.T) (reader, old, heir *agent) {
	r := newRig(t, "reader", "host", "host")
	reader, old, heir = r.agents[0], r.agents[1], r.agents[2]
	old.register("db")
	old.register("web-old")
	heir.register("web-new")
	r.pass(time.Second)
	reader.hear(heir, func(m *view.Member) { m.NameConflict, m.Epoch = true, 2 })
	reader.wantListed("both run", "web-new@ID web-old@host")
	return reader, old, heir
}

// hear changes a member, and hands this agent one event about it.
func (a *agent) hear(of *agent, change func(*view.Member)) {
	m := &a.r.members[slices.Index(a.r.agents, of)]
	change(m)
	a.do(func(machine *Machine) error {
		machine.OnEvent(a, &view.Event{Kind: view.Updated, Member: *m})
		return nil
	})
}

// wantListed checks the instances of web that are offered, and the names under which their nodes are listed.
func (a *agent) wantListed(when, want string) {
	a.r.Helper()
	var got []string
	for _, in := range a.Service("web").Instances {
		name := ListedName(in.Node)
		if other := ListedNode(in.Checks[0]); other != name {
			a.r.Errorf("%s: %s has a check of %s", when, name, other)
		}
		got = append(got, in.Service.ID+"@"+strings.Replace(name, in.Node.ID, "ID", 1))
	}
	slices.Sort(got)
	if strings.Join(got, " ") != want || len(a.Nodes()) != 1+len(got) {
		a.r.Errorf("%s: %v on %d nodes, want %s", when, got, len(a.Nodes()), want)
	}
}

func TestARebuiltHostIsListedUnderItsNameBeforeTheVerdict(t *testing.T) {
	for _, sameAddress := range []bool{true, false} {
		reader, old, heir := namesakes(t)
		index := reader.Index(TopicNodes())
		if sameAddress {
			reader.hear(heir, func(m *view.Member) { m.Addr = old.self.Addr })
		} else {
			reader.hear(old, func(m *view.Member) { m.State = member.Suspect })
		}
		reader.wantListed("the old one seems to have ended", "web-new@host web-old@ID")
		if reader.Index(TopicNodes()) == index {
			t.Error("the index of the nodes has not risen")
		}
		reader.hear(old, func(m *view.Member) { m.State, m.Standing = member.Dead, member.Replaced })
		reader.wantListed("it is dead", "web-new@host")
		reader.hear(heir, func(m *view.Member) { m.NameConflict = false })
		reader.wantListed("the name is passed on", "web-new@host")
	}
}

func TestASuspicionTakesNothingButItsListingFromTheHolderOfAName(t *testing.T) {
	reader, old, heir := namesakes(t)
	leadsTo := func(want member.NodeID) {
		t.Helper()
		for _, name := range []string{"host", "HOST"} {
			if n := reader.NodeNamed(name); n.Member != want || ListedName(n) != "host" {
				t.Errorf("%s leads to %s, which is listed as %s", name, n.Address, ListedName(n))
			}
		}
	}
	leadsTo(old.self.ID)
	reader.hear(old, func(m *view.Member) { m.State = member.Suspect })
	reader.want("suspected", "db", "db=passing")
	leadsTo(heir.self.ID)
	reader.hear(old, func(m *view.Member) { m.State, m.MetaOverdue = member.Alive, true })
	reader.want("it has refuted, and its metadata is overdue", "db", "db=passing?")
	reader.hear(old, func(m *view.Member) { m.MetaOverdue = false })
	reader.wantListed("all is well", "web-new@ID web-old@host")
}

func TestOnlyANewerMemberThatIsAliveSucceedsAnother(t *testing.T) {
	reader, old, heir := namesakes(t)
	reader.hear(old, func(m *view.Member) { m.State = member.Suspect })
	reader.hear(heir, func(m *view.Member) { m.State = member.Suspect })
	reader.wantListed("both are suspected", "web-new@ID web-old@host")
	reader.hear(heir, func(m *view.Member) { m.State, m.Epoch = member.Alive, 0 })
	reader.wantListed("the rival is older", "web-new@ID web-old@host")
}

func TestTheHolderIsListedAgainWhenItsSuccessorGoes(t *testing.T) {
	reader, old, heir := namesakes(t)
	succeed := func(m *view.Member) { m.Name, m.Addr, m.NameConflict = "host", old.self.Addr, true }
	reader.hear(heir, succeed)
	reader.want("one address", "db", "db=passing")
	reader.hear(heir, func(m *view.Member) {
		m.Name, m.Addr, m.NameConflict = "other", netip.MustParseAddrPort("10.0.0.9:1"), false
	})
	reader.wantListed("renamed", "web-new@other web-old@host")
	if n := reader.NodeNamed("host"); n == nil || n.Member != old.self.ID {
		t.Errorf("the name leads to %+v", n)
	}
	reader.hear(heir, succeed)
	reader.do(func(m *Machine) error {
		m.OnEvent(nobody{}, &view.Event{Kind: view.Forgotten, Member: heir.self})
		return nil
	})
	reader.wantListed("forgotten", "web-old@host")
}

// nobody is a cluster that knows no member.
type nobody struct{ Cluster }

func (nobody) LookupID(member.NodeID) (view.Member, bool) { return view.Member{}, false }

// rebuilt returns a reader that knows "host" for long, and a second member that has just come with that name.
func rebuilt(t *testing.T, sameAddress bool) (reader, old, heir *agent) {
	r := newRig(t, "reader", "host", "new")
	reader, old, heir = r.agents[0], r.agents[1], r.agents[2]
	old.register("db")
	old.register("web-old")
	heir.register("web-new")
	r.pass(time.Minute)
	for _, a := range r.agents {
		a.receive(old, Write{Key: VersionKey, Value: []byte("v0.6.0-dev")})
	}
	reader.hear(heir, func(m *view.Member) {
		m.Name, m.NameConflict, m.Epoch = "host", true, 2
		if sameAddress {
			m.Addr = old.self.Addr
		}
	})
	return reader, old, heir
}

// notices lets an agent see the present state of a member, and lets all others read what it then publishes.
func (a *agent) notices(other *agent) {
	a.hear(other, func(*view.Member) {})
	a.r.pass(time.Second)
}

func doubted(m *view.Member) { m.State = member.Suspect }

func TestAHostThatIsRebuiltAtItsAddressTakesThePlaceOfItsPredecessorAtOnce(t *testing.T) {
	reader, old, heir := rebuilt(t, true)
	heir.notices(heir)
	want := func(when string) {
		t.Helper()
		reader.wantListed(when, "web-new@host")
		reader.want(when, "db", "")
		if reader.NodeNamed("host").Member != heir.self.ID || reader.Node(UUIDOf(old.self.ID)) != nil {
			t.Errorf("%s: the predecessor is found", when)
		}
	}
	want("at once")
	reader.hear(old, doubted)
	reader.r.pass(time.Minute)
	want("suspected")
	reader.hear(old, func(m *view.Member) { m.State, m.Standing = member.Dead, member.Replaced })
	want("dead")
}

func TestAHostThatIsRebuiltAtAnotherAddressNeverGoesByItsID(t *testing.T) {
	reader, old, heir := rebuilt(t, false)
	reader.r.pass(time.Minute)
	reader.wantListed("nothing says that the old one has ended", "web-old@host")
	heir.notices(heir)
	heir.wantListed("its own agent", "web-new@host")
	reader.hear(old, doubted)
	reader.wantListed("suspected", "web-new@host")
}

func TestAHostThatIsRebuiltWithItsClockBehindNeverGoesByItsID(t *testing.T) {
	reader, old, heir := rebuilt(t, false)
	reader.hear(heir, func(m *view.Member) { m.Epoch = 0 })
	reader.wantListed("nothing says that the old one has ended", "web-old@host")
	reader.hear(old, func(m *view.Member) { m.State, m.Standing = member.Dead, member.Replaced })
	reader.wantListed("dead", "web-new@host")
}

func TestTwoHostsThatRunAreBothShownAsSoonAsTheFirstHasNoticed(t *testing.T) {
	reader, old, heir := rebuilt(t, false)
	heir.notices(heir)
	old.notices(heir)
	for _, a := range reader.r.agents {
		a.wantListed("both run", "web-new@ID web-old@host")
	}
	reader.hear(old, doubted)
	reader.want("a short pause", "db", "db=passing")
}

func TestAMemberThatIsNoAgentIsNotWaitedFor(t *testing.T) {
	reader, old, _ := rebuilt(t, false)
	reader.receive(old, Write{Key: VersionKey})
	reader.wantListed("it will not tell whether it runs", "web-new@ID web-old@host")
}

// A copied file of settings gives a second host the name and the advertised address of a healthy one.
func TestAMemberThatStillAnswersIsOfferedAgain(t *testing.T) {
	reader, old, heir := rebuilt(t, true)
	index := reader.Index(TopicService("db"))
	old.notices(heir)
	reader.want("it runs", "db", "db=passing")
	if reader.Index(TopicService("db")) == index {
		t.Error("the index of its service has not risen")
	}
}

func TestAPredecessorIsOfferedAgainWhenItsSuccessorGoes(t *testing.T) {
	reader, _, heir := rebuilt(t, true)
	reader.hear(heir, func(m *view.Member) { m.State = member.Left })
	reader.wantListed("it has left", "web-old@host")
}

func TestAConfirmedSuspicionEndsAConflict(t *testing.T) {
	reader, old, _ := namesakes(t)
	reader.hear(old, func(m *view.Member) { m.State, m.Confirmed = member.Suspect, true })
	reader.wantListed("confirmed", "web-new@host")
	reader.hear(old, func(m *view.Member) { m.State, m.Confirmed = member.Alive, false })
	reader.wantListed("refuted", "web-new@ID web-old@host")
}

// A reader may hear of the predecessor last, and the clock of the rebuilt host may be behind.
func TestAnEndedProcessWithALaterStartHidesNobody(t *testing.T) {
	reader, running, ended := rebuilt(t, true)
	reader.wantListed("the rival has shown nothing", "web-old@host")
	running.notices(ended)
	reader.want("the holder has shown that it runs", "db", "db=passing")
}

func TestAConfirmedSuspicionNeedsNoWordOfTheSuccessor(t *testing.T) {
	reader, old, _ := rebuilt(t, false)
	reader.hear(old, func(m *view.Member) { m.State, m.Confirmed = member.Suspect, true })
	reader.wantListed("confirmed", "web-new@host")
}

// An agent stops publishing a namesake when it hears of its death. A reader may get that change before the death.
func TestAPredecessorThatOnlyItsSuccessorKnowsToBeDeadStaysHidden(t *testing.T) {
	for _, sameAddress := range []bool{true, false} {
		for _, deathFirst := range []bool{true, false} {
			reader, old, heir := rebuilt(t, sameAddress)
			reader.receive(heir, Write{Key: VersionKey, Value: []byte("v0.6.0-dev")})
			heir.notices(heir)
			reader.hear(old, doubted)
			reader.wantListed("suspected", "web-new@host")
			news := []func(){
				func() { reader.receive(heir, Write{Key: namesakesKey}) },
				func() { reader.hear(old, func(m *view.Member) { m.State, m.Standing = member.Dead, member.Replaced }) },
			}
			if deathFirst {
				slices.Reverse(news)
			}
			for _, arrive := range news {
				arrive()
				reader.wantListed("the successor has heard of the death", "web-new@host")
			}
			reader.hear(old, func(m *view.Member) { m.State, m.Standing = member.Suspect, old.self.Standing })
			reader.wantListed("it is back, and the other has not seen it since", "web-old@host")
		}
	}
}

func TestWhatAHolderHasSeenCountsOnlyWhileBothClaimTheName(t *testing.T) {
	for _, holderIsAway := range []bool{true, false} {
		reader, old, heir := rebuilt(t, false)
		heir.notices(heir)
		old.notices(heir)
		reader.receive(old, Write{Key: namesakesKey})
		reader.wantListed("both run", "web-new@ID web-old@host")
		away := heir
		if holderIsAway {
			away = old
		}
		reader.hear(away, func(m *view.Member) { m.Name = "other" })
		reader.hear(away, func(m *view.Member) { m.Name = "host" })
		reader.hear(old, doubted)
		reader.wantListed("the holder seems to have ended", "web-new@host")
	}
}

func TestAListOfOtherNamesakesCountsOnlyIfItIsFull(t *testing.T) {
	for count, want := range map[int]string{namesakesMax - 1: "web-old@host", namesakesMax: "web-new@ID web-old@host"} {
		reader, old, _ := rebuilt(t, false)
		reader.receive(old, Write{Key: namesakesKey, Value: []byte(strings.Join(slices.Repeat([]string{"another"}, count), ","))})
		reader.wantListed("the holder has seen others", want)
	}
}

func TestNamesakesThatWereRefusedAreWrittenAgain(t *testing.T) {
	reader, old, _ := rebuilt(t, false)
	old.Advance(old.r.now)
	old.OnEvent(old, &view.Event{Kind: view.Updated, Member: old.r.members[2]})
	writes := old.Drain().Writes
	if len(writes) != 1 {
		t.Fatalf("the holder writes %v", writes)
	}
	writes[0].Err = errors.New("no room")
	old.Wrote(writes)
	old.r.pass(publishRetry)
	reader.wantListed("after the retry", "web-new@ID web-old@host")
}

func TestARebuiltHostReplacesItsDeadPredecessorInAnyCase(t *testing.T) {
	dies := func(m *view.Member) { m.State = member.Dead }
	for name, c := range map[string]struct {
		old   func(*view.Member)
		epoch uint64
		nodes int
	}{
		"dead":                 {dies, 2, 2},
		"both run":             {func(*view.Member) {}, 2, 3},
		"the newer host died":  {dies, 0, 3},
		"partition is assumed": {func(m *view.Member) { m.State, m.Held = member.Dead, true }, 2, 3},
	} {
		for _, diesFirst := range []bool{true, false} {
			r := newRig(t, "reader", "HOST", "new")
			reader, old, heir := r.agents[0], r.agents[1], r.agents[2]
			old.register("db")
			r.pass(time.Second)
			if diesFirst {
				reader.hear(old, c.old)
			}
			reader.hear(heir, func(m *view.Member) { m.Name, m.Epoch = "host", c.epoch })
			if !diesFirst {
				reader.hear(old, c.old)
			}
			if nodes := len(reader.Nodes()); nodes != c.nodes {
				t.Errorf("%s, first %t: %d nodes, want %d", name, diesFirst, nodes, c.nodes)
			}
			reader.hear(old, func(m *view.Member) { m.State, m.Held = member.Alive, false })
			reader.want(name+", and back", "db", "db=passing")
		}
	}
}
