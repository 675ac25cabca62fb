package httpapi

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/sim"
)

func TestAFullStoreNamesWhatFillsIt(t *testing.T) {
	store := sim.New(t, sim.Options{Nodes: 1}).Node(0).Facts("")
	values := map[string]string{"big/one": strings.Repeat("x", 9000), "bare": strings.Repeat("x", 996), "small/a": "", "tiny/b": ""}
	for i := range 10 {
		values[fmt.Sprint("many/", i)] = ""
	}
	for key, value := range values {
		if _, err := store.Put(t.Context(), key, value); err != nil {
			t.Fatal(err)
		}
	}
	var largest largestPrefixes
	for readable, want := range map[string]string{
		"":      `; most is taken by 1 keys below "big/" (9007 bytes), 10 keys below "many/" (60 bytes), 1 keys without a slash (1000 bytes)`,
		"many/": `; most is taken by 10 keys below "many/" (60 bytes)`,
		"none/": "",
	} {
		err := largest.explain(hearsay.ErrFactsFull, store, func(a acl.Access) bool { return strings.HasPrefix(a.Name, readable) })
		if !errors.Is(err, hearsay.ErrFactsFull) || err.Error() != hearsay.ErrFactsFull.Error()+want {
			t.Errorf("a token that reads %q gets: %v", readable, err)
		}
	}
}
