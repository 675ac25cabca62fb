package main

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

// meterEvery is how often a meter is drawn. A command that ends sooner shows none.
const meterEvery = 200 * time.Millisecond

// keyMeter counts the keys that a command has dealt with, and shows their number on a terminal. It is safe for concurrent use.
type keyMeter struct {
	to    io.Writer // nil without a terminal
	verb  string
	total int // 0 if it is unknown

	mu    sync.Mutex
	count int
	drawn time.Time
	width int // of the line that is shown
}

func newKeyMeter(t *terminal, verb string, total int) *keyMeter {
	m := &keyMeter{verb: verb, total: total, drawn: time.Now()}
	if isTerminal(t.stderr) {
		m.to = t.stderr
	}
	return m
}

func (m *keyMeter) add(keys int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.count += keys
	if m.to == nil || time.Since(m.drawn) < meterEvery {
		return
	}
	line := m.verb + " " + counted(m.count, "key")
	if m.total > 0 {
		line = fmt.Sprintf("%s %d of %s (%d%%)", m.verb, m.count, counted(m.total, "key"), int64(m.count)*100/int64(m.total))
	}
	fmt.Fprint(m.to, "\r"+line)
	m.drawn, m.width = time.Now(), len(line)
}

// end erases the meter, and returns its count.
func (m *keyMeter) end() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.width > 0 {
		fmt.Fprint(m.to, "\r"+strings.Repeat(" ", m.width)+"\r")
	}
	m.to, m.width = nil, 0
	return m.count
}
