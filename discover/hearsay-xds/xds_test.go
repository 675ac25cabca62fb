package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"github.com/envoyproxy/go-control-plane/pkg/resource/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
)

// catalogue is a fake agent that sends the events that a test gives it.
type catalogue struct {
	*httptest.Server
	lines chan string // events as JSON; "" ends the connection
}

func newCatalogue(t *testing.T) *catalogue {
	t.Helper()
	c := &catalogue{lines: make(chan string)}
	var asked atomic.Int64
	c.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if asked.Add(1)%2 == 1 { // the first request after each start comes too early
			http.Error(w, "the catalogue has not been read from another member yet", http.StatusInternalServerError)
			return
		}
		for {
			select {
			case line := <-c.lines:
				if line == "" {
					return
				}
				fmt.Fprintf(w, "event: x\ndata: %s\n\n: alive\n\n", line)
				_ = http.NewResponseController(w).Flush() // a reader that is gone ends the request
			case <-r.Context().Done():
				return
			}
		}
	}))
	t.Cleanup(c.Close)
	return c
}

func (c *catalogue) addr() string { return c.Listener.Addr().String() }

func (c *catalogue) tell(lines ...string) {
	for _, line := range lines {
		c.lines <- line
	}
}

const (
	resync  = `{"kind":"resync","instances":[]}`
	current = `{"kind":"current","instances":[]}`
)

// service returns an event for a service on one node. Each instance is given as "port status".
func service(name string, instances ...string) string {
	var all []string
	for _, i := range instances {
		port, status, _ := strings.Cut(i, " ")
		kind := "ttl"
		if status == "draining" {
			kind, status = "maintenance", "critical"
		}
		all = append(all, fmt.Sprintf(`{"Node": {"Address": "10.0.0.1", "Datacenter": "eu"}, "Service": {"Port": %s, "Weights": {"Passing": 3, "Warning": 2}}, "Checks": [{"Status": "passing"}, {"Type": %q, "Status": %q}]}`, port, kind, status))
	}
	return fmt.Sprintf(`{"kind": "service", "service": %q, "instances": [%s]}`, name, strings.Join(all, ", "))
}

const (
	at80 = "eu/10.0.0.1:80=HEALTHY*3"
	at81 = "eu/10.0.0.1:81=HEALTHY*3"
)

func TestProxiesFollowTheCatalogue(t *testing.T) {
	from := newCatalogue(t)
	conn := served(t, from.addr())
	from.tell(resync, service("web", "80 passing", "81 critical"), service("db", "90 warning"), current)
	var clusters, endpoints []*proxy
	for i := range 20 {
		clusters = append(clusters, whole(t, conn, i, resource.ClusterType), changes(t, conn, i, resource.ClusterType))
		endpoints = append(endpoints, whole(t, conn, i, resource.EndpointType), changes(t, conn, i, resource.EndpointType, "web", "db", "none"))
	}
	all := func(proxies []*proxy, want string) {
		t.Helper()
		for _, p := range proxies {
			p.await(want)
		}
	}
	all(clusters, "db; web")
	all(endpoints, "db eu/10.0.0.1:90=DEGRADED*2; none; web "+at80)
	from.tell(service("web", "80 passing", "81 passing"))
	all(endpoints, "db eu/10.0.0.1:90=DEGRADED*2; none; web "+at80+" "+at81)
	from.tell(service("web", "80 draining", "81 passing"))
	all(endpoints, "db eu/10.0.0.1:90=DEGRADED*2; none; web eu/10.0.0.1:80=DRAINING*1 "+at81)
	from.tell(service("web", "80 critical", "81 critical"))
	all(endpoints, "db eu/10.0.0.1:90=DEGRADED*2; none; web")
	from.tell(service("db")) // it vanishes
	all(clusters, "web")
	all(endpoints, "db; none; web")
	from.tell(service("db", "91 passing"))
	all(clusters, "db; web")
	all(endpoints, "db eu/10.0.0.1:91=HEALTHY*3; none; web")
}

