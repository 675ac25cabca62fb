package servicedir

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// webWith defines web with a check without ID for each TTL.
func webWith(hours ...int) string {
	text := `service { name = "web", checks = [`
	for _, n := range hours {
		text += fmt.Sprintf(`{ ttl = "%dh" },`, n)
	}
	return text + "] }"
}

func TestACheckWithoutIDSurvivesAMoveWithAMistake(t *testing.T) {
	for _, all := range [][]int{{1}, {1, 2}, {1, 2, 3}} {
		for i, moved := range all {
			for _, mistake := range []string{`"web"`, `"wbe" }`} {
				h := newHost(t)
				h.files["a.hcl"] = webWith(all...)
				h.did(h.load())
				check := fmt.Sprintf(`check { id = "k", ttl = "%dh", service_id = `, moved)
				h.files["a.hcl"] = webWith(slices.Delete(slices.Clone(all), i, i+1)...)
				for _, end := range []string{mistake, mistake, `"web" }`} {
					h.files["b.hcl"] = check + end
					err := h.load()
					checks := h.m.OwnChecks()
					for _, n := range all {
						if !slices.ContainsFunc(checks, func(k services.OwnCheck) bool { return k.Definition.TTL == time.Duration(n)*time.Hour }) {
							t.Fatalf("check %d is lost with %v", n, h.files)
						}
					}
					if end != mistake && (err != nil || len(checks) != len(all)) {
						t.Errorf("after the correction: %v, %v", h.catalog(), err)
					}
					h.restart()
				}
			}
		}
	}
}

func TestChecksWithoutIDsChangeBesideAnUnrelatedMistake(t *testing.T) {
	h := newHost(t)
	h.files["b.hcl"] = "{"
	h.edit("a.hcl", webWith(1), false, "web:0[service]")
	h.edit("a.hcl", webWith(2, 3), false, "web:0[service service]")
	h.files["b.hcl"] = `check { id = "k", ttl = "9h", service_id = "db" }`
	h.edit("a.hcl", webWith(2), false, "web:0[service]")
}
