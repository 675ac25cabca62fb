package clients

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"

	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
	"github.com/hearsay-gossip/hearsay/internal/lab/consul"
)

func TestMigrationReadsAConsulWithACLsAndTLS(t *testing.T) {
	const host = "127.0.0.71"
	ca, dir := certs.CA(t, "ca"), t.TempDir()
	server, own := ca.Issue(t, "agent"), ca.Issue(t, "client")
	must(t, os.WriteFile(filepath.Join(dir, "consul.hcl"), fmt.Appendf(nil, `disable_update_check = true
		watches = [{ type = "keyprefix", prefix = "app/", args = ["/bin/true", "two words"] }]
		service { name = "web", port = 80, token = %[4]q, connect { sidecar_service { token = %[4]q } } }
		ports { http = -1, https = 8571, dns = 8671, grpc = -1, server = 8371, serf_lan = 8372, serf_wan = 8373 }
		ca_file = %[1]q, cert_file = %[2]q, key_file = %[3]q, verify_incoming_https = true
		datacenter = "fra1", primary_datacenter = "fra1", recursors = ["127.0.0.72"]
		acl { enabled = true, default_policy = "deny", tokens { master = %[4]q, agent = %[4]q, default = "" } }`,
		ca.CertFile, server.CertFile, server.KeyFile, managementSecret), 0o600))
	spawn(t, consul.Path(t), "agent", "-dev", "-node", "a", "-bind", host, "-client", host, "-log-level", "err", "-config-dir", dir)
	old, err := api.NewClient(&api.Config{Address: "https://" + host + ":8571", Token: managementSecret, TLSConfig: api.TLSConfig{
		Address: "localhost", CAFile: ca.CertFile, CertFile: own.CertFile, KeyFile: own.KeyFile,
	}})
	must(t, err)
	await(t, "a session", "<nil>", func() string {
		_, _, err := old.Session().Create(&api.SessionEntry{Name: "patroni"}, nil)
		return fmt.Sprint(err)
	})
	_, err = old.KV().Put(&api.KVPair{Key: strings.Repeat("k", 513)}, nil)
	must(t, err)
	putJSON(t, old, "agent/service/register", `{"Name": "api", "Port": 81}`)
	await(t, "the sidecar in the catalog", "1", func() string {
		found, _, _ := old.Catalog().Service("web-sidecar-proxy", "", nil)
		return fmt.Sprint(len(found))
	})
	policy, _, err := old.ACL().PolicyCreate(&api.ACLPolicy{Name: "agent", Rules: `agent_prefix "" { policy = "read" }`}, nil)
	must(t, err)
	weak, _, err := old.ACL().TokenCreate(&api.ACLToken{Policies: []*api.ACLTokenPolicyLink{{ID: policy.ID}}}, nil)
	must(t, err)

	a := &agent{t: t, name: "a", args: []string{"--dev", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dns", "off", "--zone", "fra1"}}
	a.start()
	t.Cleanup(a.kill)
	hearsay, err := binary()
	must(t, err)
	check, mirror := "migrate check --config-dir "+dir, "mirror --once --http "+a.http
	for _, c := range []struct {
		command, token string
		code           int
		want           []string
	}{
		{mirror, "", 1, []string{"has ACLs, and shows no services: set CONSUL_HTTP_TOKEN"}},
		{mirror, weak.SecretID, 1, []string{"shows 0 of 3 services"}},
		{mirror, managementSecret, 0, []string{"mirrored: 2 services", `"web-sidecar-proxy" is a connect-proxy, and is not copied`}},
		{check, "", 1, []string{"status 403"}},
		{check, weak.SecretID, 1, []string{"Could not be checked", "global-management"}},
		{check, managementSecret, 1, []string{
			`Sessions in use (1): "patroni" on a.`, "Instances in the service mesh (1): web-sidecar-proxy.", "Keys above 512 bytes",
			`line 2: the agent runs no watches. Run this as a service: hearsay kv watch app/ --exec "/bin/true 'two words'"`,
			"datacenter = 'fra1'", "dns-recursors = ['127.0.0.72']", "acl = 'enforce'", "Consul serves HTTPS", "the move is blocked by 4 findings",
			"consul_acl_token_secret_id",
		}},
	} {
		run := exec.Command(hearsay, append(strings.Fields(c.command), host+":8571")...)
		run.Env = []string{
			"CONSUL_HTTP_TOKEN=" + c.token, "CONSUL_HTTP_SSL=true", "CONSUL_TLS_SERVER_NAME=localhost",
			"CONSUL_CACERT=" + ca.CertFile, "CONSUL_CLIENT_CERT=" + own.CertFile, "CONSUL_CLIENT_KEY=" + own.KeyFile,
		}
		out, _ := run.CombinedOutput() // the code is compared
		t.Logf("hearsay %s\n%s", c.command, out)
		for _, want := range c.want {
			if code := run.ProcessState.ExitCode(); code != c.code || !strings.Contains(string(out), want) {
				t.Errorf("exit code %d, want %d and %s", code, c.code, want)
			}
		}
	}
}

func TestMigrationAsksWhoWritesWithoutAToken(t *testing.T) {
	dir := t.TempDir()
	// Consul is played here, since the real one would have to listen beyond the loopback interface.
	self := `{"Config": {"NodeName": "a", "Datacenter": "dc1"}, "Meta": {"rack": "r1, left", "zone": "z", "consul-network-segment": ""},
		"DebugConfig": {"HTTPAddrs": ["tcp://192.0.2.1:8500"], "DNSOnlyPassing": true}}`
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, cmp.Or(map[string]string{"/v1/agent/self": self, "/v1/catalog/nodes": `[{"Node": "a"}]`}[r.URL.Path], "null"))
	}))
	defer old.Close()
	hearsay, err := binary()
	must(t, err)
	for _, c := range []struct {
		file, flag string
		code       int
		want       string
	}{
		{"", "", 1, "the move is blocked by 1 finding"},
		{"", "--write-networks none", 0, "node-meta = ['rack=r1, left']"},
		{"", "--write-networks none", 0, "dns-only-passing = true"},
		{"", "--write-networks none", 0, "dns-truncate = false"},
		{"", "--write-networks 172.17.0.0/16", 0, "http-write-networks = ['172.17.0.0/16']"},
		{"", "--write-networks none", 0, "http-read-networks"},
		{"", "--write-networks docker", 2, "want a network"},
		{`http_config { allow_write_http_from = ["10.0.0.0/8"] }`, "", 0, "http-write-networks = ['10.0.0.0/8']"},
	} {
		must(t, os.WriteFile(filepath.Join(dir, "consul.hcl"), []byte(c.file), 0o600))
		run := exec.Command(hearsay, append([]string{"migrate", "check", old.URL, "--config-dir", dir}, strings.Fields(c.flag)...)...)
		out, _ := run.CombinedOutput() // the code is compared
		if code := run.ProcessState.ExitCode(); code != c.code || !strings.Contains(string(out), c.want) {
			t.Errorf("%s%s: exit code %d, want %d and %s:\n%s", c.file, c.flag, code, c.code, c.want, out)
		}
	}
}

