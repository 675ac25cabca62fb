package agent

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// sharingTokens returns a change of settings that makes eu the primary datacenter, and the query that has the management token.
func sharingTokens(t *testing.T) (change func(*Config), query string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("the-management-token"), 0o600); err != nil {
		t.Fatal(err)
	}
	return func(c *Config) { c.ACL, c.TokenFile, c.PrimaryDatacenter = ACLEnforce, file, "eu" }, "?token=the-management-token"
}

func TestAWriteOfATokenIsInEffectAtTheSecondaryThatAnswersIt(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	t.Parallel()
	ruled, token := sharingTokens(t)
	w := newWorld(t, "eu", "us")
	eu, _, us := w.gateway(ruled), w.gateway(ruled), w.agent("us", "app", ruled)
	eu.reads("/v1/acl/tokens"+token, "200 ")
	us.reads("/v1/acl/tokens"+token, "200 ")
	us.hasLinksUp(1)
	// write makes a write, and then a read whose response must have a text, unless the write has a warning.
	write := func(method, path, body, want string) (recordPath string) {
		got, h := us.request(method, "/v1/acl/"+path+token, body)
		text, isOK := strings.CutPrefix(got, "200 ")
		if !isOK {
			t.Errorf("%s %s: %s", method, path, got)
		}
		var record struct{ ID, AccessorID string }
		if !strings.Contains(path, "/") && json.Unmarshal([]byte(text), &record) == nil {
			path += "/" + record.ID + record.AccessorID
		}
		if read, _ := us.request("GET", "/v1/acl/"+path+token, ""); !strings.Contains(read, want) && h.Get(api.ProblemHeader) == "" {
			t.Errorf("after %s %s: %s, want %s", method, path, read, want)
		}
		return path
	}
	var clients sync.WaitGroup
	for i := range 9 {
		clients.Go(func() {
			kind := []string{"policy", "role", "token"}[i%3]
			body := func(text string) string {
				if kind == "token" {
					return fmt.Sprintf(`{"Description": %q}`, text)
				}
				return fmt.Sprintf(`{"Name": "n%d", "Description": %q}`, i, text)
			}
			for range 3 {
				path := write("PUT", kind, body("first"), "first")
				write("PUT", path, body("second"), "second")
				write("DELETE", path, "", "404 ")
			}
		})
	}
	clients.Wait()
}

func TestAWriteOfATokenWarnsIfNoCopyArrives(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	ruled, token := sharingTokens(t)
	w := newWorld(t, "eu", "us")
	eu, _, us := w.gateway(ruled), w.gateway(nil), w.agent("us", "app", ruled) // the gateway of us copies nothing
	eu.reads("/v1/acl/tokens"+token, "200 ")
	us.reads("/v1/acl/tokens"+token, "200 ")
	us.hasLinksUp(1)
	const warning = "has not reached this agent"
	if got, h := us.request("PUT", "/v1/acl/token"+token, "{}"); !strings.HasPrefix(got, "200 ") || !strings.Contains(h.Get(api.ProblemHeader), warning) {
		t.Errorf("a global token: %s %v", got, h)
	}
	if got, h := us.request("PUT", "/v1/acl/token"+token+"&dc=eu", `{"Local": true}`); !strings.HasPrefix(got, "200 ") || strings.Contains(h.Get(api.ProblemHeader), warning) {
		t.Errorf("a local token of the primary: %s %v", got, h)
	}
}
