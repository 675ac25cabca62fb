package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"math"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/pace"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/shard"
)

const jsonLines = "application/x-ndjson"

type mapEntries = iter.Seq2[shard.Entry[[]byte], error]

// readMany serves a listing, a read of several keys, or the watch of a prefix.
func (h *hearsayMapKeys) readMany(w http.ResponseWriter, r *http.Request, m maps.Map) error {
	q := r.URL.Query()
	keysOnly, errKeysOnly := flagOf(q, "keys-only")
	watches, errWatch := flagOf(q, "watch")
	if err := cmp.Or(errKeysOnly, errWatch); err != nil {
		return err
	}
	isPaged := q.Has("after") || q.Has("limit")
	switch {
	case q.Has("key") && (isPaged || watches || q.Has("prefix")):
		return badRequest("key cannot be combined with prefix, after, limit or watch")
	case watches && isPaged:
		return badRequest("watch cannot be combined with after or limit")
	case q.Has("key"):
		return h.getAll(w, r, m, q["key"], keysOnly)
	case watches:
		return h.watch(w, r, m, q.Get("prefix"), keysOnly)
	}
	return h.list(w, r, m, q, keysOnly)
}

// list writes the entries whose keys begin with ?prefix= and sort behind ?after=, in order. It stops after ?limit= entries.
func (h *hearsayMapKeys) list(w http.ResponseWriter, r *http.Request, m maps.Map, q url.Values, keysOnly bool) error {
	limit, err := limitIn(q, 1)
	if err != nil {
		return err
	}
	stream, err := h.listings.takeToStream(w, r)
	if err != nil {
		return err
	}
	defer stream.release()
	if r.Method == http.MethodHead {
		w.Header().Set("Content-Type", jsonLines)
		return checkShards(r, m)
	}
	return writeListing(stream, r, limit, keysOnly, func(ctx context.Context) mapEntries {
		all, after := m.All, m.After
		if keysOnly {
			all, after = m.AllBare, m.AfterBare
		}
		if q.Has("after") {
			return after(ctx, q.Get("prefix"), q.Get("after"))
		}
		return all(ctx, q.Get("prefix"))
	})
}

// getAll writes the listing of those of some keys that exist.
func (h *hearsayMapKeys) getAll(w http.ResponseWriter, r *http.Request, m maps.Map, keys []string, keysOnly bool) error {
	for _, key := range keys {
		if err := checkMapKey(key); err != nil {
			return err
		}
	}
	if err := h.batchReads.take(r); err != nil {
		return err
	}
	defer h.batchReads.release()
	slices.Sort(keys)
	keys = slices.Compact(keys)
	return writeListing(w, r, math.MaxInt, keysOnly, func(ctx context.Context) mapEntries { return m.ReadAll(ctx, keys) })
}

// writeListing writes up to limit entries, one a line, and then an [api.MapListEnd]. The response begins when the lines fill a part
// or end. Until then, a failure can still have its status, and the request waits for no longer than mapPatience.
func writeListing(w http.ResponseWriter, r *http.Request, limit int, keysOnly bool, entries func(context.Context) mapEntries) error {
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	impatience := time.AfterFunc(mapPatience, func() { cancel(context.DeadlineExceeded) })
	defer impatience.Stop()
	w.Header().Set("Content-Type", jsonLines)
	var lines []byte
	end, hasBegun := api.MapListEnd{Complete: true}, false
	for e, err := range entries(ctx) {
		if err != nil && !hasBegun {
			return errors.Join(context.Cause(ctx), err)
		}
		if err != nil {
			refused := mapRefusal(err)
			end.Complete, end.Error, end.Reason = false, refused.Problem.Error, refused.Reason
			break
		}
		lines = maps.AppendLine(lines, &e, keysOnly)
		end.Count++
		if end.Count == limit {
			end.Complete, end.Next = false, api.Bytes(e.Key)
			break
		}
		if len(lines) < pace.PartMax {
			continue
		}
		impatience.Stop()
		if _, err := w.Write(lines); err != nil {
			return nil // the client is gone
		}
		lines, hasBegun = lines[:0], true
	}
	_, _ = w.Write(appendJSONLine(lines, end)) // an error means that the client is gone
	return nil
}

func appendJSONLine(lines []byte, value any) []byte {
	text, _ := json.Marshal(value) // all types of package api can be encoded
	return append(append(lines, text...), '\n')
}
