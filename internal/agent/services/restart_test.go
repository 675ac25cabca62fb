package services

import (
	"maps"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// restarting is an agent with the service db, and a reader that hears of its next run before it gets any metadata of that.
type restarting struct {
	*rig
	owner, reader *agent
}

func newRestarting(t *testing.T) restarting {
	r := restarting{rig: newRig(t, "owner", "reader")}
	r.owner, r.reader = r.agents[0], r.agents[1]
	r.owner.start(Config{Version: "v1"})
	r.owner.register("db")
	r.pass(time.Second)
	r.reader.want("at first", "db", "db=passing")
	return r
}

// restart tells the reader of the next epoch, as a node does.
func (r restarting) restart() {
	for key := range r.nextRun(Config{Version: "v1", Unpublished: true}) {
		r.reader.receive(r.owner, Write{Key: key})
	}
}

// nextRun starts the owner again, and tells the reader only of its epoch. It returns the former metadata.
func (r restarting) nextRun(cfg Config) map[string][]byte {
	former := maps.Clone(r.owner.meta)
	r.owner.self.Epoch++
	r.members[0] = r.owner.self
	r.owner.start(cfg)
	r.reader.do(func(m *Machine) error {
		m.OnEvent(r.reader, &view.Event{Kind: view.Updated, Member: r.owner.self})
		return nil
	})
	return former
}

// publish hands the new run's metadata to the reader key by key, and returns what that shows after each key.
func (r restarting) publish() (shown []string) {
	r.owner.do(func(m *Machine) error { m.Publish(); return nil })
	clear(r.owner.meta)
	for _, w := range r.owner.sent {
		r.owner.meta[w.Key] = w.Value
		r.reader.receive(r.owner, w)
		shown = append(shown, r.reader.shows("db"))
	}
	r.owner.sent = nil
	return shown
}

func TestTheServicesOfAFormerRunStayUntilTheNewMetadataHasArrived(t *testing.T) {
	r := newRestarting(t)
	r.restart()
	r.reader.want("after the restart", "db", "db=passing")
	r.resync()
	r.reader.want("after all members were read", "db", "db=passing")
	for i, shown := range r.publish() {
		if shown != "db=passing" {
			t.Errorf("after key %d the reader shows %q", i, shown)
		}
	}
	r.owner.do(func(m *Machine) error { return m.Deregister("db") })
	r.pass(time.Second)
	r.reader.want("after a deregistration in the new run", "db", "")
}

func TestANewRunWithoutServicesEndsThoseOfTheFormerRun(t *testing.T) {
	r := newRestarting(t)
	r.owner.disk = nil
	r.restart()
	r.publish()
	r.reader.want("when the new run has published", "db", "")
}

func TestTheServicesOfAFormerRunDoNotStayForEver(t *testing.T) {
	r := newRestarting(t)
	r.restart()
	r.pass(formerRunMax - time.Second)
	r.reader.want("before the limit", "db", "db=passing")
	r.pass(time.Second)
	r.reader.want("at the limit", "db", "")

	r = newRestarting(t)
	r.restart()
	r.change(r.owner, func(m *view.Member) { m.State = member.Left })
	r.change(r.owner, alive)
	r.reader.want("after it has left", "db", "")
}

func TestAHostThatWasDeadDoesNotReturnWithItsFormerResults(t *testing.T) {
	r := newRestarting(t)
	r.change(r.owner, dead)
	r.restart()
	r.reader.want("after the restart", "db", "")
}

func TestAHostThatWasInDoubtStaysSoUntilTheNewMetadataHasArrived(t *testing.T) {
	r := newRestarting(t)
	r.change(r.owner, func(m *view.Member) { m.State, m.Unreachable = member.Suspect, true })
	r.restart()
	r.reader.want("after the restart", "db", "db=passing?")
	r.publish()
	r.reader.want("when the new run has published", "db", "db=passing")
}

func TestMetadataThatComesWithTheNewsOfARestartEndsTheWait(t *testing.T) {
	r := newRestarting(t)
	r.change(r.owner, func(m *view.Member) { m.State, m.Unreachable = member.Suspect, true })
	r.nextRun(Config{Version: "v1"})
	r.reader.want("when no key differs", "db", "db=passing")

	r.owner.disk = nil
	for key := range r.nextRun(Config{Version: "v1"}) {
		if key != VersionKey {
			r.reader.receive(r.owner, Write{Key: key})
		}
	}
	r.reader.want("when only deletions follow", "db", "")
}

func TestLateEventsOfARestartLeaveNoGap(t *testing.T) {
	r := newRestarting(t)
	for key := range r.nextRun(Config{Version: "v1"}) {
		r.reader.receive(r.owner, Write{Key: key})
		r.reader.want("after the deletion of "+key, "db", "db=passing")
	}
}
