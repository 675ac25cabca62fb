package main

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/definition"
)

func TestACheckOfAFileReachesTheAgentUnchanged(t *testing.T) {
	want, _, err := definition.Check([]byte(`{"id": "up", "name": "Up", "notes": "n", "status": "warning", "http": "https://localhost/",
		"method": "POST", "header": {"A": ["b"]}, "body": "{}", "follow_redirects": true, "tls_skip_verify": true, "tls_server_name": "web",
		"interval": "5s", "timeout": "1s", "success_before_passing": 2, "failures_before_warning": 3, "failures_before_critical": 4,
		"deregister_critical_service_after": "1h"}`))
	if err != nil {
		t.Fatal(err)
	}
	body, err := json.Marshal(checkRegistrationOf(&want))
	if err != nil {
		t.Fatal(err)
	}
	if got, _, err := definition.Check(body); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("the agent reads %+v, %v; want %+v", got, err, want)
	}
}
