package observer

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/view"
)

func TestSentencesCountOneAndMany(t *testing.T) {
	for _, tt := range []struct {
		kind         effect.Kind
		count, total int
		want         string
	}{
		{effect.ProbeFailed, 0, 0, "did not answer this node, which asked no helper"},
		{effect.ProbeFailed, 1, 1, "did not answer this node; 1 of 1 helpers could not reach it either"},
		{effect.ProbeFailed, 2, 3, "did not answer this node; 2 of 3 helpers could not reach it either, and the others were silent"},
		{effect.MemberAccused, 1, 2, "was not reached by n2: accuser 1 of 2 needed"},
	} {
		if got := sentences[tt.kind](&step{Step: view.Step{ByName: "n2", Count: tt.count, Total: tt.total}}, false); got != tt.want {
			t.Errorf("%v: %q, want %q", tt.kind, got, tt.want)
		}
	}
}
