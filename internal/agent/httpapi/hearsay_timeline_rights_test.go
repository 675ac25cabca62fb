package httpapi

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// callerWithout returns a caller that has all rights, except those that some rules take away.
func callerWithout(t *testing.T, denials string) *caller {
	t.Helper()
	rules, _, err := acl.Parse(allBut(denials))
	check(t, err)
	c := new(caller)
	c.standing.Store(&standing{Grant: acl.Grant{Rights: acl.RightsOf(rules)}})
	return c
}

func denial(resource, name string) string {
	return fmt.Sprintf("%s %q { policy = \"deny\" }\n", resource, name)
}

func TestAnEntryOfTheTimelineIsHiddenIfItMayBeAboutADeniedObject(t *testing.T) {
	h := &hearsayTimeline{&backend{node: newFake()}}
	for _, c := range []struct {
		entry         api.TimelineEntry
		needs, spares string // resources of which the object x is denied
	}{
		{api.TimelineEntry{Kind: api.KindMembersChanged}, "node agent", "service key"},
		{api.TimelineEntry{Kind: api.KindServicesChanged}, "node service", "agent key"},
		{api.TimelineEntry{Kind: api.KindServicesChanged, Service: "web"}, "node", "service"},
		{api.TimelineEntry{Kind: api.KindServicesChanged, Member: "a"}, "service", "node"},
		{api.TimelineEntry{Kind: api.KindKeysChanged}, "key", "node service"},
		{api.TimelineEntry{Kind: api.KindMessage, Topic: "x"}, "event", "node"},
	} {
		for _, resource := range strings.Fields(c.needs + " " + c.spares) {
			isShown := h.admit(callerWithout(t, denial(resource, "x")), new(c.entry))
			if isShown == strings.Contains(c.needs, resource) {
				t.Errorf("without the %s x, the entry %+v is shown: %t", resource, c.entry, isShown)
			}
		}
	}
}

func TestAnEntryOfTheTimelineLosesWhatMayNameADeniedObject(t *testing.T) {
	h := &hearsayTimeline{&backend{node: newFake()}}
	for resource, want := range map[string]struct{ by, cause string }{
		"node": {"", ""}, "service": {"x", ""}, "key": {"x", ""}, "event": {"x", "blames x"},
	} {
		c := callerWithout(t, denial(resource, "x"))
		suspicion := api.TimelineEntry{Kind: hearsay.Suspected.String(), Member: "a", By: "x"}
		if !h.admit(c, &suspicion) || suspicion.By != want.by {
			t.Errorf("without the %s x, the accuser is %q, want %q", resource, suspicion.By, want.by)
		}
		problem := api.TimelineEntry{Kind: api.KindProblemBegan, Member: "a", Problem: "overload", Detail: "blames x"}
		if !h.admit(c, &problem) || problem.Detail != want.cause {
			t.Errorf("without the %s x, the cause is %q, want %q", resource, problem.Detail, want.cause)
		}
	}
}

func TestTheTimelineHidesGossipedKeysBelowAPrefixOfEtcd(t *testing.T) {
	neverContacted := locks.New(locks.Config{Prefixes: locks.Prefixes{"locks/"}})
	h := &hearsayTimeline{&backend{node: newFake(), etcd: neverContacted}}
	for _, kind := range []string{api.KindKey + "set", api.KindKeysChanged} {
		for key, want := range map[string]bool{"locks/a": false, "app/a": true} {
			if got := h.admit(callerWithout(t, ""), &api.TimelineEntry{Kind: kind, Key: key}); got != want {
				t.Errorf("%s of %s is shown: %t", kind, key, got)
			}
		}
	}
}

func TestTheTimelineSaysWhichKindsOfObjectsItHides(t *testing.T) {
	c := callerWithout(t, denial("service", "x")+denial("key", "x"))
	if got := hiddenFrom(c); !slices.Equal(got, []string{"key", "service"}) {
		t.Errorf("it hides %q", got)
	}
	c.standing.Store(&standing{lenient: true})
	if got := hiddenFrom(c); got != nil {
		t.Errorf("while rules are only logged, it hides %q", got)
	}
}

