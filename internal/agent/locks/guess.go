package locks

import "sync"

const (
	// guessesMax and guessBytes bound the number and size of remembered rows, and thus their memory to 4 MiB.
	guessesMax = 2048
	guessBytes = 2048
)

// guesses remembers rows that this agent has recently read or written. A write of a single key assumes that they are
// current, and makes that a condition of its commit. If the guess is right, the write takes one round trip instead
// of two. No result is ever taken from a guess that etcd has not confirmed.
type guesses struct {
	mu   sync.Mutex
	rows map[string]*row // nil for a row that exists, but is too large to remember
}

// rowsOf returns the names of the rows of a key and of a session. Either may be empty.
func rowsOf(key, session string) []string {
	names := []string{sessionRows + session}
	for _, suffix := range suffixes {
		names = append(names, keyRows+key+suffix)
	}
	return names
}

// note remembers the rows of a key and of a session.
func (g *guesses) note(key, session string, rows map[string]row) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.rows == nil || len(g.rows) >= guessesMax {
		g.rows = make(map[string]*row)
	}
	for _, name := range rowsOf(key, session) {
		switch r, exists := rows[name]; {
		case !exists || len(name) > guessBytes:
			delete(g.rows, name)
		case len(name)+len(r.value) > guessBytes:
			g.rows[name] = nil
		default:
			g.rows[name] = &r
		}
	}
}

// snapshot returns the likely state of a key and a session, or nil if they have to be read. It assumes that an
// unknown key does not exist.
func (g *guesses) snapshot(key, session string) *snapshot {
	g.mu.Lock()
	defer g.mu.Unlock()
	rows := make(map[string]row)
	for _, name := range rowsOf(key, session) {
		if r, known := g.rows[name]; r != nil {
			rows[name] = *r
		} else if known {
			return nil
		}
	}
	n, err := decodeRows(rows, 0)
	if err != nil || n.expired() != nil {
		return nil
	}
	return n
}
