package locks

import "testing"

func TestOldVersionsAreRecognized(t *testing.T) {
	for version, want := range map[string]bool{
		"3.3.27": true, "3.4.30": true, "3.4.31": false, "3.5.0-rc.1": true, "3.5.12": true, "3.5.13": false, "3.6.0": false, "4.0.0": false, "": false,
	} {
		if got := isOld(version); got != want {
			t.Errorf("%q: got %v, want %v", version, got, want)
		}
	}
}
