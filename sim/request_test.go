package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/frontend/request"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/view"
)

func echoHandler(_ context.Context, q Question) ([]byte, error) {
	if len(q.Payload) == 0 {
		return nil, errors.New("nothing to echo")
	}
	return q.Payload, nil
}

func TestARequestReachesOnlyItsMember(t *testing.T) {
	lab := New(t, Options{Nodes: 24, Seed: 1})
	from, to := lab.Node(3), lab.Node(17)
	for _, n := range lab.Running() {
		n.HandleQueries(t.Context(), "put", func(context.Context, Question) ([]byte, error) { return []byte(n.Name()), nil })
	}
	lab.Advance(10 * time.Second)
	before := lab.Stats()
	for range 20 {
		if answer, err := from.Request(t.Context(), to.ID(), "put", make([]byte, 10_000)); string(answer) != to.Name() {
			t.Fatalf("%q, %v", answer, err)
		}
	}
	after := lab.Stats()
	if sent := after.Bytes + after.FrameBytes - before.Bytes - before.FrameBytes; sent > 220_000 {
		t.Errorf("the cluster sent %d bytes for 200,000", sent)
	}
	if messages := append(from.Messages(), to.Messages()...); len(messages) > 0 {
		t.Errorf("subscribers got %v", messages)
	}
	lab.Advance(time.Second)
	if left := from.requests().Len() + to.requests().Len(); left > 0 {
		t.Errorf("%d entries remain", left)
	}
}

func TestASimulatedRequestFailsAsARealOneDoes(t *testing.T) {
	lab, ctx := New(t, Options{Nodes: 4, Seed: 1}), t.Context()
	from, to := lab.Node(0), lab.Node(1)
	lab.Advance(10 * time.Second) // a node that is starting lets requests wait for a handler
	check := func(to *Node, topic, payload string, want error, takes time.Duration) string {
		t.Helper()
		begun := lab.Now()
		_, err := from.Request(ctx, to.ID(), topic, []byte(payload))
		if took := lab.Now() - begun; !errors.Is(err, want) || took < takes || took > takes+100*time.Millisecond {
			t.Errorf("%v after %v, want %v after %v", err, took, want, takes)
		}
		return fmt.Sprint(err)
	}
	for _, n := range []*Node{from, to} {
		ended, end := context.WithCancel(ctx)
		n.HandleQueries(ctx, "echo", echoHandler)
		n.HandleQueries(ended, "other", echoHandler)
		end()
		check(n, "echo", "hello", nil, 0)
		check(n, "other", "hello", view.ErrNoHandler, 0)
		check(n, "", "hello", ErrTopic, 0)
		if text := check(n, "echo", "", view.ErrHandlerFailed, 0); !strings.HasSuffix(text, "nothing to echo") {
			t.Error(text)
		}
	}

	to.Questions()
	check(to, "other", "hello", context.DeadlineExceeded, view.QueryTimeout)
	lab.Advance(time.Second)
	if err := to.Answer(ctx, to.Questions()[0], nil); !errors.Is(err, ErrExpired) {
		t.Errorf("a late answer: %v", err)
	}
	for range unreadMax {
		from.RequestFunc(ctx, to.ID(), "other", nil, nil)
	}
	lab.Advance(time.Second)
	check(to, "other", "hello", view.ErrHandlerBusy, 0)
	lab.Advance(2 * view.QueryTimeout)
	check(to, "echo", "hello", nil, 0)
	lab.Advance(time.Second)
	if left := from.requests().Len() + to.requests().Len(); left > 0 {
		t.Errorf("%d entries remain", left)
	}

	_ = lab.Node(2).Shutdown(ctx)
	lab.Advance(time.Second)
	check(lab.Node(2), "echo", "hello", ErrGone, 0)
	lab.Kill(0)
	check(to, "echo", "hello", ErrClosed, 0)
}

