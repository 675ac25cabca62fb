package problem

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/frontend/fault"
)

func TestAnAgentHasEachProblemOfAnEmbeddedNode(t *testing.T) {
	for _, theirs := range fault.Kinds {
		if k := kindOf(api.ProblemCode(theirs.Code)); k == nil || k.Severity != theirs.Severity || k.patience != theirs.Patience || k.common {
			t.Errorf("an agent has %s as %+v", theirs.Code, k)
		}
	}
}
