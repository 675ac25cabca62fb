package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
	"github.com/hearsay-gossip/hearsay/internal/agent/recent"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// simulated is an agent in virtual time.
type simulated struct {
	t       *testing.T
	node    *hearsay.Node
	server  *Server
	network *mem.Network
}

// inCluster runs a test with agents n0, n1 and so on that know each other.
func inCluster(t *testing.T, size int, test func(t *testing.T, all []simulated)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		network := mem.NewNetwork(mem.Options{})
		var all []simulated
		for i := range size {
			transport, err := network.Listen(netip.MustParseAddrPort(fmt.Sprintf("10.0.0.%d:7946", i+1)))
			check(t, err)
			cfg := hearsay.Config{Name: fmt.Sprint("n", i), Ring: seal.DevRing("test"), Logger: discard, Transport: transport}
			if i > 0 {
				cfg.Seeds = []string{"10.0.0.1:7946"}
			}
			n, err := hearsay.Start(ctx, cfg)
			check(t, err)
			defer n.Close()
			c, err := catalog.Start(catalog.Config{Node: n, Logger: discard})
			check(t, err)
			defer c.Close()
			log, remember := recent.Keep(ctx, n)
			go remember()
			all = append(all, simulated{t, n, New(Config{
				Node: n, Agent: newFake(), Catalog: c, Recent: log, MessageMax: 100, Logger: discard, Metrics: http.NotFoundHandler(),
			}), network})
		}
		time.Sleep(5 * time.Second)
		test(t, all)
	})
}

// ask makes a request, "METHOD PATH BODY", that must have the wanted status.
func (s simulated) ask(status int, request string) *httptest.ResponseRecorder {
	s.t.Helper()
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	r, w := httptest.NewRequestWithContext(s.t.Context(), method, "http://localhost"+path, strings.NewReader(body)), httptest.NewRecorder()
	r.RemoteAddr = "127.0.0.1:1"
	if strings.HasPrefix(path, api.Prefix) && body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	if s.server.ServeHTTP(w, r); w.Code != status {
		s.t.Errorf("%.200s: %d %s, want %d", request, w.Code, w.Body, status)
	}
	return w
}

func (s simulated) shows(path, text string) bool {
	s.t.Helper()
	return strings.Contains(s.ask(200, "GET "+path).Body.String(), text)
}

func TestAnEventReachesAllNodesOfAServiceOnce(t *testing.T) {
	inCluster(t, 19, func(t *testing.T, all []simulated) {
		for _, a := range all[1:] {
			a.ask(200, `PUT /v1/agent/service/register {"Name": "web"}`)
		}
		time.Sleep(2 * time.Second)
		all[0].ask(200, "PUT /v1/event/fire/deploy?service=web v2")
		time.Sleep(2 * time.Second)
		for i, a := range all {
			if got := strings.Count(a.ask(200, "GET /v1/event/list").Body.String(), "deploy"); got != min(i, 1) {
				t.Errorf("n%d has the event %d times", i, got)
			}
		}
	})
}

func TestAPrunedMemberIsInNoList(t *testing.T) {
	inCluster(t, 5, func(t *testing.T, all []simulated) {
		if w := all[0].ask(200, "PUT /v1/agent/force-leave/n2?prune"); w.Header().Get(api.ProblemHeader) == "" || !all[0].shows("/v1/agent/members", `"n2"`) {
			t.Error("a live member was pruned, or stays without a word")
		}
		check(t, all[4].node.Close())
		all[0].ask(200, "PUT /v1/agent/force-leave/N4") // before anybody has noticed
		time.Sleep(2 * time.Second)
		if !all[1].shows("/v1/agent/members?filter=Status==3", `"n4"`) {
			t.Error("n4 is not listed as left")
		}
		all[1].ask(200, "PUT /v1/agent/force-leave/n4?prune")
		time.Sleep(2 * time.Second)
		for _, path := range []string{"/v1/agent/members", "/v1/hearsay/members", "/v1/catalog/nodes", "/v1/kv/?keys"} {
			if all[2].shows(path, "n4") || all[2].shows(path, "pruned") {
				t.Errorf("%s shows the pruned member", path)
			}
		}
	})
}

