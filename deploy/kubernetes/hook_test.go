package kubernetes

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"go.yaml.in/yaml/v3"
)

// excerpt returns the first submatch of a pattern in a page of the manual.
func excerpt(t *testing.T, page, pattern string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	must(t, err)
	found := regexp.MustCompile(pattern).FindSubmatch(text)
	if found == nil {
		t.Fatalf("nothing in %s matches %s", page, pattern)
	}
	return string(found[1])
}

// TestGuide runs the same hook against real agents, but its cluster has only IPv4.
func TestHookRegistersPodsOfBothAddressFamilies(t *testing.T) {
	var hook struct{ Exec struct{ Command []string } }
	must(t, yaml.Unmarshal([]byte(excerpt(t, "kubernetes.md", `(?s)postStart:\n(.*?\n) *preStop:`)), &hook))
	for _, ip := range []string{"192.0.2.1", "2001:db8::1"} {
		var got struct {
			Address string
			Check   struct{ HTTP string }
		}
		agent := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if err := json.NewDecoder(r.Body).Decode(&got); err != nil {
				t.Error(err)
			}
		}))
		cmd := exec.CommandContext(t.Context(), hook.Exec.Command[0], hook.Exec.Command[1:]...)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "POD=web-1", "POD_IP=" + ip, "CONSUL_HTTP_ADDR=" + agent.URL}
		text, err := cmd.CombinedOutput()
		agent.Close()
		if err != nil {
			t.Fatalf("%s: %v\n%s", ip, err, text)
		}
		if want := "http://" + net.JoinHostPort(ip, "8080") + "/web-health"; got.Address != ip || got.Check.HTTP != want {
			t.Errorf("the hook registers %+v, want %s with a check of %s", got, ip, want)
		}
	}
}
