package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// pipeEnd is a standard input or output whose behavior a test defines.
type pipeEnd func([]byte) (int, error)

func (p pipeEnd) Read(b []byte) (int, error)  { return p(b) }
func (p pipeEnd) Write(b []byte) (int, error) { return p(b) }

func runPiped(t *testing.T, command string, pipe pipeEnd, agent http.HandlerFunc) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if last := path.Base(r.URL.Path); last == "problems" || last == "keys" || last == "maps" {
			fmt.Fprint(w, "[]")
			return
		}
		agent(w, r)
	}))
	defer server.Close()
	var errs bytes.Buffer
	term := &terminal{ctx: t.Context(), stdout: pipe, stderr: &errs, args: append(strings.Fields(command), "--timeout=10m", "--http", server.Listener.Addr().String())}
	if strings.HasSuffix(command, " -") {
		term.stdin, term.stdout = pipe, io.Discard
	}
	if code := run(term); code != exitDone {
		t.Errorf("%s: exit code %d: %s", command, code, &errs)
	}
}

func TestACommandReceivesItsResponseWhileItsReaderPauses(t *testing.T) {
	testsize.Large(t)
	const size, parts = 32 << 10, 512 // more than the buffers of a socket hold
	value := strings.Repeat("a", size)
	list := `["` + strings.Repeat(value, parts) + `"]`
	answers := strings.Repeat(`data: {"answer": {"payload": "`+value+`"}}`+"\n\n", parts) + `data: {"stats": {}}` + "\n\n"
	for command, response := range map[string]string{"kv export": list, "kv backup": list, "query --json topic": answers} {
		sending, sent := context.WithTimeout(t.Context(), scriptTime)
		printed := 0
		paused := func(b []byte) (int, error) {
			<-sending.Done()
			printed += len(b)
			return len(b), nil
		}
		runPiped(t, command, paused, func(w http.ResponseWriter, _ *http.Request) {
			defer sent()
			fmt.Fprint(w, response)
			if sending.Err() != nil {
				t.Errorf("%s: the response had to wait for the reader", command)
			}
		})
		if printed < size*parts {
			t.Errorf("%s has printed only %d bytes", command, printed)
		}
	}
}

func TestACommandReadsItsInputBeforeItsRequest(t *testing.T) {
	testsize.Large(t)
	entry := `{"key": "k", "value": "` + strings.Repeat("a", 32<<10) + `"}`
	for _, command := range []string{"kv import -", "kv restore --no-undo -"} {
		input := strings.NewReader("[" + strings.Repeat(entry+",", 512) + entry + "]")
		var requested atomic.Bool
		read := func(b []byte) (int, error) {
			if requested.Load() {
				return 0, io.ErrNoProgress
			}
			return input.Read(b)
		}
		runPiped(t, command, read, func(w http.ResponseWriter, r *http.Request) {
			requested.Store(true)
			if n, err := io.Copy(io.Discard, r.Body); n != input.Size() {
				t.Errorf("%s has sent %d of %d bytes: %v", command, n, input.Size(), err)
			}
			fmt.Fprint(w, "{}")
		})
	}
}
