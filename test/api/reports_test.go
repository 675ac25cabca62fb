package api

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

// Three applications cannot use a member that answers every probe.
func TestReportsDegradeAMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes := v.cluster(6)
		seen := watch(t, nodes[0])
		gray := nodes[5].Self().ID
		degraded := func() bool {
			m, _ := nodes[0].LookupID(gray)
			return m.Degraded == "application"
		}
		for range 7 {
			for _, n := range nodes[:3] {
				for range 1000 { // an application may report as often as it likes
					n.Report(gray, Failing, strings.Repeat("put", 100))
				}
			}
			time.Sleep(time.Second)
		}
		if synctest.Wait(); !degraded() {
			t.Error("the reported member is not degraded")
		}
		if s := nodes[0].Stats(); s.Degraded != 1 || s.Reports[Failing] == 0 || s.Reports[Failing] > 70 {
			t.Errorf("%d degraded, %d reports looked at in seven seconds, want up to ten a second", s.Degraded, s.Reports[Failing])
		}
		time.Sleep(30 * time.Second)
		if synctest.Wait(); degraded() {
			t.Error("the member is still degraded half a minute after the last report")
		}
		var last []EventKind
		for _, kind := range kinds(seen(), gray) {
			if kind == Degraded || kind == Mended {
				last = append(last, kind)
			}
		}
		if len(last) != 2 || last[0] != Degraded {
			t.Errorf("events %v, want degraded, mended", last)
		}
	})
}
