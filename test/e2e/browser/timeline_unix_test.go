//go:build unix

package browser

import (
	"fmt"
	"syscall"
	"testing"
)

// TestEventsAreThereAfterAnIncidentThatNobodyWatched opens the first page only after a restart of the agent.
func TestEventsAreThereAfterAnIncidentThatNobodyWatched(t *testing.T) {
	a := few(t, 1)[0]
	a.put(t, "/v1/kv/app/mode", "secret-value")
	a.put(t, "/v1/agent/service/register", `{"Name": "db", "Check": {"CheckID": "disk", "TTL": "1h", "Status": "passing"}}`)
	a.put(t, "/v1/agent/check/fail/disk?note=full", "")
	for i := range 350 { // more than the page shows at first
		a.put(t, fmt.Sprintf("/v1/kv/folder-%d/key", i), "")
	}
	a.Stop(syscall.SIGTERM)
	a.start(t)

	const failure, write = "On n1, the check disk of the service db is critical: full", "n1 set the key app/mode"
	const rows = `document.querySelectorAll(".story li").length`
	p := open(t, a)
	p.visit("events", "This agent has stopped", "Complete since ", "with earlier events since ")
	p.lacks(failure)
	p.click(".panel > button")
	p.shows(failure)
	p.shows(write)
	p.lacks("secret-value")
	p.accessible("events")

	p.enter("input[type=search]", "CRITICAL db")
	p.wait("only the failure is left", rows+" === 1")
	p.shows(failure)
	a.put(t, "/v1/agent/check/pass/disk", "")
	a.put(t, "/v1/agent/check/fail/disk?note=again", "")
	p.shows("critical: again")
	p.wait("the recovery is filtered out", rows+" === 2")

	for _, page := range []string{"member/n1", "instance/db/n1/db"} {
		p.visit(page, "again")
		p.wait("the check has a time", `/critical\s*since \d{4}-/.test(document.body.innerText)`)
	}
	p.blameless()
}
