package browser

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"
)

// TestDashboardShowsProblems makes a data directory fail whose name would do harm as markup.
func TestDashboardShowsProblems(t *testing.T) {
	data := filepath.Join(t.TempDir(), hostile)
	a := &agent{name: "n1", args: []string{
		program(t), "agent", "--name", "n1", "--dev", "--dns", "off", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--data", data,
	}}
	a.start(t)
	p := open(t, a)
	p.shows("n1 sees 1 live member")
	const none = `document.querySelector("#notes li") === null`
	p.wait("there is no problem", none)

	if err := os.Rename(data, data+".away"); err != nil {
		t.Fatal(err)
	}
	a.expect(t, http.StatusInternalServerError, http.MethodPut, "/v1/hearsay/meta/k", `{"value": "v"}`)
	p.shows("disk-failing, critical, since ")
	p.wait("the time has the format of all pages", `/since \d{4}-\d\d-\d\d \d\d:\d\d:\d\d$/.test(document.querySelector("#note-disk-failing small").textContent)`)
	p.shows(hostile)
	p.shows("Free some space")
	p.shows("See this agent's problems at the top of the page.")
	p.accessible("problem")

	if err := os.Rename(data+".away", data); err != nil {
		t.Fatal(err)
	}
	a.put(t, "/v1/hearsay/meta/k", `{"value": "w"}`)
	p.wait("the problem has ended", none)
	p.blameless()
}
