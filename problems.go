package hearsay

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/disk/datadir"
	"github.com/hearsay-gossip/hearsay/internal/frontend/fault"
)

// problems drives the list of an embedded node's problems. It begins when the node has something that can have one: a data
// directory or a map.
type problems struct {
	isOff bool // the node is part of an agent, which keeps a longer list

	publisher fault.Publisher // only for publishProblems, whose calls follow one another

	mu     sync.Mutex
	list   fault.List
	timer  *time.Timer // nil until the watch has begun
	isOver bool
}

// watchProblems keeps the list current, and tells the other members, until the node is closed. Further calls do nothing.
func (n *Node) watchProblems() {
	p := &n.problems
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer == nil && !p.isOff && !p.isOver {
		p.timer = time.AfterFunc(fault.Every, n.publishProblems)
	}
}

func (n *Node) publishProblems() {
	p := &n.problems
	all := inside{}.Problems(n)
	// A write fails only if the node hangs, has left, or has no room. The next one may work.
	_ = p.publisher.Publish(time.Now(), all, func(value []byte) error {
		if value == nil {
			return n.Meta().Delete(context.Background(), fault.Key)
		}
		return n.Meta().Set(context.Background(), fault.Key, value)
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	select {
	case <-n.Done():
	default:
		p.timer.Reset(fault.Every)
	}
}

func (p *problems) stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isOver = true
	if p.timer != nil {
		p.timer.Stop()
	}
}

// Problems returns the present problems of a node's data directory and maps, and logs those that have begun or ended.
func (inside) Problems(n *Node) []fault.Problem {
	p := &n.problems
	p.mu.Lock()
	defer p.mu.Unlock()
	sight := fault.Sight{Maps: inside{}.MapStatuses(n)}
	if n.disk != nil {
		dir := n.disk.dir
		sight.DiskFailure = cmp.Or(dir.State.Problem(), dir.Facts.Problem())
		sight.CompactionFailure = cmp.Or(datadir.CompactionProblem(dir.State.Saver), datadir.CompactionProblem(dir.Facts.Saver))
		sight.DiskBusy, _ = dir.Watch.Oldest()
	}
	now := time.Now()
	all, began, ended := p.list.Step(now, &sight)
	if p.isOff || p.isOver {
		return all
	}
	for _, one := range ended {
		n.log.Info("problem ended", "code", one.Code, "lasted", now.Sub(one.Since).Truncate(time.Second))
	}
	for _, one := range began {
		n.log.Warn("problem began", "code", one.Code, "severity", one.Severity, "cause", one.Cause, "see", "docs/reference/symptoms.md")
	}
	return all
}
