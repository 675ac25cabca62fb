package call

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
	"github.com/hearsay-gossip/hearsay/shard/internal/link"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// The tests with whole maps are in package shard. Those here have an owner that gives the responses which a real one seldom does.

// owner is the caller's own member, which has the only shard.
type owner struct {
	Holder
	// intercept, unless it is nil, may respond to a request in place of the owner.
	intercept func(q *message.Request) *message.Response

	mu       sync.Mutex
	statuses map[string][]message.Status // of the next attempts for each key; the further ones succeed
	done     []message.Request           // the calls that have succeeded
}

var laterTerm = message.Term{N: 9, Run: 3}

func (*owner) Standing(int) (message.Term, bool) { return laterTerm, false }
func (*owner) WaitsFor() error                   { return nil }

func (o *owner) Serve(q *message.Request, reply message.Reply) {
	if o.intercept != nil {
		if r := o.intercept(q); r != nil {
			reply(*r)
			return
		}
	}
	if !isBatch(q) {
		reply(o.execute(q))
		return
	}
	var outcomes []byte
	for number, in := 0, (field.Bytes{Rest: q.Value}); in.More(); number++ {
		outcomes = message.AppendOutcome(outcomes, number, new(o.execute(new(message.ReadRequest(&in)))))
	}
	reply(message.Response{Value: string(outcomes)})
}

func isBatch(q *message.Request) bool { return q.Op == message.Reads || q.Op == message.Writes }

func (o *owner) execute(q *message.Request) message.Response {
	o.mu.Lock()
	defer o.mu.Unlock()
	if next := o.statuses[q.Key]; len(next) > 0 {
		o.statuses[q.Key] = next[1:]
		return message.Response{Status: next[0]}
	}
	o.done = append(o.done, *q.Keep())
	if q.Op == message.Count {
		return message.Response{Value: string(field.AppendNumbers(nil, 5))}
	}
	return message.Response{}
}

// withOwner runs a test that may change the caller's view.
func withOwner(t *testing.T, test func(t *testing.T, c *Caller, o *owner)) {
	synctest.Test(t, func(t *testing.T) {
		node := hearsaytest.New(t, hearsaytest.Options{Nodes: 1}).Node(0)
		r, o := roster.New(t.Context(), node, "m", 1, 1, &place.Status{}), new(owner)
		v := r.View()
		v.Layout = &place.Layout{Homes: [][]place.Home{{{Run: v.Self.Run}}}}
		v.Statuses = map[uint64]place.Status{v.Self.Run: v.Self}
		test(t, New(t.Context(), Config{Node: node, Roster: r, Holder: o}), o)
	})
}

// putAll writes some keys in one batch. Their values are their positions.
func putAll(ctx context.Context, c *Caller, keys ...string) (written int, err error) {
	w := c.NewWriter(ctx)
	for i := 0; i < len(keys) && err == nil; i++ {
		err = w.Put(keys[i], fmt.Append(nil, i), 0)
	}
	return w.Close(err)
}

func TestABatchIsUncertainIfAnyOfItsWritesMayHaveTakenEffect(t *testing.T) {
	type statuses = []message.Status
	const moved, interrupted, full = message.Moved, message.Interrupted, message.Full
	for name, tc := range map[string]struct {
		other       statuses // of the key beside one that is refused
		isUncertain bool
	}{
		"it is refused too":    {statuses{full}, false},
		"it has moved":         {statuses{moved}, false},
		"it is written":        {nil, true},
		"it is interrupted":    {statuses{interrupted}, true},
		"too few disks had it": {statuses{message.NoDisk}, true},
	} {
		withOwner(t, func(t *testing.T, c *Caller, o *owner) {
			o.statuses = map[string]statuses{"refused": {full}, "other": tc.other}
			if _, err := putAll(t.Context(), c, "refused", "other"); !errors.Is(err, ErrFull) || errors.Is(err, ErrUncertain) != tc.isUncertain {
				t.Errorf("%s, and the batch gives %v", name, err)
			}
		})
	}
}

func TestAWriteOfABatchFreesItsClientSessionUnlessAnAttemptWasInterrupted(t *testing.T) {
	const moved, interrupted = message.Moved, message.Interrupted
	for _, attempts := range [][]message.Status{{}, {moved}, {interrupted}, {moved, interrupted}} {
		withOwner(t, func(t *testing.T, c *Caller, o *owner) {
			o.statuses = map[string][]message.Status{"k": attempts}
			n, err := putAll(t.Context(), c, "k")
			if isFree := len(c.shards[0].sessions) > 0; n != 1 || err != nil || isFree == slices.Contains(attempts, interrupted) {
				t.Errorf("after the statuses %v, the batch gives %d and %v, and the session is free: %t", attempts, n, err, isFree)
			}
		})
	}
}

