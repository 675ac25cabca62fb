package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/pace"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/shard"
)

// discardMax is how long the agent discards the rest of a batch that has failed. Many clients read the response only after they have
// sent the whole body, and would otherwise get a broken connection in place of the number of the bad line.
const discardMax = 3 * time.Second

// putAll writes the entries in the body while it reads them.
//
// If the agent stops, or the token loses its right, the request reads no further. The entries that it has read are still
// written, so that the response can say exactly how many there were.
func (h *hearsayMapKeys) putAll(w http.ResponseWriter, r *http.Request, m maps.Map) error {
	ttl, errTTL := mapTTLOf(r.URL.Query())
	if err := errors.Join(errTTL, refuseConditions(r)); err != nil {
		return err
	}
	if err := h.batchWrites.take(r); err != nil {
		return err
	}
	defer h.batchWrites.release()
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(r.Context()))
	defer cancel(nil)
	body := &batchBody{request: r, response: w, impatience: time.AfterFunc(mapPatience, func() { cancel(context.DeadlineExceeded) })}
	defer body.impatience.Stop()
	written, err := m.WriteAll(ctx, maps.ReadLines(body), ttl)
	if err == nil || errors.Is(err, maps.ErrNoJSON) {
		return ok(w, api.MapWritten{Written: written})
	}
	refused := batchRefusal(written, withCause(ctx, err))
	body.discardRest()
	return refused
}

// withCause replaces the error of a canceled context by the cause of that.
func withCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil && errors.Is(err, context.Canceled) {
		if errors.Is(err, shard.ErrUncertain) {
			return fmt.Errorf("%w; %w", cause, shard.ErrUncertain)
		}
		return cause
	}
	return err
}

// batchRefusal returns the error of a batch, with the number of the keys that it has written.
func batchRefusal(written int, err error) error {
	refused := *mapRefusal(err)
	if bad, isBad := errors.AsType[*maps.LineError](err); isBad {
		refused = refusal{http.StatusBadRequest, api.Problem{Error: bad.Error(), Reason: api.ReasonBadLine, Line: bad.Line}}
		refused.Problem.Error += fmt.Sprintf("; keys written before it: %d", written)
		refused.Uncertain = written > 0
	} else {
		refused.Problem.Error += fmt.Sprintf("; keys known to be written: %d", written)
		refused.Uncertain = written > 0 || errors.Is(err, shard.ErrUncertain)
	}
	refused.Written = written
	return &refused
}

// batchBody is the body of a batch. A batch may take any time, but the map must be ready for the next part of the body, or
// finish the last one, within mapPatience. The time for which the client keeps the request waiting does not count.
type batchBody struct {
	request    *http.Request
	response   http.ResponseWriter
	impatience *time.Timer // runs between two reads
	hasEnded   bool
}

// Read implements io.Reader. Except for [io.EOF], its errors have the status of their response.
func (b *batchBody) Read(into []byte) (int, error) {
	b.impatience.Stop()
	defer b.impatience.Reset(mapPatience)
	n, err := b.request.Body.Read(into)
	if mayEndEntry := bytes.ContainsAny(into[:n], "}\n"); mayEndEntry {
		pace.EndPart(b.response)
	}
	hasFailed := err != nil && !errors.Is(err, io.EOF)
	isPlainEnd := n == 0 && err != nil
	switch why := whyInterrupted(b.request); {
	case hasFailed:
		err = bodyRefusal(err, "the body", api.ReasonBodyLimit)
	case why != nil && !isPlainEnd: // the last bytes may come together with the end
		n, err = 0, why
	}
	b.hasEnded = err != nil
	return n, err
}

// discardRest reads the rest of the body, for up to discardMax.
func (b *batchBody) discardRest() {
	part := make([]byte, 32<<10)
	for began := time.Now(); !b.hasEnded && time.Since(began) < discardMax; {
		_, _ = b.Read(part) // an error sets hasEnded
	}
}

// whyInterrupted returns nil while a write may go on. Otherwise its token has lost the right, the agent stops, or the client is gone.
func whyInterrupted(r *http.Request) error {
	hasEnded, c := r.Context().Err() != nil, callerOf(r)
	switch {
	case c != nil && c.ended.Load() != nil:
		return *c.ended.Load()
	case hasEnded:
		return refuse(http.StatusServiceUnavailable, api.ReasonClosed, "the agent is stopping")
	case c != nil && c.server.cfg.Tokens == nil: // the one token may have been replaced, which ends no other write
		return c.server.authorizeOne(r)
	}
	return nil
}

// deleteAll deletes the keys that begin with ?prefix=, or with ?all every key. It may take any time, since the map fails a call whose owner stays silent.
func (h *hearsayMapKeys) deleteAll(w http.ResponseWriter, r *http.Request, m maps.Map) error {
	prefix, errPrefix := prefixToDelete(r.URL.Query())
	if err := errors.Join(errPrefix, refuseConditions(r)); err != nil {
		return err
	}
	if err := h.batchWrites.take(r); err != nil {
		return err
	}
	defer h.batchWrites.release()
	total, err := countKeys(r, m) // so no key is deleted while others are unavailable
	if err != nil {
		return err
	}
	deleted := 0
	if prefix != "" {
		deleted, err = m.DeleteAll(r.Context(), prefix)
	} else if err = m.Clear(r.Context()); err == nil {
		deleted = total
	}
	if err == nil {
		return ok(w, api.MapDeleted{Deleted: deleted})
	}
	isUncertain := deleted > 0 || errors.Is(err, shard.ErrUncertain)
	if why := whyInterrupted(r); why != nil {
		err = why
	}
	refused := *mapRefusal(err)
	refused.Problem.Error += fmt.Sprintf("; keys known to be deleted: %d", deleted)
	refused.Deleted, refused.Uncertain = deleted, isUncertain
	return &refused
}

// prefixToDelete returns the empty prefix only for ?all, so that an unset variable cannot clear a map.
func prefixToDelete(q url.Values) (string, error) {
	all, err := flagOf(q, "all")
	hasPrefix := len(q["prefix"]) == 1 && q.Get("prefix") != ""
	switch {
	case err != nil:
		return "", err
	case all && q.Has("prefix"):
		return "", badRequest("all cannot be combined with prefix")
	case !all && !hasPrefix:
		return "", badRequest("prefix: want exactly one, which is not empty; to delete all keys of the map, use ?all")
	}
	return q.Get("prefix"), nil
}
