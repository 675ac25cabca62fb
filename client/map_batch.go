package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// A batch is sent in requests that proxies accept by default. nginx allows 8 KiB for the URL, and 1 MiB for the body.
const (
	mapQueryMax = 7 << 10
	mapBodyMax  = 512 << 10
)

// mapLinger is how long an entry waits for others to share its request.
const mapLinger = time.Second

// GetAll returns the entries of those keys that exist. It takes any number of keys, and fails if one of them is unavailable.
// The entries are no snapshot of one moment.
func (m Map) GetAll(ctx context.Context, keys []string) (map[string]api.MapEntry, error) {
	entries := make(map[string]api.MapEntry, len(keys))
	for len(keys) > 0 {
		var q url.Values
		q, keys = cutKeys(keys)
		_, err := m.listPage(ctx, q, func(e api.MapEntry) bool {
			entries[string(e.Key)] = e
			return true
		})
		if err != nil {
			return nil, blameAge(err, api.ReasonBadRequest)
		}
	}
	return entries, nil
}

// cutKeys returns the query for as many keys as fit into one request, and the other keys.
func cutKeys(keys []string) (q url.Values, rest []string) {
	size := 0
	for i, key := range keys {
		size += len("&key=") + len(url.QueryEscape(key))
		if size > mapQueryMax && i > 0 {
			return url.Values{"key": keys[:i]}, keys[i:]
		}
	}
	return url.Values{"key": keys}, nil
}

// PutAll writes the Key, Value and Expires of any number of entries, and returns how many it has written. It takes the result of
// [Map.All], and so can copy a map. The later of two equal keys wins, and entries that have expired are skipped. The TTL is for those without
// an expiry, as in [MapTerms]. With a TTL of 0, such an entry stays permanent if it has an ETag, even in a map that has a TTL.
// A nil Value is an error, so that the result of [Map.Keys] cannot empty the values.
//
// PutAll sends a request when it has collected about 512 KiB, or an entry has waited for a second. So the sequence may be slow or endless,
// and it may reuse its slices. PutAll is no transaction, but it can be repeated. If the sequence has an error, PutAll writes the earlier
// entries, and returns that error. If a request fails, more keys than the returned number may have been written.
func (m Map) PutAll(ctx context.Context, entries iter.Seq2[api.MapEntry, error], ttl time.Duration) (written int, _ error) {
	u := &mapUpload{m: m, path: withQuery(m.path+"/keys", ttlQuery(ttl)), part: new(bytes.Buffer)}
	u.linger = time.AfterFunc(mapLinger, func() { u.flush(ctx) })
	defer u.linger.Stop()
	var errEntries error
	for e, err := range entries {
		if err == nil {
			err = u.add(ctx, &e)
		}
		if err != nil {
			errEntries = err
			break
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	isEmpty := u.added == 0 && errEntries == nil // the agent still checks the map and the token
	if u.part.Len() > 0 || isEmpty {
		u.send(ctx)
	}
	return u.written, cmp.Or(u.err, errEntries)
}

// OnProgress returns the same map, whose [Map.PutAll] calls a function after each request with the number of keys that this has written.
// The calls for one PutAll are not concurrent, but may come from another goroutine.
func (m Map) OnProgress(do func(written int)) Map {
	m.progress = &do
	return m
}

// mapUpload is the state of [Map.PutAll].
type mapUpload struct {
	m      Map
	path   string
	linger *time.Timer // sends a part that does not fill up

	mu                   sync.Mutex    // guards the following fields, and is held during a request
	part                 *bytes.Buffer // the lines that were added and not sent
	added, sent, written int           // numbers of entries
	err                  error         // of the request that has failed; no other follows
}

func (u *mapUpload) add(ctx context.Context, e *api.MapEntry) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case u.err != nil:
		return u.err
	case e.Value == nil:
		return fmt.Errorf("entry %d has no value", u.added+1)
	case u.part.Len() == 0:
		u.linger.Reset(mapLinger)
	}
	if err := json.NewEncoder(u.part).Encode(&api.MapEntry{Key: e.Key, Value: e.Value, Expires: e.Expires.UTC(), ETag: e.ETag}); err != nil {
		return fmt.Errorf("entry %d: %w", u.added+1, err)
	}
	u.added++
	if u.part.Len() >= mapBodyMax {
		u.send(ctx)
	}
	return u.err
}

