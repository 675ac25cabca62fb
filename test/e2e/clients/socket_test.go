package clients

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/hashicorp/consul/api"
)

// Programs reach an agent by CONSUL_HTTP_ADDR=unix:///path.
func TestConsulsClientOnASocket(t *testing.T) {
	path, err := binary()
	must(t, err)
	addr := "unix://" + filepath.Join(t.TempDir(), "http.sock")
	spawn(t, path, "agent", "--dev", "--bind", "127.0.0.1:0", "--dns", "127.0.0.1:0", "--http", addr)
	t.Setenv("CONSUL_HTTP_ADDR", addr)
	c, err := api.NewClient(api.DefaultConfig())
	must(t, err)
	await(t, "the agent", "registered", func() string {
		if err := c.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "web", Port: 80}); err != nil {
			return err.Error()
		}
		return "registered"
	})
	await(t, "the service", "1, <nil>", func() string {
		entries, _, err := c.Health().Service("web", "", true, nil)
		return fmt.Sprintf("%d, %v", len(entries), err)
	})
}
