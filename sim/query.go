package sim

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

type (
	// Query is a question to the members of a cluster, this node included.
	//
	//	type Query struct {
	//		// Topic says what the query is about: 1 to 128 bytes. Query topics are separate from message
	//		// topics.
	//		Topic   string
	//		Payload []byte
	//		Filter  Filter
	//		// Timeout is how long answers are accepted; 0 means [view.QueryTimeout].
	//		Timeout time.Duration
	//		// WantAck asks each member that matches the filter to confirm that at once, before it
	//		// answers.
	//		WantAck bool
	//	}
	Query = view.Query
	// Filter selects the members that a message or a query is for; the zero value selects all. One
	// of Names, every one of Tags, and Zone must match; names and values may hold the wildcard *.
	// Tags and Zone are compared with the metadata of the member.
	//
	//	type Filter struct {
	//		Names []string
	//		Tags  []Tag
	//		Zone  string
	//	}
	//
	//	// Clone returns a copy that shares no memory with f.
	//	func (f *Filter) Clone() Filter
	//
	//	// Empty reports whether the filter matches everybody.
	//	func (f *Filter) Empty() bool
	//
	//	// String returns the conditions on one line.
	//	func (f *Filter) String() string
	//
	//	// Valid reports whether the filter is within its limits.
	//	func (f *Filter) Valid() bool
	Filter = view.Filter
	// Tag is one condition of a [Filter].
	//
	//	type Tag struct {
	//		Key, Value string
	//	}
	Tag = view.Tag
	// Question is a query as it is shown to a member that may answer it.
	//
	//	type Question struct {
	//		// Topic says what the query is about: 1 to 128 bytes. Queries and messages may use the same
	//		// topics without getting in each other's way.
	//		Topic string
	//		// Payload is shared and must not be changed.
	//		Payload []byte
	//		// AskerID is the member that asks, and AskerName its name.
	//		AskerID   member.NodeID
	//		AskerName string
	//		// Epoch and Seq identify the query among the messages of the asker.
	//		Epoch, Seq uint64
	//		// Deadline is when answers are no longer accepted, by the clock of this node's host.
	//		Deadline time.Time
	//
	//		// Lagged is how many questions were lost here because nobody took them in time. If it is
	//		// set, all other fields are zero.
	//		Lagged int
	//	}
	Question = view.Question
	// Answer is what one member answered to a query.
	//
	//	type Answer struct {
	//		// ID is the member that answered, and Name its name.
	//		ID   member.NodeID
	//		Name string
	//		// Payload is shared and must not be changed.
	//		Payload []byte
	//		// Elapsed is the time since the query.
	//		Elapsed time.Duration
	//
	//		// Lagged is how many answers were lost here because nobody took them in time. If it is set,
	//		// all other fields are zero.
	//		Lagged int
	//	}
	Answer = view.Answer
	// QueryStats says how far a query has come.
	//
	//	type QueryStats struct {
	//		// Live and Reached are those of the query's [Progress]. Not all members that were reached
	//		// match the filter.
	//		Live, Reached int
	//		// Acks is how many members have confirmed that they match the filter, if [Query.WantAck] is
	//		// set.
	//		Acks int
	//		// Answers is how many answers have come.
	//		Answers int
	//		// Elapsed is the time from the query to now, or to its end.
	//		Elapsed time.Duration
	//		// Done is set when no more answers are accepted.
	//		Done bool
	//	}
	QueryStats = view.QueryStats
)

// Answers collects the answers to a query while time passes.
type Answers struct {
	node    *Node
	receipt Receipt
	untaken []Answer
	stats   QueryStats
	arrived func() // see [Node.Ask]
}

// All returns the answers that have arrived and were not returned before. It never waits. A second
// range goes on where the first stopped.
func (a *Answers) All() iter.Seq[Answer] {
	return func(yield func(Answer) bool) {
		for len(a.untaken) > 0 {
			next := a.untaken[0]
			a.untaken = a.untaken[1:]
			if !yield(next) {
				return
			}
		}
	}
}

