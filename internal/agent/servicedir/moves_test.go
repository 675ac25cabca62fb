package servicedir

import (
	"fmt"
	"slices"
	"strings"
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
	h.edit("a.hcl", webWith(2, 3), false, "web:0[service service service]") // the first may be in b.hcl
	h.files["b.hcl"] = `check { id = "k", ttl = "9h", service_id = "db" }`
	h.edit("a.hcl", webWith(2), false, "web:0[service]")
}

func TestOnlyRemovalsOfChecksWithoutIDsWaitForABrokenFile(t *testing.T) {
	for name, c := range map[string]struct{ before, after, meanwhile []int }{
		"the only one leaves and two come": {[]int{1}, []int{2, 3}, []int{1, 2, 3}},
		"the only one is renumbered":       {[]int{1}, []int{2, 1}, []int{1, 2}},
		"two leave and one comes":          {[]int{1, 2, 3}, []int{1, 4}, []int{1, 2, 3, 4}},
		"all leave and two come":           {[]int{1, 2, 3}, []int{4, 5}, []int{1, 2, 3, 4, 5}},
		"the first leaves":                 {[]int{1, 2, 3}, []int{2, 3}, []int{1, 2, 3}},
	} {
		for kind, fields := range map[string]string{"TTL": "ttl", "HTTP": `http = "http://127.0.0.1:1", interval`} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				h := newHost(t)
				load := func(hours, want []int) {
					t.Helper()
					h.files["a.hcl"] = strings.ReplaceAll(webWith(hours...), "ttl", fields)
					err := h.load()
					var got []int
					for _, k := range h.m.OwnChecks() {
						got = append(got, int(max(k.Definition.TTL, k.Definition.Interval)/time.Hour))
					}
					slices.Sort(got)
					if !slices.Equal(got, want) {
						t.Fatalf("the checks are %v, want %v; error: %v", got, want, err)
					}
				}
				load(c.before, c.before)
				h.files["b.hcl"] = "{"
				load(c.after, c.meanwhile)
				load(c.after, c.meanwhile)
				h.restart()
				load(c.after, c.meanwhile)
				delete(h.files, "b.hcl")
				load(c.after, slices.Sorted(slices.Values(c.after)))
			})
		}
	}
}
