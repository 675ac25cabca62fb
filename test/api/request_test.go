package api

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/node/driver"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

type queryHandler = func(context.Context, Question) ([]byte, error)

func echoing(_ context.Context, q Question) ([]byte, error) { return q.Payload, nil }

func failingWith(text string) queryHandler {
	return func(context.Context, Question) ([]byte, error) { return nil, errors.New(text) }
}

func delayed(d time.Duration, f queryHandler) queryHandler {
	return func(ctx context.Context, q Question) ([]byte, error) {
		time.Sleep(d)
		return f(ctx, q)
	}
}

func hanging(ctx context.Context, _ Question) ([]byte, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// requestIn returns what a request gave, and how long it took.
func requestIn(ctx context.Context, from, to *Node, topic string, payload []byte) (string, time.Duration, error) {
	begun := time.Now()
	answer, err := from.Request(ctx, to.Self().ID, topic, payload)
	return string(answer), time.Since(begun), err
}

func TestARequestEndsWithWhatItsHandlersDid(t *testing.T) {
	large := func(size int) queryHandler {
		return func(context.Context, Question) ([]byte, error) { return make([]byte, size), nil }
	}
	for name, c := range map[string]struct {
		handlers []queryHandler
		answer   string
		err      error
		text     string
		takes    time.Duration // without the round trip
	}{
		"an answer":        {handlers: []queryHandler{echoing}, answer: "hello"},
		"an empty answer":  {handlers: []queryHandler{large(0)}},
		"no handler":       {err: ErrNoHandler},
		"an error":         {handlers: []queryHandler{failingWith("no such job")}, err: ErrHandlerFailed, text: ": handler failed: no such job"},
		"a long error":     {handlers: []queryHandler{failingWith("x" + strings.Repeat("ü", 1<<20))}, err: ErrHandlerFailed, text: "üü..."},
		"a large answer":   {handlers: []queryHandler{large(1_048_320)}, answer: string(make([]byte, 1_048_320))},
		"a larger answer":  {handlers: []queryHandler{large(1_048_321)}, err: ErrHandlerFailed, text: ErrSize.Error()},
		"the first answer": {handlers: []queryHandler{delayed(time.Second, large(1)), echoing}, answer: "hello"},
		"an answer after an error": {
			handlers: []queryHandler{failingWith("no"), delayed(time.Second, echoing)}, answer: "hello", takes: time.Second,
		},
		"the first of two errors": {
			handlers: []queryHandler{delayed(time.Second, failingWith("late")), failingWith("early")},
			err:      ErrHandlerFailed, text: "early", takes: time.Second,
		},
		"no answer in time": {handlers: []queryHandler{delayed(6*time.Second, echoing)}, err: context.DeadlineExceeded, takes: QueryTimeout},
		"an error in a tie": {handlers: []queryHandler{hanging}, err: context.DeadlineExceeded, takes: QueryTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := newVirtual(t).cluster(2)
				time.Sleep(startup)
				nodes[1].HandleQueries(t.Context(), "other", echoing)
				nodes[1].Handle(t.Context(), "", func(_ context.Context, m Message) { t.Errorf("the member's subscriber got %+v", m) })
				nodes[0].Handle(t.Context(), "", func(_ context.Context, m Message) { t.Errorf("the caller's subscriber got %+v", m) })
				for _, f := range c.handlers {
					nodes[1].HandleQueries(t.Context(), "job", f)
				}
				for _, from := range nodes { // the second node asks itself
					answer, took, err := requestIn(t.Context(), from, nodes[1], "job", []byte("hello"))
					if answer != c.answer || !errors.Is(err, c.err) || !strings.HasSuffix(fmt.Sprint(err), c.text) {
						t.Errorf("%s got %.20q, %.200v", from.Self().Name, answer, err)
					}
					if took < c.takes || took > c.takes+100*time.Millisecond {
						t.Errorf("%s waited for %v", from.Self().Name, took)
					}
					time.Sleep(2 * time.Second)
				}
			})
		})
	}
}

func TestARequestIsRefusedAsAMessageIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		nodes, ctx := v.cluster(3), t.Context()
		check := func(want error, to member.NodeID, topic string, size int) {
			t.Helper()
			begun := time.Now()
			if _, err := nodes[0].Request(ctx, to, topic, make([]byte, size)); !errors.Is(err, want) || time.Since(begun) > 0 {
				t.Errorf("%v after %v, want %v", err, time.Since(begun), want)
			}
		}
		to := nodes[1].Self().ID
		check(ErrUnknownMember, member.NodeID{1}, "job", 0)
		check(ErrTopic, to, "", 0)
		check(ErrSize, to, "job", 4<<20+1)
		_ = nodes[2].Shutdown(ctx)
		check(ErrGone, nodes[2].Self().ID, "job", 0)
		_, _ = nodes[0].Leave(ctx)
		check(ErrLeft, to, "job", 0)
		closeNode(t, nodes[0])
		check(ErrClosed, to, "job", 0)
	})
}

func TestAnAnswerAboveTheCallersLimitFailsTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		small := func(c *Config) { c.MaxMessageSize = 1024 }
		a, b := v.start(1, small), v.start(2, small)
		v.awaitState(a, b.Self().ID, member.Alive)
		b.HandleQueries(t.Context(), "size", func(_ context.Context, q Question) ([]byte, error) {
			return make([]byte, 100*len(q.Payload)), nil
		})
		if answer, _, err := requestIn(t.Context(), a, b, "size", make([]byte, 20)); len(answer) != 2000 {
			t.Errorf("%d bytes, %v", len(answer), err)
		}
		_, took, err := requestIn(t.Context(), a, b, "size", make([]byte, 1000))
		if !errors.Is(err, ErrHandlerFailed) || !strings.Contains(err.Error(), "MaxMessageSize") || took > time.Second {
			t.Errorf("%v after %v", err, took)
		}
	})
}

func TestAReaderOfQuestionsAnswersARequestOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(2)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		deadline, _ := ctx.Deadline()
		nodes[1].HandleQueries(ctx, "job", failingWith("not mine"))
		questions := nodes[1].Questions(ctx, "job")
		go func() {
			for q := range questions {
				if q.AskerName != "node-1" || q.Deadline.Sub(deadline).Abs() > 10*time.Millisecond {
					t.Errorf("%+v", q)
				}
				time.Sleep(2 * QueryTimeout)
				for i, want := range []error{ErrSize, nil, ErrExpired} {
					if err := nodes[1].Answer(ctx, q, bytes.Repeat([]byte("a"), []int{1 << 20, 1, 2}[i])); !errors.Is(err, want) {
						t.Errorf("answer %d: %v, want %v", i, err, want)
					}
				}
			}
		}()
		if answer, _, err := requestIn(ctx, nodes[0], nodes[1], "job", nil); answer != "a" {
			t.Errorf("%q, %v", answer, err)
		}
		synctest.Wait()
	})
}

func TestAFullQueueOrAnEndedHandlerRefusesRequestsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(2)
		handling, stop := context.WithCancel(t.Context())
		nodes[1].HandleQueries(handling, "job", hanging)
		var mu sync.Mutex
		outcomes := map[error]int{}
		count := func(_ []byte, err error) {
			mu.Lock()
			defer mu.Unlock()
			for errors.Unwrap(err) != nil {
				err = errors.Unwrap(err)
			}
			outcomes[err]++
		}
		check := func(want map[error]int) {
			t.Helper()
			time.Sleep(time.Second)
			mu.Lock()
			defer mu.Unlock()
			if fmt.Sprint(outcomes) != fmt.Sprint(want) {
				t.Errorf("%v, want %v", outcomes, want)
			}
			clear(outcomes)
		}
		nodes[0].RequestFunc(t.Context(), nodes[1].Self().ID, "job", nil, count)
		check(nil)
		for range 1030 {
			nodes[0].RequestFunc(t.Context(), nodes[1].Self().ID, "job", nil, count)
		}
		check(map[error]int{ErrHandlerBusy: 6})
		stop()
		check(map[error]int{ErrHandlerFailed: 1, ErrNoHandler: 1024})
	})
}

