package httpapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAValueThatIsNotEncodedIsRefusedAsBadBase64(t *testing.T) {
	body := strings.NewReader(`[{"KV": {"Verb": "set", "Key": "a", "Value": "hello!"}}]`)
	_, err := decodeConsul(httptest.NewRequestWithContext(t.Context(), http.MethodPut, "/v1/txn", body), new([]txnOp))
	if want := "KV.Value: illegal base64 data"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("error %v, want %s", err, want)
	}
}
