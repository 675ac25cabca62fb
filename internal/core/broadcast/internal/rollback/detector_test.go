package rollback

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestOnlyARecentRefusalOrAnUnusedNumberIsAProof(t *testing.T) {
	var d Detector
	d.OnAck(1, 3, wire.AckCounted, true)
	d.OnAck(1, 4, wire.AckDuplicate, true)
	d.OnAck(1, 4, wire.AckRefused, false)
	d.OnDigest(5, 5, 5)
	if d.Proven() {
		t.Fatal("a rollback was found without a proof")
	}
	refused, listed := d, d
	refused.OnAck(1, 2, wire.AckRefused, true)
	if !refused.Proven() || refused.InDoubt(5) != 4 {
		t.Fatalf("after a refusal: %+v", refused)
	}
	listed.OnDigest(5, 6, 5)
	if !listed.Proven() || listed.InDoubt(5) != 2 {
		t.Fatalf("after a digest: %+v", listed)
	}
}

func TestDuplicatesPromptOneRequestASecond(t *testing.T) {
	var d Detector
	d.OnAsked(0)
	for now, want := range map[time.Duration]bool{time.Second - 1: false, time.Second: true} {
		if got := d.OnAck(member.Time(now), 1, wire.AckDuplicate, true); got != want {
			t.Fatalf("after %v: ask is %t", now, got)
		}
	}
}
