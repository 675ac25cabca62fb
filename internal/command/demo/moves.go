package demo

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/command/tabular"
)

// movesMax is how many moves are kept.
const movesMax = 5

// move is the difference between two states in which the map was at rest.
type move struct {
	id       int       // from 1
	at       time.Time // when the second state was seen
	shards   int       // by which the shares of the new owners have grown
	from, to []string
	copies   string // what the second state says about them
}

func (m *move) String() string { return m.route() + " " + m.copies }

func (m *move) route() string {
	return fmt.Sprintf("%s moved from %s to %s.", tabular.Plural(m.shards, "shard"), strings.Join(m.from, ", "), strings.Join(m.to, ", "))
}

// copiesIn says how many copies the shards of a map at rest have.
func copiesIn(status *api.MapStatus) string {
	text, which := "", "Every shard has"
	if status.Unavailable > 0 {
		text, which = fmt.Sprintf("No reachable node has a copy of %s. ", tabular.Plural(status.Unavailable, "shard")), "The others have"
	}
	switch {
	case status.Unavailable == status.Shards:
		return strings.TrimSpace(text)
	case status.FewestCopies < status.Copies:
		return text + fmt.Sprintf("Some shards have only %d of their %d copies.", status.FewestCopies, status.Copies)
	}
	return text + fmt.Sprintf("%s %d copies again.", which, status.Copies)
}

// moves follows the owners of the map. The shards of so small a map move within milliseconds, so a viewer would miss that without a
// record. It does no I/O, and is safe for concurrent use.
type moves struct {
	mu     sync.Mutex
	status api.MapStatus  // the latest
	owned  map[string]int // by holder, when the map was last at rest; nil before begin
	kept   []move         // the oldest first
	count  int
}

// ownersIn returns how many shards each holder owns.
func ownersIn(status *api.MapStatus) map[string]int {
	owned := make(map[string]int)
	for _, m := range status.Members {
		if m.Owned > 0 {
			owned[m.Name] = m.Owned
		}
	}
	return owned
}

// isAtRest reports whether each shard has one owner, and none is on its way. Shards may be unavailable.
func isAtRest(status *api.MapStatus) bool {
	total := 0
	for _, shards := range ownersIn(status) {
		total += shards
	}
	isQuiet := status.Settled || (status.Unavailable > 0 && status.Moving == 0)
	return isQuiet && !status.Partial && total == status.Shards
}

// begin takes the latest status as the one from which shards move.
func (ms *moves) begin() {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.owned = ownersIn(&ms.status)
}

// observe takes a status, and returns the move that it completes, or nil.
func (ms *moves) observe(now time.Time, status *api.MapStatus) *move {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.status = *status
	if ms.owned == nil || !isAtRest(status) {
		return nil
	}
	before, after := ms.owned, ownersIn(status)
	if maps.Equal(before, after) {
		return nil
	}
	ms.count++
	m := move{id: ms.count, at: now, copies: copiesIn(status)}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if after[name] < before[name] {
			m.from = append(m.from, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if after[name] > before[name] {
			m.to = append(m.to, name)
			m.shards += after[name] - before[name]
		}
	}
	ms.owned = after
	ms.kept = append(ms.kept[max(len(ms.kept)-movesMax+1, 0):], m)
	return &m
}

// latest returns the latest status, and the last moves with the oldest first.
func (ms *moves) latest() (api.MapStatus, []move) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return ms.status, slices.Clone(ms.kept)
}
