package clients

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"
)

func TestDocumentedUpstreamHasEveryKindOfAddress(t *testing.T) {
	page, err := os.ReadFile("../../../docs/dns.md")
	must(t, err)
	template := filepath.Join(t.TempDir(), "upstream.tpl")
	must(t, os.WriteFile(template, regexp.MustCompile(`(?ms)^upstream web \{.*?^\}`).Find(page), 0o600))

	a := &agent{t: t, name: "one", args: []string{"--insecure", "--bind=127.0.0.1:0", "--http=127.0.0.1:0", "--dns=off"}}
	a.offerWeb(8001)
	hosts := []string{"192.0.2.1", "2001:db8::1", "web.example.org"}
	for _, host := range hosts {
		must(t, a.client.Agent().ServiceRegister(&api.AgentServiceRegistration{ID: host, Name: "web", Address: host, Port: 80}))
	}
	a.waitForWeb(1 + len(hosts))

	text, err := exec.CommandContext(t.Context(), consulTemplatePath(t), "-consul-addr", a.http, "-once", "-dry", "-template", template).CombinedOutput()
	if err != nil {
		t.Fatalf("consul-template: %v\n%s", err, text)
	}
	for _, host := range hosts {
		if want := "server " + net.JoinHostPort(host, "80") + ";"; !strings.Contains(string(text), want) {
			t.Errorf("the upstream lacks %q:\n%s", want, text)
		}
	}
}
