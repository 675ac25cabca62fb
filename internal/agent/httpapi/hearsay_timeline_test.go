package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/timeline"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

const (
	timelinePath = api.Prefix + "timeline"
	historyPath  = api.Prefix + "kv/history?key=app/mode"
	undoPath     = api.Prefix + "kv/undo"
	undoBody     = `{"key": "app/mode"}`
)

// keepTimeline gives a server a timeline, and starts the catalog that reports to it.
func keepTimeline(t *testing.T, cfg *Config, node *hearsay.Node) *catalog.Catalog {
	t.Helper()
	cfg.Timeline = timeline.Open(timeline.Config{Prefixes: []string{"app/"}})
	t.Cleanup(cfg.Timeline.Close)
	go cfg.Timeline.Follow(t.Context(), node)()
	c, err := catalog.Start(catalog.Config{Node: node, Logger: discard, Observe: cfg.Timeline.NoteChanges})
	check(t, err)
	t.Cleanup(c.Close)
	cfg.Timeline.SetCatalog(c)
	return c
}

// eventful returns an agent with an entry of each subject.
func eventful(t *testing.T) *ruled {
	t.Helper()
	a := ruledAgent(t, "self", tokens.Enforce, nil)
	a.must("PUT", "/v1/kv/color", "red")
	a.must("PUT", "/v1/agent/service/register", `{"Name": "web", "Check": {"CheckID": "up", "TTL": "1h", "Status": "passing"}}`)
	a.must("PUT", "/v1/agent/check/fail/up?note=timeout", "")
	a.must("PUT", "/v1/catalog/register", `{"Node": "nas", "Address": "10.0.0.9", "Service": {"Service": "files"}}`)
	var many []api.KVEntry
	for i := range 100 {
		many = append(many, api.KVEntry{Key: fmt.Sprint(i)})
	}
	a.must("POST", api.Prefix+"kv?prefix=bulk", jsonOf(many))
	a.server.cfg.Timeline.NoteProblems([]api.AgentProblem{{Node: "self", Code: "overload", Cause: "blames nas", Since: a.node.Facts("").Now()}}, nil)
	return a
}

// withoutStalls removes from a timeline the entries that a node adds about itself when the machine is too busy to run it.
func withoutStalls(t *testing.T, text string) string {
	t.Helper()
	var found api.Timeline
	check(t, json.Unmarshal([]byte(text), &found))
	found.Entries = slices.DeleteFunc(found.Entries, func(e api.TimelineEntry) bool {
		return e.Kind == hearsay.Paused.String() || e.Kind == hearsay.HealthChanged.String()
	})
	return jsonOf(found)
}

func TestTheTimelineShowsOnlyWhatATokenMayRead(t *testing.T) {
	testsize.Slow(t)
	a := eventful(t)
	const node, service, agent = `node "self" { policy = "read" } `, `service "web" { policy = "read" } `, `agent "self" { policy = "read" } `
	words := strings.Fields("agent-started self nas web timeout files color bulk/ keys-changed overload blames hearsay/nodes token/ accessor")
	for rules, want := range map[string]string{
		"":                                  "",
		service + agent:                     "",
		`key "color" { policy = "read" }`:   "color",
		`key_prefix "" { policy = "read" }`: "color bulk/ keys-changed",
		`key_prefix "" { policy = "read" } key "bulk/99" { policy = "deny" }`: "color bulk/",
		node:           "agent-started",
		node + service: "agent-started self web timeout",
		node + agent:   "agent-started self overload",
		allBut(""):     "agent-started self nas web timeout files color bulk/ keys-changed overload blames",
	} {
		secret := a.holderOf(rules).secret
		for _, path := range []string{timelinePath, api.Prefix + "journal"} {
			text := withoutStalls(t, a.do(secret, "GET", path, "").text)
			shown := slices.DeleteFunc(slices.Clone(words), func(word string) bool { return !strings.Contains(text, word) })
			if got := strings.Join(shown, " "); got != want {
				t.Errorf("with the rules %q, %s names %q, want %q", rules, path, got, want)
			}
		}
	}

	// Neither a filter nor an earlier right reveals more.
	reader := a.holderOf(`key "color" { policy = "read" }`)
	a.check([]step{
		{reader.secret, "GET", timelinePath + "?search=color", "", 200, "A member set the key color"},
		{reader.secret, "GET", timelinePath + "?search=self", "", 200, "!color"},
		{reader.secret, "GET", timelinePath + "?node=self", "", 200, "!color"},
	})
	a.setRules(reader, "")
	a.check([]step{{reader.secret, "GET", timelinePath, "", 200, "!color"}})
}

func TestFiltersOfTheTimelineCombine(t *testing.T) {
	testsize.Slow(t)
	a := eventful(t)
	for query, want := range map[string]string{
		"service=WEB":               "service-added check-changed",
		"node=nas":                  "service-added",
		"node=nas&service=web":      "",
		"node=self&search=started":  "agent-started",
		"search=self+started":       "agent-started",
		"key=color&since=1h":        "key-set",
		"key=col":                   "",
		"key=bulk/99":               "keys-changed",
		"search=Bulk/99":            "keys-changed",
		"search=other/99":           "",
		"key=bulk&limit=1":          "keys-changed",
		"key=color&until=30m":       "",
		"search=Critical+self+time": "check-changed",
		"search=critical+nas":       "",
	} {
		var found api.Timeline
		check(t, json.Unmarshal([]byte(a.must("GET", timelinePath+"?"+query, "")), &found))
		var kinds []string
		for _, e := range found.Entries {
			kinds = append(kinds, e.Kind)
		}
		if got := strings.Join(kinds, " "); got != want {
			t.Errorf("%s selects %q, want %q", query, got, want)
		}
	}
	for _, query := range []string{"since=yesterday", "since=-1m", "since=1m&until=2m", "after=x", "limit=0", "nodes=a"} {
		a.check([]step{{master, "GET", timelinePath + "?" + query, "", 400, ""}})
	}
}

