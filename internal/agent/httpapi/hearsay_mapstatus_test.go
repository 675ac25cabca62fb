package httpapi

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/mapstatus"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// mapOfSelf is a cluster with one map, "web", whose only member is "self". No member can locate the key "silent".
type mapOfSelf struct{}

func (m mapOfSelf) All(ctx context.Context, sees func(string) bool) []api.MapStatus {
	if one, err := m.One(ctx, "web", sees); err == nil {
		return []api.MapStatus{one}
	}
	return []api.MapStatus{}
}

func (mapOfSelf) One(_ context.Context, name string, sees func(string) bool) (api.MapStatus, error) {
	if name != "web" || !sees("self") {
		return api.MapStatus{}, mapstatus.ErrUnknown
	}
	return api.MapStatus{Name: name, Members: []api.MapMember{{Name: "self"}}}, nil
}

func (m mapOfSelf) Locate(ctx context.Context, name, key string, sees func(string) bool) (api.MapLocation, error) {
	_, err := m.One(ctx, name, sees)
	if key == "silent" {
		err = mapstatus.ErrNoAnswer
	}
	return api.MapLocation{Members: []api.MapHome{{Name: "self"}}}, err
}

func TestTheStatusOfMapsSaysWhyItFails(t *testing.T) {
	a := ruledAgent(t, "self", tokens.Enforce, func(c *Config) { c.MapStatus = mapOfSelf{} })
	secret := a.holderOf(`node_prefix "" { policy = "read" }`).secret
	for path, want := range map[string]struct {
		status int
		text   string
	}{
		"other":                 {http.StatusNotFound, string(api.ReasonUnknownMap)},
		"other/locate?key=k":    {http.StatusNotFound, string(api.ReasonUnknownMap)},
		"web/locate":            {http.StatusBadRequest, "key"},
		"web/locate?key=":       {http.StatusOK, "self"},
		"web/locate?key=silent": {http.StatusBadGateway, string(api.ReasonUnreachable)},
	} {
		if status, text := a.peek(secret, "GET", api.Prefix+"maps/"+path, "", ""); status != want.status || !strings.Contains(text, want.text) {
			t.Errorf("%s: %d %s", path, status, text)
		}
	}
}
