package timeline

import (
	"cmp"
	"context"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/internal/door"
)

const (
	// unsavedMax bounds the entries in memory while the disk takes none, or if there is no disk: about 8 MB.
	unsavedMax = 20_000
	// savedKept is how many saved entries stay in memory, so that a reader who follows the timeline needs no disk.
	savedKept = 128
	// detailMax is how many bytes of a line of text are kept.
	detailMax = 200
	// absenceMin is the least pause of this agent, or delay of a write, after which it may have missed changes. Writers wait
	// for a member for about a second. With much less, a small error of a clock would look like such a delay.
	absenceMin = 3 * time.Second
)

// Entry is a change, or a summary of many. Its JSON form is stored; see files.go.
type Entry struct {
	api.TimelineEntry
	// Revision is set if the entry has changed since it got its ID. Both are microseconds since 1970, and only grow.
	Revision uint64 `json:"revision,omitempty"`
	// Write identifies the write of a key, and Accessor its token.
	Write    string `json:"write,omitempty"`
	Accessor string `json:"accessor,omitempty"`
	// Repeats identifies the write before, if that had the same value. It is set only if the key's old values are kept.
	Repeats string `json:"repeats,omitempty"`
}

func (e *Entry) revision() uint64 { return max(e.ID, e.Revision) }

// begin returns the time of the first change that an entry stands for.
func (e *Entry) begin() time.Time { return cmp.Or(e.First, e.Time) }

// Config configures a timeline.
type Config struct {
	// Dir is the data directory. Without one, the timeline is kept only in memory.
	Dir string
	// Prefixes begin the keys whose old values are kept.
	Prefixes []string
}

// Timeline is safe for concurrent use.
type Timeline struct {
	node    *hearsay.Node // set by Follow
	catalog atomic.Pointer[catalog.Catalog]
	started time.Time
	// lastRun is the last record of the run before; zero if there was none.
	lastRun time.Time

	authors  authors
	follower follower
	saver    saver
	watch    hang.Watch
	scanning chan struct{} // held by the one reader that searches the files

	mu       sync.Mutex
	limiter  limiter
	revision uint64
	tail     []*Entry // the latest entries, which never change
	unsaved  int      // how many of them, at the end, are not in a file
	floor    uint64   // tail has all entries with a later revision
	lost     *Entry   // the gap that dropping unsaved entries has left; nil once that is saved
	absence  *Entry   // the gap that grows while the node is stale, or nil
	since    time.Time
	complete time.Time
	values   values
	statuses statuses
	hosts    hosts
	returned map[string]time.Time // by name, when each member that has died came back; zero while it is dead

	noting   sync.Mutex // guards problems; taken before mu
	problems map[problemKey]api.AgentProblem
}

// Open returns the timeline of a data directory, and starts to save it. If the files cannot be read, the timeline is
// kept in memory, and each read says so. The caller must call Close.
func Open(cfg Config) *Timeline {
	t := load(cfg)
	go t.keepSaving()
	return t
}

// load is Open without the goroutine.
func load(cfg Config) *Timeline {
	now := stamp(time.Now())
	t := &Timeline{
		started: now, since: now, complete: now, scanning: make(chan struct{}, 1),
		follower: follower{hurry: make(chan struct{}, 1)},
		saver:    saver{wake: make(chan struct{}, 1), stop: make(chan struct{}), done: make(chan struct{})},
		values:   values{prefixes: cfg.Prefixes, byKey: make(map[string][]*version)},
		statuses: statuses{byCheck: make(map[checkKey]*status)},
		hosts:    newHosts(),
		returned: make(map[string]time.Time),
	}
	t.limiter = limiter{buckets: make(map[scope]*bucket), next: t.nextRevision, admit: t.append}
	if cfg.Dir != "" {
		saved, err := hang.Call(&t.watch, "open the timeline", func() (*found, error) { return find(filepath.Join(cfg.Dir, dirName)) })
		if err != nil {
			t.saver.failure = err
		} else {
			t.take(saved)
		}
	}
	t.floor = t.revision
	t.noteOwn(api.KindAgentStarted, t.lastRun)
	return t
}

