package clients

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"

	consullab "github.com/hearsay-gossip/hearsay/internal/lab/consul"
)

const managementSecret = "0b8d3f52-6c1e-4a7b-9d20-5e4f7a8c9b01"

// realConsul returns the path of Consul.
func realConsul(t *testing.T) string {
	t.Helper()
	return consullab.Path(t)
}

// side is Consul or hearsay: one node, node-self, that denies what no rule allows.
type side struct {
	t      *testing.T
	agent  *agent // of which only http, dns and client are set for Consul
	secret map[string]string
}

func consulSide(t *testing.T) *side {
	t.Helper()
	const host = "127.0.0.61"
	spawn(t, realConsul(t), "agent", "-dev", "-node", "node-self", "-bind", host, "-client", host, "-log-level", "err", "-hcl", fmt.Sprintf(`
		disable_update_check = true
		connect { enabled = false }
		ports { http = 8561, dns = 8661, grpc = -1, server = 8361, serf_lan = 8362, serf_wan = 8363 }
		encrypt = "AAAAAAAAAAAAAAAAAAAAAA=="
		primary_datacenter = "dc1"
		acl { enabled = true, default_policy = "deny", tokens { master = %[1]q, agent = %[1]q } }`, managementSecret))
	return sideOf(t, &agent{http: host + ":8561", dns: host + ":8661"})
}

func hearsaySide(t *testing.T, args ...string) *side {
	t.Helper()
	file := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(file, []byte(managementSecret), 0o600))
	a := &agent{t: t, name: "node-self", dns: "127.0.0.62:8662"}
	a.args = []string{"--dev", "--bind", "127.0.0.62:0", "--http", "127.0.0.62:0", "--dns", a.dns, "--acl", "enforce", "--token-file", file}
	a.args = append(a.args, args...)
	a.start()
	t.Cleanup(a.kill)
	return sideOf(t, a)
}

func sideOf(t *testing.T, a *agent) *side {
	t.Helper()
	var err error
	a.client, err = api.NewClient(&api.Config{Address: a.http, Token: managementSecret})
	must(t, err)
	await(t, "the list of policies", "<nil>", func() string {
		_, _, err := a.client.ACL().PolicyList(nil)
		return fmt.Sprint(err)
	})
	return &side{t, a, map[string]string{"no token": "", "an unknown token": "11111111-2222-4333-8444-555555555555", "management": managementSecret}}
}

// objectName matches the names of all objects of the test.
var objectName = regexp.MustCompile(`\b(svc|node|key|event|chk)-[a-z0-9/]+`)

