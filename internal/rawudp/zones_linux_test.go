//go:build !386 && !s390x

package rawudp

import "testing"

func TestTheZoneOfAVanishedInterfaceIsItsIndex(t *testing.T) {
	if got := new(zones).name(1 << 30); got != "1073741824" {
		t.Errorf("zone %q", got)
	}
}
