package servicedir

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

const (
	web      = `service { name = "web" }`
	checkWeb = `check { id = "up", service_id = "web", ttl = "1h" }`
)

func TestMaintenanceOutlivesAMissingFile(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		drain, missing time.Duration
		back, dayAfter string
	}{
		{0, 6 * day, "web:0[_service_maintenance]", "web:0[_service_maintenance]"},
		{0, 7 * day, "web:0[]", "web:0[]"},
		{2 * day, day, "web:0[_service_maintenance]", ""},
		{time.Minute, time.Hour, "web:0[]", "web:0[]"},
	} {
		h := newHost(t)
		h.edit("web.hcl", web, true, "web:0[]")
		h.did(h.m.Maintain("web", true, "repair"))
		if c.drain > 0 {
			h.did(h.m.DrainService("web", c.drain))
		}
		h.edit("web.hcl", "", true, "")
		h.restart() // reads the changes
		h.restart() // reads a whole export
		if ids := services.SavedIDs(slices.Values(h.disk)); ids != nil {
			t.Errorf("%v count as saved registrations", ids)
		}
		h.pass(c.missing)
		h.edit("web.hcl", web, true, c.back)
		h.pass(day)
		h.want(c.dayAfter)
	}
}

func TestMaintenanceThatWasEndedDoesNotReturn(t *testing.T) {
	for _, end := range []func(*services.Machine) error{
		func(m *services.Machine) error { return m.Maintain("web", false, "") },
		func(m *services.Machine) error { return m.Deregister("web") },
	} {
		h := newHost(t)
		h.edit("web.hcl", web, true, "web:0[]")
		h.did(h.m.Maintain("web", true, ""))
		h.edit("web.hcl", "", true, "")
		h.edit("web.hcl", web, true, "web:0[_service_maintenance]")
		before := h.m.Revision()
		h.did(end(h.m))
		if h.m.Revision() == before {
			t.Error("the request would not wait for the disk")
		}
		h.edit("web.hcl", "", true, "")
		h.edit("web.hcl", web, true, "web:0[]")
	}
}

func TestEachRegistrationGetsTheChecksOfFiles(t *testing.T) {
	h := newHost(t)
	h.edit("up.hcl", checkWeb, false, "")
	for range 2 {
		h.register("web")
		h.want("web:0[up]")
		h.register("web", services.Definition{ID: "own", TTL: time.Hour})
		h.want("web:0[own up]")
		h.did(h.m.Deregister("web"))
	}
	h.restart()
	h.edit("db.hcl", `service { name = "db" }`, false, "db:0[]") // a deployment holds nothing back
	h.edit("up.hcl", "", true, "db:0[]")
	h.register("web")
	h.want("db:0[] web:0[]")
}

func TestANewRegistrationWithoutACheckIsHeldWhileAFileIsBroken(t *testing.T) {
	h := newHost(t)
	h.edit("up.hcl", "{", false, "")
	for _, id := range []string{"db", "web", "web"} {
		h.register(id)
	}
	h.did(h.m.RegisterCheck(services.Definition{Name: "own", ServiceID: "db", TTL: time.Hour}))
	h.restart()
	h.edit("up.hcl", "{", false, "db:0[own] web:0[_unread_file]")
	h.edit("up.hcl", "", true, "db:0[own] web:0[]")
	h.edit("up.hcl", "{", false, "db:0[own] web:0[]")
	h.register("api")
	h.want("api:0[_unread_file] db:0[own] web:0[]")
}

func TestACheckIsReplacedBesideOneThatWaitsForItsService(t *testing.T) {
	h := newHost(t)
	h.files["up.hcl"] = checkWeb
	for _, id := range []string{"old", "new"} {
		h.edit("db.hcl", `service { name = "db", check { id = "`+id+`", ttl = "1h" } }`, false, "db:0["+id+"]")
	}
}

func TestABrokenFileMovesNoCheck(t *testing.T) {
	h := newHost(t)
	h.files["web.hcl"] = web
	h.edit("up.hcl", checkWeb, true, "web:0[up]")
	h.edit("up.hcl", strings.ReplaceAll(checkWeb, "web", "db"), false, "web:0[up]")
	h.files["db.hcl"] = `service { name = "db" }`
	h.edit("up.hcl", "{", false, "db:0[_unread_file] web:0[up]")
}

func TestABrokenFileStillOverridesAnEarlierOne(t *testing.T) {
	h := newHost(t)
	h.files["a.hcl"] = web
	h.edit("b.hcl", `service { name = "web", port = 1 }`, true, "web:1[]")
	h.edit("b.hcl", "{", false, "web:1[]")
	h.edit("c.hcl", `service { name = "web", port = 2 }`, false, "web:2[]")
}

