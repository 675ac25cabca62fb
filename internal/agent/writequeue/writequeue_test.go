package writequeue

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

func busy() error { return hearsay.ErrFactsBusy }

func TestWritesAreMadeOnceAndInOrderWhenTheBacklogDrains(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients = 100
		q, began := New(), time.Now()
		var attempts, made atomic.Int64
		var all sync.WaitGroup
		for i := range int64(clients) {
			write := func() error {
				attempts.Add(1)
				if time.Since(began) < time.Second {
					return busy()
				}
				if place := made.Add(1) - 1; place != i {
					t.Errorf("write %d is made in place %d", i, place)
				}
				return nil
			}
			all.Go(func() {
				if err := q.Do(t.Context(), 100, write); err != nil {
					t.Error(err)
				}
			})
			synctest.Wait()
		}
		all.Wait()
		if made.Load() != clients || attempts.Load() > int64(2*clients+time.Second/retryEvery) || time.Since(began) != time.Second {
			t.Errorf("%d writes took %d attempts and %v", made.Load(), attempts.Load(), time.Since(began))
		}
	})
}

func TestTimeAndMemoryAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := New()
		expect := func(write func() error, want error, after time.Duration) {
			began := time.Now()
			err := q.Do(t.Context(), bytesMax/4-requestBytes, write)
			if !errors.Is(err, want) || time.Since(began) != after {
				t.Errorf("got %v after %v, want %v after %v", err, time.Since(began), want, after)
			}
		}
		for range 2 { // the second round needs the room of the first
			var all sync.WaitGroup
			for range 4 {
				all.Go(func() { expect(busy, hearsay.ErrFactsBusy, WaitMax) })
			}
			synctest.Wait()
			expect(busy, hearsay.ErrFactsBusy, 0)
			expect(func() error { return nil }, nil, 0)
			expect(func() error { return hearsay.ErrFactKey }, hearsay.ErrFactKey, 0)
			all.Wait()
		}
	})
}

func TestACanceledWriteLeavesTheQueueFromAnyPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, began, results := New(), time.Now(), make(chan error)
		var cancels []context.CancelFunc
		for range 3 {
			ctx, cancel := context.WithCancel(t.Context())
			cancels = append(cancels, cancel)
			go func() { results <- q.Do(ctx, 100, busy) }()
			synctest.Wait()
		}
		for _, i := range []int{1, 0, 2} {
			cancels[i]()
			if err := <-results; !errors.Is(err, context.Canceled) || time.Since(began) != 0 {
				t.Errorf("write %d returns %v after %v", i, err, time.Since(began))
			}
		}
		if q.bytes.Load() != 0 || len(q.turn) != 0 {
			t.Errorf("%d bytes and %d turns are still taken", q.bytes.Load(), len(q.turn))
		}
	})
}
