package httpapi

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/rotation"
)

// oneKey is a fake ring with one key. It always refuses to use another key as the
// primary one.
type oneKey struct{}

var cafe = rotation.KeyID{0xca, 0xfe}

func (oneKey) Keys() []rotation.Key { return []rotation.Key{{ID: cafe, State: rotation.Primary}} }

func (o oneKey) Status() rotation.Status {
	return rotation.Status{Keys: o.Keys(), Members: []rotation.MemberStatus{
		{Member: hearsay.Member{Name: "a"}, Keys: []rotation.KeyID{cafe}}, {Member: hearsay.Member{Name: "earlier", State: member.Dead}},
	}}
}

func (oneKey) Install(context.Context, rotation.KeyID, rotation.Members) (rotation.Step, error) {
	return rotation.Step{Key: rotation.KeyID{1}, Missing: []rotation.Missing{{Member: hearsay.Member{Name: "b", State: member.Dead}, Reason: "why"}}}, nil
}

func (oneKey) Use(_ context.Context, id rotation.KeyID, _ rotation.Members) (rotation.Step, error) {
	return rotation.Step{}, &rotation.Blocked{Key: id, Missing: []rotation.Missing{{Member: hearsay.Member{Name: "b"}, Reason: "why"}}}
}

func (oneKey) Remove(context.Context, rotation.KeyID, rotation.Members) (rotation.Step, error) {
	return rotation.Step{}, rotation.ErrPrimary
}

func (oneKey) Expel(context.Context, rotation.Order) (rotation.Expulsion, error) {
	return rotation.Expulsion{}, hearsay.ErrUnknownMember
}

func (oneKey) Pardon(string) (hearsay.Member, error) {
	return hearsay.Member{}, hearsay.ErrUnknownMember
}

func (oneKey) RetireMember(context.Context, string) error { return hearsay.ErrUnknownMember }

func (oneKey) Readmit(context.Context, string) (rotation.Step, error) {
	return rotation.Step{}, hearsay.ErrUnknownMember
}

func TestKeysOverHTTP(t *testing.T) {
	_, _, sealed := agentWith(t, "a", func(cfg *Config, _ *hearsay.Node) { cfg.Keys = oneKey{} })
	_, _, plain := agentWith(t, "b", func(*Config, *hearsay.Node) {})
	for _, tt := range []struct {
		addr, method, path, body string
		status                   int
		text                     string
	}{
		{sealed, "GET", "", "", 200, `[{"id":"cafe0000","state":"primary"}]`},
		{sealed, "GET", "/status", "", 200, `"keys":["cafe0000"]`},
		{sealed, "POST", "/install", `{}`, 200, `{"id":"01000000","confirmed":[],"missing":[{"member":"b",`},
		{sealed, "POST", "/use", `{"id":"01000000"}`, 409, `b (`},
		{sealed, "POST", "/use", `{"id":"0"}`, 400, `want 8 hexadecimal digits`},
		{sealed, "POST", "/use", `{}`, 400, `want 8 hexadecimal digits`},
		{sealed, "POST", "/use", `{"id":"01000000","without":["nobody"]}`, 404, `unknown_member`},
		{sealed, "POST", "/remove", `{"id":"CAFE0000"}`, 409, `primary_key`},
		{sealed, "POST", "/remove", `{"id":"CAFE0000","without":["earlier"]}`, 409, `primary_key`}, // a member known only from the ring status
		{sealed, "POST", "/readmit", `{"member":"nobody"}`, 404, `unknown_member`},
		{plain, "GET", "", "", http.StatusConflict, "plaintext"},
		{plain, "POST", "/install", `{}`, http.StatusConflict, "plaintext"},
	} {
		req, err := http.NewRequestWithContext(t.Context(), tt.method, "http://"+tt.addr+"/v1/hearsay/keys"+tt.path, strings.NewReader(tt.body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Content-Type", "application/json")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close() // it was read
		if err != nil || resp.StatusCode != tt.status || !strings.Contains(string(text), tt.text) {
			t.Errorf("%s %s %s: %d %s %v, want %d %s", tt.method, tt.path, tt.body, resp.StatusCode, text, err, tt.status, tt.text)
		}
	}
}