// Stats returns the counts of the query so far.
func (a *Answers) Stats() QueryStats {
	s := a.stats
	s.Live, s.Reached = a.receipt.progress.Live, a.receipt.progress.Reached
	if !s.Done {
		s.Elapsed = a.node.lab.cluster.now.Sub(a.receipt.begun)
	}
	return s
}

// Query asks all members that match its filter, this node included; answers come
// while time passes, until the timeout. See Query of the root package. Errors:
// those of [Node.Broadcast], and [ErrFilter].
func (n *Node) Query(ctx context.Context, q Query) (*Answers, error) {
	if q.Timeout <= 0 {
		q.Timeout = view.QueryTimeout
	}
	a := &Answers{node: n, receipt: Receipt{begun: n.lab.cluster.now}}
	in := core.Ask{
		Topic: q.Topic, Payload: slices.Clone(q.Payload), Timeout: q.Timeout, WantAck: q.WantAck,
		Filter: q.Filter.Clone(),
	}
	n.publishing, n.asking = &a.receipt, a
	err := n.command(ctx, &in, &in.Err)
	n.publishing, n.asking = nil, nil
	if err != nil {
		return nil, fmt.Errorf("query: %w", err)
	}
	n.track(&a.receipt, in.Seq, in.Live)
	if n.queries == nil {
		n.queries = make(map[uint64]*Answers)
	}
	n.queries[in.Seq] = a
	n.lab.After(q.Timeout, func() {
		a.stats.Elapsed, a.stats.Done = q.Timeout, true
		delete(n.queries, in.Seq)
	})
	return a, nil
}

// onAnswer takes an answer to a query of this node, or the confirmation that a member got the
// query.
func (n *Node) onAnswer(e *core.Event) {
	a := n.queries[e.Seq]
	if a == nil {
		a = n.asking
	}
	switch {
	case a == nil: // it has ended
	case e.Done:
		a.stats.Answers++
		a.untaken = append(a.untaken, n.lens().Answer(n.lab.cluster.now.Sub(a.receipt.begun), e))
		if a.arrived != nil {
			n.After(0, a.arrived)
		}
	default:
		a.stats.Acks++
	}
}

// HandleQueries calls f with each question that this node gets on a topic, or on all topics if that
// is empty, until ctx ends, in the way of [Node.OnEvent]. The node answers with the result of f, up
// to 1 MiB, unless f returns an error.
func (n *Node) HandleQueries(ctx context.Context, topic string, f func(context.Context, Question) ([]byte, error)) {
	n.onQuestion = append(n.onQuestion, func(q *Question) {
		if ctx.Err() != nil || topic != "" && q.Topic != topic {
			return
		}
		if payload, err := f(ctx, *q); err == nil {
			// As on a real node, an answer is lost if it is too late or too large, or if the
			// handler has ended the node.
			_ = n.Answer(ctx, *q, payload)
		}
	})
}

// Questions returns the questions that this node got since its start, or since the last call of
// Questions, in order. [Node.Answer] answers them. If more than 4,096 wait, a marker stands for the
// newest, [Question.Lagged].
func (n *Node) Questions() []Question {
	return n.questions.take(func(lost int, _ *Question) Question { return Question{Lagged: lost} })
}

// Answer answers a question. See Answer of the root package. Errors: [ErrSize],
// [ErrExpired], [ErrClosed], [ErrPaused], and that of the context.
func (n *Node) Answer(ctx context.Context, q Question, payload []byte) error {
	in := core.Answer{Asker: q.AskerID, Epoch: member.Epoch(q.Epoch), Seq: q.Seq, Payload: slices.Clone(payload)}
	err := cmp.Or(ctx.Err(), n.usable())
	if err == nil {
		n.lab.cluster.Step(n.index, &in)
		err = in.Err
	}
	if err != nil {
		return fmt.Errorf("answer: %w", err)
	}
	return nil
}

// emitQuestion gives a question to the handlers, and keeps it for Questions.
func (n *Node) emitQuestion(q Question) {
	n.questions.add(q)
	for _, f := range n.onQuestion {
		n.call(func() { f(&q) })
	}
}
