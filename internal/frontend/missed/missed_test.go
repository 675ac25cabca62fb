package missed

import (
	"fmt"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/view"
)

func TestOnlyWhatNoSubscriberHasReadIsFetched(t *testing.T) {
	o := Origin{Epoch: 1}
	backlog := func(topic string, seqs ...uint64) Backlog {
		b := Backlog{Wants: func(m *view.Message) bool { return m.Topic == topic }}
		for _, seq := range seqs {
			b.Messages = append(b.Messages, view.Message{Topic: topic, Epoch: 1, Seq: seq})
		}
		return b
	}
	told := backlog("a", 1, 2, 3)
	told.Covered = Tops{o: 1}
	losses := Backlog{Messages: []view.Message{{Epoch: 1, Missed: 5}, {Epoch: 1, Seq: wire.DirectSeq + 1, Direct: true}}, Dropped: Counts{o: 2}}
	for _, c := range []struct {
		name      string
		backlogs  []Backlog
		mayRepeat bool
		want      string // the numbers to be fetched, and the count of the lost
	}{
		{"different topics", []Backlog{backlog("a", 1, 3), backlog("b", 2)}, false, "[1 3 2] 0"},
		{"one is behind", []Backlog{backlog("a", 1, 2, 3), backlog("a", 3)}, false, "[3] 2"},
		{"one is behind at a crash", []Backlog{backlog("a", 1, 2, 3), backlog("a", 3)}, true, "[1 2 3] 0"},
		{"one is behind, and has had a report", []Backlog{told, backlog("a", 3)}, false, "[3] 1"},
		{"a broadcast to named members", []Backlog{backlog("a", wire.DirectSeq+1)}, false, "[] 1"},
		{"losses of two subscribers", []Backlog{losses, losses}, false, "[] 7"},
	} {
		if u := summarize(c.backlogs, nil, c.mayRepeat)[o]; fmt.Sprint(u.Seqs, u.Lost) != c.want {
			t.Errorf("%s: got %v, want %s", c.name, u, c.want)
		}
	}
	marked := []Backlog{{Messages: []view.Message{{Epoch: 1, Missed: 2}}, Covered: Tops{o: 9}}}
	for last, want := range map[uint64]uint64{0: 2, 9: 0, 10: 2} {
		if got := summarize(marked, Tops{o: last}, false)[o].Lost; got != want {
			t.Errorf("a report has covered 9, and the last missed broadcast is %d: %d are lost, want %d", last, got, want)
		}
	}
	if got := covered([]Backlog{told, backlog("b")}, o); got != 0 {
		t.Errorf("a report to one subscriber covers %d broadcasts for the other", got)
	}
}
