package sender

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

func TestOnlyALargeAndLastingBacklogSlowsTheApplicationDown(t *testing.T) {
	for count, want := range map[int]int{300: 0, 600: 2} {
		r := newRig(t, slow, ms)
		r.write(count, 10_000)
		r.run(reviewEvery)
		equal(t, "calls at the first review", r.slowDowns, 0)
		r.run(2 * reviewEvery)
		equal(t, "calls at the third review", r.slowDowns, want)
	}
}

func TestOverwrittenValuesAreHandedOver(t *testing.T) {
	r := newRig(t, slow, ms)
	for range 1000 {
		r.put("k", 900)
	}
	r.run(2 * reviewEvery)
	equal(t, "handovers", r.handOvers, 1)
	equal(t, "published", r.published, r.written)
}

func TestALoneNodeEncodesNoImport(t *testing.T) {
	r := newRig(t, slow, ms)
	r.net.IsAlone = true
	r.write(200, 900)
	r.finish()
	equal(t, "broadcasts", len(r.log), 0)
}

func TestAStalledBacklogIsHandedOver(t *testing.T) {
	for name, c := range map[string]struct {
		loses       func(packet) bool
		least, most time.Duration
	}{
		"only probes arrive": {func(p packet) bool { return p.bytes > wire.ChunkSize }, targetQueue + 2*stallPause, time.Second},
		"nothing arrives":    {func(packet) bool { return true }, stallMax, stallMax + reviewEvery},
	} {
		r := newRig(t, fast, ms)
		r.loses = c.loses
		r.write(50, 100_000)
		between(t, name, r.finish(), c.least, c.most)
		equal(t, name+": handovers", r.handOvers, 1)
	}
}

func TestAFullLinkIsNoStall(t *testing.T) {
	r := newRig(t, slow, ms)
	r.write(5, 300_000)
	r.finish()
	equal(t, "handovers", r.handOvers, 0)
}

func TestLostReceiptsDoNotBlockTheWindow(t *testing.T) {
	r := newRig(t, fast, ms)
	r.write(1, 10_000)
	r.run(0)
	r.pending = nil
	r.write(1, 10_000)
	r.run(ms)
	r.confirmed = r.published // anti-entropy has shown it
	between(t, "wait", r.finish(), reviewEvery-ms, reviewEvery+10*ms)
	equal(t, "handovers", r.handOvers, 0)
}
