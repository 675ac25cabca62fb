// Package gate calls the application's rule for new members without holding up the node.
package gate

import (
	"context"
	"errors"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// ErrUndecided is the answer to a candidate while the rule has not decided.
var ErrUndecided = errors.New("admission is not decided yet, try again")

const (
	// patience is how long the node waits for the rule. It is shorter than the timeout of a probe,
	// so that the node still answers in time.
	patience = 20 * time.Millisecond
	// verdictsMax bounds the late decisions that are kept until their candidates try again.
	verdictsMax = 1024
)

// Config connects a gate to its node.
type Config struct {
	Rule    func(view.Candidate) error
	Log     *slog.Logger
	Post    func(func())        // runs a function in the goroutine that owns the gate
	Decided func(member.NodeID) // is called there when a late decision has come
	Context context.Context     // ends when the node stops
	Running *sync.WaitGroup     // of the goroutines of the node
}

// Gate remembers the late decisions of a rule. It belongs to one goroutine.
type Gate struct {
	cfg      Config
	turn     chan struct{} // holds a token while the rule runs, so that it is called once at a time
	open     int           // calls of the rule that are late
	verdicts map[member.NodeID]verdict
}

// verdict is a late decision.
type verdict struct {
	epoch uint64
	err   error
}

// New returns a gate.
func New(cfg Config) *Gate { return &Gate{cfg: cfg, turn: make(chan struct{}, 1)} }

// Admit asks the rule about a node. If the rule is slow, Admit returns [ErrUndecided], and the
// decision applies when the node tries again.
func (g *Gate) Admit(c view.Candidate) error {
	if v, decided := g.verdicts[c.ID]; decided && v.epoch == c.Epoch {
		delete(g.verdicts, c.ID)
		return v.err
	}
	answer := make(chan error, 1)
	g.cfg.Running.Go(func() {
		select {
		case g.turn <- struct{}{}:
			answer <- g.ask(c)
			<-g.turn
		case <-g.cfg.Context.Done():
		}
	})
	if g.open == 0 {
		select {
		case err := <-answer:
			return err
		case <-time.After(patience):
			g.cfg.Log.Warn("the rule for new members is slow: a node has to try again", "peer", c.Name, "waited", patience)
		}
	}
	g.open++
	g.cfg.Running.Go(func() {
		select {
		case err := <-answer:
			g.cfg.Post(func() { g.decided(c, err) })
		case <-g.cfg.Context.Done():
		}
	})
	return ErrUndecided
}

// decided takes a late decision.
func (g *Gate) decided(c view.Candidate, err error) {
	g.open--
	if g.verdicts == nil || len(g.verdicts) >= verdictsMax {
		g.verdicts = make(map[member.NodeID]verdict)
	}
	g.verdicts[c.ID] = verdict{c.Epoch, err}
	g.cfg.Decided(c.ID)
}

// ask calls the rule. If that panics, the candidate is not admitted.
func (g *Gate) ask(c view.Candidate) (err error) {
	defer func() {
		if r := recover(); r != nil {
			g.cfg.Log.Error("the rule for new members panicked, so a node was not admitted", "peer", c.Name, "panic", r, "stack", string(debug.Stack()))
			err = errors.New("the rule for new members failed")
		}
	}()
	return g.cfg.Rule(c)
}