func TestAServiceThatDoesNotFitWithItsChecksIsRefusedWhole(t *testing.T) {
	var large strings.Builder
	for i := range 20 {
		fmt.Fprintf(&large, "\ncheck { id = \"c%d\", service_id = \"web\", ttl = \"1h\", notes = %q }", i, strings.Repeat("x", 4000))
	}
	h := newHost(t)
	h.edit("web.hcl", web+large.String(), false, "")
	h.edit("web.hcl", web+checkWeb, true, "web:0[up]")
	h.edit("web.hcl", web+large.String(), false, "web:0[up]")
}

func TestAMisspeltKeyKeepsItsServiceFromPassing(t *testing.T) {
	const held = "db:0[] web:0[_misspelt_key]"
	h := newHost(t)
	h.files["db.hcl"] = `service { name = "db" }`
	for _, key := range []string{"chek", "Cheks", "chcek", "hceck", "checkss", "chacks", "heck", "chécks", "check "} {
		h.edit("web.json", `{"service": {"name": "web", "`+key+`": {"ttl": "1h"}}}`, true, held)
		h.edit("web.json", `{"service": {"name": "web"}, "`+key+`": [{"service_id": "web"}, {"ServiceID": "web"}]}`, true, held)
	}
	h.edit("web.json", web+`chek { service_id = "absent" }`, false, "db:0[] web:0[_unread_file]")
	for _, harmless := range []string{`"cheks": []`, `"#check": {"ttl": "1h"}`, `"check": {"//": "later"}`, `"check": {}`} {
		h.edit("web.json", `{"service": {"name": "web", `+harmless+`}}`, true, "db:0[] web:0[]")
	}
	h.edit("web.json", `service { name = "web", check { tll = "1h" } }`, true, held)
	if k := h.m.OwnChecks()[0]; k.Status != services.Critical || !strings.Contains(k.Definition.Problem, `"tll" in web.json`) {
		t.Errorf("the check is %+v", k)
	}
	h.files["broken.hcl"] = "{"
	h.edit("web.json", web+checkWeb, false, "db:0[] web:0[up]")
}

func TestAnUnknownKeyStopsAServiceOnlyWhileItHasNoCheck(t *testing.T) {
	const held, odd = "web:0[_misspelt_key]", `service { name = "web", owner = "me" }`
	h := newHost(t)
	h.strict = true
	h.edit("web.hcl", `service { name = "web", owner = "me", check { id = "own", ttl = "1h" } }`, true, "web:0[own]")
	h.edit("web.hcl", odd+checkWeb, true, "web:0[up]")
	h.edit("web.hcl", odd, true, held)
	h.edit("node.hcl", `check { id = "disk", ttl = "1h" }`, true, "web:0[disk _misspelt_key]")
	h.edit("node.hcl", "", true, held)
	h.edit("up.hcl", checkWeb, true, "web:0[up]")
	h.edit("up.hcl", "{", false, "web:0[up]")
	h.edit("up.hcl", "", true, held)
	h.restart()
	h.want(held)
	h.did(h.m.Maintain("web", true, ""))
	h.edit("up.hcl", "", true, "web:0[_misspelt_key _service_maintenance]")
	h.did(h.m.Maintain("web", false, ""))
	h.did(h.m.RegisterCheck(services.Definition{Name: "own", ServiceID: "web", TTL: time.Hour}))
	h.want("web:0[own]")
	h.edit("up.hcl", "", true, "web:0[own]")
	h.did(h.m.DeregisterCheck("own"))
	h.edit("up.hcl", "", true, held)
	h.edit("web.hcl", web, true, "web:0[]")
}

