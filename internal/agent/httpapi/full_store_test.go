package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// storing is a node with the facts of a simulated one.
type storing struct {
	*fake
	node *sim.Node
}

func (s storing) Facts(prefix string) hearsay.Facts { return s.node.Facts(prefix) }

func TestADeletionWithoutRoomForItsTombstoneFailsOnlyIfItAsksForCopies(t *testing.T) {
	testsize.Slow(t)
	lab := sim.New(t, sim.Options{Nodes: 1})
	store := lab.Node(0).Facts("")
	_, addr := start(t, newFake(), func(c *Config) { c.Node = storing{newFake(), lab.Node(0)} })
	keys := 0
	fill := func(until error, write func(key string) (hearsay.Dot, error)) {
		for ; ; keys++ {
			switch _, err := write(fmt.Sprintf("%0512d", keys)); {
			case errors.Is(err, until):
				return
			case errors.Is(err, hearsay.ErrBackpressure):
				lab.Advance(time.Second)
			case err != nil:
				t.Fatal(err)
			}
		}
	}
	value := strings.Repeat("v", api.KVValueMax)
	put := func(key string) (hearsay.Dot, error) { return store.Put(t.Context(), key, value) }

	fill(hearsay.ErrFactsFull, put)
	fill(hearsay.ErrFactsFull, func(key string) (hearsay.Dot, error) { return store.DeleteAnyway(t.Context(), key) })
	path := "/v1/kv/" + strings.Repeat("k", 512)
	checkRows(t, addr, []row{
		{method: "DELETE", path: path, status: http.StatusOK, want: "=true"},
		{method: "DELETE", path: path + "?copies=1", status: http.StatusInsufficientStorage},
	})
}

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
		"":      `; most is taken by 1 key below "big/" (9007 bytes), 10 keys below "many/" (60 bytes), 1 key without a slash (1000 bytes)`,
		"many/": `; most is taken by 10 keys below "many/" (60 bytes)`,
		"none/": "",
	} {
		err := largest.explain(hearsay.ErrFactsFull, store, func(a acl.Access) bool { return strings.HasPrefix(a.Name, readable) })
		if !errors.Is(err, hearsay.ErrFactsFull) || err.Error() != hearsay.ErrFactsFull.Error()+want {
			t.Errorf("a token that reads %q gets: %v", readable, err)
		}
	}
}
