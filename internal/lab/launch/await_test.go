package launch

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestAwaitEndsWithSuccessItsLimitOrItsContext(t *testing.T) {
	const never = time.Hour
	notYet := errors.New("not yet")
	for name, c := range map[string]struct {
		holds, canceled, checkTakes, took time.Duration
		want                              error
	}{
		"at once":             {canceled: never},
		"later":               {holds: 3 * time.Second, canceled: never, took: 3 * time.Second},
		"never":               {holds: never, canceled: never, took: time.Minute, want: notYet},
		"canceled":            {holds: never, canceled: time.Millisecond, took: time.Millisecond, want: context.DeadlineExceeded},
		"during a slow check": {holds: time.Second, canceled: never, checkTakes: 2 * time.Minute, took: 4 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), c.canceled)
			defer cancel()
			begun := time.Now()
			err := Await(ctx, time.Minute, time.Second, func() error {
				defer time.Sleep(c.checkTakes)
				if time.Since(begun) < c.holds {
					return notYet
				}
				return nil
			})
			if took := time.Since(begun); !errors.Is(err, c.want) || took != c.took {
				t.Errorf("%s: %v after %v, want %v after %v", name, err, took, c.want, c.took)
			}
		})
	}
}
