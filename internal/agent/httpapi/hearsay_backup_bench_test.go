package httpapi

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// benchSizes are a usual number of keys, and ten times that.
var benchSizes = []int{3_000, 30_000}

// mustSucceed returns the response to a request.
func mustSucceed(b *testing.B, method, url, body string) string {
	b.Helper()
	req, err := http.NewRequestWithContext(b.Context(), method, url, strings.NewReader(body))
	if err != nil {
		b.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		b.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		b.Fatalf("%s %s: status %d, %.200s, %v", method, url, resp.StatusCode, text, err)
	}
	return string(text)
}

// BenchmarkRestore makes the requests of "kv restore" to a node that has the keys of the backup: the backup for the undo,
// the preview, and the restore itself.
func BenchmarkRestore(b *testing.B) {
	for _, count := range benchSizes {
		for _, c := range []struct{ name, query string }{{"all", ""}, {"prefix", "prefix=many/000007"}} {
			b.Run(strconv.Itoa(count)+"/"+c.name, func(b *testing.B) {
				_, url := writer(b)
				mustSucceed(b, http.MethodPost, url, entries(0, count))
				b.ReportAllocs()
				for b.Loop() {
					saved := mustSucceed(b, http.MethodGet, url+"/backup", "")
					mustSucceed(b, http.MethodPost, url+"/restore?dry-run&"+c.query, saved)
					mustSucceed(b, http.MethodPost, url+"/restore?"+c.query, saved)
				}
			})
		}
	}
}

// BenchmarkDeletePrefix deletes all keys but one, and lists what is left.
func BenchmarkDeletePrefix(b *testing.B) {
	for _, count := range benchSizes {
		b.Run(strconv.Itoa(count), func(b *testing.B) {
			_, url := writer(b)
			base, _, _ := strings.Cut(url, api.Prefix)
			mustSucceed(b, http.MethodPut, base+"/v1/kv/stays", "value")
			keys := entries(0, count)
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				mustSucceed(b, http.MethodPost, url, keys)
				b.StartTimer()
				mustSucceed(b, http.MethodDelete, base+"/v1/kv/many/?recurse", "")
				mustSucceed(b, http.MethodGet, base+"/v1/kv/?keys", "")
			}
		})
	}
}