func TestTheJournalShowsOnlyTheMessagesThatATokenMayRead(t *testing.T) {
	const path = api.Prefix + "journal"
	a := ruledAgent(t, "self", tokens.Enforce, nil)
	a.must("PUT", "/v1/event/fire/private", "")
	a.must("PUT", "/v1/event/fire/public", "")
	for kept, changed := a.server.cfg.Recent.List(""); len(kept) < 2; kept, changed = a.server.cfg.Recent.List("") {
		<-changed
	}
	reader := a.holderOf(`event "public" { policy = "read" }`).secret
	a.check([]step{
		{master, "GET", path, "", 200, "private"},
		{reader, "GET", path, "", 200, "public"},
		{reader, "GET", path, "", 200, "!private"},
		{reader, "GET", path, "", 200, "!self"},
		{reader, "GET", path + "?node=self", "", 200, "!public"},
		{reader, "GET", path + "?until=24h", "", 200, "!public"},
	})
}

func TestTheHistoryOfAKeyHasOnlySummariesOfKeysThatATokenMayRead(t *testing.T) {
	const path, summary = api.Prefix + "kv/history?key=bulk/99", `"prefix":"bulk/"`
	a := eventful(t)
	a.check([]step{
		{a.holderOf(`key_prefix "bulk/" { policy = "read" }`).secret, "GET", path, "", 200, summary},
		{a.holderOf(`key "bulk/99" { policy = "read" }`).secret, "GET", path, "", 200, "!" + summary},
	})
}

func TestAStaleAgentUndoesNothing(t *testing.T) {
	var age setAged
	a := ruledAgent(t, "self", tokens.Off, func(c *Config) { c.Freshness = age.freshness })
	a.must("PUT", "/v1/kv/app/mode", "first")
	a.must("PUT", "/v1/kv/app/mode", "second")
	age.set(time.Minute)
	a.check([]step{
		{master, "POST", undoPath, undoBody, 500, "nothing was changed"},
		{master, "POST", api.Prefix + "kv/undelete", `{"prefix": "app/"}`, 500, "nothing was changed"},
	})
	age.set(0)
	a.check([]step{{master, "GET", "/v1/kv/app/mode?raw", "", 200, "=second"}})
}

// meddled is a node that runs a function when the countdown of its calls of Facts ends.
type meddled struct {
	Node
	countdown atomic.Int32
	meddle    func()
}

// Facts implements [Node].
func (n *meddled) Facts(prefix string) hearsay.Facts {
	if n.countdown.Add(-1) == 0 {
		n.meddle()
	}
	return n.Node.Facts(prefix)
}

// Another client changes the key at each step of an undo in turn. The undo then either takes that change back, or fails.
func TestAnUndoNeverSkipsAChangeThatOvertakesIt(t *testing.T) {
	for _, later := range []string{"third", ""} { // the empty one is a deletion
		node := new(meddled)
		a := ruledAgent(t, "self", tokens.Off, func(c *Config) { node.Node, c.Node = c.Node, node })
		keys, refusals := a.node.Facts("").On(hearsay.Terms{NoSync: true}), 0
		node.meddle = func() {
			var err error
			if later == "" {
				_, err = keys.Delete(t.Context(), "app/mode")
			} else {
				_, err = keys.Put(t.Context(), "app/mode", later)
			}
			if err != nil {
				t.Error(err)
			}
		}
		for calls := int32(1); ; calls++ {
			for _, value := range []string{"first", "second"} {
				a.must("PUT", "/v1/kv/app/mode", value)
				a.must("GET", historyPath, "") // it waits until the write is recorded
			}
			node.countdown.Store(calls)
			got := a.do(master, "POST", undoPath, undoBody)
			if node.countdown.Swap(0) > 0 {
				break
			}
			want := map[int]string{200: "second", 409: later}
			fact, _ := keys.Get("app/mode")
			if value, isKnown := want[got.status]; !isKnown || fact.Value != value {
				t.Errorf("with the change %q at call %d, the key is %q after %d %s", later, calls, fact.Value, got.status, got.text)
			}
			if strings.Contains(got.text, "just been written again") {
				refusals++
			}
		}
		if refusals == 0 {
			t.Errorf("the change %q has never come just before the write of the undo", later)
		}
	}
}

func TestTheChecksOfOneNodeSayWhenTheyChangedOnlyToTheirReaders(t *testing.T) {
	const path = api.Prefix + "checks/since?node=self"
	a := eventful(t)
	for rules, want := range map[string]bool{allBut(""): true, allBut(denial("service", "web")): false, allBut(denial("node", "self")): false} {
		var found []api.CheckSince
		check(t, json.Unmarshal([]byte(a.do(a.holderOf(rules).secret, "GET", path, "").text), &found))
		if got := slices.ContainsFunc(found, func(k api.CheckSince) bool { return k.Check == "up" }); got != want {
			t.Errorf("with the rules %q, the checks are %v", rules, found)
		}
	}
}