func TestAHandlerDoesNotRunForACallerThatHasGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(2)
		var runs atomic.Int32
		nodes[1].HandleQueries(t.Context(), "job", func(context.Context, Question) ([]byte, error) {
			runs.Add(1)
			time.Sleep(2 * time.Second)
			return nil, nil
		})
		for range 100 {
			nodes[0].RequestFunc(t.Context(), nodes[1].Self().ID, "job", nil, nil)
		}
		time.Sleep(time.Minute)
		if runs.Load() != 2 { // a third run would end too late
			t.Errorf("the handler ran %d times in five seconds", runs.Load())
		}
	})
}

func TestAMemberThatWasFrozenRunsNoHandlerAfterTheCallersDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout, frozenFor = 200 * time.Millisecond, time.Second
		nodes := newVirtual(t).cluster(2)
		nodes[1].HandleQueries(t.Context(), "job", func(context.Context, Question) ([]byte, error) {
			t.Error("the handler has run")
			return nil, nil
		})
		to := nodes[1].Self().ID
		go func() {
			if err := driverOf(nodes[1]).Do(t.Context(), func(*driver.Loop) { time.Sleep(frozenFor) }); err != nil {
				t.Error(err)
			}
		}()
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		if _, err := nodes[0].Request(ctx, to, "job", nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the call ended with %v", err)
		}
		time.Sleep(time.Minute)
	})
}

func TestARequestEndsWhenItsMemberGoes(t *testing.T) {
	for name, stop := range map[string]func(*virtual, *Node){
		"leaves":   func(v *virtual, n *Node) { _ = n.Shutdown(v.t.Context()) },
		"crashes":  func(v *virtual, n *Node) { closeNode(v.t, n) },
		"restarts": func(v *virtual, n *Node) { closeNode(v.t, n); v.start(3) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newVirtual(t)
				nodes := v.cluster(3)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				nodes[2].HandleQueries(ctx, "job", hanging)
				time.AfterFunc(time.Second, func() { stop(v, nodes[2]) })
				if _, took, err := requestIn(ctx, nodes[0], nodes[2], "job", nil); !errors.Is(err, ErrGone) || took > 5*time.Second {
					t.Errorf("%v after %v", err, took)
				}
				time.Sleep(10 * time.Second)
			})
		})
	}
}

func TestEachOfManyRequestsRunsOnceOnALossyNetwork(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		v.network = mem.NewNetwork(mem.Options{
			Latency: func(_, _ netip.AddrPort) time.Duration { return 5 * time.Millisecond },
			Lose:    func(_, _ netip.AddrPort, _ []byte) bool { return rand.IntN(20) == 0 },
		})
		nodes := v.cluster(2)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var runs atomic.Int32
		nodes[1].HandleQueries(ctx, "echo", func(_ context.Context, q Question) ([]byte, error) {
			runs.Add(1)
			return q.Payload, nil
		})
		const callers, each = 64, 10
		begun := time.Now()
		var running sync.WaitGroup
		for caller := range callers {
			running.Go(func() {
				for i := range each {
					payload := fmt.Appendf(nil, "%d.%d", caller, i)
					if i == 5 && caller%4 == 0 { // together these exceed what may be on its way to one member
						payload = append(payload, make([]byte, 1_000_000)...)
					}
					if answer, _, err := requestIn(ctx, nodes[0], nodes[1], "echo", payload); answer != string(payload) {
						t.Errorf("%.10q for %.10q, %v", answer, payload, err)
					}
				}
			})
		}
		running.Wait()
		if oneByOne := callers * each * 10 * time.Millisecond; runs.Load() != callers*each || time.Since(begun) > oneByOne {
			t.Errorf("%d runs in %v", runs.Load(), time.Since(begun))
		}
	})
}

