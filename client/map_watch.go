package client

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// ErrOutage is wrapped by the error with which [Map.WatchAll] reports that some keys are unavailable. The watch goes on after it.
var ErrOutage = errors.New("the watch is waiting for some keys")

// WatchAll yields the entries whose keys begin with a prefix, then one change that is Current, and then the writes and removals of such
// keys, including their expiry. A reader that is slower than the writers skips to the latest entry of each key.
//
// If some keys are unavailable, WatchAll yields an error that wraps [ErrOutage], reports none of them as removed, and goes on unless the loop
// ends. The sequence ends with any other error, such as that of the context or that of an agent which restarts. A new watch
// does not report the keys that were removed in between, so replace your copy of the entries when it is Current.
func (m Map) WatchAll(ctx context.Context, prefix string) iter.Seq2[api.MapChange, error] {
	return func(yield func(api.MapChange, error) bool) {
		resp, err := m.c.send(ctx, http.MethodGet, withQuery(m.path+"/keys", url.Values{"prefix": {prefix}, "watch": {""}}), nil)
		if err != nil {
			yield(api.MapChange{}, blameAge(err, api.ReasonBadRequest))
			return
		}
		defer resp.Body.Close()
		lines := jsontext.NewDecoder(resp.Body)
		for {
			change, err := readMapChange(ctx, lines)
			hasEnded := err != nil && !errors.Is(err, ErrOutage)
			if !yield(change, err) || hasEnded {
				return
			}
		}
	}
}

func readMapChange(ctx context.Context, lines *jsontext.Decoder) (api.MapChange, error) {
	var line struct {
		api.MapChange
		api.Problem
	}
	err := json.UnmarshalDecode(lines, &line)
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return api.MapChange{}, fmt.Errorf("watch: %w", endOf(ctx, err))
	}
	if line.Key != nil || line.Current {
		return line.MapChange, nil
	}
	refusal := &Error{Status: http.StatusServiceUnavailable, Reason: line.Reason, Message: line.Error}
	if line.Reason == api.ReasonUnavailable {
		return api.MapChange{}, fmt.Errorf("%w: %w", ErrOutage, refusal)
	}
	return api.MapChange{}, refusal
}
