package httpapi

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// newsAt opens a stream of services and returns a function that reads its next event as text.
func newsAt(t *testing.T, addr, path string) (next func() string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+api.Prefix+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = resp.Body.Close() })
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s", path, resp.Status)
	}
	lines := bufio.NewScanner(resp.Body)
	return func() string {
		t.Helper()
		for lines.Scan() {
			data, found := strings.CutPrefix(lines.Text(), "data: ")
			if !found {
				continue
			}
			var news api.ServiceNews
			if err := json.Unmarshal([]byte(data), &news); err != nil {
				t.Fatal(err)
			}
			text := strings.TrimSpace(news.Kind + " " + news.Service)
			for _, i := range news.Instances {
				text += fmt.Sprintf(" %s:%s", i.Service.ID, i.Checks[len(i.Checks)-1].Status)
			}
			return text
		}
		t.Fatalf("%s ends: %v", path, lines.Err())
		return ""
	}
}

func TestAStreamOfAllServicesBeginsWithWhatThereIs(t *testing.T) {
	c, addr := offering(t)
	next := newsAt(t, addr, "services/watch")
	want := func(all ...string) {
		t.Helper()
		for _, want := range all {
			if got := next(); got != want {
				t.Fatalf("got %q, want %q", got, want)
			}
		}
	}
	want("resync", "service db db:critical", "service web web 2:warning web/1:passing", "current")
	if err := c.Report("service:web/1", catalog.Critical, ""); err != nil {
		t.Fatal(err)
	}
	want("service web web 2:warning web/1:critical")
	if err := c.Deregister("db"); err != nil {
		t.Fatal(err)
	}
	want("service db")
	if err := c.Register(catalog.Registration{Service: catalog.Service{Name: "new"}, Checks: []catalog.Definition{{TTL: 1e12}}}, false); err != nil {
		t.Fatal(err)
	}
	want("service new new:critical")
}

func TestAStreamOfAServiceTellsOfItAlone(t *testing.T) {
	c, addr := offering(t)
	next := newsAt(t, addr, "services/web/watch?passing")
	if got := next(); got != "service web web/1:passing" {
		t.Fatal(got)
	}
	if err := c.Deregister("db"); err != nil {
		t.Fatal(err)
	}
	if err := c.Report("service:web 2", catalog.Passing, ""); err != nil {
		t.Fatal(err)
	}
	if got := next(); got != "service web web 2:passing web/1:passing" {
		t.Error(got)
	}
}

func TestAnAgentGivesThePresentReasonForItsOwnInstances(t *testing.T) {
	a := ruledAgent(t, "n1", tokens.Off, nil)
	a.must("PUT", "/v1/agent/service/register", `{"Name": "web", "Check": {"CheckID": "c", "TTL": "1h"}}`)
	for _, output := range []string{"no database", "no space"} {
		a.must("PUT", "/v1/agent/check/update/c", `{"Status": "warning", "Output": "`+output+`"}`)
		a.check([]step{{master, "GET", "/v1/hearsay/services/web/instances", "", 200, output}})
	}
}
