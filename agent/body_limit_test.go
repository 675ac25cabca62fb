package agent

import (
	"net/http"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// The server announces the end of a connection if it knows that a body was too long. It then also gives a client that
// is still sending the time to read the refusal, which a reset would destroy.
func TestTheServerKnowsOfABodyThatIsTooLong(t *testing.T) {
	a := start(t, config("a", secret(t)))
	body := strings.NewReader(strings.Repeat("x", api.KVValueMax+100))
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+a.HTTPAddr().String()+"/v1/kv/large", body)
	if err != nil {
		t.Fatal(err)
	}
	transport := new(http.Transport)
	defer transport.CloseIdleConnections()
	resp, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusRequestEntityTooLarge || !resp.Close {
		t.Errorf("%s, and the connection ends: %v", resp.Status, resp.Close)
	}
}
