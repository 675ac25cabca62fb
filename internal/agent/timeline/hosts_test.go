package timeline

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// offering is a rig of four nodes, of which the second offers services as an agent does.
type offering struct {
	*rig
	services []string       // for its next start
	status   catalog.Status // of their checks

	offered atomic.Pointer[catalog.Catalog] // of its present run
}

const offerer = 1

func withOfferer(t *testing.T, hasDisks bool, test func(*offering)) {
	t.Helper()
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		o := &offering{rig: &rig{t: t, cfg: Config{Dir: t.TempDir()}}, services: []string{"db"}, status: catalog.Passing}
		o.cluster = hearsaytest.New(t, hearsaytest.Options{Nodes: 4, Disks: hasDisks, Program: o.offer})
		time.Sleep(time.Minute)
		o.start()
		defer func() { o.stop() }()
		o.watch(time.Minute)
		test(o)
	})
}

func (o *offering) offer(ctx context.Context, i int, node *hearsay.Node) {
	if i != offerer {
		return
	}
	c, err := catalog.StartUnpublished(catalog.Config{Node: node, Logger: slog.New(slog.DiscardHandler)}, "1")
	if err != nil {
		o.t.Error(err)
		return
	}
	defer c.Close()
	for _, name := range o.services {
		checks := []catalog.Definition{{ID: name, TTL: 24 * time.Hour, Status: o.status}}
		if err := c.Register(catalog.Registration{Service: catalog.Service{Name: name}, Checks: checks}, true); err != nil {
			o.t.Error(err)
		}
	}
	if err := c.RegisterCheck(catalog.Definition{Name: "load", TTL: 24 * time.Hour, Status: catalog.Passing}); err != nil {
		o.t.Error(err)
	}
	c.Run(nil)
	o.offered.Store(c)
	<-ctx.Done()
}

// down stops the agent that has the timeline for the time of a function.
func (o *offering) down(meanwhile func()) {
	o.stop()
	o.cluster.Crash(0)
	time.Sleep(time.Minute)
	meanwhile()
	time.Sleep(time.Minute)
	o.cluster.Start(0)
	o.start()
}

// selected returns the entries of some kinds, once all that is under way has ended.
func (o *offering) selected(wants func(*Entry) bool) []Entry {
	o.watch(time.Minute)
	return slices.DeleteFunc(read(o.t, o.Timeline, Query{}).Entries, func(e Entry) bool { return !wants(&e) })
}

func (o *offering) compare(got []Entry, want []string) {
	o.t.Helper()
	text := strings.ReplaceAll(strings.Join(texts(Result{Entries: got}), "\n"), o.nameOfOfferer(), "B")
	if want := strings.Join(want, "\n"); text != want {
		o.t.Errorf("the entries are\n%s\nwant\n%s", text, want)
	}
}

func (o *offering) nameOfOfferer() string {
	return strings.Replace(o.cluster.Node(0).Self().Name, "0", "1", 1)
}

// expectServices compares the entries about instances and checks.
func (o *offering) expectServices(want ...string) []Entry {
	o.t.Helper()
	got := o.selected(func(e *Entry) bool { return e.Service != "" || e.Check != "" })
	o.compare(got, want)
	return got
}

// expectLife compares the entries that say whether the offerer runs.
func (o *offering) expectLife(want ...string) []Entry {
	o.t.Helper()
	got := o.selected(func(e *Entry) bool {
		return e.Member == o.nameOfOfferer() && slices.Contains([]string{"joined", "updated", "died", "left", "forgotten"}, e.Kind)
	})
	o.compare(got, want)
	return got
}

// expectAtDeath checks that the only entry has the time that the member table has.
func (o *offering) expectAtDeath(got []Entry) {
	o.t.Helper()
	m, _ := o.cluster.Node(0).Lookup(o.nameOfOfferer())
	if len(got) != 1 || !got[0].Time.Equal(stamp(m.Since)) {
		o.t.Errorf("it is gone since %v, but the entries are %+v", m.Since, got)
	}
}

const dbIsDown, dbIsBack = "On B, the service db is down: its node is dead", "On B, the service db is back with its node"

func TestAServiceGoesDownAndComesBackWithItsNode(t *testing.T) {
	for _, keepsIdentity := range []bool{true, false} {
		withOfferer(t, keepsIdentity, func(o *offering) {
			o.cluster.Crash(offerer)
			o.expectAtDeath(o.expectServices(dbIsDown))
			o.cluster.Start(offerer)
			o.expectServices(dbIsDown, dbIsBack)
		})
	}
}

