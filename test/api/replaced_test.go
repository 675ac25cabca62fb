package api

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// asNewMember makes a node start with another identity, as it does if it has no data directory.
func asNewMember(c *Config) { c.Identity = identity(99) }

func TestARestartedNodeWaitsForAPeerUnlessThatHadNoDiskAndIsReplaced(t *testing.T) {
	testsize.Medium(t)
	crash := func(t *testing.T, _ *virtual, peer *Node) { t.Helper(); closeNode(t, peer) }
	for name, tt := range map[string]struct {
		hasDisk    bool
		end        func(t *testing.T, v *virtual, peer *Node) // the node with the disk still runs
		heir       string
		isOutdated bool
	}{
		"a power cut":            {heir: "node-2"},
		"the peer crashes first": {heir: "node-2", end: crash},
		"the peer leaves first": {heir: "node-2", end: func(t *testing.T, _ *virtual, peer *Node) {
			t.Helper()
			mustSucceed(t, peer.Shutdown(t.Context()))
		}},
		"the peer had a disk": {heir: "node-2", hasDisk: true, isOutdated: true},
		"another name":        {heir: "stranger", isOutdated: true},
		"the peer got a disk": {heir: "node-2", isOutdated: true, end: func(t *testing.T, v *virtual, peer *Node) {
			t.Helper()
			closeNode(t, peer)
			time.Sleep(time.Second)
			peer = v.start(2, func(c *Config) { c.DataDir, c.Epoch = t.TempDir(), 0 }) // with the same identity
			time.Sleep(5 * time.Second)
			closeNode(t, peer)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v, dir := newVirtual(t), t.TempDir()
				byClock := func(c *Config) { c.Epoch = 0 }
				n := v.start(1, onDisk(dir))
				peer := v.start(2, byClock, func(c *Config) {
					if tt.hasDisk {
						c.DataDir = t.TempDir()
					}
				})
				putFacts(t, n, 0, 1, 1)
				time.Sleep(5 * time.Second)
				if tt.end != nil {
					tt.end(t, v, peer)
					time.Sleep(5 * time.Second)
				}
				dir = crashed(t, dir)
				closeNode(t, n)
				closeNode(t, peer)

				// What the node knows of the peer must outlast a run in which it meets nobody.
				n = v.start(1, onDisk(dir))
				time.Sleep(time.Minute)
				closeNode(t, n)

				n = v.start(1, onDisk(dir))
				v.start(2, byClock, asNewMember, func(c *Config) { c.Name = tt.heir })
				time.Sleep(2 * time.Minute)
				if cause := n.Freshness().Cause; (cause == view.StaleNeverSynced) != tt.isOutdated {
					t.Errorf("the cause of staleness is %q", cause)
				}
			})
		})
	}
}

func TestProgramsDoNotSeeWhichMembersHaveADisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n := v.start(1, onDisk(t.TempDir()), func(c *Config) {
			c.Admit = func(candidate Candidate) error {
				if len(candidate.Meta) > 0 {
					t.Errorf("a candidate has the metadata %q", candidate.Meta)
				}
				return nil
			}
		})
		events := n.Events(t.Context())
		peer := v.start(2)
		v.start(3, onDisk(t.TempDir()))
		time.Sleep(5 * time.Second)
		if meta := n.MetaOf(peer.Self().ID); meta == nil || len(meta) > 0 {
			t.Errorf("the peer has the metadata %#v", meta)
		}
		for key := range peer.Meta().All() {
			t.Errorf("the peer sees its key %q", key)
		}
		closeNode(t, n)
		for e := range events {
			if e.Kind == MetaSet {
				t.Errorf("there is an event for the key %q", e.Key)
			}
		}
	})
}

func TestLookupFindsAMemberThatHasRestartedWithoutADiskAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3})
		former := c.Node(2).Self().ID
		c.Crash(2)
		heir := c.Start(2)
		listener := listenOn(t, heir, "api")
		c.Await("the join", func() bool {
			_, isListed := c.Node(0).LookupID(heir.Self().ID)
			return isListed
		})
		if m, _ := c.Node(0).LookupID(former); !m.Live() {
			t.Fatalf("the former run is %v already", m.State)
		}
		m, _ := c.Node(0).Lookup("n2")
		near, err := c.Node(0).Dial(t.Context(), m.ID, "api")
		mustSucceed(t, err)
		far, err := listener.Accept()
		mustSucceed(t, err, near.Close(), errorOf(io.ReadAll(far)))
	})
}

func TestLookupPrefersANamesakeOnlyWhenTheHolderIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(3)
		n, holder := nodes[0], nodes[2]
		namesake := v.start(4, func(c *Config) { c.Name = holder.Self().Name })
		v.awaitState(n, namesake.Self().ID, member.Alive)
		time.Sleep(5 * time.Second)
		if m, _ := n.Lookup(holder.Self().Name); m.ID != holder.Self().ID {
			t.Error("a namesake is preferred to a holder that answers")
		}
		closeNode(t, holder)
		v.awaitState(n, holder.Self().ID, member.Suspect)
		if m, _ := n.Lookup(holder.Self().Name); m.ID != namesake.Self().ID {
			t.Error("a suspect is preferred to a namesake that answers")
		}
	})
}

// Two agents on one host have the same name by default.
func TestARestartedNodeDoesNotTakeItselfForTheReplacementOfANamesake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v, dir := newVirtual(t), t.TempDir()
		n := v.start(1, onDisk(dir))
		time.Sleep(time.Second)
		peer := v.start(2, func(c *Config) { c.Name, c.Epoch = n.Self().Name, 0 })
		putFacts(t, n, 0, 1, 1)
		time.Sleep(5 * time.Second)
		dir = crashed(t, dir)
		closeNode(t, n)
		closeNode(t, peer) // as far as the node can tell, it may be running behind a partition

		n = v.start(1, onDisk(dir))
		time.Sleep(2 * time.Minute)
		if cause := n.Freshness().Cause; cause != view.StaleNeverSynced {
			t.Errorf("the cause of staleness is %q", cause)
		}
	})
}