func TestAHandlerAsksWithACallback(t *testing.T) {
	lab, ctx := New(t, Options{Nodes: 2, Seed: 1}), t.Context()
	from, to := lab.Node(0), lab.Node(1)
	to.Questions()
	var got string
	from.After(0, func() {
		if _, err := from.Request(ctx, to.ID(), "job", []byte("waits")); !errors.Is(err, ErrWouldWait) {
			t.Errorf("a handler has waited: %v", err)
		}
		from.RequestFunc(ctx, to.ID(), "job", []byte("returns"), func(answer []byte, _ error) { got += string(answer) })
	})
	lab.Advance(time.Second)
	for _, q := range to.Questions() {
		if err := to.Answer(ctx, q, q.Payload); err != nil {
			t.Error(err)
		}
	}
	if lab.Advance(time.Minute); got != "returns" {
		t.Errorf("got %q", got)
	}
}

// The caller hears nothing from the member, so it repeats the request to the member's next process.
func TestARestartedMemberDoesNotRunARequestAgain(t *testing.T) {
	lab, ctx := New(t, Options{Nodes: 2, Seed: 1, KeepDisk: true}), t.Context()
	runs := 0
	lab.OnStart(func(n *Node) {
		n.HandleQueries(ctx, "job", func(context.Context, Question) ([]byte, error) { runs++; return nil, nil })
	})
	for _, wait := range []int{10, 50, 200, 500} {
		runs = 0
		var result error
		lab.CutOneWay([]int{1}, []int{0})
		lab.Node(0).RequestFunc(ctx, lab.Node(1).ID(), "job", nil, func(_ []byte, err error) { result = err })
		lab.Advance(time.Duration(wait) * time.Millisecond)
		lab.Restart(1)
		lab.Heal()
		lab.Advance(time.Minute)
		if runs != 1 || !errors.Is(result, ErrGone) {
			t.Errorf("a restart after %d ms: %d runs, %v", wait, runs, result)
		}
	}
}

func TestARestartedCallerTakesNoReplyOfItsEarlierRun(t *testing.T) {
	lab, ctx := New(t, Options{Nodes: 2, Seed: 1, KeepDisk: true}), t.Context()
	to := lab.Node(1)
	to.Questions()
	lab.Node(0).RequestFunc(ctx, to.ID(), "job", []byte("first"), nil)
	lab.Advance(100 * time.Millisecond)
	from := lab.Restart(0)
	lab.AdvanceUntil(time.Second, "the join", lab.Converged)
	var got string
	from.RequestFunc(ctx, to.ID(), "job", []byte("second"), func(answer []byte, _ error) { got = string(answer) })
	lab.Advance(100 * time.Millisecond)
	for _, q := range to.Questions() {
		_ = to.Answer(ctx, q, q.Payload)
		lab.Advance(100 * time.Millisecond)
	}
	if got != "second" {
		t.Errorf("got %q", got)
	}
}

func TestOnlyItsOwnMemberEndsARequest(t *testing.T) {
	lab, ctx := New(t, Options{Nodes: 5, Seed: 1, KeepDisk: true}), t.Context()
	results := make([]string, 5)
	for i := 1; i < 5; i++ {
		lab.Node(i).Questions()
		lab.Node(0).RequestFunc(ctx, lab.Node(i).ID(), "job", nil, func(_ []byte, err error) { results[i] = fmt.Sprint(errors.Unwrap(err)) })
	}
	lab.Advance(100 * time.Millisecond)
	_ = lab.Node(1).Leave()
	lab.Restart(2)
	lab.Advance(time.Second)
	if err := lab.Node(3).Answer(ctx, lab.Node(3).Questions()[0], nil); err != nil {
		t.Error(err)
	}
	lab.Advance(3 * time.Second)
	lab.SetNetwork(Network{Latency: 2 * time.Second}) // the last reply comes too late
	if err := lab.Node(4).Answer(ctx, lab.Node(4).Questions()[0], nil); err != nil {
		t.Error(err)
	}
	lab.Advance(10 * time.Second)
	want := []string{"", ErrGone.Error(), ErrGone.Error() + ": it has restarted", "<nil>", context.DeadlineExceeded.Error()}
	if !slices.Equal(results, want) {
		t.Errorf("got %q, want %q", results, want)
	}
}

