package shards

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// slowFeed delivers each key that is put a second later, and fails when it is closed.
type slowFeed chan string

func (f slowFeed) put(key string) error {
	f <- key
	return nil
}

func (f slowFeed) watch(ctx context.Context, _ string, current func(), changed func(key string)) error {
	current()
	for {
		select {
		case key, ok := <-f:
			if !ok {
				return io.EOF
			}
			time.Sleep(time.Second)
			changed(key)
		case <-ctx.Done():
			return nil
		}
	}
}

func TestAWatchedWriteWaitsForItsChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		feed := make(slowFeed)
		call, stop, err := watchWrites(t.Context(), feed, []string{"a"}, feed.put)
		if err != nil {
			t.Fatal(err)
		}
		defer stop()
		began := time.Now()
		if err := call("a"); err != nil || time.Since(began) != time.Second {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
	})
}

func TestAFailedWatchFailsTheWritesThatWaitForIt(t *testing.T) {
	feed := make(slowFeed)
	call, stop, err := watchWrites(t.Context(), feed, []string{"a"}, func(string) error {
		close(feed)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	if err := call("a"); !errors.Is(err, io.EOF) {
		t.Errorf("got %v", err)
	}
}