func TestAForcedLeaveRetiresAllDeadMembersOfAName(t *testing.T) {
	inCluster(t, 5, func(t *testing.T, all []simulated) {
		check(t, all[4].node.Close())
		transport, err := all[0].network.Listen(netip.MustParseAddrPort("10.0.0.9:7946"))
		check(t, err)
		next, err := hearsay.Start(t.Context(), hearsay.Config{
			Name: "n4", Ring: seal.DevRing("test"), Logger: discard, Transport: transport, Seeds: []string{"10.0.0.1:7946"},
		})
		check(t, err)
		time.Sleep(30 * time.Second)
		check(t, next.Close())
		if all[0].ask(200, "PUT /v1/agent/force-leave/n4"); all[0].node.Stats().Left != 2 {
			t.Errorf("the members are %+v", all[0].node.Members())
		}
	})
}

// remembering is a keyring that also waits for the member "earlier", and notes whom it has retired.
type remembering struct {
	oneKey
	node    *hearsay.Node
	retired []string
}

func (k *remembering) RetireMember(ctx context.Context, nameOrID string) (err error) {
	if nameOrID != "earlier" {
		err = k.node.Retire(ctx, nameOrID)
	}
	if err == nil {
		k.retired = append(k.retired, nameOrID)
	}
	return err
}

func TestAForcedLeaveRetiresThroughTheKeyring(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, all []simulated) {
		a, keys := all[0], &remembering{node: all[0].node}
		a.server = New(Config{Node: a.node, Agent: newFake(), Keys: keys, Logger: discard, Metrics: http.NotFoundHandler()})
		dead := all[2].node.Self().ID.String()
		check(t, all[2].node.Close())
		time.Sleep(30 * time.Second)
		if w := a.ask(200, "PUT /v1/agent/force-leave/earlier?prune"); w.Header().Get(api.ProblemHeader) != "" {
			t.Errorf("the headers are %v", w.Header())
		}
		a.ask(200, "PUT /v1/agent/force-leave/n2")
		a.ask(500, "PUT /v1/agent/force-leave/nobody")
		if want := []string{"earlier", dead}; !slices.Equal(keys.retired, want) {
			t.Errorf("the keyring has retired %q, want %q", keys.retired, want)
		}
	})
}

func TestTheOnlyOtherMemberCanBePruned(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, all []simulated) {
		check(t, all[1].node.Close())
		time.Sleep(20 * time.Second)
		if !all[0].shows("/v1/agent/members?filter=Status==4", `"n1"`) {
			t.Error("n1 is not listed as failed")
		}
		if all[0].ask(200, "PUT /v1/agent/force-leave/n1?prune"); all[0].shows("/v1/agent/members", `"n1"`) {
			t.Error("n1 is still listed")
		}
		time.Sleep(time.Minute) // it is declared dead
		all[0].ask(200, "PUT /v1/agent/force-leave/n1?prune")
		time.Sleep(2 * time.Second)
		if all[0].shows("/v1/agent/members", `"n1"`) || all[0].shows("/v1/catalog/nodes", `"n1"`) {
			t.Error("n1 is listed after the second request")
		}
	})
}

func TestTheOnlyOtherMemberLeavesOnceItIsListedAsFailed(t *testing.T) {
	for _, query := range []string{"", "?prune"} {
		inCluster(t, 2, func(t *testing.T, all []simulated) {
			a := all[0]
			check(t, all[1].node.Close())
			time.Sleep(10 * time.Second)
			if !a.shows("/v1/agent/members?filter=Status==4", `"n1"`) || !a.shows("/v1/hearsay/retire", `"n1"`) {
				t.Error("n1 is not listed as failed, or not as retirable")
			}
			a.ask(200, "PUT /v1/agent/force-leave/n1"+query)
			for range 2 {
				if a.node.Stats().Left != 1 || a.shows("/v1/agent/members", `"n1"`) != (query == "") {
					t.Errorf("after force-leave%s the members are %+v", query, a.node.Members())
				}
				time.Sleep(time.Minute)
			}
		})
	}
}

