package scenario

import (
	"strings"
	"testing"
)

func TestLatePathsDelayMessagesWhileTheyLast(t *testing.T) {
	for lines, late := range map[string]bool{
		"reroute 80ms":               true,
		"reroute 80ms 2 | 1":         true,
		"reroute 80ms 2 -> 1":        false,
		"reroute 80ms for 1s":        false,
		"queue 160ms 1 -> rest":      true,
		"queue 160ms\nthen heal":     false,
		"queue 160ms\nthen queue 0s": false,

		"queue 160ms\nthen spikes 1ms for 1s\nthen bursts 0s": true,
	} {
		text := "nodes 2\nat 1s " + lines + "\nat 9s broadcast 64B from 1\nthen expect reached 100% within "
		play(t, text+"1s")
		if _, err := Run(t.Context(), options(t, text+"50ms")); (err != nil) != late {
			t.Errorf("%q: late is %v, but a run that allows 50 ms ends with %v", lines, late, err)
		}
	}
}

func TestLatePathsAreBounded(t *testing.T) {
	if _, err := Parse("test", "at 1s bursts 2m"); err == nil || !strings.Contains(err.Error(), "1:14: bursts wants a duration of at most 1m") {
		t.Errorf("got %v", err)
	}
}
