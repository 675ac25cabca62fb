package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestTheReasonDecidesWhetherToTryAgain(t *testing.T) {
	for _, tt := range []struct {
		err  error
		want bool
	}{
		{&Error{Status: 500, Reason: api.ReasonNotReady}, true},
		{&Error{Status: 500, Reason: api.ReasonStale}, true},
		{&Error{Status: 503, Reason: api.ReasonConnections}, true},
		{&Error{Status: 502}, true},
		{&Error{Status: 429}, true},
		{&Error{Status: 408}, true},
		{ErrUnavailable, true},
		{io.ErrUnexpectedEOF, true},
		{context.DeadlineExceeded, true},
		{endOf(t.Context(), errors.New("http2: server sent GOAWAY")), true},
		{&Error{Status: 500, Reason: api.ReasonBadRequest}, false},
		{&Error{Status: 403, Reason: api.ReasonToken}, false},
		{&Error{Status: 403, Reason: api.ReasonPermission}, false},
		{&Error{Status: 404}, false},
		{context.Canceled, false},
	} {
		if got := Retryable(fmt.Errorf("watch: %w", tt.err)); got != tt.want {
			t.Errorf("%#v: %t", tt.err, got)
		}
	}
}
