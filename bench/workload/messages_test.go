package workload

import (
	"context"
	"errors"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// measure plays work to a fake of 11 nodes in virtual time.
func measure(t *testing.T, c *fake, limit time.Duration, do work) (f harness.Figures, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		s := &session{Broadcaster: c, size: 64, timeout: 10 * time.Second}
		c.deliver = s.deliver
		err = s.run(ctx, harness.Job{Nodes: 11}, do, &f)
	})
	if c.closed != 1 {
		t.Errorf("closed %d times, want once", c.closed)
	}
	return f, err
}

var single = (&latency{broadcasts: 4, idle: 2 * time.Second, drain: time.Second}).run

// missing lets the last nodes miss each nth message.
func missing(nodes, nth int) func(int) (int, int) {
	return func(message int) (copies, misses int) {
		if message%nth == nth-1 {
			return 1, nodes
		}
		return 1, 0
	}
}

func refusing(message int) func(int) error {
	return func(m int) error {
		if m == message {
			return errors.New("queue full")
		}
		return nil
	}
}

func TestFigures(t *testing.T) {
	type figures = map[string]float64
	for name, c := range map[string]struct {
		fake *fake
		do   work
		want figures
	}{
		"latency is that of a share of the nodes": {&fake{}, single, figures{"to 50 % of the nodes": 5, "to 100 % of the nodes": 10, "broadcasts": 4}},
		"costs leave out the idle cluster": {
			&fake{fate: func(int) (int, int) { return 3, 0 }}, single,
			figures{"copies a node": 3, "datagrams a node": 30.0 / 11, "traffic a node": 30.0 * fakePacket / 11, "repeated deliveries": 80},
		},
		"a missed node counts with the timeout": {
			&fake{fate: missing(2, 1)}, single, figures{"to 50 % of the nodes": 5, "to 100 % of the nodes": 10_000, "missed by some node": 4},
		},
		"a refusal has no latency":         {&fake{accept: refusing(1)}, single, figures{"to 100 % of the nodes": 10, "broadcasts": 3, "refused": 1}},
		"a spoiled payload is no delivery": {&fake{spoil: true}, single, figures{"missed by some node": 4, "corrupt deliveries": 44}},
		"a cluster may not form":           {&fake{readyAfter: time.Hour}, single, figures{"clusters that did not form": 1}},
	} {
		f, err := measure(t, c.fake, time.Hour, c.do)
		for figure, want := range c.want {
			if got := f.Get(figure); err != nil || !(math.Abs(got-want) < 1e-6) {
				t.Errorf("%s: %s is %v, want %v; %v", name, figure, got, want, err)
			}
		}
	}
}

func TestErrorsOfStartAndCloseAreReturned(t *testing.T) {
	c := &fake{startErr: errors.New("no port"), closeErr: errors.New("stuck")}
	if _, err := measure(t, c, time.Hour, single); !errors.Is(err, c.startErr) || !errors.Is(err, c.closeErr) {
		t.Errorf("error %v, want both", err)
	}
}

func TestAnInterruptedMeasurementIsAnError(t *testing.T) {
	if _, err := measure(t, &fake{}, 123*time.Millisecond, single); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("error %v, want the end of the context", err)
	}
}
