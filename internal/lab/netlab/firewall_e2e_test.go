//go:build e2e && linux

package netlab

import (
	"slices"
	"strings"
	"testing"
)

func TestFirewallDropsBySizeUntilItIsReplaced(t *testing.T) {
	kinds(t, 2, func(t *testing.T, lab *Lab) {
		b := serve(t, lab.Host(1), lab.Host(1).Addr())
		ab, large := dial(t, lab.Host(0), b), strings.Repeat("x", 500)

		must(t, lab.SetFirewall(Firewall{Input: []string{"meta length > 400 drop"}}))
		ab.send(t, large, "small")
		if through := b.until(t, "small"); len(through) != 0 {
			t.Errorf("%q passed the firewall", through)
		}
		must(t, lab.SetFirewall(Firewall{}))
		ab.send(t, large, "open")
		if through := b.until(t, "open"); !slices.Equal(through, []string{large}) {
			t.Errorf("without a firewall, %q passed", through)
		}
	})
}
