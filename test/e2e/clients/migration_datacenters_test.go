package clients

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
	"github.com/hearsay-gossip/hearsay/internal/lab/consul"
)

// site is a datacenter of one host, with a Consul server that has ACLs and only HTTPS.
type site struct {
	t               *testing.T
	name, host, dir string
	ca              *certs.Issued
	agent           *agent
}

const oldPort, newPort = "8501", "9501"

// The secrets of the tokens are also their accessors, but for the first digit.
const (
	byRole     = "10000000-0000-4000-8000-000000000001"
	onlyInUS   = "10000000-0000-4000-8000-000000000002"
	localInUS  = "10000000-0000-4000-8000-000000000003"
	toBeEnded  = "10000000-0000-4000-8000-000000000004"
	discoverer = "10000000-0000-4000-8000-000000000005"
)

func accessorOf(secret string) string { return "a" + secret[1:] }

// TestTwoDatacentersMoveWithTheirTokens takes the steps of docs/from-consul.md for ACLs, TLS and several
// datacenters, and then those of docs/recovery.md for the loss of all hosts.
func TestTwoDatacentersMoveWithTheirTokens(t *testing.T) {
	ca := certs.CA(t, "ca")
	eu, us := newSite(t, ca, "eu", "127.0.0.91"), newSite(t, ca, "us", "127.0.0.92")
	both := []*site{eu, us}
	fillSites(eu, us)
	const inConsul = "[eu: yes no no yes no us: yes yes yes yes no]"
	await(t, "the rights in Consul", inConsul, func() string { return rights(oldPort, both) })

	var port atomic.Value
	port.Store(oldPort)
	stop := eu.useAndIntrude(&port)
	for _, s := range both {
		s.run("migrate", "check", s.host+":"+oldPort, "--config-dir", s.path("consul.d"), "--write", s.path("hearsay.toml"))
		s.run("init", "--dir", s.path("secret"))
		must(t, os.WriteFile(s.path("token"), []byte("management-of-"+s.name+"-0123456789"), 0o600))
		s.start()
	}
	for _, s := range both {
		s.await("copied", "migrate", "records", s.host+":"+oldPort)
		s.run("kv", "put", "secret", "hidden")
	}
	if out, err := eu.try("migrate", "records", us.host+":"+oldPort); err == nil || !strings.Contains(out, "name a Consul agent of eu") {
		t.Errorf("records of another datacenter: %v: %s", err, out)
	}
	for _, s := range both {
		s.run("migrate", "compare", s.host+":"+oldPort, "--wait", "1m")
	}
	await(t, "the rights in hearsay", inConsul, func() string { return rights(newPort, both) })
	await(t, "failover", "<nil>", func() string { return fmt.Sprint(eu.callDB(newPort)) })
	port.Store(newPort)

	update, _, err := us.client(newPort, "management-of-us-0123456789").ACL().TokenUpdate(&api.ACLToken{
		AccessorID: accessorOf(localInUS),
		Policies:   []*api.ACLLink{{Name: "all"}},
	}, nil)
	if err != nil || !update.Local {
		t.Errorf("an update without Local: %+v, %v", update, err)
	}
	us.run("migrate", "records", us.host+":"+oldPort)

	// What Consul revokes ends in hearsay, each token by the copy of the datacenter that owns it.
	_, errGlobal := eu.client(oldPort, managementSecret).ACL().TokenDelete(accessorOf(toBeEnded), nil)
	_, errLocal := us.client(oldPort, managementSecret).ACL().TokenDelete(accessorOf(localInUS), nil)
	must(t, errors.Join(errGlobal, errLocal))
	const revoked = "[eu: yes no no no no us: yes yes no no no]"
	await(t, "the revocations in Consul", revoked, func() string { return rights(oldPort, both) })
	us.run("migrate", "records", us.host+":"+oldPort)
	eu.run("migrate", "records", eu.host+":"+oldPort)
	await(t, "the revocations", revoked, func() string { return rights(newPort, both) })
	stop()

	for _, s := range both {
		must(t, os.WriteFile(s.path("backup"), []byte(s.run("kv", "backup")), 0o600))
	}
	// A primary that has lost its data takes no token from the others, also not with its first write.
	eu.agent.kill()
	must(t, os.RemoveAll(eu.path("data")))
	eu.start()
	eu.run("acl", "policy", "create", "new", `key "new" { policy = "read" }`)
	us.await("as if it had lost its data", "acl", "status")
	if !us.readsSecret(newPort, byRole) {
		t.Error("the copies are gone")
	}
	for _, s := range both {
		s.agent.kill()
		must(t, os.RemoveAll(s.path("data")))
	}
	for _, s := range both {
		s.start()
		s.run("kv", "restore", s.path("backup"))
	}
	await(t, "the rights after the restore", revoked, func() string { return rights(newPort, both) })
	await(t, "failover after the restore", "<nil>", func() string { return fmt.Sprint(eu.callDB(newPort)) })

	eu.run("acl", "token", "delete", accessorOf(byRole))
	for _, s := range both {
		s.await("hearsay has revoked it", "migrate", "compare", s.host+":"+oldPort)
	}
}

