package httpapi

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestListsShowWhoWasReplacedForAWhile(t *testing.T) {
	for _, tt := range []struct {
		shown time.Duration
		dead  bool
	}{{time.Since(time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)), true}, {time.Hour, false}} {
		_, addr := start(t, newFake(), func(c *Config) { c.ListLeft = tt.shown })
		for path, text := range map[string]string{"members": `"state":"dead"`, "self": `"dead":1`} {
			resp, err := http.Get("http://" + addr + "/v1/hearsay/" + path)
			if err != nil {
				t.Fatal(err)
			}
			body, err := io.ReadAll(resp.Body)
			if _ = resp.Body.Close(); err != nil || strings.Contains(string(body), text) != tt.dead {
				t.Errorf("%s after %v: %s, %v", path, tt.shown, body, err)
			}
		}
	}
}

// A list accepts a member's ID, or a prefix of it, in place of a name.
func TestMembersAreListedByIDAndStateInAnyCase(t *testing.T) {
	_, addr := start(t, newFake(), nil)
	for query, want := range map[string]int{
		"node=" + id(3).String(): 1, "node=0300": 1, "node=030": 0, "node=b": 2, "node=ffff0000": 0,
		"node=" + id(1).String(): 2, // another member has this ID as its name
		"state=DEAD":             1, "node=0300&tag=no=such": 0, "node=0300&zone=eu": 0, "node=0300&zone=us": 1,
		"zone=%ff": 0, "tag=zone=%ff": 0, // not UTF-8
	} {
		resp, err := http.Get("http://" + addr + "/v1/hearsay/members?" + query)
		if err != nil {
			t.Fatal(err)
		}
		var got []api.Member
		if err := errors.Join(json.NewDecoder(resp.Body).Decode(&got), resp.Body.Close()); err != nil {
			t.Errorf("%s: %v", query, err)
		}
		if len(got) != want {
			t.Errorf("%s: %d members, want %d", query, len(got), want)
		}
	}
}
