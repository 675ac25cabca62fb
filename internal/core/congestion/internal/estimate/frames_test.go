package estimate

import "testing"

func TestOnlyAResponseDuringASlowFrameShowsThatTheLinkHasRoom(t *testing.T) {
	f := NewFrames(period)
	f.OnUnqueued(at(0))
	f.OnProgress(at(100))
	check(t, "full after an earlier response", f.LinkFull(at(100)), true)
	check(t, "full after the frame", f.LinkFull(at(100).Add(ProgressLasts)), false)
	f.OnUnqueued(at(200))
	f.OnProgress(at(1100))
	check(t, "full after a later response", f.LinkFull(at(1100)), false)
}
