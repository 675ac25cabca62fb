package processes

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/bench/node"
)

func TestTheMeasuredMessagesFollowThoseThatAgeTheStream(t *testing.T) {
	s := settings{age: time.Minute, hold: 2 * time.Second}
	aging, measured := s.stepsAt(35, 10)
	if want := (node.Step{First: 10, Messages: 2100, Rate: 35}); aging != want {
		t.Errorf("the stream is aged by %+v, want %+v", aging, want)
	}
	if want := (node.Step{First: 2110, Messages: 70, Rate: 35}); measured != want {
		t.Errorf("the measured step is %+v, want %+v", measured, want)
	}
}