func TestANodeCanAskItselfWhileItSubscribes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		newVirtual(t).start(1, func(c *Config) {
			c.Subscribe = func(n *Node) {
				n.HandleQueries(t.Context(), "echo", echoing)
				if answer, _, err := requestIn(t.Context(), n, n, "echo", []byte("me")); answer != "me" {
					t.Errorf("%q, %v", answer, err)
				}
			}
		})
	})
}

func TestARequestWaitsAtMostAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1, func(c *Config) { c.Timing = Config{}.Timing })
		n.HandleQueries(t.Context(), "job", hanging)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Hour)
		defer cancel()
		if _, took, err := requestIn(ctx, n, n, "job", nil); !errors.Is(err, context.DeadlineExceeded) || took != time.Hour {
			t.Errorf("%v after %v", err, took)
		}
	})
}

func TestRequestFuncCopiesThePayload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(2)
		nodes[1].HandleQueries(t.Context(), "echo", echoing)
		answers, payload := make(chan string), make([]byte, 1)
		for i := range byte(20) {
			payload[0] = i
			nodes[0].RequestFunc(t.Context(), nodes[1].Self().ID, "echo", payload, func(answer []byte, _ error) { answers <- string(answer) })
		}
		distinct := map[string]bool{}
		for range 20 {
			distinct[<-answers] = true
		}
		if len(distinct) != 20 {
			t.Errorf("20 requests had %d different payloads", len(distinct))
		}
	})
}

func TestARequestIsNotSentAfterTheEndOfItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		var isCut atomic.Bool
		v.network = mem.NewNetwork(mem.Options{Lose: func(_, _ netip.AddrPort, _ []byte) bool { return isCut.Load() }})
		nodes := v.cluster(2)
		nodes[1].HandleQueries(t.Context(), "", func(_ context.Context, q Question) ([]byte, error) {
			t.Errorf("the request that was canceled %s has arrived", q.Topic)
			return nil, nil
		})
		ctx, cancel := context.WithCancel(t.Context())
		check := func(from *Node, topic string) {
			if _, _, err := requestIn(ctx, from, nodes[1], topic, nil); !errors.Is(err, context.Canceled) {
				t.Errorf("canceled %s: %v", topic, err)
			}
		}
		isCut.Store(true)
		time.AfterFunc(time.Millisecond, cancel)
		check(nodes[0], "during a cut")
		isCut.Store(false)
		for range 40 {
			synctest.Wait()
			check(nodes[1], "in advance") // a request to the node itself cannot be withdrawn
		}
		time.Sleep(QueryTimeout)
	})
}

func TestARequestEndsAtTheDeathOfItsMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		var isCut atomic.Bool // only a timer then ends the suspicion, and no packet follows it
		v.network = mem.NewNetwork(mem.Options{
			Lose:   func(_, _ netip.AddrPort, _ []byte) bool { return isCut.Load() },
			Ignore: func(_, _ netip.AddrPort) bool { return isCut.Load() },
		})
		nodes := v.cluster(2)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		nodes[1].HandleQueries(ctx, "job", hanging)
		died := make(chan time.Time, 1)
		nodes[0].HandleEvents(ctx, func(_ context.Context, e Event) {
			if e.Kind == Died {
				died <- time.Now()
			}
		})
		time.AfterFunc(time.Second, func() {
			isCut.Store(true)
			closeNode(t, nodes[1])
		})
		_, _, err := requestIn(ctx, nodes[0], nodes[1], "job", nil)
		if ended := time.Now(); !errors.Is(err, ErrGone) || ended.After(<-died) {
			t.Errorf("the request has ended late, or with the wrong error: %v", err)
		}
	})
}

func TestAHandlerWithoutATopicGetsAllRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		n.HandleQueries(t.Context(), "", echoing)
		if answer, _, err := requestIn(t.Context(), n, n, "any", []byte("hello")); answer != "hello" {
			t.Errorf("%q, %v", answer, err)
		}
	})
}
