package client

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

const (
	// mapPage is how many entries one request of a listing asks for.
	mapPage = 10_000
	// A listing that has broken off tries again after mapPauseMin, and then after twice as long each time. It gives up when the pause
	// would exceed mapPauseMax, which is after about 6 s without a new entry.
	mapPauseMin = 100 * time.Millisecond
	mapPauseMax = 5 * time.Second
)

// unknownETag stands in for the ETags that the listings of release 0.12 lack. An import knows the entry of a listing by its ETag, and
// would otherwise give a permanent key the TTL of the map. No key has this one, so it fails as a condition.
const unknownETag = `"unknown"`

// errRepeated is for a server that ignores the parameters of a request, as a wrongly configured cache does.
var errRepeated = errors.New("the listing is incomplete: a page repeats an earlier key")

// All yields the entries whose keys begin with a prefix, in the order of the keys' bytes. They are no snapshot of one moment. It fetches them
// in pages, and continues behind the last key if a connection breaks. If they are incomplete, the sequence ends with an error.
//
// An agent of release 0.12 has no pages. It returns all entries at once, in no particular order, and each has the ETag "unknown".
func (m Map) All(ctx context.Context, prefix string) iter.Seq2[api.MapEntry, error] {
	return m.list(ctx, prefix, false)
}

// Keys is [Map.All] without the values.
func (m Map) Keys(ctx context.Context, prefix string) iter.Seq2[api.MapEntry, error] {
	return m.list(ctx, prefix, true)
}

func (m Map) list(ctx context.Context, prefix string, keysOnly bool) iter.Seq2[api.MapEntry, error] {
	return func(yield func(api.MapEntry, error) bool) {
		q := url.Values{"prefix": {prefix}, "limit": {strconv.Itoa(mapPage)}}
		if keysOnly {
			q.Set("keys-only", "")
		}
		if err := m.listPages(ctx, q, func(e api.MapEntry) bool { return yield(e, nil) }); err != nil {
			yield(api.MapEntry{}, err)
		}
	}
}

// listPages calls yield with the entries of all pages, until that returns false.
func (m Map) listPages(ctx context.Context, q url.Values, yield func(api.MapEntry) bool) error {
	pause := mapPauseMin
	for {
		hasMore, err := m.listPage(ctx, q, func(e api.MapEntry) bool {
			q.Set("after", string(e.Key))
			pause = mapPauseMin
			e.ETag = cmp.Or(e.ETag, unknownETag)
			return yield(e)
		})
		refusal, isRefused := errors.AsType[*Error](err)
		isPaged, hasBegun := q.Has("limit"), q.Has("after")
		mayLackPages := isRefused && refusal.Status == http.StatusBadRequest && isPaged && !hasBegun
		isDisconnected := !isRefused && !errors.Is(err, errRepeated)
		isRestarting := pause > mapPauseMin // the connection has broken before
		// An agent reports unavailable keys only after it has waited for them, so only a restart is a reason to ask again.
		isPassing := Retryable(err) && (isRestarting || ReasonOf(err) != api.ReasonUnavailable)
		isBroken := isDisconnected || isPassing
		canContinue := isPaged && hasBegun && isBroken && pause <= mapPauseMax
		switch {
		case err == nil && hasMore:
		case mayLackPages:
			q.Del("limit")
		case err != nil && canContinue && ctx.Err() == nil:
			sleep.For(ctx, pause)
			pause *= 2
		default:
			return err
		}
	}
}

// listPage calls yield with the entries of one request. It reports whether the limit has cut them, and yield wants more.
func (m Map) listPage(ctx context.Context, q url.Values, yield func(api.MapEntry) bool) (hasMore bool, _ error) {
	resp, err := m.c.send(ctx, http.MethodGet, withQuery(m.path+"/keys", q), nil)
	if err != nil {
		return false, err
	}
	defer resp.Body.Close()
	after, continues := q.Get("after"), q.Has("after")
	for lines, isEmpty := jsontext.NewDecoder(resp.Body), true; ; isEmpty = false {
		var line struct {
			api.MapEntry
			api.MapListEnd
		}
		switch err := json.UnmarshalDecode(lines, &line); {
		case errors.Is(err, io.EOF):
			return false, fmt.Errorf("the listing is incomplete: %w", io.ErrUnexpectedEOF)
		case err != nil:
			return false, fmt.Errorf("the listing is incomplete: %w", err)
		case line.Complete:
			return false, nil
		case line.Next != nil && !isEmpty:
			return true, nil
		case line.Key == nil:
			return false, &Error{Status: http.StatusServiceUnavailable, Reason: line.Reason, Message: "the listing is incomplete: " + line.Error}
		case continues && string(line.Key) <= after:
			return false, errRepeated
		case !yield(line.MapEntry):
			return false, nil
		}
	}
}
