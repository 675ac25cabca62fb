package pace

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// deadlines records the last read deadline.
type deadlines struct {
	http.ResponseWriter
	read time.Time
}

func (d *deadlines) SetReadDeadline(t time.Time) error {
	d.read = t
	return nil
}

// A client is not cut off for being slow while its import waits for other members.
func TestTheTimeOfTheHandlerIsNotTheClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &deadlines{ResponseWriter: httptest.NewRecorder()}
		body := &pacedBody{ReadCloser: io.NopCloser(strings.NewReader("two parts")), control: http.NewResponseController(w)}
		for range 2 {
			if _, err := body.Read(make([]byte, 3)); err != nil {
				t.Fatal(err)
			}
			if left := time.Until(w.read); left != PartTimeout {
				t.Errorf("%v are left", left)
			}
			time.Sleep(2 * PartTimeout)
		}
	})
}
