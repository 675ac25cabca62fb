package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// mapWait is how long one request of a watch waits. Proxies drop connections that are idle for a minute.
const mapWait = 50 * time.Second

// Map has the calls for the keys of one sharded map. Agents must hold that, or all its programs must have opened it with Exposed.
//
// The reason of an error is [api.ReasonUnavailable] if the members that have a key are out of reach. A failed write has had no effect
// if its error is an [Error] that has a Reason and is not Uncertain.
type Map struct {
	c    *Client
	path string

	progress *func(written int) // see OnProgress; a pointer, since maps can be compared
}

// Map returns the calls for the map with a name. It does not contact the agent.
func (c *Client) Map(name string) Map { return Map{c: c, path: api.MapsPath + segment(name)} }

// Forever is the TTL of a map's value that never expires, even if the map has a TTL.
const Forever time.Duration = math.MaxInt64

// MapTerms are the conditions of a write to a map. If they do not hold, the reason of the error is [api.ReasonPrecondition].
// They make no lock, because both sides of a partition can accept a write.
type MapTerms struct {
	// TTL is that of the new value. It may be [Forever], and 0 means that of the map. If both are 0, a write with IfMatch
	// keeps the key's expiry, and any other removes it.
	TTL time.Duration

	IfMatch  string // the ETag that the key must still have, or "*" for any
	IfAbsent bool   // the key must not exist
}

func (m Map) keyPath(key string, q url.Values) string {
	return withQuery(m.path+"/keys/"+segment(key), q)
}

// Get returns the entry of a key. The reason of the error is [api.ReasonUnknownKey] if there is none.
func (m Map) Get(ctx context.Context, key string) (api.MapEntry, error) {
	return m.c.mapEntry(ctx, key, m.keyPath(key, nil))
}

func (c *Client) mapEntry(ctx context.Context, key, path string) (api.MapEntry, error) {
	resp, err := c.send(ctx, http.MethodGet, path, nil)
	if err != nil {
		return api.MapEntry{}, err
	}
	defer resp.Body.Close()
	value, err := io.ReadAll(io.LimitReader(resp.Body, answerMax))
	if err != nil {
		return api.MapEntry{}, fmt.Errorf("read value: %w", err)
	}
	e := api.MapEntry{Key: api.Bytes(key), Value: value, ETag: resp.Header.Get("ETag")}
	e.Expires, _ = time.Parse(time.RFC3339Nano, resp.Header.Get(api.ExpiresHeader)) // zero without the header
	e.Concurrent, _ = strconv.Atoi(resp.Header.Get(api.ConcurrentHeader))           // likewise
	return e, nil
}

// Values is [Map.Get] for all values of a key that were written concurrently, the latest first. The next write replaces them all.
func (m Map) Values(ctx context.Context, key string) ([]api.MapEntry, error) {
	return ask[[]api.MapEntry](ctx, m.c, http.MethodGet, m.keyPath(key, url.Values{"all": {""}}), nil)
}

// Put sets the value of a key, and returns its new ETag. The reason of the error is [api.ReasonMapFull] if there is no room.
func (m Map) Put(ctx context.Context, key string, value []byte, terms MapTerms) (etag string, _ error) {
	resp, err := m.c.on(terms).send(ctx, http.MethodPut, m.keyPath(key, ttlQuery(terms.TTL)), rawBody(value))
	if err != nil {
		return "", err
	}
	return resp.Header.Get("ETag"), discard(resp)
}

func ttlQuery(ttl time.Duration) url.Values {
	switch ttl {
	case 0:
		return url.Values{}
	case Forever:
		return url.Values{"ttl": {"never"}}
	}
	return url.Values{"ttl": {ttl.String()}}
}

// Add adds a number to the decimal integer at a key, or to 0 if the key is missing, and returns the sum. The TTL applies only if this creates
// the key. It may be [Forever], and 0 means that of the map. The reason of the error is [api.ReasonNoSum] if the key has another
// value, or if the sum overflows.
//
// A call that is repeated after an uncertain error may count twice. Of the additions on two sides of a partition, only one side's remain.
func (m Map) Add(ctx context.Context, key string, n int64, ttl time.Duration) (sum int64, _ error) {
	q := ttlQuery(ttl)
	q.Set("add", strconv.FormatInt(n, 10))
	sum, err := ask[int64](ctx, m.c, http.MethodPost, m.keyPath(key, q), nil)
	return sum, blameAge(err, api.ReasonMethod)
}

// Delete deletes a key. It is no error if there is none, unless the terms ask for one.
func (m Map) Delete(ctx context.Context, key string, terms MapTerms) error {
	return m.c.on(terms).call(ctx, http.MethodDelete, m.keyPath(key, nil), nil, nil)
}

// on returns a client whose requests have the conditions of some terms.
func (c *Client) on(terms MapTerms) *Client {
	conditional := *c
	conditional.ifMatch = terms.IfMatch
	if terms.IfAbsent {
		conditional.ifNoneMatch = "*"
	}
	return &conditional
}

// Watch yields the present entry of a key, and then each later one that it is in time for. The entry of a key that does not exist is
// Missing. The sequence ends with an error, such as that of the context or that of an agent which restarts.
func (m Map) Watch(ctx context.Context, key string) iter.Seq2[api.MapEntry, error] {
	return func(yield func(api.MapEntry, error) bool) {
		conditional, path := *m.c, m.keyPath(key, nil)
		waitPath := m.keyPath(key, url.Values{"wait": {mapWait.String()}})
		for ; ; path = waitPath {
			e, err := conditional.mapEntry(ctx, key, path)
			if ReasonOf(err) == api.ReasonUnknownKey {
				e, err = api.MapEntry{Key: api.Bytes(key), Missing: true}, nil
			}
			refusal, isRefused := errors.AsType[*Error](err)
			isUnchanged := (isRefused && refusal.Status == http.StatusNotModified) || (err == nil && e.ETag == conditional.ifNoneMatch)
			if isUnchanged && path == waitPath {
				continue
			}
			if !yield(e, err) || err != nil {
				return
			}
			conditional.ifNoneMatch = e.ETag
		}
	}
}

// Backup writes all keys with their values and expiry times, in the format of package shard. It fails if some are unavailable.
func (m Map) Backup(ctx context.Context, to io.Writer) error {
	resp, err := m.c.send(ctx, http.MethodGet, m.path+"/backup", nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err = io.Copy(to, resp.Body); err != nil {
		return fmt.Errorf("backup: %w", err)
	}
	return nil
}

// Restore writes the keys of a backup while it reads that, and leaves other keys alone. If it fails, it can be repeated.
func (m Map) Restore(ctx context.Context, from io.Reader) error {
	resp, err := m.c.exchange(ctx, http.MethodPut, m.path+"/restore", "application/octet-stream", io.NopCloser(from))
	if err != nil {
		return err
	}
	return discard(resp)
}
