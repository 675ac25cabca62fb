//go:build unix

package browser

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

const eventRows = `document.querySelectorAll(".story li").length`

func TestEventsTellTheWholeHistoryOfAService(t *testing.T) {
	all := few(t, 3)
	first, host := all[0], all[2]
	first.put(t, "/v1/agent/service/register", `{"Name": "api-gateway"}`)
	first.put(t, "/v1/kv/api/rate", "1")
	host.put(t, "/v1/agent/service/register", `{"Name": "api", "Check": {"CheckID": "up", "TTL": "1h", "Status": "passing"}}`)
	p := open(t, first)
	p.visit("events", "n3 offers the service api", "api-gateway", "api/rate")
	p.enter("input[name=service]", "api")
	p.wait("only the service is left", eventRows+` === 1 && location.hash === "#/events?service=api"`)
	p.accessible("filtered events")

	host.put(t, "/v1/agent/check/warn/up?note=slow%0Adetails", "")
	p.shows("is warning: slow …")
	p.visit("service/api", "slow …")
	host.Kill()
	p.visit("events?service=api", "On n3, the service api is down: its node is dead")
	host.start(t)
	p.shows("On n3, the service api is back with its node")
	p.lacks("no longer offers")
	p.lacks("gateway")
	p.photograph("events-of-a-service.png")

	p.visit("events?node=n3", "n3 is dead", "n3 has joined")
	p.lacks("gateway")
	p.visit("events?key=api", "n1 set the key api/rate")
	p.wait("only the key is left", eventRows+" === 1")
	p.blameless()
}

func TestEventsKeepTheirViewAndWarnOfTheirDisk(t *testing.T) {
	a := few(t, 1)[0]
	for i := range 100 {
		a.put(t, fmt.Sprintf("/v1/kv/config/app/key%02d", i), "")
	}
	a.send(t, "DELETE", "/v1/kv/config/app/?recurse", "")
	p := open(t, a)
	p.visit("events?key=config/app/key99", "changes of keys below config/app/")
	p.visit("events?search=config/app/key99", "changes of keys below config/app/")

	for i := range 350 { // more than the page shows at first
		a.put(t, fmt.Sprintf("/v1/kv/folder-%d/key", i), "")
	}
	const oldest = "This agent has started"
	p.visit("events", "folder-349/key")
	p.lacks(oldest)
	p.click(".panel > button")
	p.shows(oldest)
	p.visit("services")
	p.back()
	p.shows(oldest)
	p.reload()
	p.shows(oldest)
	p.wait("there is nothing older", `document.querySelector(".panel > button").hidden`)

	// Root may write to any directory, so a file takes its place.
	dir := filepath.Join(a.args[slices.Index(a.args, "--data")+1], "timeline")
	const warning = "Warning: the latest entries of the timeline are not saved"
	p.lacks(warning)
	if err := os.Rename(dir, dir+".away"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	a.put(t, "/v1/kv/unsaved", "")
	p.shows(warning)
	p.accessible("events with a warning")
	p.photograph("events-with-a-warning.png")
	p.blameless()
}