func TestANodeMayReturnWithOtherServices(t *testing.T) {
	withOfferer(t, true, func(o *offering) {
		o.cluster.Crash(offerer)
		o.expectServices(dbIsDown)
		o.services = []string{"web"}
		o.cluster.Start(offerer)
		o.compare(o.selected(func(e *Entry) bool { return e.Service == "db" }), []string{dbIsDown, "B no longer offers the service db"})
		o.compare(o.selected(func(e *Entry) bool { return e.Service == "web" }), []string{"B offers the service web"})
	})
}

func TestACheckThatHasRecoveredWithItsNodeIsRecorded(t *testing.T) {
	withOfferer(t, true, func(o *offering) {
		for _, o.status = range []catalog.Status{catalog.Critical, catalog.Passing} {
			o.cluster.Crash(offerer)
			o.watch(time.Minute)
			o.cluster.Start(offerer)
			o.watch(time.Minute)
		}
		var got []string
		for _, e := range o.selected(func(e *Entry) bool { return e.Kind == api.KindCheckChanged }) {
			got = append(got, e.Status)
		}
		if !slices.Equal(got, []string{"critical", "passing"}) {
			t.Errorf("the statuses are %q", got)
		}
	})
}

func TestAServiceBehindAPartitionMayBeDown(t *testing.T) {
	withOfferer(t, true, func(o *offering) {
		o.cluster.Partition([]int{0}, []int{1, 2, 3})
		const inDoubt = "On B, the service db may be down: its node is unreachable"
		o.expectServices(inDoubt)
		o.cluster.Heal()
		o.expectServices(inDoubt, dbIsBack)
	})
}

func TestAHealedPartitionIsNoRestart(t *testing.T) {
	testsize.Large(t)
	withOfferer(t, true, func(o *offering) {
		for i := range 6 {
			o.cluster.Partition([]int{0, 2 + i%2}, []int{1, 3 - i%2})
			o.watch(30 * time.Second)
			o.cluster.Heal()
			o.watch(time.Minute)
		}
		isUpdate := func(e *Entry) bool { return e.Kind == hearsay.Updated.String() }
		o.compare(o.selected(isUpdate), nil)
		o.cluster.Crash(offerer)
		o.cluster.Start(offerer)
		o.compare(o.selected(isUpdate), []string{"B has restarted"})
	})
}

func TestADeathWhileTheAgentWasDownIsRecordedOnce(t *testing.T) {
	withOfferer(t, true, func(o *offering) {
		o.down(func() { o.cluster.Crash(offerer) })
		o.expectAtDeath(o.expectLife("B is dead"))
		o.expectAtDeath(o.expectServices(dbIsDown))
		o.down(func() {})
		o.expectLife("B is dead")
		o.expectServices(dbIsDown)
		o.cluster.Start(offerer)
		o.expectLife("B is dead", "B has joined")
		o.expectServices(dbIsDown, dbIsBack)
	})
}

func TestAReturnWhileTheAgentWasDownIsRecorded(t *testing.T) {
	withOfferer(t, true, func(o *offering) {
		o.cluster.Crash(offerer)
		o.watch(time.Minute)
		o.down(func() { o.cluster.Start(offerer) })
		o.expectLife("B is dead: not reached", "B has joined")
		o.expectServices(dbIsDown, dbIsBack)
	})
}

func TestALeaveWhileTheAgentWasDownIsRecorded(t *testing.T) {
	withOfferer(t, true, func(o *offering) {
		o.down(func() { check(t, o.cluster.Stop(offerer)) })
		o.expectLife("B has left: graceful leave")
		o.expectServices("B no longer offers the service db")
	})
}

func TestServicesThatChangeWhileTheAgentIsDownAreRecorded(t *testing.T) {
	withOfferer(t, true, func(o *offering) {
		o.down(func() {
			o.services = []string{"web"}
			check(t, o.cluster.Restart(offerer))
		})
		o.expectLife("B has restarted")
		o.expectServices("B offers the service web", "B no longer offers the service db")
	})
}

func TestARemovalWhileTheAgentWasDownIsRecordedWhenItHasLoaded(t *testing.T) {
	withOfferer(t, true, func(o *offering) {
		o.down(func() { check(o.t, o.offered.Load().Deregister("db")) })
		o.watch(5 * time.Second)
		got := slices.DeleteFunc(read(o.t, o.Timeline, Query{}).Entries, func(e Entry) bool { return e.Service == "" })
		o.compare(got, []string{"B no longer offers the service db"})
		o.expectServices("B no longer offers the service db")
	})
}

func TestANewTimelineHasNoEarlierDeaths(t *testing.T) {
	withOfferer(t, true, func(o *offering) {
		o.cluster.Crash(offerer)
		o.down(func() { o.cfg.Dir = t.TempDir() })
		o.expectLife()
		o.expectServices()
	})
}
