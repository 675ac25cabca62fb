package locks

import (
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"time"
)

// contentionMax is how long a transaction begins again while others change what it has read.
const contentionMax = 10 * time.Second

// Transact applies all operations, or none of them. It reads what they name, applies Consul's rules, and commits if
// nothing of that has changed. Otherwise it begins again.
func (s *Store) Transact(ctx context.Context, ops []Op) (Outcome, error) {
	spans, err := s.spansOf(ops)
	if err != nil {
		return Outcome{}, err
	}
	if isSingle(ops) {
		defer s.takeTurn(ctx, ops[0].Key)()
		if out, holds, err := s.tryGuess(ctx, ops[0], spans); holds || err != nil {
			return out, err
		}
	}
	load := s.loadToRead
	if slices.ContainsFunc(ops, func(o Op) bool { return !o.onlyReads() }) {
		load = s.load
	}
	for begun := time.Now(); time.Since(begun) < contentionMax; {
		n, err := load(ctx, spans...)
		if err != nil {
			return Outcome{}, err
		}
		if out, holds, err := s.try(ctx, n, ops); holds || err != nil {
			return out, err
		}
	}
	return Outcome{}, ErrContended
}

func isSingle(ops []Op) bool { return len(ops) == 1 && !ops[0].isTree() }

// spansOf validates a transaction, and returns the rows that it depends on.
func (s *Store) spansOf(ops []Op) (spans []span, err error) {
	if len(ops) > OpsMax {
		return nil, fmt.Errorf("%w: the transaction has too many operations (%d > %d)", ErrTooLarge, len(ops), OpsMax)
	}
	add := func(more span) {
		if !slices.Contains(spans, more) {
			spans = append(spans, more)
		}
	}
	for _, o := range ops {
		if err := o.Validate(); err != nil {
			return nil, err
		}
		if !s.cfg.Prefixes.Cover(o.Key) {
			return nil, fmt.Errorf("%w: a transaction can use only keys below etcd-prefixes (%v), and not %.256q", ErrUnsupported, s.cfg.Prefixes, o.Key)
		}
		add(spanOf(o.Key, o.isTree()))
		if o.Session != "" {
			add(only(sessionRows + o.Session))
		}
	}
	return spans, nil
}

// tryGuess tries to commit an operation without a read. A commit with a wrong guess returns the current rows,
// which become the second guess.
func (s *Store) tryGuess(ctx context.Context, o Op, spans []span) (_ Outcome, holds bool, _ error) {
	for range 2 {
		guess := s.guesses.snapshot(o.Key, o.Session)
		if guess == nil || !s.etcd.isResponsive() {
			break
		}
		out, p := guess.plan([]Op{o})
		if p == nil { // only a commit can confirm a guess
			break
		}
		revision, current, err := s.etcd.commitOrRead(ctx, p, spans)
		if err != nil {
			return Outcome{}, false, err
		}
		if revision != 0 {
			out.committedAt(revision)
			p.applyTo(guess.rows, revision)
			s.guesses.note(o.Key, o.Session, guess.rows)
			return out, true, nil
		}
		s.guesses.note(o.Key, o.Session, current)
	}
	return Outcome{}, false, nil
}

// try runs a transaction on a snapshot, and reports whether etcd has confirmed the outcome.
func (s *Store) try(ctx context.Context, n *snapshot, ops []Op) (out Outcome, holds bool, err error) {
	out, p := n.plan(ops)
	revision := n.revision
	if p != nil {
		revision, err = s.etcd.commit(ctx, p)
	}
	if revision == 0 {
		return Outcome{}, false, err
	}
	out.committedAt(revision)
	if isSingle(ops) {
		if p != nil {
			p.applyTo(n.rows, revision)
		}
		s.guesses.note(ops[0].Key, ops[0].Session, n.rows)
	}
	return out, true, nil
}

// takeTurn queues this agent's writes to the same key, because all but one of their concurrent commits would fail.
// Correctness does not depend on it, so the wait is bounded.
func (s *Store) takeTurn(ctx context.Context, key string) (done func()) {
	turn := s.turns[byte(crc32.ChecksumIEEE([]byte(key)))]
	select {
	case turn <- struct{}{}:
		return func() { <-turn }
	case <-time.After(attemptTimeout):
	case <-ctx.Done():
	}
	return func() {}
}
