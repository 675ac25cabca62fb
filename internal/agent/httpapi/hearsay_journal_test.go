package httpapi

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/journal"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestTheJournalShowsOnlyWhatATokenMayRead(t *testing.T) {
	testsize.Slow(t)
	a := ruledAgent(t, "self", tokens.Enforce, nil)
	j, run := journal.Keep(t.Context(), journal.Sources{Node: a.node, Catalog: a.catalog, Messages: a.server.cfg.Recent, MessageMax: 1 << 10})
	var running sync.WaitGroup
	running.Go(run)
	t.Cleanup(running.Wait)
	a.server.cfg.Journal = j
	isRecorded := func(kind string) bool {
		return slices.ContainsFunc(j.Read().Entries, func(e api.Happening) bool { return e.Kind == kind })
	}
	kinds := []string{"key-set", api.KindMessage, api.KindInstanceAdded, "fact-set"}
	for i := 0; slices.ContainsFunc(kinds, func(kind string) bool { return !isRecorded(kind) }); i++ { // it begins at its first use
		a.must("PUT", "/v1/kv/color", "red")
		a.must("PUT", "/v1/event/fire/deploy", "")
		a.must("PUT", "/v1/agent/service/register", fmt.Sprintf(`{"Name": "web", "ID": "web-%d"}`, i))
		check(t, a.node.Meta().Set(t.Context(), "rack", fmt.Append(nil, i)))
		<-time.After(100 * time.Millisecond)
	}

	const node, service = `node "self" { policy = "read" } `, `service "web" { policy = "read" } `
	for rules, want := range map[string]string{
		"":                                   "",
		`key "color" { policy = "read" }`:    "color",
		`event "deploy" { policy = "read" }`: "deploy",
		service:                              "",
		node:                                 "self rack",
		node + service:                       "self rack web",
	} {
		_, text := a.peek(a.holderOf(rules).secret, "GET", api.Prefix+"journal", "", "")
		shown := slices.DeleteFunc(strings.Fields("self rack web color deploy"), func(word string) bool { return !strings.Contains(text, word) })
		if got := strings.Join(shown, " "); got != want {
			t.Errorf("with the rules %q, the journal names %q, want %q", rules, got, want)
		}
	}
}
