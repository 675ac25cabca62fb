package federation

import (
	"net/http"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestAGatewayThatIsCutOffIsTheLastChoice(t *testing.T) {
	a, b := &peer{addr: "a", lane: Urgent, path: new(linkPath)}, &peer{addr: "b", lane: Urgent}
	l := &link{peers: []*peer{a, b}}
	cutOff := &Response{Header: http.Header{cutOffHeader: {"true"}}}
	if l.hasBetter(a, cutOff) {
		t.Error("the only connected gateway is given up")
	}
	b.path = new(linkPath)
	if l.hasBetter(b, cutOff) {
		t.Error("a gateway is given up for one that is cut off too")
	}
	if l.hasBetter(b, &Response{}) || !l.hasBetter(a, cutOff) {
		t.Error("the gateway that reaches its cluster is not preferred")
	}
	if !l.hasBetter(a, &Response{Header: http.Header{api.StaleHeader: {"behind"}}}) {
		t.Error("the gateway that is current is not preferred")
	}
}
