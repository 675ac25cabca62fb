package agent

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/base/atomicfile"
	"github.com/hearsay-gossip/hearsay/member"
)

// historyFile, in the data directory, has the problems that have ended, so that a restart does not hide
// them. Nothing depends on it, so errors are ignored.
const historyFile = "problems.json"

// history has the problems of the cluster that have ended lately. It is safe for concurrent use.
type history struct {
	saving sync.Mutex // keeps the saves in their order

	mu      sync.Mutex
	kept    problem.History
	unsaved bool
}

func (h *history) load(dir string) {
	text, _ := os.ReadFile(filepath.Join(dir, historyFile))
	var ended []api.EndedProblem
	if json.Unmarshal(text, &ended) == nil {
		h.kept.Ended = ended
	}
}

// save writes the file if a problem has ended since the last save that worked.
func (h *history) save(dir string) {
	h.saving.Lock()
	defer h.saving.Unlock()
	h.mu.Lock()
	ended, unsaved := slices.Clone(h.kept.Ended), h.unsaved
	h.unsaved = false
	h.mu.Unlock()
	if !unsaved {
		return
	}
	text, err := json.Marshal(ended)
	if err != nil || atomicfile.WriteText(filepath.Join(dir, historyFile), text) != nil {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.unsaved = true
	}
}

func (h *history) step(listed []api.AgentProblem, isSilent func(nodeID string) bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.kept.Step(time.Now(), listed, isSilent) {
		h.unsaved = true
	}
}

// endedProblems returns the problems of the last day that are over, also those that have ended just now.
func (a *Agent) endedProblems() []api.EndedProblem {
	h := &a.disk.history
	h.step(a.listProblems(true), a.isSilent)
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.kept.Ended)
}

// isSilent reports whether a member is down, and may come back.
func (a *Agent) isSilent(nodeID string) bool {
	var id member.NodeID
	if id.UnmarshalText([]byte(nodeID)) != nil {
		return false
	}
	m, known := a.node.LookupID(id)
	return known && !m.Self && !m.Live() && m.Standing != member.Replaced
}