// noteOwn records that the agent starts or stops.
func (t *Timeline) noteOwn(kind string, first time.Time) {
	t.add(&Entry{Time: time.Now(), Kind: kind, First: first}, scope{objects, kind, ""}, scope{level: allMembers})
}

// Follow subscribes to a node that has not joined its cluster yet. The function that it returns records the changes until
// ctx has ended and the node is closed.
func (t *Timeline) Follow(ctx context.Context, node *hearsay.Node) (run func()) {
	t.node = node
	events := node.SelectedEvents(ctx, t.newsFilter())
	transitions := door.Inside.Transitions(node)
	t.follower.edition.Store(door.Inside.Edition(node))
	return func() {
		var both sync.WaitGroup
		both.Go(func() { t.recordEvents(events) })
		t.recordKeys(ctx, transitions)
		both.Wait()
	}
}

// SetCatalog gives the timeline the catalog that calls [Timeline.NoteChanges].
func (t *Timeline) SetCatalog(c *catalog.Catalog) { t.catalog.Store(c) }

// isLoading reports whether the agent is still learning what the cluster was like when it started.
func (t *Timeline) isLoading() bool {
	c := t.catalog.Load()
	return c == nil || !c.Synced()
}

// add records a change. Its scopes are in the order of [limiter.offer].
func (t *Timeline) add(e *Entry, scopes ...scope) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.offer(e, scopes...)
}

// offer is add for a caller that has the lock. Its result is that of [limiter.offer].
func (t *Timeline) offer(e *Entry, scopes ...scope) (held []scope) {
	e.Time = stamp(e.Time)
	t.saver.touch()
	return t.limiter.offer(time.Now(), e, scopes)
}

func (t *Timeline) nextRevision() uint64 {
	t.revision = max(t.revision+1, uint64(max(time.Now().UnixMicro(), 0)))
	return t.revision
}

// append takes an entry from the limiter.
func (t *Timeline) append(e *Entry) {
	t.tail = append(t.tail, e)
	t.unsaved++
	if t.unsaved <= unsavedMax {
		return
	}
	const dropped = unsavedMax / 10
	first := len(t.tail) - t.unsaved
	gap := Entry{Kind: api.KindGap, First: timeOf(t.tail[first].revision()), Detail: "they could not be saved"}
	t.forget(first + dropped)
	t.unsaved -= dropped
	t.complete = timeOf(t.floor)
	if t.saver.entries == nil {
		t.since = t.complete
		return
	}
	gap.Time, gap.Revision = t.complete, t.nextRevision()
	gap.ID = gap.Revision
	if t.lost != nil {
		gap.ID, gap.First = t.lost.ID, t.lost.First
	}
	t.lost = &gap
}

// forget removes the oldest entries from memory.
func (t *Timeline) forget(count int) {
	for _, e := range t.tail[:count] {
		t.floor = max(t.floor, e.revision())
	}
	t.tail = append([]*Entry(nil), t.tail[count:]...) // readers and the saver may have the old slice
}

// stamp returns a time as entries have it.
func stamp(t time.Time) time.Time { return t.UTC().Truncate(time.Millisecond) }

func timeOf(revision uint64) time.Time { return stamp(time.UnixMicro(int64(revision))) }

// FirstLine returns a copy of the first line of a text. It ends with an ellipsis if the line is too long, or if more follow.
func FirstLine(text string) string {
	line, _, hasMore := strings.Cut(strings.TrimSpace(text), "\n")
	line = strings.TrimSpace(line)
	if len(line) <= detailMax && hasMore {
		return line + " …"
	}
	if len(line) <= detailMax {
		return strings.Clone(line)
	}
	end := detailMax
	for end > detailMax-utf8.UTFMax && !utf8.RuneStart(line[end]) {
		end--
	}
	return line[:end] + "…"
}