func TestTheListOfRetirableMembersWarnsOfSilentOnesThatItLacks(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, all []simulated) {
		warning := func() string { return all[0].ask(200, "GET /v1/hearsay/retire").Header().Get(api.ProblemHeader) }
		check(t, all[1].node.Close())
		check(t, all[2].node.Close())
		time.Sleep(15 * time.Second)
		if warning() == "" {
			t.Errorf("no warning, although the members are %+v", all[0].node.Members())
		}
		time.Sleep(2 * time.Minute)
		if text := warning(); text != "" {
			t.Errorf("after the verdicts: %s", text)
		}
	})
}

// listing is a node that finds one member under every name.
type listing struct {
	Node
	member hearsay.Member
}

func (l listing) Lookup(string) (hearsay.Member, bool) { return l.member, true }

func TestDeregistrationAndForceLeaveAgreeOnWhoseSessionsEnd(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, all []simulated) {
		a := all[0]
		a.server.etcd = locks.New(locks.Config{URLs: []string{"unusable://etcd"}}) // each attempt to end sessions brings a warning
		triesToEnd := func(request string) bool {
			return strings.Contains(strings.Join(a.ask(200, request).Header().Values(api.ProblemHeader), " "), "may still have sessions")
		}
		for _, unreachable := range []bool{false, true} {
			a.server.node = listing{a.node, hearsay.Member{Name: "n1", State: member.Suspect, Unreachable: unreachable}}
			if got := triesToEnd(`PUT /v1/catalog/deregister {"Node": "n1"}`); got != unreachable {
				t.Errorf("a suspect that is unreachable (%v) loses its sessions: %v", unreachable, got)
			}
		}
		a.server.node = a.node
		if triesToEnd("PUT /v1/agent/force-leave/n1") {
			t.Error("a running member loses its sessions")
		}
		check(t, all[1].node.Close())
		time.Sleep(10 * time.Second)
		if !triesToEnd(`POST /v1/hearsay/retire {"member": "n1"}`) {
			t.Error("a retired member keeps its sessions")
		}
	})
}

func TestAnyAgentOverridesTags(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, all []simulated) {
		all[0].ask(200, `PUT /v1/agent/service/register {"Name": "redis", "Tags": ["replica"], "EnableTagOverride": true}`)
		all[0].ask(200, `PUT /v1/agent/service/register {"Name": "fixed"}`)
		time.Sleep(time.Second)
		for _, tag := range []string{"primary", "replica", "primary"} {
			all[1].ask(200, `PUT /v1/catalog/register {"Node": "N0", "Address": "10.0.0.1", "Service": {"Service": "redis", "Tags": ["`+tag+`"]}}`)
			if !all[1].shows("/v1/catalog/service/redis", tag) || !all[0].shows("/v1/agent/service/redis", tag) {
				t.Errorf("the tag %s was confirmed, but is not there", tag)
			}
		}
		all[1].ask(400, `PUT /v1/catalog/register {"Node": "n0", "Address": "10.0.0.1", "Service": {"Service": "fixed", "Tags": ["x"]}}`)
		all[0].server.cfg.Catalog.Close() // it hears no request
		all[1].ask(504, `PUT /v1/catalog/register {"Node": "n0", "Service": {"Service": "redis", "Tags": ["x"]}}`)
	})
}

