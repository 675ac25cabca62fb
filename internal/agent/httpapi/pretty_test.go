package httpapi

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestPrettyIndentsAllJSONOfConsulsPaths(t *testing.T) {
	_, addr := offering(t)
	consul(t, "PUT", addr, "/v1/kv/a", `{"raw":1}`)
	for path := range strings.FieldsSeq(`event/fire/x? event/list? kv/a? kv/?recurse& kv/?keys& agent/self? agent/members? agent/version? agent/services?
		agent/health/service/name/db? catalog/datacenters? catalog/nodes? health/service/web? status/peers? operator/keyring? coordinate/datacenters?`) {
		method := "GET"
		if strings.Contains(path, "/fire/") {
			method = "PUT"
		}
		for _, param := range []string{"", "pretty", ""} { // a cache must tell them apart
			got := consul(t, method, addr, "/v1/"+path+param, "").text
			if !json.Valid([]byte(got)) || (got != "[]\n" && strings.Contains(got, "\n    ") != (param != "")) {
				t.Errorf("%s%s: %s", path, param, got)
			}
		}
	}
	if got := consul(t, "GET", addr, "/v1/kv/a?raw&pretty", "").text; got != `{"raw":1}` {
		t.Errorf("the raw value is %s", got)
	}
}
