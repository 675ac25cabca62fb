package facts

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestTheRateDoesNotDependOnHowOftenAWriterTries(t *testing.T) {
	const seconds = 5
	for _, rate := range []int{500, 16 << 20} {
		for _, pause := range []time.Duration{50 * time.Microsecond, 999 * time.Microsecond, 1900 * time.Microsecond, time.Second} {
			p, size, written := newPace(0, rate), rate/100, 0
			for now := member.Time(0); now.Sub(0) <= seconds*time.Second; now = now.Add(pause) {
				for p.admit(now, size) {
					written += size
				}
			}
			if want := (paceBurst + seconds) * rate; written < want-size || written > want+size {
				t.Errorf("%d bytes a second, tried every %v: %d bytes were admitted, want %d", rate, pause, written, want)
			}
		}
	}
}

func TestASteadyWriterIsSlowedOnceASecond(t *testing.T) {
	const rate = 16 << 20
	p, now := newPace(0, rate), member.Time(0)
	writeFor := func(d time.Duration) {
		for end := now.Add(d); now < end; {
			now = now.Add(time.Millisecond)
			p.admit(now, 100)
		}
	}
	for _, step := range []struct {
		after time.Duration
		want  int
	}{
		{2500 * time.Millisecond, rate / 2},
		{900 * time.Millisecond, rate / 2},
		{200 * time.Millisecond, (rate/2 + rate/rateShare) / 2},
		{rateShare * time.Second, rate / 2},
	} {
		writeFor(step.after)
		if p.slowDown(now); p.rate != step.want {
			t.Errorf("at %v: %d bytes a second, want %d", now, p.rate, step.want)
		}
	}
}