func newSite(t *testing.T, ca *certs.Issued, name, host string) *site {
	t.Helper()
	s := &site{t: t, name: name, host: host, dir: t.TempDir(), ca: ca}
	own := ca.Issue(t, "gateway."+name+".consul", func(c *x509.Certificate) { c.IPAddresses = append(c.IPAddresses, net.ParseIP(host)) })
	must(t, os.Mkdir(s.path("consul.d"), 0o700))
	config := fmt.Sprintf(`disable_update_check = true
		datacenter = %q, primary_datacenter = "eu", node_name = "%[1]s1", server = true, bootstrap = true, data_dir = %q
		bind_addr = %q, client_addr = %[3]q, retry_join_wan = ["127.0.0.91"], retry_interval_wan = "200ms"
		ports { http = -1, https = 8501 }
		ca_file = %q, cert_file = %q, key_file = %q
		performance { raft_multiplier = 1 }
		acl { enabled = true, default_policy = "deny", enable_token_replication = true, policy_ttl = "1ms", token_ttl = "1ms"
			tokens { master = %q, agent = %[7]q, replication = %[7]q } }
		`, name, s.path("consul"), host, ca.CertFile, own.CertFile, own.KeyFile, managementSecret)
	if name == "us" {
		config += fmt.Sprintf(`service { name = "db", port = 5432, token = %q }`, managementSecret)
	}
	must(t, os.WriteFile(s.path("consul.d/consul.hcl"), []byte(config), 0o600))
	spawn(t, consul.Path(t), "agent", "-log-level", "err", "-config-dir", s.path("consul.d"))
	await(t, "the Consul of "+name, "<nil>", func() string {
		_, err := s.client(oldPort, managementSecret).KV().Put(&api.KVPair{Key: "secret", Value: []byte("hidden")}, nil)
		return fmt.Sprint(err)
	})
	return s
}

func fillSites(eu, us *site) {
	put := func(s *site, path, body string) {
		await(s.t, path, "<nil>", func() string { // us needs the policies of eu first
			_, err := s.client(oldPort, managementSecret).Raw().Write("/v1/"+path, json.RawMessage(body), nil, nil)
			return fmt.Sprint(err)
		})
	}
	token := func(s *site, secret, grants string) {
		put(s, "acl/token", fmt.Sprintf(`{"AccessorID": %q, "SecretID": %q, %s}`, accessorOf(secret), secret, grants))
	}
	const rules = `"Rules": "key \"secret\" { policy = \"read\" }"`
	put(eu, "acl/policy", `{"Name": "all", `+rules+`}`)
	put(eu, "acl/policy", `{"Name": "us", "Datacenters": ["us"], `+rules+`}`)
	put(eu, "acl/role", `{"Name": "reader", "Policies": [{"Name": "all"}]}`)
	token(eu, byRole, `"Roles": [{"Name": "reader"}]`)
	token(eu, onlyInUS, `"Policies": [{"Name": "us"}]`)
	token(us, localInUS, `"Local": true, "Policies": [{"Name": "all"}]`)
	token(eu, toBeEnded, `"Policies": [{"Name": "all"}]`)
	token(eu, discoverer, `"ServiceIdentities": [{"ServiceName": "web"}]`)
	req, err := http.NewRequestWithContext(eu.t.Context(), http.MethodPost, "https://"+eu.host+":"+oldPort+"/v1/query?token="+managementSecret,
		strings.NewReader(`{"Name": "database", "Service": {"Service": "db", "Failover": {"Datacenters": ["us"]}}}`))
	must(eu.t, err)
	web, err := api.NewHttpClient(&http.Transport{DisableKeepAlives: true}, api.TLSConfig{CAFile: eu.ca.CertFile})
	must(eu.t, err)
	resp, err := web.Do(req) // the client's type has fields that Consul 1.7.3 refuses
	must(eu.t, err)
	must(eu.t, resp.Body.Close())
	await(eu.t, "failover in Consul", "<nil>", func() string { return fmt.Sprint(eu.callDB(oldPort)) })
}

