package httpapi

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/pace"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/shard"
)

// readerPatience is how long a listing or a backup waits for its reader. Meanwhile it holds a turn and some pages, but no snapshot.
const readerPatience = 5 * time.Minute

// checkShards fails if a shard of a map is unavailable, while the answer can still have a status for that.
func checkShards(r *http.Request, m maps.Map) error {
	ctx, cancel := context.WithTimeout(r.Context(), mapPatience)
	defer cancel()
	_, err := m.Len(ctx)
	return err
}

// list writes the entries whose keys begin with ?prefix= and sort behind ?after=, in order and one a line, and then an [api.MapListEnd].
// It stops after ?limit= entries.
func (h *hearsayMapKeys) list(w http.ResponseWriter, r *http.Request, m maps.Map) error {
	q := r.URL.Query()
	keysOnly, errKeysOnly := flagOf(q, "keys-only")
	limit, errLimit := limitIn(q, 1)
	if err := cmp.Or(errKeysOnly, errLimit); err != nil {
		return err
	}
	if err := h.listings.take(r); err != nil {
		return err
	}
	defer h.listings.release()
	w.Header().Set("Content-Type", "application/x-ndjson")
	if r.Method == http.MethodHead {
		return checkShards(r, m)
	}
	// The first entry needs an answer for every shard, so a failure until then can still have its status.
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	impatience := time.AfterFunc(mapPatience, func() { cancel(context.DeadlineExceeded) })
	defer impatience.Stop()
	entries := m.All(ctx, q.Get("prefix"))
	if q.Has("after") {
		entries = m.After(ctx, q.Get("prefix"), q.Get("after"))
	}
	pace.WaitForReader(w, readerPatience)
	out := bufio.NewWriterSize(w, pace.PartMax)
	lines, end := json.NewEncoder(out), api.MapListEnd{Complete: true}
	for e, err := range entries {
		if end.Count == 0 {
			impatience.Stop()
			if err != nil {
				return errors.Join(context.Cause(ctx), err)
			}
		}
		if err != nil {
			refused := mapRefusal(err)
			end.Complete, end.Error, end.Reason = false, refused.Problem.Error, refused.Reason
			break
		}
		if keysOnly {
			e.Value = nil
		}
		if isGone := lines.Encode(maps.EntryOf(e)) != nil; isGone {
			return nil
		}
		end.Count++
		if end.Count == limit {
			end.Complete, end.Next = false, api.Bytes(e.Key)
			break
		}
	}
	if lines.Encode(end) == nil {
		_ = out.Flush() // an error means that the client is gone
	}
	return nil
}

// backup writes the file of [shard.Map.Backup]. If that fails on the way, it breaks the connection, so that no client takes the part for the whole.
func (h *hearsayMapKeys) backup(w http.ResponseWriter, r *http.Request, m maps.Map) error {
	if err := h.listings.take(r); err != nil {
		return err
	}
	defer h.listings.release()
	if err := checkShards(r, m); err != nil {
		return err
	}
	asDownload(w.Header())
	if r.Method == http.MethodHead {
		return nil
	}
	pace.WaitForReader(w, readerPatience)
	out := &notingWriter{Writer: w}
	err := m.Backup(r.Context(), out)
	if err != nil && out.hasWritten {
		panic(http.ErrAbortHandler)
	}
	return err
}

type notingWriter struct {
	io.Writer
	hasWritten bool
}

// Write implements io.Writer.
func (w *notingWriter) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	w.hasWritten = w.hasWritten || n > 0
	return n, err
}

// restore writes the keys of the backup in the body while it reads that.
func (*hearsayMapKeys) restore(w http.ResponseWriter, r *http.Request, m maps.Map) error {
	file, err := openMapBackup(r.Body)
	if err != nil {
		return badRequest(err.Error())
	}
	if err := m.Restore(r.Context(), file); err != nil {
		return partialRestore{err}
	}
	return ok(w, struct{}{})
}

// openMapBackup unpacks a backup if it is compressed, and verifies it up to its first key. So the wrong file is known to change nothing.
func openMapBackup(body io.Reader) (io.Reader, error) {
	file, err := maps.Unpack(body)
	if err != nil {
		return nil, err
	}
	var begin bytes.Buffer
	errFirstKey := errors.New("the backup has a key")
	err = maps.ReadBackup(io.TeeReader(file, &begin), func(shard.Entry[[]byte]) error { return errFirstKey })
	if err != nil && !errors.Is(err, errFirstKey) {
		return nil, err
	}
	return io.MultiReader(&begin, file), nil
}

// partialRestore is the error of a restore, whose text says how many keys it has written.
type partialRestore struct{ error }

func (e partialRestore) Unwrap() []error { return []error{e.error, shard.ErrUncertain} }
