package play

import (
	"cmp"
	"slices"
	"sync"
)

// ledger follows each message by itself, so that no other delivery makes up for a loss. It is safe for concurrent use.
// It has no map, since that would draw from the random numbers of the run.
type ledger struct {
	mu         sync.Mutex
	messages   []account // sorted by id
	duplicates int
}

type account struct {
	id       uint64
	expected int
	readers  []int
}

func (l *ledger) find(id uint64) *account {
	i, found := slices.BinarySearchFunc(l.messages, id, func(a account, id uint64) int { return cmp.Compare(a.id, id) })
	if !found {
		l.messages = slices.Insert(l.messages, i, account{id: id})
	}
	return &l.messages[i]
}

func (l *ledger) expect(id uint64, readers int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.find(id).expected = readers
}

func (l *ledger) deliver(id uint64, reader int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a := l.find(id); slices.Contains(a.readers, reader) {
		l.duplicates++
	} else {
		a.readers = append(a.readers, reader)
	}
}

func (l *ledger) complete() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !slices.ContainsFunc(l.messages, func(a account) bool { return len(a.readers) < a.expected })
}

// settle returns the number of missing and repeated deliveries, and frees the messages.
func (l *ledger) settle() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	wrong := l.duplicates
	for _, a := range l.messages {
		wrong += max(a.expected-len(a.readers), 0)
	}
	l.messages = nil
	return wrong
}
