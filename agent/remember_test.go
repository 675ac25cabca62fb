package agent

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/agent/state"
	"github.com/hearsay-gossip/hearsay/internal/loading"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestAnAgentExpectsThePeersThatWereLive(t *testing.T) {
	live, dead, left := state.Peer{Name: "live", State: member.Suspect}, state.Peer{Name: "dead", State: member.Dead}, state.Peer{Name: "left", State: member.Left}
	for _, tt := range []struct {
		kept state.State
		want []string
	}{
		{state.State{Peers: []state.Peer{live, dead, left}}, []string{"live"}},
		{state.State{Peers: []state.Peer{dead, left}}, []string{"dead"}},
		{state.State{Peers: []state.Peer{left}}, nil},
		{state.State{Peers: []state.Peer{live}, Left: true}, nil},
	} {
		if got := namesOf(tt.kept); !slices.Equal(got, tt.want) {
			t.Errorf("%+v: %v", tt.kept, got)
		}
	}
}

// The last release would publish a saved mark for ever, and nobody would load from it.
func TestTheMarkOfLoadingIsNotSaved(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.Seeds, cfg.DataDir = []string{"127.0.0.1:9"}, filepath.Join(t.TempDir(), "data")
	a := start(t, cfg)
	_, marked := a.node.Meta().Get(loading.Key)
	if saved := a.disk.collect(a.node).Facts; !marked || slices.ContainsFunc(saved, func(f state.Fact) bool { return f.Key == loading.Key }) {
		t.Errorf("marked: %v, saved: %v", marked, saved)
	}
}
