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
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/encoded"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/gzipped"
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
		if got, compressed := a.readAs(otherHost, "gzip", path); compressed || large != (len(got) >= encoded.CompressMin) {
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
		readers := []*cached{mustGet(t, c, read), mustGet(t, c, read)}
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
	us.must("PUT", "/v1/catalog/register", declaredWith(`"HTTP": "http://localhost/", "Body": "s3cret"`))
	eu.until(path, "http://localhost/")
	if got, compressed := eu.readAs(otherHost, "gzip", path); compressed || !strings.Contains(got, "s3cret") {
		t.Errorf("the body of a check is missing, or compressed (%t)", compressed)
	}
}

func TestStreamsAndErrorsAreNotCompressed(t *testing.T) {
	text := strings.Repeat("x", encoded.CompressMin)
	for status, begin := range map[int]func(http.ResponseWriter){
		http.StatusOK:              func(w http.ResponseWriter) { check(t, flush(w, "")) },
		http.StatusTooManyRequests: func(w http.ResponseWriter) { w.WriteHeader(http.StatusTooManyRequests) },
	} {
		got := httptest.NewRecorder()
		w := &gzipWriter{ResponseWriter: got}
		begin(w)
		check(t, flush(w, text))
		if got.Code != status || got.Body.String() != text {
			t.Errorf("status %d with %d bytes, want %d", got.Code, got.Body.Len(), status)
		}
	}
}

// declaredWith returns the registration of a large instance whose check has a definition.
func declaredWith(definition string) string {
	return fmt.Sprintf(`{"Node": "db", "Address": "127.0.0.1", "Service": {"Service": "web", "Tags": [%[1]q]},
		"Check": {"Name": "c", "ServiceID": "web", "Status": "passing", "Notes": %[1]q, "Output": %[1]q, "Definition": {%s}}}`, strings.Repeat("<", 250), definition)
}

func TestTheCredentialsOfChecksAreNotCompressed(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	for _, definition := range []string{
		`"HTTP": "http://localhost/"`,
		`"HTTP": "http://localhost/", "Header": {"X-Consul-Token": ["s3cret"]}`,
		`"HTTP": "http://localhost/", "Body": "s3cret"`,
		`"HTTP": "http://localhost/?token=s3cret"`,
		`"HTTP": "http://me:s3cret@localhost/"`,
	} {
		a.must("PUT", "/v1/catalog/register", declaredWith(definition))
		secret := strings.Contains(definition, "s3cret")
		for _, path := range []string{"/v1/health/service/web", "/v1/health/state/any?pretty", "/v1/query/web/execute"} {
			if got, compressed := a.readAs(otherHost, "gzip", path); compressed == secret || strings.Contains(got, "s3cret") != secret {
				t.Errorf("%s with %s: %d bytes, compressed %t", path, definition, len(got), compressed)
			}
		}
	}
	if compressionAt("/v1/query/execute") != gzipped.None {
		t.Error("the definition of a query is compressed")
	}
}

func TestTheSizeOfALongListDoesNotDependOnItsSecrets(t *testing.T) {
	const guess = "5f0c1d7e-93ab-4c26"
	size := func(secret string) int {
		c, _ := longList()
		var res result
		for _, body := range []string{"", secret, ""} {
			k := api.HealthCheck{Name: guess, Output: strings.Repeat("x", 8<<10), Definition: api.CheckDefinition{Body: body}}
			res.parts = append(res.parts, func() any { return []api.HealthCheck{k} })
		}
		packed := bodyOf(c, mustGet(t, c, &cacheRead{
			query: query{gzip: gzipped.Small}, version: func() uint64 { return 1 }, read: func(*caller) (result, error) { return res, nil },
		}))
		if text := gunzip(t, packed); !strings.Contains(text, secret) || len(packed) > len(text)/2 {
			t.Errorf("the secret is missing, or the rest is not compressed: %d of %d bytes", len(packed), len(text))
		}
		return len(packed)
	}
	if right, wrong := size(guess), size("a81b64f2-07de-49c3"); right != wrong {
		t.Errorf("%d bytes with a right guess, and %d with a wrong one", right, wrong)
	}
}
