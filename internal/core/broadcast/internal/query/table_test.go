package query

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestAnAnswerIsAcceptedOnceAndOnlyInTime(t *testing.T) {
	table, id, who := NewTable(1, new(drop.Counts)), wire.Dot{Seq: 1}, member.NodeID{1}
	table.Ask(id, 10, &wire.Filter{}, 3)
	for _, c := range []struct {
		now   member.Time
		index uint64
		want  bool
	}{{1, 1, true}, {2, 1, false}, {9, 2, true}, {10, 3, false}} {
		if got := table.AcceptAnswer(c.now, id, who, c.index); got != c.want {
			t.Fatalf("%+v: got %t", c, got)
		}
	}
}

func TestOnlyAQueryWithAllItsAnswersMakesRoom(t *testing.T) {
	table, id := NewTable(1, new(drop.Counts)), wire.Dot{Seq: 7}
	table.Ask(id, 10, &wire.Filter{Names: []string{"a", "b"}}, 100)
	for i := range byte(2) {
		if _, ok := table.MakeRoom(); ok {
			t.Fatalf("there is room after %d answers", i)
		}
		table.AcceptAnswer(1, id, member.NodeID{i}, 1)
	}
	if ended, ok := table.MakeRoom(); !ok || ended != 7 {
		t.Fatalf("MakeRoom = %d, %t", ended, ok)
	}
}

func TestReceivedQueriesAreBoundedAndExpire(t *testing.T) {
	table := NewTable(4, new(drop.Counts))
	for seq, left := range []time.Duration{9, 3, 1, 4, 2} {
		table.Receive(0, wire.Dot{Seq: uint64(seq)}, left)
	}
	if _, ok := table.NextAnswer(0, wire.Dot{}); ok {
		t.Fatal("the oldest query was kept")
	}
	for now := range 5 {
		table.Expire(member.Time(now))
		if _, asked := table.Len(); asked != 4-now {
			t.Fatalf("%d queries at time %d", asked, now)
		}
	}
}
