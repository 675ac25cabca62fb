package api

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/typed"
)

func TestAMethodMayCallAMemberThatCallsItBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, sum := newVirtual(t).cluster(2), typed.Method[int, int]{Topic: "sum"}
		for i, n := range nodes {
			sum.Handle(t.Context(), n, func(ctx context.Context, upTo int) (int, error) {
				if upTo == 0 {
					return 0, nil
				}
				rest, err := sum.Call(ctx, n, nodes[1-i].Self().ID, upTo-1)
				return upTo + rest, err
			})
		}
		if got, err := sum.Call(t.Context(), nodes[0], nodes[0].Self().ID, 10); got != 55 {
			t.Errorf("%d, %v", got, err)
		}
	})
}

func TestAMethodRunsUpToItsLimit(t *testing.T) {
	for limit, want := range map[int]int32{0: 64, 1: 1, 100: 100} {
		synctest.Test(t, func(t *testing.T) {
			nodes, ctx := newVirtual(t).cluster(2), t.Context()
			method, release := typed.Method[int, int]{Topic: "job", Limit: limit}, make(chan struct{})
			var running atomic.Int32
			method.Handle(ctx, nodes[1], func(_ context.Context, in int) (int, error) {
				running.Add(1)
				<-release
				return -in, nil
			})
			var calls sync.WaitGroup
			for i := range 200 {
				calls.Go(func() {
					if out, err := method.Call(ctx, nodes[0], nodes[1].Self().ID, i); out != -i || err != nil {
						t.Errorf("call %d: %d, %v", i, out, err)
					}
				})
			}
			if time.Sleep(100 * time.Millisecond); running.Load() != want {
				t.Errorf("limit %d: %d calls run", limit, running.Load())
			}
			close(release)
			calls.Wait()
		})
	}
}

func TestTheContextOfAMethodEndsWithItsCall(t *testing.T) {
	const timeout = 30 * time.Second
	for name, c := range map[string]struct {
		end    func(v *virtual, nodes []*Node, cancel func()) // after a second
		want   error
		within time.Duration
	}{
		"the deadline":      {func(*virtual, []*Node, func()) {}, context.DeadlineExceeded, timeout},
		"a cancellation":    {func(_ *virtual, _ []*Node, cancel func()) { cancel() }, context.Canceled, time.Second},
		"a caller's leave":  {func(v *virtual, n []*Node, _ func()) { _ = n[0].Shutdown(v.t.Context()) }, context.Canceled, time.Second},
		"a caller's crash":  {func(v *virtual, n []*Node, _ func()) { closeNode(v.t, n[0]) }, context.Canceled, 6 * time.Second},
		"a caller's return": {func(v *virtual, n []*Node, _ func()) { closeNode(v.t, n[0]); v.start(1) }, context.Canceled, 6 * time.Second},
		"the node's end":    {func(v *virtual, n []*Node, _ func()) { closeNode(v.t, n[1]) }, context.Canceled, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v, method := newVirtual(t), typed.Method[int, int]{Topic: "job", Limit: 1}
				nodes := v.cluster(3)
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				defer cancel()
				begun, ended := time.Now(), make(chan error, 1)
				method.Handle(t.Context(), nodes[1], func(ctx context.Context, in int) (int, error) {
					if in == 0 {
						return 0, ctx.Err()
					}
					if deadline, _ := ctx.Deadline(); deadline.Sub(begun.Add(timeout)).Abs() > 10*time.Millisecond {
						t.Errorf("the deadline is after %v", deadline.Sub(begun))
					}
					<-ctx.Done()
					ended <- ctx.Err()
					return 0, ctx.Err()
				})
				var background sync.WaitGroup
				defer background.Wait()
				background.Go(func() { _, _ = method.Call(ctx, nodes[0], nodes[1].Self().ID, 1) })
				background.Go(func() {
					time.Sleep(time.Second)
					c.end(v, nodes, cancel)
				})
				if err := <-ended; !errors.Is(err, c.want) || time.Since(begun) > c.within+100*time.Millisecond {
					t.Errorf("%v after %v", err, time.Since(begun))
				}
				if _, err := method.Call(t.Context(), nodes[2], nodes[1].Self().ID, 0); err != nil && name != "the node's end" {
					t.Errorf("the next call: %v", err)
				}
			})
		})
	}
}

func TestACancellationWithdrawsAWaitingRequestButLetsASerialHandlerFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(2)
		var runs atomic.Int32
		serveWork(t.Context(), nodes[1], 0, func(ctx context.Context) error {
			runs.Add(1)
			if err := taking(time.Second)(ctx); err != nil {
				t.Errorf("the handler's context: %v", err)
			}
			return nil
		})
		ctx, cancel := context.WithCancel(t.Context())
		for range 3 {
			nodes[0].RequestFunc(ctx, nodes[1].Self().ID, "work", nil, nil)
		}
		time.AfterFunc(100*time.Millisecond, cancel)
		if time.Sleep(2 * time.Second); runs.Load() != 1 || driverOf(nodes[0]).RequestEntries()+driverOf(nodes[1]).RequestEntries() > 0 {
			t.Errorf("%d runs, and %d entries remain at the member", runs.Load(), driverOf(nodes[1]).RequestEntries())
		}
	})
}