func TestWritesGoOnAloneIfTheirBatchGetsNoUsableResponse(t *testing.T) {
	for name, tc := range map[string]struct {
		message.Response
		isUncertain bool
	}{
		"a refusal":         {message.Response{Status: message.Moved}, false},
		"no outcome":        {message.Response{}, false},
		"an interruption":   {message.Response{Status: message.Interrupted}, true},
		"a cut outcome":     {message.Response{Value: "\x00"}, true},
		"an excess outcome": {message.Response{Value: string(message.AppendOutcome(nil, 1, new(message.Response)))}, true},
	} {
		withOwner(t, func(t *testing.T, c *Caller, o *owner) {
			o.intercept = func(q *message.Request) *message.Response {
				if isBatch(q) {
					return &tc.Response
				}
				return &message.Response{Status: message.Full}
			}
			if _, err := putAll(t.Context(), c, "k"); !errors.Is(err, ErrFull) || errors.Is(err, ErrUncertain) != tc.isUncertain {
				t.Errorf("after %s, the batch gives %v", name, err)
			}
		})
	}
}

func TestARetryDoesNotOvertakeALaterWriteOfItsKey(t *testing.T) {
	withOwner(t, func(t *testing.T, c *Caller, o *owner) {
		o.statuses = map[string][]message.Status{"k": {message.Moved}}
		n, err := putAll(t.Context(), c, "k", "k")
		if last := string(o.done[len(o.done)-1].Value); n != 2 || err != nil || last != "1" {
			t.Errorf("the batch gives %d and %v, and leaves the value %q", n, err, last)
		}
	})
}

func TestNoBatchIsSentAfterOneHasFailed(t *testing.T) {
	withOwner(t, func(t *testing.T, c *Caller, o *owner) {
		o.statuses = map[string][]message.Status{"refused": {message.Full}}
		w := c.NewWriter(t.Context())
		for _, key := range []string{"written", "refused", "later"} {
			_ = w.Put(key, nil, 0) // Close has the error
			synctest.Sleep(linger)
		}
		if n, err := w.Close(nil); n != 1 || !errors.Is(err, ErrFull) || !errors.Is(err, ErrUncertain) {
			t.Errorf("the writer gives %d and %v", n, err)
		}
	})
}

func TestAWriterHoldsItsSourceBackWhileTwoBatchesAreFull(t *testing.T) {
	for size, perBatch := range map[int]int{1: batchCalls, message.ValueMax: batchBytes / message.ValueMax} {
		withOwner(t, func(t *testing.T, c *Caller, o *owner) {
			o.intercept = func(*message.Request) *message.Response {
				time.Sleep(time.Second)
				return &message.Response{Status: message.Moved}
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Second/2)
			defer cancel()
			w, value, taken := c.NewWriter(ctx), make([]byte, size), 0
			for taken <= 2*perBatch && ctx.Err() == nil && w.Put(fmt.Sprint(taken), value, 0) == nil {
				taken++
			}
			if _, err := w.Close(nil); taken > 2*perBatch || err == nil {
				t.Errorf("the writer has taken %d values of %d bytes, and gives %v", taken, size, err)
			}
		})
	}
}

func TestEachRequestOfABatchFitsIntoAMessage(t *testing.T) {
	withOwner(t, func(t *testing.T, c *Caller, _ *owner) {
		calls := slices.Repeat([]message.Request{{Op: message.Put, Value: make([]byte, message.ValueMax)}}, batchBytes/message.ValueMax)
		for _, p := range c.pack(calls, waitForOwner) {
			if p.bytes > link.MessageMax {
				t.Errorf("a request has %d bytes", p.bytes)
			}
		}
	})
}

func TestDrainWaitsForTheBatchInFlightAndRefusesTheNext(t *testing.T) {
	withOwner(t, func(t *testing.T, c *Caller, o *owner) {
		var hasDrained atomic.Bool
		o.intercept = func(*message.Request) *message.Response {
			go func() {
				c.Drain(t.Context())
				hasDrained.Store(true)
			}()
			synctest.Sleep(time.Second)
			if hasDrained.Load() {
				t.Error("Drain returns while a batch is in flight")
			}
			return nil
		}
		_, errFirst := putAll(t.Context(), c, "first")
		if _, err := putAll(t.Context(), c, "next"); errFirst != nil || !errors.Is(err, ErrClosed) {
			t.Errorf("the batches give %v and %v", errFirst, err)
		}
	})
}

