package swim

import (
	"strings"
	"testing"
	"time"
)

func TestPresetsAreValid(t *testing.T) {
	for name, timing := range map[string]Timing{"LAN": LAN(), "WAN": WAN(), "Local": Local()} {
		if err := timing.Validate(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTimingReturnsAllProblemsInOrder(t *testing.T) {
	bad := Timing{ProbeTimeout: time.Second, Helpers: 17, Witnesses: -1, SuspicionMax: -1, HealthMax: 99}
	const want = `timing: probe period must be positive
timing: suspicion must be positive
timing: flap window must be positive
timing: flap hold must be positive
timing: heal period must be positive
timing: dead retention must be positive
timing: left retention must be positive
timing: probe timeout 1s exceeds a quarter of the probe period 0s
timing: suspicion max -1ns is below suspicion 0s
timing: helpers must be within 0 and 16
timing: witnesses must be within 0 and 16
timing: health max must be within 0 and 16
timing: gossip interval must be positive
timing: fanout must be within 1 and 16
timing: sync interval must be positive`
	for range 20 { // repeated to detect an order that depends on map iteration
		if err := bad.Validate(); err == nil || err.Error() != want {
			t.Fatalf("Validate() =\n%v\nwant\n%s", err, want)
		}
	}
	good := LAN()
	good.ProbeTimeout = good.ProbePeriod/4 + 1
	if err := good.Validate(); err == nil || strings.Count(err.Error(), "\n") != 0 {
		t.Errorf("one problem: %v", err)
	}
}