func TestFilesThatLookLikeDefinitionsAreNotSkippedSilently(t *testing.T) {
	for name, warnings := range map[string]int{
		"WEB.JSON": 1, "web.Hcl": 1, "web.json.txt": 1, "web.jsn": 1, "web.jsonc": 1, "web.yaml": 1, ".web.json": 1,
		"web.json": 0, "web.json~": 0, "web.json.bak": 0, ".web.json.swp": 0, "._web.json": 0, "ca.pem": 0, "README.txt": 0,
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := Skipped(dir); len(got) != warnings {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestAServiceAboveALimitKeepsOnlyItsPredecessors(t *testing.T) {
	h := newHost(t)
	h.files["db.hcl"] = `service { name = "db" }`
	h.files["old.hcl"] = web
	h.edit("web.hcl", `service { name = "www" }`, true, "db:0[] web:0[] www:0[]")
	clear(h.files)
	h.edit("web.hcl", `service { name = "web", id = "web2", port = 80800 }`, false, "web:0[] www:0[]")
}

func TestAServiceIsRemovedBesideARunningOneAboveALimit(t *testing.T) {
	h := newHost(t)
	h.edit("web.hcl", web+`service { name = "web", id = "web2" }`, true, "web:0[] web2:0[]")
	h.edit("web.hcl", `service { name = "web", port = 80800 }`, false, "web:0[]")
}

func TestARegisteredServiceKeepsItsCheckIfItsNewFileIsAboveALimit(t *testing.T) {
	h := newHost(t)
	h.register("web")
	h.edit("web.hcl", checkWeb, true, "web:0[up]")
	h.edit("web.hcl", `service { name = "web", port = 80800 }`+checkWeb, false, "web:0[up]")
	h.edit("web.hcl", `service { name = "web", port = 80800, check { id = "up", ttl = "1h" } }`, false, "web:0[up]")
}

func TestStrictChecksHoldEachNewServiceDuringAMistakeExceptARequestWithACheck(t *testing.T) {
	own := services.Definition{ID: "own", TTL: time.Hour}
	for _, mistake := range []string{"{", strings.ReplaceAll(checkWeb, "web", "wbe")} {
		const held = "api:0[_unread_file mine] bare:0[_unread_file] db:0[] late:0[later] web:0[own]"
		h := newHost(t)
		h.strict = true
		h.register("db")
		h.edit("up.hcl", "", true, "db:0[]")
		h.files["api.hcl"] = checkedBy("api", "mine", probe)
		h.edit("up.hcl", mistake, false, "api:0[_unread_file mine] db:0[]")
		for range 2 {
			h.register("db")
			h.register("bare")
			h.register("web", own)
			h.register("late")
			h.did(h.m.RegisterCheck(services.Definition{Name: "later", ServiceID: "late", TTL: time.Hour}))
			h.want(held)
			h.restart()
			h.edit("up.hcl", mistake, false, held)
		}
		h.edit("up.hcl", checkWeb, true, "api:0[mine] bare:0[] db:0[] late:0[later] web:0[own up]")
	}
}

func TestStrictChecksSpareARequestWhoseCheckIsInAFile(t *testing.T) {
	h := newHost(t)
	h.strict = true
	h.files["broken.hcl"] = "{"
	h.edit("up.hcl", "", false, "")
	h.register("web")
	h.want("web:0[_unread_file]")
	h.edit("up.hcl", checkWeb, false, "web:0[up]")
	h.did(h.m.Deregister("web"))
	h.register("web")
	h.want("web:0[up]")
}

func TestACheckUnderAnyUnknownKeyCountsAsFailed(t *testing.T) {
	h := newHost(t)
	h.edit("web.hcl", web+`chek { name = "disk" }`, true, "web:0[_misspelt_key]")
	h.edit("web.hcl", `service { name = "web", health_check { `+probe+` } }`, true, "web:0[_misspelt_key]")
	h.edit("web.hcl", web+`node_meta { ttl = "1h" }`, true, "web:0[]")
	h.edit("web.hcl", web+`ports { http = 8500 }`, true, "web:0[]")
}

func TestMaintenanceCanBeEndedWhileItsFileIsMissing(t *testing.T) {
	for _, end := range []func(*services.Machine) error{
		func(m *services.Machine) error { return m.Maintain("web", false, "") },
		func(m *services.Machine) error { return m.Deregister("web") },
	} {
		h := newHost(t)
		h.edit("web.hcl", web, true, "web:0[]")
		h.did(h.m.Maintain("web", true, ""))
		h.edit("web.hcl", "", true, "")
		h.restart()
		if name, _ := h.m.ParkedName("web"); name != "web" {
			t.Errorf("a token needs the right to write %q", name)
		}
		h.did(end(h.m))
		h.restart()
		if end(h.m) == nil {
			t.Error("the service is still known")
		}
		h.edit("web.hcl", web, true, "web:0[]")
	}
}

func TestAServiceOfAnotherNameDoesNotEndAWaitingMaintenanceMode(t *testing.T) {
	h := newHost(t)
	h.edit("web.hcl", web, true, "web:0[]")
	h.did(h.m.Maintain("web", true, ""))
	h.edit("web.hcl", "", true, "")
	h.did(h.m.Register(services.Registration{Service: services.Service{ID: "web", Name: "other"}}, true))
	h.did(h.m.Maintain("web", false, ""))
	h.want("web:0[]")
	h.did(h.m.Deregister("web"))
	h.edit("web.hcl", web, true, "web:0[_service_maintenance]")
}
