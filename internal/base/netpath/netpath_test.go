package netpath

import (
	"math"
	"testing"
	"time"
)

const ms = time.Millisecond

func TestPathsHaveTheirStatedShapes(t *testing.T) {
	const length, step = 4000 * time.Second, 10 * ms
	for _, tt := range []struct {
		path                      Path
		mean, most, loss, changes float64 // delays in ms; changes between loss and none in a second
	}{
		{Path{}, 0, 0, 0, 0},
		{Path{Delay: 110 * ms}, 110, 110, 0, 0},
		{Path{Delay: 10 * ms, Queue: 200 * ms}, 160, 210, 0, 0},
		{Path{Spike: 400 * ms}, 400 * 2.5 / 20, 600, 0, 0},
		{Path{Burst: 100 * ms}, 0, 0, 0.05, 1},
	} {
		var mean, most, loss, changes float64
		before := false
		for now := time.Duration(0); now < length; now += step {
			delay, lost := tt.path.At(1, 3, now)
			mean += float64(delay/ms) / float64(length/step)
			most = max(most, float64(delay/ms))
			if lost {
				loss += 1 / float64(length/step)
			}
			if lost != before {
				changes += 1 / length.Seconds()
			}
			before = lost
		}
		near := func(got, want float64) bool { return math.Abs(got-want) <= want/10 }
		if !near(mean, tt.mean) || !near(most, tt.most) || !near(loss, tt.loss) || !near(changes, tt.changes) {
			t.Errorf("got %v %v %v %v, want %+v", mean, most, loss, changes, tt)
		}
	}
}

func TestHostsAndSeedsHaveBurstsOfTheirOwn(t *testing.T) {
	p, shared := Path{Burst: 100 * ms}, 0
	for now := time.Duration(0); now < 1000*time.Second; now += 100 * ms {
		_, lost := p.At(1, 0, now)
		_, otherHost := p.At(1, 1, now)
		_, otherSeed := p.At(2, 0, now)
		if lost && (otherHost || otherSeed) {
			shared++
		}
	}
	if shared > 100 {
		t.Errorf("%d of about 500 losses are shared, want about 50", shared)
	}
}