// The unit's user cannot read the directory in which the settings were drafted, such as /root.
func TestSettingsNameTheDefaultTokenWhereTheGuideInstallsIt(t *testing.T) {
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, cmp.Or(map[string]string{
			"/v1/agent/self":     `{"Config": {"NodeName": "a", "Datacenter": "dc1"}, "DebugConfig": {"ACLsEnabled": true}}`,
			"/v1/acl/token/self": `{"AccessorID": "a", "SecretID": "the-default-token"}`,
		}[r.URL.Path], "null"))
	}))
	defer old.Close()
	hearsay, err := binary()
	must(t, err)
	install := regexp.MustCompile(`(?m)^cp hearsay.toml.*`).FindString(guideOf(t).text)
	run := exec.Command("sh", "-c", `mkdir -p etc/hearsay; "$0" migrate check "$1" --config-dir etc --write hearsay.toml
		`+strings.ReplaceAll(install, " /etc/", " etc/")+`
		cat "etc/hearsay/$(sed -n "s/^acl-default-token-file = '\(.*\)'/\1/p" etc/hearsay/hearsay.toml)"`, hearsay, old.URL)
	run.Dir = t.TempDir()
	if out, err := run.CombinedOutput(); err != nil || !strings.HasSuffix(string(out), "the-default-token\n") {
		t.Errorf("%v\n%s", err, out)
	}
}