// rights says which token reads the secret in which datacenter.
func rights(port string, sites []*site) string {
	var words []string
	for _, s := range sites {
		words = append(words, s.name+":")
		for _, token := range []string{byRole, onlyInUS, localInUS, toBeEnded, discoverer} {
			words = append(words, map[bool]string{true: "yes", false: "no"}[s.readsSecret(port, token)])
		}
	}
	return fmt.Sprint(words)
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) client(port, token string) *api.Client {
	config := api.DefaultNonPooledConfig()
	config.Address, config.Token, config.TLSConfig = "https://"+s.host+":"+port, token, api.TLSConfig{CAFile: s.ca.CertFile}
	c, err := api.NewClient(config)
	if err != nil {
		panic(err) // the file of the CA is gone
	}
	return c
}

func (s *site) readsSecret(port, token string) bool {
	pair, _, _ := s.client(port, token).KV().Get("secret", nil)
	return pair != nil
}

func (s *site) callDB(port string) error {
	found, _, err := s.client(port, discoverer).PreparedQuery().Execute("database", nil)
	if err == nil && len(found.Nodes) != 1 {
		err = fmt.Errorf("%d instances", len(found.Nodes))
	}
	return err
}

// useAndIntrude asks for the database ten times a second, and for the secret without a token, until stop is called.
func (s *site) useAndIntrude(port *atomic.Value) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for ; ctx.Err() == nil; pause(ctx, 100*time.Millisecond) {
			if err := s.callDB(fmt.Sprint(port.Load())); err != nil {
				s.t.Errorf("a call at port %s: %v", port.Load(), err)
			}
		}
	})
	running.Go(func() {
		for ; ctx.Err() == nil; pause(ctx, 100*time.Millisecond) {
			if s.readsSecret(newPort, "") {
				s.t.Error("the secret was read without a token")
			}
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	s.t.Cleanup(stop)
	return stop
}

// start runs hearsay as a gateway, with the settings that migrate check has written.
func (s *site) start() {
	s.agent = &agent{t: s.t, name: s.name + "1", args: []string{
		"--config", s.path("hearsay.toml"), "--secret", s.path("secret"), "--data", s.path("data"), "--token-file", s.path("token"),
		"--http", "https://" + s.host + ":" + newPort, "--network", "lan",
		"--gateway", s.host + ":8443", "--remote", "eu=127.0.0.91:8443,us=127.0.0.92:8443", "--gateway-ca", s.ca.CertFile,
	}}
	s.agent.begin()
	await(s.t, "readiness", "<nil>", func() string { _, err := s.try("info", "--ready"); return fmt.Sprint(err) })
}

func (s *site) try(args ...string) (string, error) {
	path, err := binary()
	must(s.t, err)
	run := exec.Command(path, args...)
	run.Env = []string{
		"CONSUL_HTTP_TOKEN=" + managementSecret, "CONSUL_HTTP_SSL=true", "CONSUL_CACERT=" + s.ca.CertFile,
		"HEARSAY_HTTP=https://" + s.host + ":" + newPort, "HEARSAY_CA_FILE=" + s.ca.CertFile, "HEARSAY_TOKEN_FILE=" + s.path("token"),
	}
	out, err := run.CombinedOutput()
	return string(out), err
}

func (s *site) run(args ...string) string {
	s.t.Helper()
	out, err := s.try(args...)
	if err != nil {
		s.t.Fatalf("%s: %v: %v: %s", s.name, args, err, out)
	}
	return out
}

// await repeats a command until it prints a text.
func (s *site) await(text string, args ...string) {
	s.t.Helper()
	await(s.t, fmt.Sprint(s.name, args), text, func() string {
		if out, _ := s.try(args...); !strings.Contains(out, text) {
			return out
		}
		return text
	})
}
