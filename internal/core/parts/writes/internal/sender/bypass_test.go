package sender

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
)

func TestOnlyOccasionalSmallWritesSkipOnlyALongBacklog(t *testing.T) {
	for name, c := range map[string]struct{ backlog, size, want int }{
		"small write":   {1000, 100, 1},
		"large write":   {1000, burstMax, 0},
		"short backlog": {180, 100, 0},
	} {
		r := newRig(t, slow, ms)
		r.write(c.backlog, 900)
		r.run(1500 * ms)
		equal(t, name+": backlogged", r.Backlogged(), true)
		r.write(1, c.size)
		r.run(0)
		equal(t, name+": reported at once", slices.Contains(r.overtaken, r.written), c.want > 0)
		r.finish()
		equal(t, name+": sent ahead", len(r.sent(ahead)), c.want)
		equal(t, name+": last write sent in its turn", r.confirmed, r.written)
	}
}

func TestSteadyWritesDoNotSkipTheBacklog(t *testing.T) {
	r := newRig(t, slow, ms)
	r.write(1000, 900)
	for range 200 {
		r.run(20 * ms)
		r.write(1, 900)
	}
	equal(t, "sent ahead", len(r.sent(ahead)), 0)
}

func TestSkippingWritesUseAShareOfTheLink(t *testing.T) {
	r := newRig(t, slow/2, ms)
	r.write(1000, 900)
	r.run(5 * reviewEvery)
	for range 90 {
		r.write(1, 950)
		r.run(10 * ms)
	}
	between(t, "KiB sent ahead in a second", len(r.sent(ahead)), 6, 8)
}

func TestARefusedWriteIsNotReportedAsSentAhead(t *testing.T) {
	r := newRig(t, slow, ms)
	r.write(1000, 900)
	r.run(1500 * ms)
	r.noRoom = true
	r.write(1, 10)
	r.run(0)
	equal(t, "reports", len(r.overtaken), 0)
}

func TestTheNewestACLRecordsSkipTheBacklogOnce(t *testing.T) {
	r := newRig(t, slow, ms)
	r.write(500, 900)
	for i := range 2 * aclRecordsMax {
		r.put(fmt.Sprint(facts.InternalPrefix, i), 10)
	}
	newest := r.written
	r.write(10, 900)
	r.finish()
	equal(t, "sent ahead", len(r.sent(ahead)), aclRecordsMax)
	for i, p := range r.sent(ahead) {
		equal(t, "write", p.writes[0].Dot().Seq, newest-uint64(i))
	}
}