// When an agent restarts, proxies get only what has changed. They keep their resources while the agent is down or
// has not synced yet, and do not get the same state again.
func TestAnAgentThatStartsAgainTakesNothingAway(t *testing.T) {
	if testing.Short() {
		t.Skip("a slow test")
	}
	from := newCatalogue(t)
	conn := served(t, from.addr())
	from.tell(resync, service("old", "79 passing"), service("web", "80 passing"), current)
	stream, err := discovery.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	request := &discovery.DiscoveryRequest{Node: node(1), TypeUrl: resource.EndpointType, ResourceNames: []string{"web"}}
	next := func() (version, text string) {
		t.Helper()
		if err := stream.Send(request); err != nil {
			t.Fatal(err)
		}
		answer, err := stream.Recv()
		if err != nil {
			t.Fatal(err)
		}
		request.VersionInfo, request.ResponseNonce = answer.GetVersionInfo(), answer.GetNonce()
		if len(answer.GetResources()) != 1 {
			t.Fatalf("%d resources", len(answer.GetResources()))
		}
		_, text = described(t, answer.GetResources()[0])
		return answer.GetVersionInfo(), text
	}
	first, text := next()
	if text != at80 {
		t.Fatalf("got %q", text)
	}
	run, number, _ := strings.Cut(first, "-")
	from.tell("", resync, service("web", "80 passing"), service("old", "79 passing"), current) // the same
	from.tell("", resync, "", resync, service("web", "80 passing"), current)                   // cut short; then old is gone
	from.tell(service("web", "81 passing"))
	second, text := next()
	if text != at81 {
		t.Fatalf("after two restarts that changed nothing: %q", text)
	}
	// There were two changes: old was removed, and web moved.
	if want := run + "-" + fmt.Sprint(atoi(t, number)+2); second != want {
		t.Errorf("version %s follows %s, want %s", second, first, want)
	}
}

func atoi(t *testing.T, text string) (n int) {
	t.Helper()
	if _, err := fmt.Sscan(text, &n); err != nil {
		t.Fatal(err)
	}
	return n
}

func TestEachRequestedResourceHasAnAnswer(t *testing.T) {
	from := newCatalogue(t)
	conn := served(t, from.addr())
	// "*" and "web/*" are wildcards to Envoy, so a service with such a name must not be sent under it.
	from.tell(resync, service("*", "1 passing"), service("web/*", "2 passing"), service("xdstp://a", "3 passing"), service("a b/ü", "80 passing"), current)
	whole(t, conn, 1, resource.ClusterType).await("a b/ü")
	changes(t, conn, 2, resource.EndpointType, "a b/ü", "none").await("a b/ü " + at80 + "; none")
	t.Run("another type", func(t *testing.T) {
		if err := whole(t, conn, 3, resource.ListenerType).next(); err == nil || !strings.Contains(err.Error(), "serves clusters and endpoints") {
			t.Errorf("listeners: %v", err)
		}
	})
}

func TestServicesThatAreNotThereAreForgotten(t *testing.T) {
	f := newFeed(nil, slog.New(slog.DiscardHandler))
	names := make([]string, 3*absentMax)
	for i := range names {
		names[i] = fmt.Sprint("service-", i)
	}
	f.asked(names)
	f.asked(names[:10])
	if n := f.endpoints.NumResources(); n != absentMax {
		t.Errorf("%d names without a service are kept, want %d", n, absentMax)
	}
}

func TestInstancesWithoutAnAddressAreLeftOut(t *testing.T) {
	at := func(address string, port, weight int, status string) (i api.ServiceEntry) {
		i.Node.Address, i.Service.Address, i.Service.Port = "10.0.0.1", address, port
		i.Service.Weights.Passing = weight
		i.Checks = append(i.Checks, api.HealthCheck{Type: "ttl", Status: status})
		return i
	}
	all, unreachable := endpointsOf("web", []api.ServiceEntry{
		at("", 80, 1, "passing"), at("10.0.0.1", 80, 1, "warning"), // the same address
		at("db.example.com", 80, 1, "passing"), at("", 0, 1, "passing"), at("", 70000, 1, "passing"), at("10.0.0.999", 80, 1, "passing"),
		at("2001:db8::1", 80, 1, "passing"), at("::ffff:10.0.0.2", 80, 1, "passing"), at("10.0.0.3", 80, 0, "passing"), at("10.0.0.4", 80, 1, "odd"),
	})
	var got []string
	for _, e := range all.GetEndpoints()[0].GetLbEndpoints() {
		got = append(got, e.GetEndpoint().GetAddress().GetSocketAddress().GetAddress())
	}
	if text := strings.Join(got, " "); text != "10.0.0.1 10.0.0.2 2001:db8::1" || unreachable != 4 {
		t.Errorf("got %s, and %d cannot be reached", text, unreachable)
	}
}

