//go:build e2e && linux

package e2e

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

func TestAMemberOfAnEarlierReleaseIsSentNoRequest(t *testing.T) {
	plans := keyed(t, 2)
	plans[0].program = buildRelease(t, "f816ead")
	agents := cluster(t, plans)
	ring, err := seal.LoadRing(plans[0].ring)
	must(t, err)
	node, err := hearsay.Start(t.Context(), hearsay.Config{
		Name: "caller", Bind: "127.0.0.1:0", Ring: ring, Seeds: []string{agents[0].gossip}, Logger: slog.New(slog.DiscardHandler),
	})
	must(t, err)
	defer node.Close()
	must(t, node.WaitReady(t.Context()))

	for i, want := range []error{hearsay.ErrOldMember, hearsay.ErrNoHandler} {
		m, _ := node.Lookup(plans[i].name)
		if _, err := node.Request(t.Context(), m.ID, "job", nil); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", m.Name, err, want)
		}
		if sent := node.Stats().Messages.DirectSent; sent != uint64(i) {
			t.Errorf("%d messages were sent after the request to %s", sent, m.Name)
		}
	}
}