func TestNothingIsRepeatedAfterTheDeadlineOfARequest(t *testing.T) {
	lab, ctx := New(t, Options{Nodes: 2, Seed: 1}), t.Context()
	from, to, runs := lab.Node(0), lab.Node(1), 0
	to.HandleQueries(ctx, "job", func(context.Context, Question) ([]byte, error) {
		runs++
		lab.Cut([]int{0}, []int{1})
		return nil, nil
	})
	for range 2 { // first the reply is lost, and then the request
		if _, err := from.Request(ctx, to.ID(), "job", nil); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
	}
	if left := to.requests().Len() + to.requests().Queue.Len() + from.requests().Queue.Len(); left > 0 {
		t.Errorf("%d entries remain", left)
	}
	lab.Heal()
	if lab.Advance(time.Minute); runs != 1 {
		t.Errorf("the handler ran %d times", runs)
	}
}

func TestACallerThatTakesNoRepliesIsRefused(t *testing.T) {
	testsize.Medium(t)
	lab, ctx := New(t, Options{Nodes: 3, Seed: 1}), t.Context()
	to, runs, large := lab.Node(0), 0, make([]byte, 1_000_000)
	to.HandleQueries(ctx, "dump", func(context.Context, Question) ([]byte, error) { runs++; return large, nil })
	lab.CutOneWay([]int{0}, []int{1})
	for range 100 {
		lab.Node(1).RequestFunc(ctx, to.ID(), "dump", nil, nil)
		lab.Advance(time.Millisecond)
	}
	if runs < 60 || runs > 70 {
		t.Errorf("%d MB of replies wait for one member, want about 64 MiB", runs)
	}
	if answer, err := lab.Node(2).Request(ctx, to.ID(), "dump", nil); len(answer) != len(large) {
		t.Errorf("another member got %d bytes, %v", len(answer), err)
	}
}

func TestARequestThatCannotWaitOrHasEndedIsNotSent(t *testing.T) {
	lab, ctx := New(t, Options{Nodes: 3, Seed: 1}), t.Context()
	to := lab.Node(0)
	to.Questions()
	to.After(0, func() { _, _ = to.Request(ctx, to.ID(), "of a handler", nil) })
	ended, end := context.WithCancel(ctx)
	end()
	var results []error
	note := func(_ []byte, err error) { results = append(results, errors.Unwrap(err)) }
	lab.Node(1).RequestFunc(ended, to.ID(), "with an ended context", nil, note)
	lab.Advance(time.Second)
	_ = lab.Node(2).Leave()
	lab.Node(2).RequestFunc(ctx, to.ID(), "after a goodbye", nil, note)
	lab.Advance(time.Second)
	_ = lab.Node(2).Close()
	lab.Node(2).RequestFunc(ctx, to.ID(), "of a closed node", nil, note)
	lab.Advance(time.Second)
	if want := []error{context.Canceled, ErrLeft, ErrClosed}; !slices.Equal(results, want) {
		t.Errorf("got %v, want %v", results, want)
	}
	for _, q := range to.Questions() {
		t.Errorf("the request %s was sent", q.Topic)
	}
}

func TestACanceledRequestIsNotRepeated(t *testing.T) {
	lab := New(t, Options{Nodes: 2, Seed: 1})
	from, to := lab.Node(0), lab.Node(1)
	to.Questions()
	ctx, cancel := context.WithCancel(t.Context())
	lab.Cut([]int{0}, []int{1})
	lab.After(100*time.Millisecond, cancel)
	if _, err := from.Request(ctx, to.ID(), "job", nil); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	lab.Heal()
	lab.Advance(view.QueryTimeout)
	if questions := to.Questions(); len(questions) > 0 {
		t.Errorf("the member got %v", questions)
	}
}

func TestACallbackGetsNoAnswerAfterTheEndOfItsContext(t *testing.T) {
	lab := New(t, Options{Nodes: 2, Seed: 1})
	lab.Node(1).HandleQueries(t.Context(), "", echoHandler)
	ctx, cancel := context.WithCancel(t.Context())
	var results []string
	note := func(answer []byte, err error) {
		results = append(results, fmt.Sprintf("%s %v", answer, errors.Unwrap(err)))
	}
	lab.Node(0).RequestFunc(ctx, lab.Node(1).ID(), "job", []byte("first"), note)
	lab.Advance(time.Second)
	lab.Node(0).RequestFunc(ctx, lab.Node(1).ID(), "job", []byte("second"), note)
	cancel()
	lab.Advance(time.Second)
	if want := []string{"first <nil>", " context canceled"}; !slices.Equal(results, want) {
		t.Errorf("got %q, want %q", results, want)
	}
}

