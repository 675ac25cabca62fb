package discover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// Of is [New] for any node, real or simulated. On a simulated node no method waits: Find returns what
// has arrived so far, and the sequence of Watch ends after the present result. External nodes, which
// only an agent can register, are not there.
func Of(node hearsay.AnyNode) (*Services, error) {
	switch n := node.(type) {
	case *hearsay.Node:
		return New(n)
	case simNode:
		return simulate(n)
	}
	return nil, fmt.Errorf("discover: a %T is neither a real nor a simulated node", node)
}

// simNode is a node of package sim, which programs do not import.
type simNode interface {
	hearsay.AnyNode
	Now() time.Time
	After(d time.Duration, f func())
	OnUndampedEvent(f func(hearsay.Event))
	OnLoading(seeded bool, peers []string, f func(error))
}

// simulated drives the state machine of the catalog in virtual time, as package catalog does in real
// time. All of it runs in the goroutine of the lab.
type simulated struct {
	node     simNode
	machine  *services.Machine
	deadline time.Time // of the earliest timer
	loading  error
	closed   bool
}

func simulate(node simNode) (*Services, error) {
	machine, err := services.New(node.Now(), services.Config{Self: node.Self(), Meta: node.MetaOf(node.Self().ID)})
	if err != nil {
		return nil, err
	}
	s := &simulated{node: node, machine: machine}
	node.OnUndampedEvent(func(e hearsay.Event) { s.step(func() { machine.OnEvent(node, &e) }) })
	node.OnLoading(true, nil, func(err error) {
		s.loading = err
		s.step(func() {
			for _, id := range machine.Members(node) {
				machine.ReadMember(node, id)
			}
		})
	})
	return &Services{catalog: s, owned: true}, nil
}

// step lets f change the machine, and does what the machine then asks for.
func (s *simulated) step(f func()) {
	now := s.node.Now()
	s.machine.Advance(now)
	f()
	if writes := slices.Clone(s.machine.Drain().Writes); len(writes) > 0 {
		s.node.After(0, func() { s.write(writes) })
	}
	if at := s.machine.Deadline(); !at.IsZero() && (s.deadline.IsZero() || at.Before(s.deadline)) && !s.closed {
		s.deadline = at
		s.node.After(at.Sub(now), func() {
			if s.deadline.Equal(at) {
				s.step(func() { s.deadline = time.Time{} })
			}
		})
	}
}

func (s *simulated) write(writes []services.Write) {
	for i := range writes {
		w := &writes[i]
		if len(w.Value) > 0 {
			w.Err = s.node.SetMeta(context.Background(), w.Key, w.Value)
		} else if err := s.node.DeleteMeta(context.Background(), w.Key); !errors.Is(err, hearsay.ErrUnknownKey) {
			w.Err = err
		}
		if errors.Is(w.Err, hearsay.ErrLeft) {
			return // this node publishes nothing any more
		}
	}
	s.step(func() { s.machine.Wrote(writes) })
}

func (s *simulated) Register(r catalog.Registration, replaceChecks bool) (err error) {
	s.step(func() { err = s.machine.Register(r, replaceChecks) })
	return err
}

func (s *simulated) Report(checkID string, status catalog.Status, output string) (err error) {
	s.step(func() { err = s.machine.Report(checkID, status, output) })
	return err
}

func (s *simulated) Deregister(id string) (err error) {
	s.step(func() { err = s.machine.Deregister(id) })
	return err
}

func (s *simulated) Service(name string) *catalog.Answer  { return s.machine.Service(name) }
func (s *simulated) Names() (map[string][]string, uint64) { return s.machine.Names(), 0 }
func (s *simulated) Loading() error                       { return s.loading }
func (s *simulated) WaitSynced(context.Context) bool      { return s.loading == nil }
func (s *simulated) Close()                               { s.closed = true }

// Wait returns at once: time does not pass by waiting.
func (s *simulated) Wait(_ context.Context, t catalog.Topic, _ uint64) uint64 {
	return max(s.machine.Index(t), 1)
}
