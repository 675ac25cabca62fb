package backpressure

import "testing"

func TestAValveRefusesWhatTheDriverHasRefused(t *testing.T) {
	var v Valve
	refuses := func(want bool, sizes ...int) {
		t.Helper()
		for _, size := range sizes {
			if v.Admits(size) == want {
				t.Errorf("%d bytes are refused: %v, want %v", size, !want, want)
			}
		}
	}
	refuses(false, 0, 100)
	v.Shut(100)
	refuses(true, 100, 101)
	refuses(false, 0, 99) // the driver decides about smaller sizes
	v.Shut(50)
	v.Shut(80)
	refuses(true, 50)
	refuses(false, 49)
	v.Shut(0)
	refuses(true, 0)
	v.Open()
	refuses(false, 0, 100)
}