func TestAHandlerGetsNoQuestionOfAnotherTopicOrAfterItsEnd(t *testing.T) {
	lab, ctx := New(t, Options{Nodes: 2, Seed: 1}), t.Context()
	from, to := lab.Node(0), lab.Node(1)
	second, end := context.WithCancel(ctx)
	unwanted := func(_ context.Context, q Question) ([]byte, error) {
		t.Errorf("a handler got %+v", q)
		return nil, nil
	}
	to.HandleQueries(ctx, "other", unwanted)
	to.HandleQueries(ctx, "job", func(context.Context, Question) ([]byte, error) {
		end()
		return nil, errors.New("not mine")
	})
	to.HandleQueries(second, "job", unwanted)
	if _, err := from.Request(ctx, to.ID(), "job", nil); !errors.Is(err, view.ErrHandlerFailed) {
		t.Errorf("got %v", err)
	}
	if _, err := from.Query(ctx, Query{Topic: "job"}); err != nil {
		t.Fatal(err)
	}
	lab.Advance(time.Second)
}

func TestASimulatedRequestTakesATimeout(t *testing.T) {
	testsize.Medium(t)
	lab := New(t, Options{Nodes: 2, Seed: 1})
	from, to := lab.Node(0), lab.Node(1)
	to.Questions()
	for _, timeout := range []time.Duration{0, 200 * time.Millisecond, 20 * time.Minute} {
		begun := to.Now()
		_, err := from.Request(request.WithTimeout(t.Context(), timeout), to.ID(), "job", nil)
		if took := to.Now().Sub(begun); !errors.Is(err, context.DeadlineExceeded) || took != timeout {
			t.Errorf("a timeout of %v: %v after %v", timeout, err, took)
		}
		for _, q := range to.Questions() {
			if off := q.Deadline.Sub(begun) - timeout; off < 0 || off > 10*time.Millisecond {
				t.Errorf("a timeout of %v: the deadline at the member is off by %v", timeout, off)
			}
		}
	}
}

func TestARequestWaitsForTheHandlerOfAStartingNode(t *testing.T) {
	lab, ctx := New(t, Options{Nodes: 2, Seed: 1}), t.Context()
	lab.Advance(time.Minute)
	from, to := lab.Node(0), lab.Restart(1)
	lab.AdvanceUntil(time.Second, "the join", lab.Converged)
	to.After(2*time.Second, func() { to.HandleQueries(ctx, "echo", echoHandler) })
	if answer, err := from.Request(ctx, to.ID(), "echo", []byte("hello")); string(answer) != "hello" {
		t.Errorf("%q, %v", answer, err)
	}
	if _, err := from.Request(ctx, to.ID(), "other", nil); !errors.Is(err, view.ErrNoHandler) {
		t.Errorf("a topic that gets no handler: %v", err)
	}
}

func TestASimulatedShutdownFinishesItsRequests(t *testing.T) {
	lab, ctx := New(t, Options{Nodes: 2, Seed: 1}), t.Context()
	from, to := lab.Node(0), lab.Node(1)
	to.Questions()
	got := 0
	from.RequestFunc(ctx, to.ID(), "job", nil, func(answer []byte, _ error) { got = len(answer) })
	lab.Advance(time.Second)
	if err := to.Shutdown(ctx); err != nil {
		t.Fatal(err)
	}
	if _, err := from.Request(ctx, to.ID(), "job", nil); !errors.Is(err, view.ErrHandlerBusy) {
		t.Errorf("a new request: %v", err)
	}
	lab.Advance(2 * time.Second)
	if err := to.Answer(ctx, to.Questions()[0], make([]byte, 500_000)); err != nil {
		t.Error(err)
	}
	if lab.Advance(3 * time.Second); got != 500_000 || !to.closed {
		t.Errorf("the caller got %d bytes; the member is closed: %t", got, to.closed)
	}
}
