package httpapi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/shard"
)

// checkShards fails if a shard of a map is unavailable, while the answer can still have a status for that.
func checkShards(r *http.Request, m maps.Map) error {
	_, err := countKeys(r, m)
	return err
}

func countKeys(r *http.Request, m maps.Map) (int, error) {
	ctx, cancel := context.WithTimeout(r.Context(), mapPatience)
	defer cancel()
	return m.Len(ctx)
}

// backup writes the file of [shard.Map.Backup]. If that fails on the way, it breaks the connection, so that no client takes the part for the whole.
func (h *hearsayMapKeys) backup(w http.ResponseWriter, r *http.Request, m maps.Map) error {
	stream, err := h.listings.takeToStream(w, r)
	if err != nil {
		return err
	}
	defer stream.release()
	if err := checkShards(r, m); err != nil {
		return err
	}
	asDownload(w.Header())
	if r.Method == http.MethodHead {
		return nil
	}
	out := &notingWriter{Writer: stream}
	err = m.Backup(r.Context(), out)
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
