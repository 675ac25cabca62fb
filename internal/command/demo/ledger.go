package demo

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/tabular"
)

const (
	// keptFor is how long after its acknowledgement a write is read for the last time. That is long enough to span a crash.
	keptFor = 20 * time.Second
	// A write that was not found is read again after a quarter of its age, within these bounds. Writes that are
	// lost for good thus cost little.
	retryMin = time.Second
	retryMax = time.Minute
)

// finding is the result of the latest read of a write.
type finding int

const (
	unread      finding = iota // no read has ended yet
	found                      // the read returned the value that was written
	missing                    // the read returned no value, or another one
	unavailable                // the read failed
)

// write is an acknowledged write that is still to be read.
type write struct {
	number  int
	acked   time.Time
	finding finding
	due     time.Time // of the next read; zero while one is under way
}

// tally counts the writes of a load. Acknowledged is the sum of ReadBack, Missing, Unavailable, and the writes whose first
// read is under way.
type tally struct {
	Acknowledged int `json:"acknowledged"`
	ReadBack     int `json:"readBack"`
	Missing      int `json:"missing"`
	Unavailable  int `json:"unavailable"`
	Failed       int `json:"failed"` // writes that returned an error
}

func (t tally) String() string {
	text := fmt.Sprintf("%s acknowledged, %d read back, %d missing", tabular.Plural(t.Acknowledged, "write"), t.ReadBack, t.Missing)
	if t.Unavailable > 0 {
		text += fmt.Sprintf(", %d unavailable", t.Unavailable)
	}
	if t.Failed > 0 {
		text += fmt.Sprintf("; %s failed", tabular.Plural(t.Failed, "other"))
	}
	return text
}

// ledger records the writes that a map has acknowledged, and says when to read each. A write is read at once, and again after
// keptFor. It stays in the ledger until a read after that time has found it. The ledger does no I/O, and is safe for
// concurrent use.
type ledger struct {
	mu      sync.Mutex
	numbers int // that have been given out
	open    []*write
	closed  int // writes that their last read has found
	failed  int
}

// next returns the number of a new write.
func (l *ledger) next() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.numbers++
	return l.numbers
}

// wrote records the result of a write.
func (l *ledger) wrote(now time.Time, number int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.failed++
		return
	}
	l.open = append(l.open, &write{number: number, acked: now, due: now})
}

// take returns the write whose read has been due for longest, or nil if none is due. The caller must pass it to [ledger.read].
func (l *ledger) take(now time.Time) *write {
	l.mu.Lock()
	defer l.mu.Unlock()
	var first *write
	for _, w := range l.open {
		isDue := !w.due.IsZero() && !w.due.After(now)
		if isDue && (first == nil || w.due.Before(first.due)) {
			first = w
		}
	}
	if first != nil {
		first.due = time.Time{}
	}
	return first
}

// read records the result of a read, and reports whether it was the last one, so that the key can be deleted.
func (l *ledger) read(now time.Time, w *write, f finding) (isLast bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w.finding = f
	age := now.Sub(w.acked)
	switch {
	case f != found:
		w.due = now.Add(min(max(age/4, retryMin), retryMax))
	case age < keptFor:
		w.due = w.acked.Add(keptFor)
	default:
		l.open = slices.DeleteFunc(l.open, func(other *write) bool { return other == w })
		l.closed++
		return true
	}
	return false
}

// recheck makes all writes due. It forgets no finding.
func (l *ledger) recheck(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.open {
		if w.due.After(now) {
			w.due = now
		}
	}
}

func (l *ledger) tally() tally {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := tally{Acknowledged: l.closed + len(l.open), ReadBack: l.closed, Failed: l.failed}
	for _, w := range l.open {
		switch w.finding {
		case found:
			t.ReadBack++
		case missing:
			t.Missing++
		case unavailable:
			t.Unavailable++
		case unread:
		}
	}
	return t
}
