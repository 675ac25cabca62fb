package flow

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestATransferEndsOnlyWithoutProgress(t *testing.T) {
	peer, now := effect.Peer{ID: member.NodeID{1}, Lane: effect.Stream}, member.Time(0)
	s := Sender{Out: new(effect.Out), Flows: func(member.NodeID) bool { return true }}
	r := Receiver{Out: new(effect.Out)}
	s.Answered(now, peer, 0, BatchFirst, 0)
	r.Receive(now, peer, &wire.Flow{Stage: wire.FlowComing, Batch: 1})
	for range 600 {
		now = now.Add(time.Second)
		s.OnProgress(now, peer.ID)
		r.OnProgress(now, peer.ID)
		s.Tick(now)
	}
	if !s.Active(peer.ID) || !r.Busy(now) {
		t.Fatalf("after ten minutes of progress, the sender is active: %t; the receiver is busy: %t", s.Active(peer.ID), r.Busy(now))
	}
	s.Tick(now.Add(giveUpAfter))
	if s.Active(peer.ID) || r.Busy(now.Add(silenceMax)) {
		t.Error("the transfer goes on without progress")
	}
}
