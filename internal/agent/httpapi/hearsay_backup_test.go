package httpapi

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

func fetchFacts(t *testing.T, url string) (int, string) {
	t.Helper()
	resp, err := http.Get(url)
	check(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	check(t, err)
	return resp.StatusCode, string(text)
}

func TestKeysOfAllTypesAreListed(t *testing.T) {
	node, url := writer(t)
	for _, key := range []string{"a", "a/", "a/Big/x", "a/b", "b/big"} {
		_, err := node.Facts("").Put(t.Context(), key, "v")
		check(t, err)
	}
	_, err := node.Facts("").Counter("a/b").Add(t.Context(), 1)
	check(t, err)
	for query, want := range map[string]string{
		"separator=/":           "a[value] a/[] b/[]",
		"separator=/&prefix=a/": "a/[value] a/Big/[] a/b[value counter]",
		"search=bIG":            "a/Big/x[value] b/big[value]",
		"merged":                "a/b[counter]",
		"prefix=a/b&limit=1":    "a/b[value counter]",
		"limit=2":               "a[value] a/[value]",
		"prefix=a/b%00":         "",
	} {
		var keys []api.KVKey
		_, text := fetchFacts(t, url+"/keys?"+query)
		check(t, json.Unmarshal([]byte(text), &keys))
		var got []string
		for _, k := range keys {
			if got = append(got, fmt.Sprint(k.Key, k.Types)); (k.Writer == node.Self().ID.String()) != (len(k.Types) > 0) {
				t.Errorf("%s: %+v", query, k)
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %s", query, got, want)
		}
	}
	if status, _ := fetchFacts(t, url+"/keys?limit=0"); status != http.StatusBadRequest {
		t.Errorf("limit 0: status %d", status)
	}
}

func TestABackupIsExternalNodes(t *testing.T) {
	node, url := writer(t)
	from, err := catalog.Start(catalog.Config{Node: node, Logger: discard})
	check(t, err)
	defer from.Close()
	check(t, from.RegisterNode(t.Context(), catalog.External{Node: catalog.Node{Name: "db", Address: "192.0.2.1"}}))
	_, saved := fetchFacts(t, url+"/backup")

	node, url = writer(t)
	if status, text := importInto(t, url+"/restore", strings.NewReader(saved)); status != http.StatusOK {
		t.Fatal(text)
	}
	to, err := catalog.Start(catalog.Config{Node: node, Logger: discard})
	check(t, err)
	defer to.Close()
	to.WaitSynced(t.Context())
	if found, _ := to.Node("db"); found == nil || found.Node.Address != "192.0.2.1" {
		t.Errorf("restored from %s: %+v", saved, found)
	}
}

func TestARestoreWithAPrefixTouchesNothingElse(t *testing.T) {
	node, url := writer(t)
	nodes, err := catalog.Start(catalog.Config{Node: node, Logger: discard})
	check(t, err)
	defer nodes.Close()
	facts := node.Facts("")
	write := func(value, external string, keys ...string) {
		for _, key := range keys {
			_, err := facts.Put(t.Context(), key, value)
			check(t, err)
		}
		for _, key := range []string{"h/count", "i/count"} {
			_, err := facts.Counter(key).Add(t.Context(), 1)
			check(t, err)
		}
		check(t, nodes.RegisterNode(t.Context(), catalog.External{Node: catalog.Node{Name: external, Address: "192.0.2.1"}}))
	}
	write("old", "db", "g", "h", "h/a", "i")
	_, saved := fetchFacts(t, url+"/backup")
	write("new", "cache", "g", "h", "h/a", "h/b", "i", "j")
	check(t, nodes.DeregisterNode(t.Context(), "db", "", ""))
	last, _ := facts.Get("i")

	for _, query := range []string{"prefix=", "prefix", "prefix=h/count%00", "prefix=g&prefix=h"} {
		if status, text := importInto(t, url+"/restore?"+query, strings.NewReader(saved)); status != http.StatusBadRequest {
			t.Errorf("%s: %d %s", query, status, text)
		}
	}
	// The keys of external nodes begin with h, too.
	if _, text := importInto(t, url+"/restore?prefix=h", strings.NewReader(saved)); !strings.Contains(text, `"created":0,"changed":3,"deleted":1,"unchanged":0`) {
		t.Errorf("the report is %s", text)
	}
	var got []string
	for f := range facts.All() {
		if name, isNode := strings.CutPrefix(f.Key, catalog.ExternalPrefix); isNode {
			got = append(got, name)
		} else {
			got = append(got, f.Key+"="+f.Value)
		}
	}
	got = append(got, fmt.Sprint(facts.Counter("h/count").Value(), facts.Counter("i/count").Value()))
	if want := "g=new h=old h/a=old /cache/node i=new j=new 1 2"; strings.Join(got, " ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
	if now, _ := facts.Get("i"); now.Dot != last.Dot {
		t.Error("a key outside the prefix was written again")
	}
}