func TestAnAgentIsReadOverASocket(t *testing.T) {
	path := filepath.Join(t.TempDir(), "http.sock")
	socket, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, "data: %s\n\n", resync) }))
	server.Listener.Close()
	server.Listener = socket
	server.Start()
	defer server.Close()
	a, err := newAgent(&settings{HTTP: "unix://" + path})
	if err != nil {
		t.Fatal(err)
	}
	heard := ""
	if err := a.read(t.Context(), func(n *api.ServiceNews) { heard += n.Kind }); heard != "resync" {
		t.Errorf("heard %q, %v", heard, err)
	}
}

func TestAnAgentIsReadOverTLS(t *testing.T) {
	ca := certs.CA(t, "ca")
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, "data: %s\n\n", resync) }))
	server.TLS = &tls.Config{Certificates: ca.Issue(t, "agent").Pair(), ClientCAs: ca.Pool(), ClientAuth: tls.RequireAndVerifyClientCert}
	server.StartTLS()
	defer server.Close()
	own := ca.Issue(t, "xds")
	a, err := newAgent(&settings{HTTP: server.URL, CAFile: ca.CertFile, ClientCert: own.CertFile, ClientKey: own.KeyFile})
	if err != nil {
		t.Fatal(err)
	}
	heard := ""
	if err := a.read(t.Context(), func(n *api.ServiceNews) { heard += n.Kind }); heard != "resync" {
		t.Errorf("heard %q, %v", heard, err)
	}
}

func TestAReplacedTokenIsReadAgain(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	write := func(token string) {
		if err := os.WriteFile(file, []byte(token), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	ctx, done := context.WithTimeout(t.Context(), time.Minute)
	defer done()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if w.WriteHeader(http.StatusUnauthorized); r.Header.Get("Authorization") == "Bearer new" {
			done()
		}
	}))
	defer server.Close()
	write("old")
	a, err := newAgent(&settings{HTTP: server.URL, TokenFile: file})
	if err != nil {
		t.Fatal(err)
	}
	write("new")
	if a.follow(ctx, nil, slog.New(slog.DiscardHandler)); !errors.Is(ctx.Err(), context.Canceled) {
		t.Error("the new token was never sent")
	}
}

func TestARejectedResponseIsNotSentAgain(t *testing.T) {
	from := newCatalogue(t)
	conn := served(t, from.addr())
	from.tell(resync, service("web", "80 passing"), current)
	stream, err := discovery.NewAggregatedDiscoveryServiceClient(conn).StreamAggregatedResources(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	ask := func(requests ...*discovery.DiscoveryRequest) *discovery.DiscoveryResponse {
		for _, r := range requests {
			if err := stream.Send(r); err != nil {
				t.Fatal(err)
			}
		}
		answer, err := stream.Recv()
		if err != nil {
			t.Fatal(err)
		}
		return answer
	}
	first := ask(&discovery.DiscoveryRequest{Node: node(1), TypeUrl: resource.ClusterType})
	rejection := &discovery.DiscoveryRequest{
		TypeUrl: resource.ClusterType, ResponseNonce: first.GetNonce(), ErrorDetail: status.New(codes.Internal, "no").Proto(),
	}
	endpoints := &discovery.DiscoveryRequest{TypeUrl: resource.EndpointType, ResourceNames: []string{"web"}}
	if got := ask(rejection, endpoints); got.GetTypeUrl() != resource.EndpointType {
		t.Fatalf("after the rejection: %v", got)
	}
	from.tell(service("db", "90 passing"))
	if got := ask(); len(got.GetResources()) != 2 {
		t.Errorf("after a change: %v", got)
	}
}
