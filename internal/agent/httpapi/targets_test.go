package httpapi

import (
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// firingAgent is an agent that is as far with loading, and as stale, as a test says.
type firingAgent struct {
	t        *testing.T
	node     slowNode
	server   *Server
	age      time.Duration // of the metadata
	factsAge time.Duration

	network *mem.Network
}

func withFiringAgent(t *testing.T, zone string, test func(t *testing.T, s *firingAgent)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		network := mem.NewNetwork(mem.Options{})
		transport, err := network.Listen(netip.MustParseAddrPort("10.0.0.1:7946"))
		check(t, err)
		n, err := hearsay.Start(t.Context(), hearsay.Config{Name: "a", Zone: zone, Ring: seal.DevRing("test"), Logger: discard, Transport: transport})
		check(t, err)
		defer n.Close()
		s := &firingAgent{t: t, node: slowNode{n, make(chan error)}, network: network}
		c, err := catalog.Start(catalog.Config{Node: s.node, Logger: discard})
		check(t, err)
		defer c.Close()
		s.server = New(Config{
			Node: n, Agent: seedsByCommand{newFake()}, Catalog: c, MessageMax: 100, Logger: discard, Metrics: http.NotFoundHandler(),
			Freshness: func() hearsay.Freshness {
				return hearsay.Freshness{Age: s.factsAge, Cause: hearsay.StaleMinority, MetaAge: s.age, MetaCause: hearsay.StaleMinority}
			},
		})
		test(t, s)
	})
}

func (s *firingAgent) load(state error) {
	s.node.states <- state
	synctest.Wait()
}

// outcome returns "refused", "warned" or "sent".
func (s *firingAgent) outcome(request string) string {
	s.t.Helper()
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	r, w := httptest.NewRequestWithContext(s.t.Context(), method, "http://localhost"+path, strings.NewReader(body)), httptest.NewRecorder()
	r.RemoteAddr = "127.0.0.1:1"
	r.Header.Set("Content-Type", "application/json")
	s.server.ServeHTTP(w, r)
	switch {
	case w.Code == http.StatusInternalServerError && strings.Contains(w.Body.String(), "not loaded"):
		return "refused"
	case w.Code != http.StatusOK:
		s.t.Errorf("%s: %d %s", request, w.Code, w.Body)
	case w.Header().Get(api.ProblemHeader) != "":
		return "warned"
	}
	return "sent"
}

func TestTargetsAreNotChosenFromAnIncompleteList(t *testing.T) {
	const fire, send, id = "PUT /v1/event/fire/deploy?", "PUT /v1/hearsay/messages/deploy?node=", "0123456789abcdef0123456789abcdef"
	byCatalog := []string{fire + "service=web", fire + "service=web&tag=v2&node=b"}
	byMembers := []string{
		fire + "node=" + url.QueryEscape(`^\w+-\d+$`), send + id,
		`POST /v1/hearsay/query {"topic":"t","timeout_seconds":1,"filter":{"names":["` + id + `"]}}`,
	}
	byReceivers := []string{fire, fire + "dc=dc1", fire + "node=^web-", fire + "node=^b$", send + "b"}
	withFiringAgent(t, "east", func(t *testing.T, s *firingAgent) {
		for _, c := range []struct {
			state            error
			age              time.Duration
			catalog, members string
		}{
			{door.Unloaded{Cause: door.ErrNoSeed}, 0, "refused", "refused"},
			{door.Unloaded{Cause: door.ErrNoSeed, Shows: door.ShowsEverything}, 0, "refused", "refused"},
			{door.Unloaded{Cause: door.ErrNoName, Shows: door.ShowsEverything}, 0, "refused", "refused"},
			{door.Unloaded{Cause: door.ErrEmptyList, Shows: door.ShowsEverything}, 0, "warned", "warned"},
			{door.Unloaded{Cause: door.ErrInPart, Shows: door.ShowsEverything}, 0, "refused", "sent"},
			{nil, time.Minute, "warned", "warned"},
			{nil, 0, "sent", "sent"},
		} {
			s.load(c.state)
			s.age = c.age
			expect := func(want string, requests []string) {
				for _, request := range requests {
					got := s.outcome(request)
					if strings.HasPrefix(request, "POST") && got == "warned" && want == "sent" && c.state != nil {
						continue // every query warns until the agent is loaded
					}
					if got != want {
						t.Errorf("%s, in the state %v at the age of %v: %s, want %s", request, c.state, c.age, got, want)
					}
				}
			}
			expect(c.catalog, byCatalog)
			expect(c.members, byMembers)
			if c.members == "refused" {
				expect("warned", []string{send + id[:8]})
			}
			expect("sent", byReceivers)
		}
	})
}

func TestAnEventWaitsForAnAgentThatIsAlmostLoaded(t *testing.T) {
	withFiringAgent(t, "", func(t *testing.T, s *firingAgent) {
		s.load(door.Unloaded{Cause: door.ErrLoading})
		if got := s.outcome("PUT /v1/event/fire/deploy?dc=dc1"); got != "sent" { // some clients always name their datacenter
			t.Errorf("an event for the default datacenter is %s", got)
		}
		time.AfterFunc(catalogueWait/2, func() { s.node.states <- nil })
		if got := s.outcome("PUT /v1/event/fire/deploy?service=web"); got != "sent" {
			t.Errorf("the event is %s", got)
		}
	})
}

func TestAnEventThatMayNotReachItsReceiversGetsAWarning(t *testing.T) {
	withFiringAgent(t, "", func(t *testing.T, s *firingAgent) {
		s.load(nil)
		s.factsAge = time.Minute
		for _, filter := range []string{"", "node=^web-", "node=^b$"} {
			if got := s.outcome("PUT /v1/event/fire/deploy?" + filter); got != "warned" {
				t.Errorf("an event with the filter %q is %s", filter, got)
			}
		}
	})
}

// newSeeds is an agent that has not tried all of its seeds yet.
type newSeeds struct{ Agent }

func (newSeeds) HasNewSeeds() bool { return true }

func TestAnEmptyListIsEnoughOnlyForAnAgentThatMayBeTheFirst(t *testing.T) {
	withFiringAgent(t, "", func(t *testing.T, s *firingAgent) {
		s.load(door.Unloaded{Cause: door.ErrEmptyList, Shows: door.ShowsEverything})
		cfg := s.server.cfg
		for _, agent := range []Agent{newSeeds{newFake()}, struct{ Agent }{newFake()}} {
			cfg.Agent = agent
			s.server = New(cfg)
			if got := s.outcome("PUT /v1/event/fire/deploy?service=web"); got != "refused" {
				t.Errorf("%T: the event is %s", agent, got)
			}
		}
	})
}

func TestADatacenterIsNoZoneInAFederation(t *testing.T) {
	withFiringAgent(t, "east", func(t *testing.T, s *firingAgent) {
		cfg := s.server.cfg
		cfg.Federation = federation.Start(federation.Config{Datacenter: "europe", Node: s.node.Node, Logger: discard})
		defer cfg.Federation.Close()
		s.server = New(cfg)
		s.load(door.Unloaded{Cause: door.ErrNoSeed})
		if got := s.outcome("PUT /v1/event/fire/deploy?dc=europe"); got != "sent" {
			t.Errorf("an event for the agent's own datacenter is %s", got)
		}
	})
}
