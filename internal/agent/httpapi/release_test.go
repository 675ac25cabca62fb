package httpapi

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
)

var placeholder = regexp.MustCompile(`\{[^}]*\}`)

// Each endpoint of the last release still exists, so tools written for it keep working.
func TestEndpointsOfTheLastReleaseAreThere(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("testdata", "release", releases.Last(t)+".txt"))
	if err != nil {
		t.Fatal(err)
	}
	_, _, addr := agentOf(t, "a")
	missing := func(method, path string) bool {
		r, err := http.NewRequestWithContext(t.Context(), method, "http://"+addr+path, http.NoBody)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatalf("%s %s: %v", method, path, err)
		}
		defer resp.Body.Close()
		if resp.StatusCode == http.StatusMethodNotAllowed {
			return true
		}
		if resp.StatusCode != http.StatusNotFound {
			return false // it may be a stream
		}
		body, err := io.ReadAll(resp.Body)
		return err != nil || strings.Contains(string(body), "no such endpoint")
	}
	var gone []string
	for line := range strings.Lines(string(text)) {
		method, path, _ := strings.Cut(strings.TrimSpace(line), " ")
		path = strings.Replace(path, "{address}", "127.0.0.1:0", 1) // a name would be looked up
		if missing(method, placeholder.ReplaceAllString(path, "x")) {
			gone = append(gone, strings.TrimSpace(line))
		}
	}
	releases.CheckBreaks(t, "route", gone)
	if !missing("GET", "/v1/hearsay/nothing") || !missing("DELETE", "/v1/hearsay/members") {
		t.Error("an unknown endpoint is not reported as missing")
	}
}
