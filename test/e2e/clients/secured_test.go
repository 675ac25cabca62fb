package clients

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"
	"github.com/prometheus/common/config"
	"github.com/prometheus/prometheus/discovery/consul"
	sdhttp "github.com/prometheus/prometheus/discovery/http"

	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
)

const (
	managementToken = "the-management-token"
	readOnly        = `
agent_prefix ""   { policy = "read" }
node_prefix ""    { policy = "read" }
service_prefix "" { policy = "read" }
key_prefix "app/" { policy = "read" }
acl = "read"`
)

// secured is an agent that enforces rules, and serves only clients with a certificate.
type secured struct {
	*agent
	ca, own *certs.Issued // of clients
}

func startSecured(t *testing.T) secured {
	t.Helper()
	ca := certs.CA(t, "ca")
	cert, token := ca.Issue(t, "agent"), filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(token, []byte(managementToken), 0o600))
	s := secured{ca: ca, own: ca.Issue(t, "client"), agent: &agent{t: t, name: "a", args: []string{
		"--dev", "--bind", "127.0.0.1:0", "--dns", "off", "--acl", "enforce", "--token-file", token,
		"--http", "https://127.0.0.1:0", "--tls-cert", cert.CertFile, "--tls-key", cert.KeyFile, "--tls-client-ca", ca.CertFile,
	}}}
	s.begin()
	s.client = s.as(managementToken)
	await(t, "the agent has loaded its rules", "<nil>", func() string {
		_, _, err := s.client.ACL().PolicyList(nil)
		return fmt.Sprint(err)
	})
	return s
}

func (s secured) as(token string) *api.Client {
	s.t.Helper()
	c, err := api.NewClient(&api.Config{
		Address: s.http, Token: token, TLSConfig: api.TLSConfig{CAFile: s.ca.CertFile, CertFile: s.own.CertFile, KeyFile: s.own.KeyFile},
	})
	must(s.t, err)
	return c
}

// env returns the variables by which HashiCorp's programs reach the agent.
func (s secured) env(token string) []string {
	return []string{
		"CONSUL_HTTP_ADDR=" + s.http, "CONSUL_HTTP_TOKEN=" + token,
		"CONSUL_CACERT=" + s.ca.CertFile, "CONSUL_CLIENT_CERT=" + s.own.CertFile, "CONSUL_CLIENT_KEY=" + s.own.KeyFile,
	}
}

// Prometheus and consul-template follow a service over TLS, with a token that can only read.
func TestProgramsWorkOverTLSWithAReadOnlyToken(t *testing.T) {
	s := startSecured(t)
	policy, _, err := s.client.ACL().PolicyCreate(&api.ACLPolicy{Name: "read", Rules: readOnly}, nil)
	must(t, err)
	token, _, err := s.client.ACL().TokenCreate(&api.ACLToken{Policies: []*api.ACLLink{{ID: policy.ID}}}, nil)
	must(t, err)

	over := config.DefaultHTTPClientConfig
	over.TLSConfig = config.TLSConfig{CAFile: s.ca.CertFile, CertFile: s.own.CertFile, KeyFile: s.own.KeyFile}
	byConsul, byHTTP := consul.DefaultSDConfig, sdhttp.DefaultSDConfig
	byConsul.Scheme, byConsul.Server, _ = strings.Cut(s.http, "://")
	byConsul.Services = []string{"web"}
	byConsul.Token, byConsul.RefreshInterval, byConsul.HTTPClientConfig = config.Secret(token.SecretID), refreshEvery, over
	over.Authorization = &config.Authorization{Type: "Bearer", Credentials: config.Secret(token.SecretID)}
	byHTTP.URL, byHTTP.RefreshInterval, byHTTP.HTTPClientConfig = s.http+"/v1/hearsay/http-sd", refreshEvery, over
	for _, v := range s.env(token.SecretID) {
		name, value, _ := strings.Cut(v, "=")
		t.Setenv(name, value)
	}
	observers := []observer{prometheusWith(t, &byConsul), prometheusWith(t, &byHTTP), consulTemplate(t, s.agent)}

	for _, step := range []struct {
		port int
		want string
	}{{8001, "8001"}, {8002, "8001 8002"}} {
		must(t, s.client.Agent().ServiceRegister(&api.AgentServiceRegistration{ID: fmt.Sprint("web-", step.port), Name: "web", Port: step.port}))
		for _, o := range observers {
			await(t, o.name, step.want, o.sees)
		}
	}
	if _, err := s.as(token.SecretID).KV().Put(&api.KVPair{Key: "app/color"}, nil); err == nil || !strings.Contains(err.Error(), "Permission denied") {
		t.Errorf("a write with that token: %v", err)
	}
}

// The commands of the program consul manage policies and tokens over TLS.
func TestConsulsCommandsManageTokensOverTLS(t *testing.T) {
	program := realConsul(t)
	s := startSecured(t)
	run := func(token, want string, args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Env = append(s.env(token), "CHECKPOINT_DISABLE=1")
		out, err := cmd.CombinedOutput()
		if refused := strings.HasPrefix(want, "403"); refused != (err != nil) || !strings.Contains(string(out), want) {
			t.Fatalf("consul %s: %v, want %q\n%s", strings.Join(args, " "), err, want, out)
		}
		return string(out)
	}
	run(managementToken, "key_prefix", "acl", "policy", "create", "-name", "read", "-rules", readOnly)
	created := strings.Fields(run(managementToken, "SecretID:", "acl", "token", "create", "-policy-name", "read", "-description", "reader"))
	accessor, secret := created[1], created[3]

	run(secret, "read:", "acl", "policy", "list")
	run(secret, "key_prefix", "acl", "policy", "read", "-name", "read")
	run(secret, accessor, "acl", "token", "list")
	run(secret, "reader", "acl", "token", "read", "-id", accessor)
	run(secret, accessor, "acl", "token", "read", "-self")
	run(secret, "403 (Permission denied", "acl", "token", "create", "-policy-name", "read")
	run(secret, "403 (Permission denied", "acl", "policy", "delete", "-name", "read")

	run(managementToken, "changed", "acl", "policy", "update", "-name", "read", "-description", "changed")
	run(managementToken, "changed", "acl", "token", "update", "-id", accessor, "-description", "changed", "-merge-policies")
	run(managementToken, "deleted", "acl", "token", "delete", "-id", accessor)
	run(secret, "403 (ACL not found", "acl", "token", "read", "-self")
	run(managementToken, "deleted", "acl", "policy", "delete", "-name", "read")
}
