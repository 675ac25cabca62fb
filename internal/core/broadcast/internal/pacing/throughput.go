package pacing

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// Throughput finds a peer behind a narrow link of its own. Such a peer must not set the pace of the others.
// Round trips do not show it while this node's link is full, too, but the rate of its acks does.
// A peer counts as narrow only after consecutive slow samples, and a single quick sample clears it.
type Throughput struct {
	mean   time.Duration // that the lane has taken for SampleBytes while it had chunks
	took   time.Duration // for bytes, which are the present sample
	bytes  int32
	behind uint8 // samples in a row that took much longer than on most other lanes; at most narrowSamples
}

const (
	// SampleBytes is how many acknowledged bytes make a sample.
	SampleBytes = wire.ChunkSize
	// narrowSamples make a peer narrow. One slow sample may be that of a connection which has backed off.
	narrowSamples = 2
)

// OnAck adds acknowledged bytes, and the time that the link was busy with them. If they complete a sample, OnAck returns
// the time for SampleBytes. The caller compares that with other peers, and calls OnSlowSample or OnQuickSample.
func (t *Throughput) OnAck(took time.Duration, bytes int) (sample time.Duration, ok bool) {
	t.took += took
	t.bytes += int32(bytes)
	if t.bytes < SampleBytes || t.took == 0 {
		return 0, false
	}
	sample = t.took * SampleBytes / time.Duration(t.bytes)
	mean := cmp.Or(t.mean, sample)
	t.mean, t.took, t.bytes = mean+(sample-mean)/4, 0, 0
	return sample, true
}

// OnSlowSample records that the last sample took much longer than those of most other peers.
func (t *Throughput) OnSlowSample() { t.behind = min(t.behind+1, narrowSamples) }

// OnQuickSample records that the last sample was no sign of a slow link.
func (t *Throughput) OnQuickSample() { t.behind = 0 }

// Narrow reports whether the latest samples were all slow.
func (t *Throughput) Narrow() bool { return t.behind == narrowSamples }

// Mean returns the average of the samples, or 0 if there is none.
func (t *Throughput) Mean() time.Duration { return t.mean }