func TestAPanicOfAMethodFailsOnlyItsCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var logged bytes.Buffer
		n := newVirtual(t).start(1, func(c *Config) {
			c.Logger = slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelError}))
		})
		method := typed.Method[int, int]{Topic: "divide", Limit: 1}
		method.Handle(t.Context(), n, func(_ context.Context, by int) (int, error) {
			if by < 0 {
				runtime.Goexit()
			}
			return 12 / by, nil
		})
		for _, by := range []int{0, -1} {
			if _, err := method.Call(t.Context(), n, n.Self().ID, by); !errors.Is(err, ErrHandlerFailed) {
				t.Errorf("%d: %v", by, err)
			}
		}
		if got, err := method.Call(t.Context(), n, n.Self().ID, 4); got != 3 {
			t.Errorf("%d, %v", got, err)
		}
		if text := logged.String(); !strings.Contains(text, "divide by zero") || !strings.Contains(text, "method_test.go") {
			t.Errorf("the log has %q", text)
		}
	})
}

func TestDeclaredErrorsKeepTheirIdentity(t *testing.T) {
	errFull, errOdd, errNew := errors.New("full"), errors.New(`"odd"] \`+"\xff"), errors.New("new")
	cases := []struct {
		returned error
		want     []error
	}{
		{errFull, []error{errFull}},
		{fmt.Errorf("load: %w", &fs.PathError{Op: "open", Err: fs.ErrNotExist}), []error{fs.ErrNotExist}},
		{errors.Join(errOdd, errFull), []error{errFull, errOdd}},
		{fmt.Errorf("%w: %s", errFull, strings.Repeat("x", 10_000)), []error{errFull}},
		{errNew, nil}, // only the handler's release declares it
		{errors.New("full"), nil},
		{errors.New(`["full"] was the input`), nil},
		{fmt.Errorf("nested call: %w", ErrHandlerBusy), nil}, // it must not say that this handler has not run
	}
	synctest.Test(t, func(t *testing.T) {
		nodes := newVirtual(t).cluster(2)
		method := typed.Method[int, int]{Topic: "job", Errors: []error{errNew, errOdd, fs.ErrNotExist, errFull}}
		method.Handle(t.Context(), nodes[1], func(_ context.Context, i int) (int, error) { return 1, cases[i].returned })
		method.Errors = []error{errFull, fs.ErrNotExist, errOdd}
		for i, c := range cases {
			out, err := method.Call(t.Context(), nodes[0], nodes[1].Self().ID, i)
			var found []error
			for _, e := range []error{errFull, fs.ErrNotExist, errOdd, errNew, ErrHandlerBusy} {
				if errors.Is(err, e) {
					found = append(found, e)
				}
			}
			text := fmt.Sprintf("handler failed: %.100s", c.returned.Error())
			if out != 0 || !errors.Is(err, ErrHandlerFailed) || !strings.Contains(err.Error(), text) || fmt.Sprint(found) != fmt.Sprint(c.want) {
				t.Errorf("case %d: %d, %.200q, which wraps %v", i, out, err, found)
			}
		}
	})
}

type hexCodec struct{}

func (hexCodec) Encode(n int64) ([]byte, error) { return strconv.AppendInt(nil, n, 16), nil }
func (hexCodec) Decode(b []byte) (int64, error) { return strconv.ParseInt(string(b), 16, 64) }

func TestAMethodIsARequestWithTheBytesOfItsCodecs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, ctx := newVirtual(t).cluster(2), t.Context()
		double := typed.Method[int64, int64]{Topic: "double", InCodec: hexCodec{}}
		double.Handle(ctx, nodes[1], func(_ context.Context, n int64) (int64, error) { return 2 * n, nil })
		if answer, _, err := requestIn(ctx, nodes[0], nodes[1], "double", []byte("ff")); answer != "510" {
			t.Errorf("%q, %v", answer, err)
		}
		if _, _, err := requestIn(ctx, nodes[0], nodes[1], "double", []byte("?")); !errors.Is(err, ErrHandlerFailed) {
			t.Errorf("an argument that does not decode: %v", err)
		}
		nodes[0].HandleQueries(ctx, "double", echoing)
		if got, err := double.Call(ctx, nodes[1], nodes[0].Self().ID, 16); got != 10 {
			t.Errorf("%d, %v", got, err)
		}
		if _, err := double.Call(ctx, nodes[1], nodes[0].Self().ID, 255); !errors.Is(err, typed.ErrDecode) {
			t.Errorf("a result that does not decode: %v", err)
		}
		answers, err := nodes[0].Query(ctx, Query{Topic: "double", Payload: []byte("1")})
		if err != nil {
			t.Fatal(err)
		}
		for a := range answers.All() {
			if a.ID == nodes[1].Self().ID {
				t.Error("a method has answered a query")
			}
		}
	})
}

func TestAMethodThatIsDeclaredWronglyPanicsInHandle(t *testing.T) {
	for name, method := range map[string]typed.Method[int, int]{
		"no topic":         {},
		"a negative limit": {Topic: "job", Limit: -1},
		"a nil error":      {Topic: "job", Errors: []error{nil}},
		"equal texts":      {Topic: "job", Errors: []error{errors.New("full"), errors.New("full")}},
		"a long text":      {Topic: "job", Errors: []error{errors.New(strings.Repeat("x", 4096))}},
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if text, _ := recover().(string); !strings.HasPrefix(text, "typed: method") {
					t.Errorf("the panic is %q", text)
				}
			}()
			method.Handle(t.Context(), nil, nil)
		})
	}
}
