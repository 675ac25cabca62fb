package servicedir

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

const probe = `tcp = "127.0.0.1:1", interval = "1h"`

func checkedBy(service, id, how string) string {
	return fmt.Sprintf(`service { name = %q, check { id = %q, %s } }`, service, id, how)
}

func TestTwoServicesKeepTheirChecksWithOneID(t *testing.T) {
	const both = "db:0[up@db] web:0[up]"
	h := newHost(t)
	h.edit("db.hcl", checkedBy("db", "up", probe), true, "db:0[up]")
	h.edit("web.hcl", checkedBy("web", "up", probe), true, both)
	for _, file := range []string{"db.hcl", "web.hcl"} {
		valid := h.files[file]
		h.edit(file, "{", false, both)
		h.restart()
		h.edit(file, "{", false, both)
		h.edit(file, valid, true, both)
	}
	h.edit("web.hcl", checkedBy("web", "own", probe), true, "db:0[up] web:0[own]")
}

func TestWhichCheckWithADuplicateIDIsKept(t *testing.T) {
	outer := func(service string) string {
		return `check { name = "up", service_id = "` + service + `", ` + probe + "}\n"
	}
	long := strings.Repeat("x", services.IDMax)
	for _, c := range []struct{ first, second, want string }{
		{outer("db") + `service { name = "db" }`, outer("web") + web, "db:0[up@db] web:0[up]"},
		{outer("web"), outer("web") + web, "web:0[up]"},
		{outer(""), outer("web") + web, "web:0[up@ up]"},
		{checkedBy("db", "up", `ttl = "1h"`), outer("web") + web, "db:0[up@db] web:0[up]"},
		{checkedBy("db", "up", `args = ["true"], interval = "1h"`), outer("web") + web, "db:0[up@db] web:0[up]"},
		{checkedBy("db", "up", probe), outer("web") + checkedBy("web", "up@db", probe), "db:0[_duplicate_id] web:0[up up@db]"},
		{checkedBy("db", long, probe), checkedBy("web", long, probe), "db:0[_duplicate_id] web:0[" + long + "]"},
	} {
		h := newHost(t)
		h.files["a.hcl"] = c.first
		h.edit("b.hcl", c.second, true, c.want)
	}
}

func TestAFileTakesNoCheckFromARegistration(t *testing.T) {
	h := newHost(t)
	h.register("db", services.Definition{ID: "up", TTL: time.Hour})
	h.edit("web.hcl", web+checkWeb, true, "db:0[up] web:0[up@web]")
}

// The agent plans with the same parsed files again.
func TestEachPlanWarnsOfADuplicateID(t *testing.T) {
	a, _ := Parse("a.hcl", []byte(checkedBy("db", "up", probe)))
	b, _ := Parse("b.hcl", []byte(checkedBy("web", "up", probe)))
	for range 2 {
		warnings := Plan([]File{a, b}, services.Declared{}, nil, false).Set.Replaced
		if len(warnings) != 1 || !strings.HasPrefix(warnings[0].Error(), "a.hcl: line 1") {
			t.Errorf("the warnings are %v", warnings)
		}
	}
}
