package main

import (
	"bytes"
	"cmp"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// tokenMove is an agent to which the tokens of a Consul are copied.
type tokenMove struct {
	*testing.T
	addr, management, file string
	further                map[string]string // responses of Consul, by path
}

func newTokenMove(t *testing.T) *tokenMove {
	t.Helper()
	m := &tokenMove{T: t, management: tokens.NewID(), file: filepath.Join(t.TempDir(), "token")}
	if err := os.WriteFile(m.file, []byte(m.management), 0o600); err != nil {
		t.Fatal(err)
	}
	a, err := agent.Start(t.Context(), agent.Config{
		Name: "a", Bind: "127.0.0.1:0", HTTP: "127.0.0.1:0", Security: agent.Dev, ACL: agent.ACLEnforce, TokenFile: m.file,
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = a.Close() })
	m.addr = a.HTTPAddr().String()
	return m
}

// migrate copies from a Consul whose one token has a secret, and returns that token's accessor.
func (m *tokenMove) migrate(secret string, year int) string {
	m.Helper()
	accessor := tokens.NewID()
	if out, err := m.copy(fmt.Sprintf(`{"AccessorID": %q, "SecretID": %q, "CreateTime": "%d-01-01T00:00:00Z"}`, accessor, secret, year)); err != nil {
		m.Errorf("migrate records: %v\n%s", err, out)
	}
	return accessor
}

// copy runs migrate records for a Consul with one token.
func (m *tokenMove) copy(token string) (output []byte, err error) {
	answers := map[string]string{
		"/v1/agent/self":     `{"Config": {"Datacenter": "dc1"}, "DebugConfig": {"ACLsEnabled": true}}`,
		"/v1/acl/token/self": `{"Policies": [{"ID": "` + acl.ManagementPolicy + `"}]}`,
		"/v1/acl/tokens":     "[" + token + "]",
	}
	consul := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, cmp.Or(answers[r.URL.Path], m.further[r.URL.Path], "[]"))
	}))
	defer consul.Close()
	cmd := exec.Command("hearsay", "migrate", "records", consul.Listener.Addr().String(), "--http", m.addr, "--token-file", m.file)
	return cmd.CombinedOutput()
}

func (m *tokenMove) expect(status int, method, path, secret, body string) {
	m.Helper()
	req, err := http.NewRequestWithContext(m.Context(), method, "http://"+m.addr+"/v1/acl/"+path, strings.NewReader(body))
	if err != nil {
		m.Fatal(err)
	}
	req.Close = true
	req.Header.Set("X-Consul-Token", secret)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		m.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != status {
		m.Errorf("%s %s: %d, want %d", method, path, resp.StatusCode, status)
	}
}

func TestAMigratedSecretWorksAsLongAsConsulHasIt(t *testing.T) {
	m, secret := newTokenMove(t), tokens.NewID()
	m.expect(http.StatusOK, http.MethodPut, "token", m.management, `{"SecretID": "`+secret+`"}`)
	former := m.migrate(secret, 2020)
	for _, year := range []int{2021, 2019} {
		present := m.migrate(secret, year)
		m.expect(http.StatusOK, http.MethodGet, "token/self", secret, "")
		m.expect(http.StatusOK, http.MethodGet, "token/"+present, m.management, "")
		m.expect(http.StatusNotFound, http.MethodDelete, "token/"+former, m.management, "")
		former = present
	}
	m.migrate(tokens.NewID(), 2022)
	m.expect(http.StatusForbidden, http.MethodGet, "token/self", secret, "")
	m.migrate(secret, 2023) // made before the last run has deleted its predecessor
	m.expect(http.StatusOK, http.MethodGet, "token/self", secret, "")
}

func TestTheDeletionOfAnEditedCopySparesItsReplacement(t *testing.T) {
	m, secret := newTokenMove(t), tokens.NewID()
	edited := m.migrate(secret, 2020)
	for range 2 {
		m.expect(http.StatusOK, http.MethodPut, "token/"+edited, m.management, `{"Description": "edited"}`)
	}
	m.migrate(secret, 2021)
	m.expect(http.StatusNotFound, http.MethodDelete, "token/"+edited, m.management, "")
	m.expect(http.StatusOK, http.MethodGet, "token/self", secret, "")
}

