package shards

import (
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestCallersRunTogetherOnKeysOfTheirOwn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var busy sync.Map
		times, took, err := repeat(2, []string{"a", "b", "c", "d", "e"}, time.Second, func(key string) error {
			if _, taken := busy.LoadOrStore(key, true); taken {
				return errors.New("two callers share a key")
			}
			time.Sleep(100 * time.Millisecond)
			busy.Delete(key)
			return nil
		})
		if err != nil || took != time.Second || len(times) != 20 || times[19] != 100*time.Millisecond {
			t.Errorf("got %v in %v, %v", times, took, err)
		}
	})
}

func TestAFailedCallFailsTheMeasurement(t *testing.T) {
	fail := func(string) error { return io.EOF }
	if _, _, err := repeat(1, []string{"a"}, time.Hour, fail); !errors.Is(err, io.EOF) {
		t.Errorf("got %v", err)
	}
	if _, _, err := repeat(2, []string{"a"}, time.Hour, fail); err == nil || errors.Is(err, io.EOF) {
		t.Errorf("with too few keys: %v", err)
	}
}