func TestTheSameValueWakesNobodyButIsAWrite(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, all []simulated) {
		all[0].ask(200, "PUT /v1/kv/a/k?ttl=30s v")
		time.Sleep(time.Second)
		for _, path := range []string{"/v1/kv/a/k?", "/v1/kv/a/?recurse&", "/v1/kv/?keys&"} {
			index, begun := all[1].ask(200, "GET "+path).Header().Get("X-Consul-Index"), time.Now()
			time.AfterFunc(time.Second, func() { all[0].ask(200, "PUT /v1/kv/a/k?ttl=30s v") })
			if now := all[1].ask(200, "GET "+path+"wait=20s&index="+index).Header().Get("X-Consul-Index"); now != index || time.Since(begun) < 20*time.Second {
				t.Errorf("%s returned after %v with index %s, was %s", path, time.Since(begun), now, index)
			}
		}
		index := all[1].ask(200, "GET /v1/kv/a/k").Header().Get("X-Consul-Index") // a minute after the first write
		index = all[1].ask(404, "GET /v1/kv/a/k?index="+index).Header().Get("X-Consul-Index")
		time.AfterFunc(time.Second, func() { all[0].ask(200, "PUT /v1/kv/a/k v") })
		begun := time.Now()
		if all[1].ask(200, "GET /v1/kv/a/k?index="+index); time.Since(begun) > 2*time.Second {
			t.Errorf("the return of an expired value was noticed after %v", time.Since(begun))
		}
		time.Sleep(time.Second) // for the answer to the write
	})
}

func TestLargeRegularExpressionsAreRefused(t *testing.T) {
	inCluster(t, 1, func(_ *testing.T, all []simulated) {
		matches := func(e string) string { return "Service.ID matches `" + e + "`" }
		for filter, status := range map[string]int{
			matches(`^[a-z0-9-]{1,253}(\.\pL+)*$`):                                   200,
			matches(`(a?){1000}`):                                                    200,
			matches(strings.Repeat(`(a?){1000}`, 300)):                               400,
			matches(strings.Repeat(`\pL`, 1000)):                                     400,
			strings.Join(slices.Repeat([]string{matches(`(a?){1000}`)}, 50), " or "): 400,
		} {
			all[0].ask(status, "GET /v1/health/service/web?filter="+url.QueryEscape(filter))
		}
		all[0].ask(400, "PUT /v1/event/fire/e?service="+url.QueryEscape(strings.Repeat(`(a?){1000}`, 300)))
	})
}

func TestTheDocumentedSizeOfAServiceFits(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, all []simulated) {
		register := func(tags, size int) string {
			return `PUT /v1/agent/service/register {"Name": "s", "Tags": [` + strings.Join(slices.Repeat([]string{`"` + strings.Repeat("t", size) + `"`}, tags), ",") + `]}`
		}
		all[0].ask(507, register(256, 1024))
		all[0].ask(200, register(256, 230))
		all[0].ask(200, register(58, 1024))
		time.Sleep(2 * time.Second)
		if !all[1].shows("/v1/catalog/service/s", strings.Repeat("t", 1024)) {
			t.Error("another agent lacks the service")
		}
	})
}

func TestMembersAndNodesHaveEachNameOnce(t *testing.T) {
	inCluster(t, 4, func(t *testing.T, all []simulated) {
		watch := func(status int) {
			t.Helper()
			for range 300 {
				for path, field := range map[string]string{"agent/members": "Name", "catalog/nodes": "Node", "health/state/any": "Node"} {
					if body := all[0].ask(200, "GET /v1/"+path).Body.String(); strings.Count(body, `"`+field+`":"n3"`) > 1 {
						t.Fatalf("%s has n3 twice: %s", path, body)
					}
				}
				time.Sleep(100 * time.Millisecond)
			}
			if !all[0].shows(fmt.Sprint("/v1/agent/members?filter=Status==", status), `"n3"`) {
				t.Errorf("n3 lacks the status %d: %+v", status, all[0].node.Members())
			}
		}
		last := all[3].node
		for i := range 3 {
			check(t, last.Close())
			transport, err := all[0].network.Listen(netip.MustParseAddrPort(fmt.Sprintf("10.0.1.%d:7946", i+1)))
			check(t, err)
			last, err = hearsay.Start(t.Context(), hearsay.Config{
				Name: "n3", Ring: seal.DevRing("test"), Logger: discard, Transport: transport, Seeds: []string{"10.0.0.1:7946"},
			})
			check(t, err)
			defer last.Close()
			watch(1)
		}
		check(t, last.Close())
		watch(4)
	})
}