func TestOldValuesNeedTheRightToWrite(t *testing.T) {
	testsize.Slow(t)
	a := ruledAgent(t, "self", tokens.Enforce, nil)
	reader, writer := a.holderOf(`key_prefix "" { policy = "read" }`), a.holderOf(`key "app/mode" { policy = "write" }`)
	a.check([]step{
		{writer.secret, "PUT", "/v1/kv/app/mode?flags=7", "first", 200, ""},
		{writer.secret, "POST", undoPath, undoBody, 409, "no earlier value"},
		{master, "PUT", "/v1/kv/app/mode", "second", 200, ""},
		{writer.secret, "GET", historyPath, "", 200, `"accessor":"` + writer.accessor + `","value":"first"`},
		{writer.secret, "GET", historyPath, "", 200, "!self"},
		{reader.secret, "GET", historyPath, "", 200, "!first"},
		{master, "GET", timelinePath, "", 200, "!first"},
		{reader.secret, "POST", undoPath, undoBody, 403, "!first"},
		{master, "DELETE", "/v1/kv/app/?recurse", "", 200, ""},
		{master, "GET", historyPath, "", 200, `"kind":"deleted","writer":"self","accessor":"management"`},
		{writer.secret, "POST", undoPath, undoBody, 200, "!self"},
		{master, "GET", "/v1/kv/app/mode?raw", "", 200, "=second"},
		{master, "PUT", "/v1/kv/app/mode?flags=7", "third", 200, ""},
		{master, "PUT", "/v1/kv/app/mode", "fourth", 200, ""},
		{writer.secret, "POST", undoPath, undoBody, 200, ""},
		{master, "GET", "/v1/kv/app/mode", "", 200, `"Flags":7`},
		{master, "POST", undoPath, `{"key": "other"}`, 409, "kv-history"},
		{master, "POST", undoPath, `{}`, 400, ""},
	})
	if strings.Contains(a.audit.take(), "first") {
		t.Error("the audit log has an old value")
	}
}

func TestWithoutRulesOldValuesNeedTheTokenThatWritesNeed(t *testing.T) {
	testsize.Slow(t)
	for _, mode := range []string{tokens.Off, tokens.Log} {
		a := ruledAgent(t, "self", mode, nil)
		a.must("PUT", "/v1/kv/app/mode", "first")
		a.must("PUT", "/v1/kv/app/mode", "second")
		a.check([]step{
			{"", "GET", historyPath, "", http.StatusOK, "!first"},
			{master, "GET", historyPath, "", http.StatusOK, "first"},
		})
		if got := a.do("", "POST", undoPath, undoBody); got.status == http.StatusOK {
			t.Errorf("%s: an undo without a token: %s", mode, got.text)
		}
	}
}

func TestOnlyTheListedKeysOfADeletedFolderAreRestored(t *testing.T) {
	testsize.Slow(t)
	const path, list = api.Prefix + "kv/undelete", `{"prefix": "app/"}`
	a := ruledAgent(t, "self", tokens.Enforce, nil)
	writer := a.holderOf(`key_prefix "app/" { policy = "write" }`).secret
	limited := a.holderOf(`key_prefix "app/" { policy = "write" } key "app/b" { policy = "deny" }`).secret
	plan := func() string {
		var found api.KVUndeletion
		check(t, json.Unmarshal([]byte(a.must("POST", path, list)), &found))
		return jsonOf(api.KVUndeleteRequest{Prefix: "app/", Plan: found.Plan})
	}
	for _, key := range []string{"a", "b", "c"} {
		a.must("PUT", "/v1/kv/app/"+key+"?flags=7", "value-"+key)
	}
	a.must("DELETE", "/v1/kv/app/?recurse", "")
	a.check([]step{
		{writer, "POST", path, list, 200, `"key":"app/b"`},
		{writer, "POST", path, list, 200, "!self"},
		{writer, "POST", path, `{"prefix": "app/", "since": "soon"}`, 400, ""},
		{limited, "POST", path, plan(), 403, ""},
		{limited, "GET", api.Prefix + "kv/history?key=app/&recurse", "", 200, "app/a"},
		{limited, "GET", api.Prefix + "kv/history?key=app/&recurse", "", 200, "!app/b"},
		{master, "GET", api.Prefix + "kv/history?key=app/&recurse", "", 200, "!value-"},
		{master, "GET", "/v1/kv/app/a", "", 404, ""},
	})
	outdated := plan()
	a.must("PUT", "/v1/kv/app/c", "newer")
	a.check([]step{
		{writer, "POST", path, outdated, 409, "nothing was changed"},
		{writer, "POST", path, plan(), 200, `"restored":2`},
		{master, "GET", "/v1/kv/app/b", "", 200, `"Flags":7`},
		{master, "GET", "/v1/kv/app/b?raw", "", 200, "=value-b"},
		{master, "GET", "/v1/kv/app/c?raw", "", 200, "=newer"},
	})
}
