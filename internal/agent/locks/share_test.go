package locks

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSharedReadBeginsAfterEachOfItsCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var shared sharedReads[string, int64]
		var written, reads atomic.Int64
		read := func(ctx context.Context) (int64, error) {
			reads.Add(1)
			seen := written.Load()
			time.Sleep(time.Second)
			return seen, ctx.Err()
		}
		var all sync.WaitGroup
		for i := range 250 {
			all.Go(func() {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				givesUp := i%100 == 1 // each is the first to wait for its read
				if givesUp {
					time.AfterFunc(time.Millisecond, cancel)
				}
				want := written.Add(1)
				if got, err := shared.do(ctx, t.Context(), "k", 1, read); !givesUp && (err != nil || got < want) {
					t.Errorf("got %d and %v after write %d", got, err, want)
				}
			})
			time.Sleep(10*time.Millisecond + time.Microsecond)
		}
		all.Wait()
		synctest.Wait()
		if reads.Load() != 4 || len(shared.queues) != 0 {
			t.Errorf("%d reads, and %d queues are left; want 4 and 0", reads.Load(), len(shared.queues))
		}
	})
}

func TestWaitingQueriesShareTheirRechecks(t *testing.T) {
	withFake(t, func(t *testing.T, s *Store, f *fakeEtcd) {
		f.fail(map[string]string{"a read": slow})
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for range 200 {
			all.Go(func() { _, _, _ = s.Keys(ctx, Query{Key: "k"}, Blocking{Index: 2, Consistent: true}) }) // it ends with ctx
			time.Sleep(recheck / 100)
		}
		f.count("read")
		time.Sleep(10 * recheck)
		if got := f.count("read"); got > 21 {
			t.Errorf("10 rechecks took %d reads", got)
		}
		cancel()
		all.Wait()
		time.Sleep(patience) // for the last reads
	})
}

func TestAgentLeavesASilentMemberAlthoughItsClientsGiveUpFirst(t *testing.T) {
	withFake(t, func(t *testing.T, s *Store, f *fakeEtcd) {
		f.fail(map[string]string{"a": hang})
		const timeout = attemptTimeout * 3 / 4
		for _, want := range []error{ErrUnavailable, ErrUnavailable, nil} {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			begun := time.Now()
			_, _, err := s.Keys(ctx, Query{Key: "k"}, Blocking{})
			cancel()
			if took := time.Since(begun); !errors.Is(err, want) || took > timeout {
				t.Errorf("got %v after %v, want %v", err, took, want)
			}
		}
	})
}

func TestAbandonedCommitHasAnUnknownOutcome(t *testing.T) {
	withFake(t, func(t *testing.T, s *Store, f *fakeEtcd) {
		f.fail(map[string]string{"a commit": hang})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := s.Transact(ctx, create); !errors.Is(err, ErrUnknown) {
			t.Errorf("got %v", err)
		}
		time.Sleep(2 * patience)
		if got := f.count("commit"); got != 1 {
			t.Errorf("the commit was sent %d times", got)
		}
	})
}
