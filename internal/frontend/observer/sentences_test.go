package observer

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

func TestSentencesCountOneAndMany(t *testing.T) {
	for _, tt := range []struct {
		kind         effect.Kind
		count, total int
		want         string
	}{
		{effect.ProbeFailed, 0, 0, "did not answer this node, which asked no helper"},
		{effect.ProbeFailed, 1, 1, "did not answer this node; the only helper could not reach it either"},
		{effect.ProbeFailed, 0, 1, "did not answer this node, whose only helper was silent"},
		{effect.MemberDefended, 1, 0, "serves another member well: the fault is on the side of this node"},
		{effect.ProbeFailed, 2, 3, "did not answer this node; 2 of 3 helpers could not reach it either, and the others were silent"},
		{effect.MemberAccused, 1, 2, "was not reached by n2: accuser 1 of 2 needed"},
	} {
		if got := sentences[tt.kind](&step{Step: view.Step{ByName: "n2", Count: tt.count, Total: tt.total}}, false); got != tt.want {
			t.Errorf("%v: %q, want %q", tt.kind, got, tt.want)
		}
	}
}

func TestOnlyANewEpochIsCalledARestart(t *testing.T) {
	for former, want := range map[member.Epoch]string{
		460680016000: "has restarted",
		460680016454: "refuted a suspicion, or changed its name or address: incarnation 2",
	} {
		var h history
		h.add(0, &core.Event{Kind: effect.MemberUpdated, Claim: member.Claim{Epoch: 460680016454, Incarnation: 2}, Former: former})
		s := &step{Step: view.Step{Epoch: 460680016454, Incarnation: 2}, hasRestarted: h.notes[0].hasRestarted}
		if got := sentences[effect.MemberUpdated](s, false); got != want {
			t.Errorf("after epoch %d: %q, want %q", former, got, want)
		}
	}
}
