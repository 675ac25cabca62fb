package httpapi

import (
	"errors"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

func TestAnExpulsionListsWhatTheNodeWroteLast(t *testing.T) {
	var node *hearsay.Node
	agentWith(t, "a", func(_ *Config, n *hearsay.Node) { node = n })
	put := func(f hearsay.Facts, key string) error { _, err := f.Put(t.Context(), key, "{}"); return err }
	all, externals := node.Facts(""), node.Facts(catalog.ExternalPrefix)
	if err := errors.Join(
		put(all, "app/mode"), put(view.InternalFacts(all, "trial"), "token"),
		put(externals, "db%201/node"), put(externals, "db%201/service/pg"), put(externals, "mail/node"),
	); err != nil {
		t.Fatal(err)
	}
	h := &hearsayKeys{node: node}
	var e api.Expulsion
	h.listWritten(&e, []hearsay.Member{node.Self()})
	var keys []string
	for _, f := range e.Facts {
		keys = append(keys, f.Namespace+":"+f.Key)
	}
	if !slices.Equal(keys, []string{"trial:token", ":app/mode"}) || !slices.Equal(e.ExternalNodes, []string{"db 1", "mail"}) {
		t.Errorf("facts %q, external nodes %q", keys, e.ExternalNodes)
	}
	if h.listWritten(&e, []hearsay.Member{{ID: member.NodeID{1}}}); len(e.Facts)+len(e.ExternalNodes) > 0 {
		t.Errorf("of another node: %+v", e)
	}
}
