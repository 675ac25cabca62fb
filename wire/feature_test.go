package wire

import "testing"

func TestEachVersionHasFeaturesOfOneRelease(t *testing.T) {
	var last Protocol
	for i, f := range features {
		if (f.protocol != last && f.protocol != last+1) || f.protocol.Release() != f.release {
			t.Errorf("%s has version %d of release %s, after version %d", f.name, f.protocol, f.release, last)
		}
		if !f.protocol.Supports(Feature(i)) || (f.protocol - 1).Supports(Feature(i)) {
			t.Errorf("%s does not come with version %d", f.name, f.protocol)
		}
		last = f.protocol
	}
	if last != ProtocolVersion || ProtocolVersion.Obsolete() {
		t.Errorf("the table ends with version %d, and this code speaks %d", last, ProtocolVersion)
	}
}
