package main

import (
	"context"
	"errors"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
)

// node has the methods that are the same on real and simulated nodes. Methods that wait
// return a channel or a sequence on a real node and nothing on a simulated one, so they
// differ.
type node interface {
	Members() []hearsay.Member
	Self() hearsay.Member
	Lookup(name string) (hearsay.Member, bool)
	LookupID(id member.NodeID) (hearsay.Member, bool)
	MetaOf(id member.NodeID) map[string][]byte
	Handle(ctx context.Context, topic string, f func(context.Context, hearsay.Message))
	HandleQueries(ctx context.Context, topic string, f func(context.Context, hearsay.Question) ([]byte, error))
	Answer(ctx context.Context, q hearsay.Question, payload []byte) error
	Facts(prefix string) hearsay.Facts
	Replicated(dot hearsay.Dot) int
	Lag() hearsay.Lag
	Close() error
}

var (
	_ node = (*hearsay.Node)(nil)
	_ node = (*sim.Node)(nil)
)

// Applications see the same types on real and simulated nodes.
func TestSimulatedTypesAreTheRealOnes(t *testing.T) {
	var (
		_ hearsay.Member     = sim.Member{}
		_ hearsay.Event      = sim.Event{}
		_ hearsay.EventKind  = sim.Resync
		_ hearsay.Message    = sim.Message{}
		_ hearsay.MessageID  = sim.MessageID{}
		_ hearsay.Progress   = sim.Progress{}
		_ hearsay.Query      = sim.Query{Filter: sim.Filter{Tags: []sim.Tag{}}}
		_ hearsay.Question   = sim.Question{}
		_ hearsay.Answer     = sim.Answer{}
		_ hearsay.QueryStats = sim.QueryStats{}
	)
	for _, pair := range [][2]error{
		{hearsay.ErrClosed, sim.ErrClosed},
		{hearsay.ErrLeft, sim.ErrLeft},
		{hearsay.ErrMetaKey, sim.ErrMetaKey},
		{hearsay.ErrMetaValue, sim.ErrMetaValue},
		{hearsay.ErrMetaFull, sim.ErrMetaFull},
		{hearsay.ErrUnknownKey, sim.ErrUnknownKey},
		{hearsay.ErrTopic, sim.ErrTopic},
		{hearsay.ErrSize, sim.ErrSize},
		{hearsay.ErrBackpressure, sim.ErrBackpressure},
		{hearsay.ErrFilter, sim.ErrFilter},
		{hearsay.ErrExpired, sim.ErrExpired},
	} {
		if !errors.Is(pair[0], pair[1]) {
			t.Errorf("%q does not match the simulator's error", pair[0])
		}
	}
}