func (u *mapUpload) flush(ctx context.Context) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.part.Len() > 0 {
		u.send(ctx)
	}
}

// send writes the part, and notes the outcome. It needs mu.
func (u *mapUpload) send(ctx context.Context) {
	part := append(u.part.Bytes(), `{"complete":true}`+"\n"...) // without this line, the agent takes entries with ETags for a truncated listing
	u.part = new(bytes.Buffer)                                  // the transport may still read the old one after the response
	var result api.MapWritten
	resp, err := u.m.c.exchange(ctx, http.MethodPut, u.path, "application/x-ndjson", bytes.NewReader(part))
	if err == nil {
		err = decode(ctx, resp, &result)
	}
	if refusal, isRefused := errors.AsType[*Error](err); isRefused {
		result.Written = refusal.changedKeys
		refusal.Uncertain = refusal.Uncertain || u.written > 0
		if lacksBatches(err) {
			refusal.Message = "the agent is too old to write several keys at once"
		}
	}
	if err != nil && u.sent > 0 {
		err = fmt.Errorf("the request that begins with entry %d failed: %w", u.sent+1, err)
	}
	u.sent, u.written, u.err = u.added, u.written+result.Written, err
	if u.m.progress != nil {
		(*u.m.progress)(result.Written)
	}
}

// lacksBatches reports whether a write of several keys was refused by an agent of release 0.12, which takes it for that of an empty key.
func lacksBatches(err error) bool { return ReasonOf(err) == api.ReasonBadKey }

// blameAge explains the error of a call that release 0.12 lacks, if it has the reason with which such an agent refuses the call.
func blameAge(err error, reason api.Reason) error {
	if ReasonOf(err) == reason {
		return fmt.Errorf("the agent may be too old for this call, which needs release 0.13: %w", err)
	}
	return err
}

// DeleteAll deletes the keys that begin with a prefix, and returns their number. The agent refuses an empty prefix. The call is
// no transaction, but it can be repeated. If it fails, more keys than the returned number may have been deleted.
func (m Map) DeleteAll(ctx context.Context, prefix string) (deleted int, _ error) {
	return m.deleteMany(ctx, url.Values{"prefix": {prefix}})
}

// Clear is [Map.DeleteAll] for all keys. It returns the number of keys that the map had when it began.
func (m Map) Clear(ctx context.Context) (deleted int, _ error) {
	return m.deleteMany(ctx, url.Values{"all": {""}})
}

func (m Map) deleteMany(ctx context.Context, q url.Values) (deleted int, _ error) {
	result, err := ask[api.MapDeleted](ctx, m.c, http.MethodDelete, withQuery(m.path+"/keys", q), nil)
	isValid := q.Has("all") || q.Get("prefix") != ""
	if lacksBatches(err) && isValid {
		return m.deleteEach(ctx, q.Get("prefix"))
	}
	if refusal, isRefused := errors.AsType[*Error](err); isRefused {
		return refusal.changedKeys, err
	}
	return result.Deleted, err
}

// deleteEach is [Map.DeleteAll] with a request for each key. It lists all keys first, since release 0.12 does not wait for a slow reader.
func (m Map) deleteEach(ctx context.Context, prefix string) (deleted int, _ error) {
	var keys []string
	for e, err := range m.Keys(ctx, prefix) {
		if err != nil {
			return 0, err
		}
		keys = append(keys, string(e.Key))
	}
	for i, key := range keys {
		err := m.Delete(ctx, key, MapTerms{})
		if refusal, isRefused := errors.AsType[*Error](err); isRefused && i > 0 {
			refusal.Uncertain = true
		}
		if err != nil {
			return i, err
		}
	}
	return len(keys), nil
}
