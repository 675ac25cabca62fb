package httpapi

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/gzipped"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func gunzip(t *testing.T, packed string) string {
	t.Helper()
	r, err := gzip.NewReader(strings.NewReader(packed))
	check(t, err)
	text, err := io.ReadAll(r)
	check(t, err)
	return string(text)
}

const otherHost = "192.0.2.1:1234"

// readAs returns the decoded answer to a client with an address, and whether that was compressed.
func (a *ruled) readAs(client, accepts, path string) (text string, compressed bool) {
	a.t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(a.t.Context(), http.MethodGet, "http://localhost"+path, nil)
	r.RemoteAddr = client
	r.Header.Set("Accept-Encoding", accepts)
	r.Header.Set(api.TokenHeader, master)
	a.server.ServeHTTP(w, r)
	resp := w.Result()
	defer resp.Body.Close()
	length := resp.Header.Get("Content-Length")
	if w.Code != http.StatusOK || (length != "" && length != strconv.Itoa(w.Body.Len())) {
		a.t.Fatalf("%s: status %d, %d of %s bytes", path, w.Code, w.Body.Len(), length)
	}
	if resp.Header.Get("Content-Encoding") == "gzip" {
		return gunzip(a.t, w.Body.String()), true
	}
	return w.Body.String(), false
}

func TestLargeAnswersToOtherHostsAreCompressedUnlessTheyMayHaveSecrets(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	a.must("PUT", "/v1/kv/small", "x")
	for i := range 20 {
		long := strings.Repeat("x", 200)
		a.must("PUT", fmt.Sprint("/v1/kv/k", i), strings.Repeat(long, 40))
		a.must("PUT", "/v1/agent/service/register", fmt.Sprintf(`{"Name": "web", "ID": "web%d", "Tags": [%q]}`, i, long))
		a.must("PUT", "/v1/acl/token", fmt.Sprintf(`{"Description": %q}`, long))
		a.must("POST", "/v1/query", fmt.Sprintf(`{"Name": "q%d", "Service": {"Service": "web"}}`, i))
	}
	for _, path := range []string{"/v1/kv/?recurse", "/v1/kv/?recurse&pretty", "/v1/kv/k1?raw", "/v1/health/service/web", "/v1/agent/services", "/v1/hearsay/kv"} {
		plain, unasked := a.readAs(otherHost, "", path)
		got, compressed := a.readAs(otherHost, "gzip", path)
		_, local := a.readAs("127.0.0.1:1234", "gzip", path)
		if got != plain || !compressed || unasked || local {
			t.Errorf("%s: equal %t, compressed %t, unasked %t, on this host %t", path, got == plain, compressed, unasked, local)
		}
	}
	for path, large := range map[string]bool{"/v1/acl/tokens": true, "/v1/query": true, "/v1/hearsay/kv/backup": true, "/v1/kv/small": false, "/v1/agent/members": false} {
		if got, compressed := a.readAs(otherHost, "gzip", path); compressed || large != (len(got) >= compressMin) {
			t.Errorf("%s: %d bytes, compressed %t", path, len(got), compressed)
		}
	}
}

func TestAcceptEncodingIsReadWithItsWeights(t *testing.T) {
	for text, want := range map[string]bool{
		"gzip": true, "br, GZip ; Q=0.5": true, "deflate;q=0,gzip": true,
		"": false, "identity": false, "gzip;q=0": false, "gzip;q=0.000, br": false, "gzip;q=": false, "notgzip": false,
	} {
		if got := acceptsGzip(http.Header{"Accept-Encoding": {text}}); got != want {
			t.Errorf("%q: %t", text, got)
		}
	}
}

func TestReadersShareCompressedPartsAndMakeDroppedOnesAgain(t *testing.T) {
	for limit, once := range map[int]bool{answersBytes: true, 100: false} {
		c, d := longList()
		read := d.read(nil)
		read.gzip = gzipped.Small
		readers := []*encoded{mustGet(t, c, read), mustGet(t, c, read)}
		c.locked(func() { c.limit = limit })
		for _, e := range readers {
			if gunzip(t, bodyOf(c, e)) != d.body(0, d.names...) {
				t.Errorf("limit %d: the body is wrong", limit)
			}
		}
		if once != (d.encoded.Load() == 40) {
			t.Errorf("limit %d: %d parts were encoded", limit, d.encoded.Load())
		}
	}
}

func TestAnAnswerOfAnotherDatacenterIsCompressedOnce(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	eu, us := linkedGateways(t, time.Hour)
	const path = "/v1/health/service/web?dc=us"
	for i := range 20 {
		us.must("PUT", "/v1/agent/service/register", fmt.Sprintf(`{"Name": "web", "ID": "web%d"}`, i))
	}
	want := eu.until(path, "web19").text
	for range 2 {
		if got, compressed := eu.readAs(otherHost, "gzip", path); got != want || !compressed {
			t.Errorf("compressed %t: %s", compressed, got)
		}
	}
	eu.server.cache.locked(func() {
		if n := eu.server.cache.queue.Len(); n != 1 {
			t.Errorf("%d copies are kept", n)
		}
	})
}

func TestStreamsAndErrorsAreNotCompressed(t *testing.T) {
	text := strings.Repeat("x", compressMin)
	for status, begin := range map[int]func(http.ResponseWriter){
		http.StatusOK:              func(w http.ResponseWriter) { check(t, flush(w, "")) },
		http.StatusTooManyRequests: func(w http.ResponseWriter) { w.WriteHeader(http.StatusTooManyRequests) },
	} {
		got := httptest.NewRecorder()
		w := &gzipWriter{ResponseWriter: got, level: gzipped.Small}
		begin(w)
		check(t, flush(w, text))
		if got.Code != status || got.Body.String() != text {
			t.Errorf("status %d with %d bytes, want %d", got.Code, got.Body.Len(), status)
		}
	}
}
