package httpapi

import (
	"encoding/json"
	"net/http"
	"runtime"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

// Each kind of record that lasts is at the other members when its write is answered, has an ID without
// case, says so when there is nothing to delete, and comes back from a backup. The steps are in order.
func TestEveryKindOfRecordHasTheSameProperties(t *testing.T) {
	t.Parallel()
	const queries, rules = "/v1/query", "/v1/acl/"
	for _, kind := range []struct{ name, method, create, body, read, remove, removal string }{
		{"policy", "PUT", rules + "policy", `{"Name": "marked"}`, rules + "policies", rules + "policy/ID", ""},
		{"token", "PUT", rules + "token", `{"Description": "marked"}`, rules + "tokens", rules + "token/ID", ""},
		{"query", "POST", queries, `{"Name": "marked", "Service": {"Service": "db"}}`, queries, queries + "/ID", ""},
		{"node", "PUT", "/v1/catalog/register", `{"Node": "marked", "Address": "192.0.2.1"}`, "/v1/catalog/nodes", "/v1/catalog/deregister", `{"Node": "MARKED"}`},
	} {
		t.Run(kind.name, func(t *testing.T) {
			t.Parallel()
			a := ruledAgent(t, "a", tokens.Enforce, nil)
			b := ruledAgent(t, "b", tokens.Enforce, nil)
			_, err := b.node.Join(t.Context(), a.node.Self().Addr.String())
			check(t, err)
			for a.node.Stats().Alive < 2 {
				runtime.Gosched()
			}

			created := a.do(master, kind.method, kind.create, kind.body)
			if len(created.header.Values(api.ProblemHeader)) == 0 && !strings.Contains(b.must("GET", "/v1/hearsay/kv/backup", ""), "marked") {
				t.Error("the other member lacks the record")
			}
			backup := a.must("GET", "/v1/hearsay/kv/backup", "")

			var ids struct{ ID, AccessorID string }
			_ = json.Unmarshal([]byte(created.text), &ids) // a node has none
			method, path := "DELETE", strings.Replace(kind.remove, "ID", strings.ToUpper(ids.ID+ids.AccessorID), 1)
			if kind.removal != "" {
				method = "PUT"
			}
			a.must(method, path, kind.removal)
			a.check([]step{{master, "GET", kind.read, "", 200, "!marked"}})
			again := a.do(master, method, path, kind.removal)
			if again.status == http.StatusOK && !strings.Contains(again.header.Get(api.ProblemHeader), "nothing was removed") {
				t.Errorf("a deletion of what is gone: %+v", again)
			}

			fresh := ruledAgent(t, "fresh", tokens.Enforce, nil)
			fresh.must("POST", "/v1/hearsay/kv/restore", backup)
			for !strings.Contains(fresh.must("GET", kind.read, ""), "marked") { // its index follows the facts
				runtime.Gosched()
			}
		})
	}
}

func TestANameThatWasAQueryNeverAnswersWithItsService(t *testing.T) {
	t.Parallel()
	a := ruledAgent(t, "a", tokens.Off, nil)
	empty := a.must("GET", "/v1/hearsay/kv/backup", "")
	var ids []struct{ ID string }
	for _, name := range []string{"db", "cache", "geo-eu", "plain"} {
		a.must("PUT", "/v1/agent/service/register", `{"Name": "`+name+`"}`)
	}
	a.must("POST", "/v1/query", `{"Name": "DB", "Service": {"Service": "db", "Tags": ["primary"]}}`)
	check(t, json.Unmarshal([]byte(a.must("GET", "/v1/query", "")), &ids))
	a.must("PUT", "/v1/query/"+ids[0].ID, `{"Name": "cache", "Service": {"Service": "db"}}`)
	a.must("DELETE", "/v1/query/"+ids[0].ID, "")
	a.must("POST", "/v1/query", `{"Name": "geo-", "Template": {"Type": "name_prefix_match"}, "Service": {"Service": "db"}}`)
	a.must("POST", "/v1/hearsay/kv/restore", empty)
	for name, status := range map[string]int{"db": 404, "cache": 404, "geo-eu": 404, "plain": 200} {
		a.check([]step{{master, "GET", "/v1/query/" + name + "/execute", "", status, ""}})
	}
}

func TestABackupAndAnExportLeaveOutWhatTheTokenMayNotReadOnlyIfAskedTo(t *testing.T) {
	t.Parallel()
	a := ruledAgent(t, "a", tokens.Enforce, nil)
	a.must("PUT", "/v1/kv/secret", "1")
	all := a.holderOf(`key_prefix "" { policy = "write" } node_prefix "" { policy = "write" } service_prefix "" { policy = "write" }`)
	some := a.holderOf(`key_prefix "app/" { policy = "read" }`)
	a.check([]step{
		{all.secret, "GET", "/v1/hearsay/kv/backup", "", 403, "has no policies and tokens"},
		{all.secret, "GET", "/v1/hearsay/kv/backup?without-etcd", "", 403, "--partial"},
		{all.secret, "GET", "/v1/hearsay/kv/backup?partial=false", "", 403, "!entries"},
		{all.secret, "HEAD", "/v1/hearsay/kv/backup", "", 403, ""},
		{all.secret, "GET", "/v1/hearsay/kv", "", 200, "secret"},
		{some.secret, "GET", "/v1/hearsay/kv", "", 403, "may not read"},
		{some.secret, "GET", "/v1/hearsay/kv?prefix=app/", "", 200, "[]"},
	})
	partial := a.do(all.secret, "GET", "/v1/hearsay/kv/backup?partial", "")
	if len(partial.header.Values(api.ProblemHeader)) != 2 || strings.Contains(partial.text, all.accessor) {
		t.Errorf("backup: %+v", partial)
	}
	if export := a.do(some.secret, "GET", "/v1/hearsay/kv?partial", ""); !strings.Contains(export.header.Get(api.ProblemHeader), "may not read") {
		t.Errorf("export: %+v", export)
	}
	whole := a.must("GET", "/v1/hearsay/kv/backup", "")
	a.check([]step{
		{all.secret, "POST", "/v1/hearsay/kv/restore", partial.text, 200, "!records"},
		{all.secret, "POST", "/v1/hearsay/kv/restore", whole, 403, "keys-only"},
		{all.secret, "POST", "/v1/hearsay/kv/restore?keys-only", whole, 200, "!records"},
	})
	ruledAgent(t, "off", tokens.Off, nil).check([]step{{master, "POST", "/v1/hearsay/kv/restore", whole, 401, "acl off"}})
}

func TestARestoreWithAPrefixLeavesPreparedQueriesAlone(t *testing.T) {
	t.Parallel()
	a := ruledAgent(t, "a", tokens.Off, nil)
	empty := a.must("GET", "/v1/hearsay/kv/backup", "")
	a.must("POST", "/v1/query", `{"Name": "db", "Service": {"Service": "db"}}`)
	a.must("POST", "/v1/hearsay/kv/restore?prefix=app/", empty)
	a.check([]step{
		{master, "POST", "/v1/hearsay/kv/restore?prefix=app%00", empty, 400, "zero byte"},
		{master, "GET", "/v1/query", "", 200, `"db"`},
	})
}
