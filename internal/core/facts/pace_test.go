package facts

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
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

func TestWhichWritesTheRateAppliesTo(t *testing.T) {
	value := strings.Repeat("v", 100)
	for name, c := range map[string]struct {
		rate    int
		backlog bool
		key     string
		want    error
	}{
		"no backlog":      {0, false, "k", nil},
		"large backlog":   {0, true, "k", ErrBackpressure},
		"revocation":      {0, true, InternalPrefix + "revoked", nil},
		"configured rate": {16 << 20, false, "k", ErrBackpressure},
	} {
		s := New(0, Config{
			ID: member.NodeID{1}, Epoch: 1, Out: new(effect.Out), Limits: Limits{Rate: c.rate},
			Broadcast:    func(member.Time, *Entry) bool { return true },
			LargeBacklog: func() bool { return c.backlog },
		})
		s.writer.pace.admit(0, 64<<20) // uses up the burst
		if _, err := s.Put(0, Change{Key: c.key, Value: value}); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", name, err, c.want)
		}
		if made := s.Lookup(c.key) != nil; made != (c.want == nil) {
			t.Errorf("%s: the write was made: %v", name, made)
		}
	}
}
