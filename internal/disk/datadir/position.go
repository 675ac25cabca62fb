package datadir

import (
	"sync"
	"time"
)

// position is the life of a heardFile that a running node has written.
type position struct {
	mu     sync.Mutex
	timer  *time.Timer // removes the file
	closed bool
}

// SavePosition writes what heard returns, so that the next run has it as [Dir.Heard] if this one crashes within a time.
// It does not sync, and ignores errors: without the file, that run begins with the marker for a crash.
func (d *Dir) SavePosition(kept time.Duration, heard func() []byte) {
	p := &d.position
	p.change(func() {
		_ = d.saveHeard(heard())
		p.timer = time.AfterFunc(kept, func() { p.change(func() { _ = d.saveHeard(nil) }) })
	})
}

// change stops the timer, and calls f unless the directory is closed.
func (p *position) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer != nil {
		p.timer.Stop()
	}
	if !p.closed {
		f()
	}
}

// close ends all changes, since the directory may soon belong to another node.
func (p *position) close() { p.change(func() { p.closed = true }) }
