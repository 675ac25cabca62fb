package processes

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/bench/node"
)

func TestAMessageCountsWithItsLastNode(t *testing.T) {
	got := judge(3, []node.Reply{{Latencies: []time.Duration{1, 5, 2}}, {Latencies: []time.Duration{4, 3, 6}}})
	if want := (outcome{accepted: 3, toAll: 5, p99: 6}); got != want {
		t.Errorf("outcome %+v, want %+v", got, want)
	}
}

func TestAMissedDeliveryCountsWithTheTimeout(t *testing.T) {
	got := judge(3, []node.Reply{{Latencies: []time.Duration{1, 0, 2}}, {Latencies: []time.Duration{4, 3, 0}}})
	if want := (outcome{accepted: 3, missed: 2, toAll: timeout, p99: timeout}); got != want {
		t.Errorf("outcome %+v, want %+v", got, want)
	}
}

func TestKeepingUp(t *testing.T) {
	for name, c := range map[string]struct {
		outcome
		want bool
	}{
		"in time":       {outcome{accepted: 200, sending: 2 * time.Second, p99: time.Second}, true},
		"a refusal":     {outcome{accepted: 199, sending: 2 * time.Second}, false},
		"a slow sender": {outcome{accepted: 200, sending: 3 * time.Second}, false},
		"late messages": {outcome{accepted: 200, sending: 2 * time.Second, p99: 2 * time.Second}, false},
	} {
		if got := c.keepsUp(node.Step{Messages: 200, Rate: 100}); got != c.want {
			t.Errorf("%s: keeps up: %t", name, got)
		}
	}
}