func TestABatchOfReadsFailsIfAnyOfThemDoes(t *testing.T) {
	for _, attempts := range [][]message.Status{{message.Incomplete}, {message.Moved, message.Incomplete}} {
		withOwner(t, func(t *testing.T, c *Caller, o *owner) {
			o.statuses = map[string][]message.Status{"k": attempts, "": attempts}
			_, errGet := c.GetAll(t.Context(), []string{"k", "other"}, 0)
			if _, errLen := c.Len(t.Context()); !errors.Is(errGet, ErrUnavailable) || !errors.Is(errLen, ErrUnavailable) {
				t.Errorf("after the statuses %v, GetAll gives %v, and Len %v", attempts, errGet, errLen)
			}
		})
	}
	withOwner(t, func(t *testing.T, c *Caller, _ *owner) {
		if _, err := c.GetAll(t.Context(), []string{strings.Repeat("k", message.KeyMax+1)}, 0); !errors.Is(err, ErrTooLarge) {
			t.Errorf("a long key gives %v", err)
		}
	})
}

func TestAnOlderOwnerGetsOnlyRequestsThatItKnows(t *testing.T) {
	withOwner(t, func(t *testing.T, c *Caller, o *owner) {
		v := c.Roster.View()
		v.Statuses[v.Self.Run] = place.Status{Protocol: 1}
		o.intercept = func(q *message.Request) *message.Response {
			if q.Op > message.Fill {
				t.Errorf("the owner gets the operation %d", q.Op)
			}
			return nil
		}
		_, errPut := putAll(t.Context(), c, "k")
		_, errDelete := c.DeleteAll(t.Context(), "k")
		n, errLen := c.Len(t.Context())
		if err := errors.Join(errPut, errDelete, errLen); n != 5 || err != nil {
			t.Errorf("got %d keys and %v", n, err)
		}
	})
}

func TestACallOfABatchWaitsForTheDeferredDeletionOfItsKey(t *testing.T) {
	withOwner(t, func(t *testing.T, c *Caller, o *owner) {
		c.deferred.bytes.Add(c.deferred.running.add(target{key: "k", isPrefix: true}))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.GetAll(ctx, []string{"k1"}, 0); err == nil || len(o.done) > 0 {
			t.Errorf("GetAll gives %v, and the owner has executed %+v", err, o.done)
		}
	})
}

// An owner that has been replaced must learn that from a caller who knows it, before it answers.
func TestRequestsForSeveralShardsHaveTheTermsThatTheCallerHasPromised(t *testing.T) {
	withOwner(t, func(t *testing.T, c *Caller, o *owner) {
		v := c.Roster.View()
		v.Peers = map[uint64]*roster.Peer{v.Owner(0): {}}
		for holder, want := range map[Holder]message.Term{o: laterTerm, nil: {}} {
			c.Holder = holder
			calls, scan := make([]message.Request, 1), new(message.Request)
			address(scan, []int{0})
			if len(c.pack(calls, waitForOwner)) != 1 || !c.aim(v, scan) || calls[0].Promised != want || scan.Targets[0].Promised != want {
				t.Errorf("the requests are %+v and %+v, want the term %v", calls[0], scan, want)
			}
		}
	})
}

// pageWithKey returns the response to a scan that has found the key "k" in a state with some dot.
func pageWithKey(d replica.Dot) *message.Response {
	return &message.Response{Value: string(replica.ItemOf("k", "")), Dots: string(field.AppendNumbers(field.AppendID(nil, d.Writer), d.N))}
}

func TestDeleteAllTellsTheOwnerWhichStateItHasListed(t *testing.T) {
	withOwner(t, func(t *testing.T, c *Caller, o *owner) {
		listed := replica.Dot{Writer: 7, N: 3}
		o.intercept = func(q *message.Request) *message.Response {
			if q.Op == message.Scan {
				return pageWithKey(listed)
			}
			return nil
		}
		if n, err := c.DeleteAll(t.Context(), "k"); n != 1 || err != nil || !o.done[0].Seen.Has(listed) {
			t.Errorf("DeleteAll gives %d and %v, and the owner has executed %+v", n, err, o.done)
		}
	})
}

func TestDeleteAllIsUncertainIfTheCacheIsOutnumberedAtItsStartOrEnd(t *testing.T) {
	for _, isAtStart := range []bool{false, true} {
		withOwner(t, func(t *testing.T, c *Caller, o *owner) {
			v := c.Roster.View()
			v.IsOutnumbered = isAtStart
			o.intercept = func(q *message.Request) *message.Response {
				if q.Op != message.Scan {
					return nil
				}
				v.IsOutnumbered = !isAtStart
				return pageWithKey(replica.Dot{})
			}
			if _, err := c.DeleteAll(t.Context(), "k"); !errors.Is(err, ErrUncertain) {
				t.Errorf("it is outnumbered at the start: %t, and DeleteAll gives %v", isAtStart, err)
			}
		})
	}
}