func TestAnEditedCopyStaysWhileItsOriginalCannotBeCopied(t *testing.T) {
	m, secret := newTokenMove(t), tokens.NewID()
	edited := m.migrate(secret, 2020)
	m.expect(http.StatusOK, http.MethodPut, "token/"+edited, m.management, `{"Description": "edited"}`)
	if out, err := m.copy(fmt.Sprintf(`{"AccessorID": %q, "SecretID": %q, "Legacy": true}`, edited, secret)); !bytes.Contains(out, []byte("is not copied")) {
		t.Errorf("migrate records: %v\n%s", err, out)
	}
	m.expect(http.StatusOK, http.MethodGet, "token/self", secret, "")
}

func TestAnEditedCopyEndsWithItsOriginalAndOtherTokensStay(t *testing.T) {
	m, secret, own, ownID := newTokenMove(t), tokens.NewID(), tokens.NewID(), tokens.NewID()
	m.expect(http.StatusOK, http.MethodPut, "token", m.management, fmt.Sprintf(`{"AccessorID": %q, "SecretID": %q, "EditedCopy": true}`, ownID, own))
	for _, id := range []string{m.migrate(secret, 2020), ownID} {
		m.expect(http.StatusOK, http.MethodPut, "token/"+id, m.management, fmt.Sprintf(`{"Description": "edited", "EditedCopy": %t}`, id == ownID))
	}
	m.migrate(tokens.NewID(), 2021)
	m.expect(http.StatusForbidden, http.MethodGet, "token/self", secret, "")
	m.expect(http.StatusOK, http.MethodGet, "token/self", own, "")
}

func (m *tokenMove) client() *client.Client {
	m.Helper()
	cl, err := client.New(m.addr, client.Options{Token: m.management})
	if err != nil {
		m.Fatal(err)
	}
	m.Cleanup(cl.CloseIdle)
	return cl
}

func TestEditedPoliciesAndRolesEndWithTheirOriginals(t *testing.T) {
	m, policy, role := newTokenMove(t), tokens.NewID(), tokens.NewID()
	copyWith := func(rules string) ([]byte, error) {
		one := fmt.Sprintf(`{"ID": %q, "Name": "copied", "Rules": %q}`, policy, rules)
		m.further = map[string]string{
			"/v1/acl/policies": "[" + one + "]", "/v1/acl/policy/" + policy: one,
			"/v1/acl/roles": fmt.Sprintf(`[{"ID": %q, "Name": "copied", "Policies": [{"ID": %q}]}]`, role, policy),
		}
		return m.copy("")
	}
	expect := func(name string, status int) {
		t.Helper()
		m.expect(status, http.MethodGet, "policy/name/"+name, m.management, "")
		m.expect(status, http.MethodGet, "role/name/"+name, m.management, "")
	}
	if out, err := copyWith(`operator = "read"`); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	for kind, id := range map[string]string{"policy": policy, "role": role} {
		m.expect(http.StatusOK, http.MethodPut, kind+"/"+id, m.management, `{"Name": "edited"}`)
		m.expect(http.StatusOK, http.MethodPut, kind, m.management, `{"Name": "own", "CreateIndex": 1}`)
	}
	if out, err := copyWith("{{"); err == nil {
		t.Fatalf("broken rules are copied:\n%s", out)
	}
	expect("edited", http.StatusOK)
	m.further = nil
	m.migrate(tokens.NewID(), 2020)
	expect("edited", http.StatusNotFound)
	expect("own", http.StatusOK)
}

func TestOnlyAnEditedQueryOutlivesItsOriginal(t *testing.T) {
	m := newTokenMove(t)
	edited := api.StoredQuery{ID: tokens.NewID(), Service: api.ServiceQuery{Service: "www"}}
	m.further = map[string]string{
		"/v1/query": fmt.Sprintf(`[{"ID": %q, "Service": {"Service": "web"}}, {"ID": %q, "Service": {"Service": "db"}}]`, edited.ID, tokens.NewID()),
	}
	m.migrate(tokens.NewID(), 2020)
	cl := m.client()
	if err := cl.UpdateStoredQuery(t.Context(), edited); err != nil {
		t.Fatal(err)
	}
	m.further = nil
	m.migrate(tokens.NewID(), 2020)
	if left, err := cl.StoredQueries(t.Context()); err != nil || len(left) != 1 || left[0].ID != edited.ID {
		t.Errorf("the queries are %+v: %v", left, err)
	}
}