// ask makes a request, "METHOD PATH BODY". It returns the status, and the objects that a read shows.
func (s *side) ask(secret, request string) string {
	s.t.Helper()
	method, rest, _ := strings.Cut(request, " ")
	path, body, _ := strings.Cut(rest, " ")
	req, err := http.NewRequestWithContext(s.t.Context(), method, "http://"+s.agent.http+"/v1/"+path, strings.NewReader(body))
	must(s.t, err)
	req.Header.Set("X-Consul-Token", secret)
	resp, err := http.DefaultClient.Do(req)
	must(s.t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	must(s.t, err)
	var shown []string
	switch {
	case path == "operator/keyring" && resp.StatusCode != http.StatusOK: // Consul refuses it with 500
		return "403 []"
	case strings.HasPrefix(path, "event/fire") && strings.Contains(string(text), "ACL not found"): // the same
		return "403 []"
	case resp.StatusCode == http.StatusForbidden:
		shown = regexp.MustCompile(`Permission denied|ACL not found`).FindAllString(string(text), 1)
	case resp.StatusCode == http.StatusOK && method == "GET" && !strings.HasSuffix(path, "metrics") && !strings.HasSuffix(path, "host"):
		shown = objectName.FindAllString(string(text), -1)
	}
	if strings.HasPrefix(path, "catalog/service/") { // only later releases of Consul have checks there
		shown = slices.DeleteFunc(shown, func(name string) bool { return strings.HasPrefix(name, "chk-") })
	}
	slices.Sort(shown)
	return fmt.Sprint(resp.StatusCode, slices.Compact(shown))
}

// issue creates a token with a policy for each text of rules.
func (s *side) issue(name string, texts []string) {
	s.t.Helper()
	var token api.ACLToken
	for _, rules := range texts {
		p, _, err := s.agent.client.ACL().PolicyCreate(&api.ACLPolicy{Name: fmt.Sprintf("p%d-%d", len(s.secret), len(token.Policies)), Rules: rules}, nil)
		must(s.t, err)
		token.Policies = append(token.Policies, &api.ACLLink{ID: p.ID})
	}
	made, _, err := s.agent.client.ACL().TokenCreate(&token, nil)
	must(s.t, err)
	s.secret[name] = made.SecretID
}

// fixture makes all objects; the writes of the test change nothing else.
var fixture = []string{
	"PUT kv/key-a 1", "PUT kv/key-a/1 1", "PUT kv/key-a/b/2 1", "PUT kv/key-a/b/3 1", "PUT kv/key-b 1",
	`PUT agent/service/register {"Name": "svc-a", "ID": "svc-a1", "Check": {"CheckID": "chk-a1", "TTL": "1h", "Status": "passing"}}`,
	`PUT agent/service/register {"Name": "svc-b", "ID": "svc-b1", "Check": {"CheckID": "chk-b1", "TTL": "1h", "Status": "passing"}}`,
	`PUT agent/check/register {"Name": "chk-self", "TTL": "1h", "Status": "passing"}`,
	`PUT catalog/register {"Node": "node-x1", "Address": "192.0.2.1", "Service": {"Service": "svc-a", "ID": "svc-a2"}, "Check": {"CheckID": "chk-a2", "Name": "c", "ServiceID": "svc-a2", "Status": "passing"}}`,
	`PUT catalog/register {"Node": "node-x1", "Address": "192.0.2.1", "Check": {"CheckID": "chk-x1", "Name": "c", "Status": "passing"}}`,
	`PUT catalog/register {"Node": "node-x2", "Address": "192.0.2.2", "Service": {"Service": "svc-ab", "ID": "svc-ab3"}}`,
}

func (s *side) fill(kind string) {
	s.t.Helper()
	for _, request := range fixture {
		if !strings.HasPrefix(request, "PUT "+kind) {
			continue
		}
		if got := s.ask(managementSecret, request); got != "200 []" {
			s.t.Fatalf("%s at %s: %s", request, s.agent.http, got)
		}
	}
}

var comparedReads = strings.Fields(`
	kv/key-a kv/key-a/1 kv/key-a/none kv/key-b?raw kv/?recurse kv/key-a/?recurse kv/key-a/b/?recurse kv/?keys kv/key-a/?keys&separator=/ kv/none?recurse
	catalog/services catalog/service/svc-a catalog/service/svc-b catalog/nodes catalog/node/node-self catalog/node/node-x1 catalog/node-services/node-x1 catalog/datacenters
	health/service/svc-a health/service/svc-ab?passing health/checks/svc-a health/node/node-self health/node/node-x1 health/state/any health/state/passing
	status/leader status/peers agent/self agent/members agent/services agent/checks agent/service/svc-a1 agent/metrics agent/host
	agent/health/service/id/svc-b1 agent/health/service/name/svc-a agent/health/service/name/svc-none
	event/list event/list?name=event-a operator/keyring acl/policies acl/tokens acl/token/self acl/policy/00000000-0000-0000-0000-000000000001`)

var comparedWrites = []string{
	"PUT kv/key-a 1", "PUT kv/key-a/b/2 1", "DELETE kv/key-a/1", "DELETE kv/key-a?recurse", "DELETE kv/key-a/b/?recurse", "DELETE kv/?recurse",
	`PUT agent/service/register {"Name": "svc-a", "ID": "svc-a1"}`,
	`PUT agent/service/register {"Name": "svc-ab", "ID": "svc-b1"}`,
	`PUT agent/check/register {"Name": "chk-self", "TTL": "1h"}`,
	`PUT agent/check/register {"Name": "chk-a1", "ServiceID": "svc-a1", "TTL": "1h"}`,
	"PUT agent/service/deregister/svc-b1", "PUT agent/check/deregister/chk-a1", "PUT agent/check/deregister/chk-self",
	"PUT agent/check/pass/chk-a1", "PUT agent/check/warn/chk-self", `PUT agent/check/update/chk-b1 {"Status": "passing"}`,
	"PUT agent/service/maintenance/svc-a1?enable=false", "PUT agent/maintenance?enable=false", "PUT agent/force-leave/node-none",
	`PUT catalog/register {"Node": "node-x1", "Address": "192.0.2.9"}`,
	`PUT catalog/register {"Node": "node-x1", "Address": "192.0.2.1", "Service": {"Service": "svc-a", "ID": "svc-a2"}}`,
	`PUT catalog/register {"Node": "node-x2", "SkipNodeUpdate": true, "Service": {"Service": "svc-b", "ID": "svc-ab3"}}`,
	`PUT catalog/register {"Node": "node-x1", "Address": "192.0.2.1", "Check": {"CheckID": "chk-x1", "Name": "c", "Status": "warning"}}`,
	`PUT catalog/deregister {"Node": "node-x2"}`, `PUT catalog/deregister {"Node": "node-x1", "ServiceID": "svc-a2"}`,
	`PUT catalog/deregister {"Node": "node-x1", "CheckID": "chk-a2"}`, `PUT catalog/deregister {"Node": "node-x1", "CheckID": "chk-x1"}`,
	"PUT event/fire/event-a", "PUT acl/token {}", "DELETE acl/token/21111111-2222-4333-8444-555555555555",
}

// drawnRules returns a policy with rules for some of the objects and their prefixes.
func drawnRules(r *rand.Rand) string {
	var b strings.Builder
	level := func() string { return []string{"read", "read", "write", "write", "deny"}[r.IntN(5)] }
	for _, of := range []string{
		"key key-a key-a/ key-a/1 key-a/b/ key-a/b/2 key-b", "service svc-a svc-ab svc-b", "node node-self node-x node-x1", "agent node-self", "event event-a event-b",
	} {
		words := strings.Fields(of)
		if r.IntN(2) == 0 {
			fmt.Fprintf(&b, "%s_prefix \"\" { policy = %q }\n", words[0], level())
		}
		for range r.IntN(3) {
			fmt.Fprintf(&b, "%s%s %q { policy = %q }\n", words[0], []string{"", "_prefix"}[r.IntN(2)], words[1+r.IntN(len(words)-1)], level())
		}
	}
	for _, word := range []string{"acl", "operator", "keyring"} {
		if r.IntN(3) == 0 {
			fmt.Fprintf(&b, "%s = %q\n", word, level())
		}
	}
	return b.String()
}

// With the same rules, requests get the same statuses and show the same objects as at a real Consul.
// What docs/reference/consul-differences.md lists as a difference is not requested.
func TestRulesDecideAsAtConsul(t *testing.T) {
	consul, hearsay := consulSide(t), hearsaySide(t)
	both := []*side{consul, hearsay}
	policies := [][]string{
		{},
		{`{"key_prefix": {"key-a/": {"policy": "list"}}, "service": [{"svc-a": [{"policy": "write", "intentions": "read"}]}], "acl": "read"}`},
		{`key_prefix "" { policy = "write" } key "key-a/b/3" { policy = "read" } key "key-b" { policy = "deny" } key "key-b" { policy = "write" } unknown "x" { policy = "deny" }`},
	}
	r := rand.New(rand.NewPCG(1, 2))
	for i := range 21 {
		policies = append(policies, []string{drawnRules(r), drawnRules(r), drawnRules(r)}[:1+i%3])
	}
	names := []string{"no token", "an unknown token", "management"}
	for _, texts := range policies {
		names = append(names, fmt.Sprintf("the rules %q", texts))
	}
	for _, s := range both {
		s.fill("")
		for i, texts := range policies {
			s.issue(names[3+i], texts)
		}
		s.ask(managementSecret, "PUT event/fire/event-a")
		s.ask(managementSecret, "PUT event/fire/event-b")
		await(t, "all checks and events", "200 [chk-a1 chk-a2 chk-b1 chk-self chk-x1 node-self node-x1 svc-a svc-a1 svc-a2 svc-b svc-b1]200 [event-a event-b]", func() string {
			return s.ask(managementSecret, "GET health/state/passing") + s.ask(managementSecret, "GET event/list")
		})
	}
	compared, differing := 0, make(map[string]bool)
	compare := func(name, request string) (allowed bool) {
		want, got := consul.ask(consul.secret[name], request), hearsay.ask(hearsay.secret[name], request)
		if strings.HasPrefix(request, "DELETE acl/token/2") && want == "200 []" {
			want = "404 []" // as later releases of Consul say of a token that does not exist
		}
		if compared++; got != want && !differing[request+want[:3]+got[:3]] {
			differing[request+want[:3]+got[:3]] = true
			t.Errorf("%s: %s, at Consul %s, with %s", request, got, want, name)
		}
		return !strings.HasPrefix(want, "403") || !strings.HasPrefix(got, "403")
	}
	for _, name := range names {
		for _, path := range comparedReads {
			compare(name, "GET "+path)
		}
	}
	t.Run("DNS has the rights of the anonymous token", func(t *testing.T) {
		for _, s := range both {
			p, _, err := s.agent.client.ACL().PolicyCreate(&api.ACLPolicy{Name: "dns", Rules: `service_prefix "svc-a" { policy = "read" } node "node-x1" { policy = "read" }`}, nil)
			must(t, err)
			anonymous := &api.ACLToken{AccessorID: "00000000-0000-0000-0000-000000000002", Policies: []*api.ACLLink{{ID: p.ID}}}
			_, _, err = s.agent.client.ACL().TokenUpdate(anonymous, nil)
			must(t, err)
			for question, want := range map[string]string{
				"svc-a.service.consul A": "192.0.2.1", "SVC-B.service.consul A": "", "svc-ab.service.consul SRV": "",
				"node-x1.node.consul A": "192.0.2.1", "node-x2.node.consul A": "", "-x 192.0.2.2": "",
			} {
				host, port, _ := strings.Cut(s.agent.dns, ":")
				out, err := exec.Command(tool(t, "dig"), append([]string{"+short", "@" + host, "-p", port}, strings.Fields(question)...)...).Output()
				if got := strings.TrimSpace(string(out)); err != nil || got != want {
					t.Errorf("%s at %s: %q, %v, want %q", question, s.agent.dns, got, err, want)
				}
			}
		}
	})
	for _, name := range names {
		for _, request := range comparedWrites {
			if kind := regexp.MustCompile(` (\w+/)`).FindStringSubmatch(request)[1]; compare(name, request) {
				consul.fill(kind)
				hearsay.fill(kind)
			}
		}
	}
	t.Logf("%d requests were compared", compared)
}

// Consul's own commands manage policies and tokens.
func TestConsulsACLCommands(t *testing.T) {
	s := hearsaySide(t)
	run := func(secret, want string, args ...string) string {
		t.Helper()
		cmd := exec.Command(realConsul(t), args...)
		cmd.Env = append(os.Environ(), "CONSUL_HTTP_ADDR="+s.agent.http, "CONSUL_HTTP_TOKEN="+secret, "CHECKPOINT_DISABLE=1")
		out, err := cmd.CombinedOutput()
		found := regexp.MustCompile(want).FindStringSubmatch(string(out))
		if found == nil {
			t.Fatalf("consul %s: %v: %s\nwant %s", strings.Join(args, " "), err, out, want)
		}
		return found[len(found)-1]
	}
	const m = managementSecret
	run(m, "bootstrap no longer allowed", "acl", "bootstrap")
	policy := run(m, `ID: +(\S+)`, "acl", "policy", "create", "-name", "app", "-rules", `key_prefix "app/" { policy = "read" }`)
	run(m, `(?s)global-management:.*app:`, "acl", "policy", "list")
	run(m, `key_prefix "app/"`, "acl", "policy", "read", "-name", "app")
	secret := run(m, `SecretID: +(\S+)`, "acl", "token", "create", "-policy-name", "app", "-description", "first", "-expires-ttl", "1h")
	accessor := run(secret, `AccessorID: +(\S+)`, "acl", "token", "read", "-self")
	run(m, policy+" - app", "acl", "token", "list")
	run(secret, "Permission denied", "kv", "put", "app/x", "1")
	run(m, `policy = "write"`, "acl", "policy", "update", "-id", policy[:8], "-rules", `key_prefix "app/" { policy = "write" }`)
	run(secret, "Success", "kv", "put", "app/x", "1")
	run(m, "second", "acl", "token", "update", "-id", accessor, "-description", "second", "-merge-policies", "-service-identity", "web")
	run(m, `(?s)second.* - app.*web`, "acl", "token", "read", "-id", accessor[:8])
	run(m, `Clone of|second`, "acl", "token", "clone", "-id", accessor)
	run(secret, "Permission denied", "acl", "token", "list")
	run(m, "deleted successfully", "acl", "token", "delete", "-id", accessor)
	run(secret, "ACL not found", "kv", "put", "app/x", "2")
	run(m, "deleted successfully", "acl", "policy", "delete", "-name", "app")
}
