package renumber

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// inOrder reports whether the indexes of pairs compare as their flags do, which the tests set to the time of the write.
func inOrder(pairs []api.KVPair) bool {
	pairs = slices.SortedFunc(slices.Values(pairs), func(a, b api.KVPair) int { return cmp.Compare(a.Flags, b.Flags) })
	for i := 1; i < len(pairs); i++ {
		if a, b := pairs[i-1], pairs[i]; cmp.Compare(a.Flags, b.Flags) != cmp.Compare(a.ModifyIndex, b.ModifyIndex) {
			return false
		}
	}
	return true
}

// Clients read all keys, some keys and single keys at two agents, which forget requests, restart and change gateways.
func TestKeysKeepTheOrderOfTheirWrites(t *testing.T) {
	keys := []string{"a1", "a2", "a3", "b1", "b2"}
	paths := append([]string{"", "", "a", "b"}, keys...)
	for seed := range uint64(30) {
		random, now := rand.New(rand.NewPCG(seed, 0)), birth
		room := []int{8000, 1 << 20}[random.IntN(2)]
		tables, written, seen := []*Table{New(room), New(room)}, make(map[string]uint64), make(map[string]uint64)
		for step := range 200 {
			now = now.Add(time.Millisecond)
			switch key := keys[random.IntN(len(keys))]; random.IntN(20) {
			case 0:
				tables[random.IntN(2)] = New(room)
			case 1, 2:
				delete(written, key)
			case 3, 4, 5, 6, 7, 8:
				written[key] = indexAt(now) - 500
			}
			path, gateway, pairs := paths[random.IntN(len(paths))], uint64(gossiped), []api.KVPair{}
			skew := 100 * random.Uint64N(2)
			for _, key := range keys {
				if at := written[key]; at != 0 && strings.HasPrefix(key, path) {
					gateway, pairs = max(gateway, at+skew), append(pairs, api.KVPair{Key: key, Flags: at, ModifyIndex: at + skew})
				}
			}
			req, client := Request{Path: path, IsKV: true, OneKey: len(path) == 2}, Client{}
			if seed%2 == 0 {
				client = Client{Seen: seen[path], Waited: time.Second}
				now = now.Add(client.Waited)
			}
			index, body := tables[random.IntN(2)].Number(now, req, client, Parse(http.StatusOK, gateway, encode(t, pairs), true))
			if !inOrder(pairsIn(t, body)) {
				t.Fatalf("seed %d, step %d: %s", seed, step, body)
			}
			seen[path] = index
		}
	}
}

func TestAClientOfAnotherAgentGetsAllKeysInOrderAboveItsIndex(t *testing.T) {
	const count = 100
	var pairs []api.KVPair
	for i := range uint64(2 * count) { // each write has two keys
		at := gossiped + i*37%count
		pairs = append(pairs, api.KVPair{Key: fmt.Sprint(i), Flags: at, ModifyIndex: at})
	}
	body := encode(t, pairs)
	own, _ := New(1<<20).Number(birth, Request{}, Client{}, Parse(http.StatusOK, gossiped, body, true))
	mark := Parse(http.StatusOK, gossiped, body, true).markedFrom(own + 2*count)
	for _, seen := range []uint64{own - count - 1, own - count, own - count + 1, own - 1, own + 1, mark - count, mark - count + 1, mark - 1, mark + 1} {
		for _, waited := range []time.Duration{time.Microsecond, time.Second} {
			table, v := New(1<<20), Parse(http.StatusOK, gossiped, body, true)
			table.Number(birth, Request{}, Client{}, v)
			index, text := table.Number(birth, Request{}, Client{Seen: seen, Waited: waited}, v)
			got := pairsIn(t, text)
			isOutside := slices.ContainsFunc(got, func(p api.KVPair) bool { return p.ModifyIndex <= seen || p.ModifyIndex > index })
			isUnmarked := seen > own && waited == time.Second && v.markedFrom(index) != index
			if !inOrder(got) || isOutside || isUnmarked {
				t.Errorf("a client at %d that has waited %v gets the index %d with %.300s", seen, waited, index, text)
			}
		}
	}
}

func TestAKeyThatHasChangedBackIsTheLatestInAList(t *testing.T) {
	table := New(1 << 20)
	read := func(req Request, pairs ...api.KVPair) []api.KVPair {
		_, body := table.Number(birth, req, Client{}, Parse(http.StatusOK, gossiped, encode(t, pairs), true))
		return pairsIn(t, body)
	}
	a := func(value string, write uint64) api.KVPair {
		return api.KVPair{Key: "a", Value: []byte(value), ModifyIndex: gossiped + write}
	}
	single, b := Request{Path: "a", OneKey: true}, api.KVPair{Key: "b", ModifyIndex: gossiped + 2}
	read(Request{}, a("old", 1), b)
	read(single, a("new", 3))
	want := read(single, a("old", 4))[0].ModifyIndex
	if got := read(Request{}, a("old", 4), b); got[0].ModifyIndex != want || got[1].ModifyIndex >= want {
		t.Errorf("the list has %+v, and the single read had the index %d", got, want)
	}
}

// A list lags behind or runs ahead of a single read of the same key, and its gateway changes.
func TestAListTakesNoIndexThatStandsForAnotherValue(t *testing.T) {
	for _, value := range []string{"first", "third"} {
		table, ahead := New(1<<20), indexAt(birth)+1000
		read := func(req Request, gateway uint64, value string) uint64 {
			body := encode(t, []api.KVPair{{Key: "a", Value: []byte(value), ModifyIndex: gateway}})
			_, body = table.Number(birth, req, Client{}, Parse(http.StatusOK, gateway, body, true))
			return pairsIn(t, body)[0].ModifyIndex
		}
		read(Request{}, gossiped, "first")
		single := read(Request{Path: "a", OneKey: true}, ahead, "second")
		if listed := read(Request{}, gossiped+1, value); listed <= single {
			t.Errorf("%s has the index %d, and second had %d", value, listed, single)
		}
	}
}

func TestAKeyKeepsItsIndexAtAnotherGatewayWhenOnlyItsRequestIsRemembered(t *testing.T) {
	table := New(0)
	read := func(gateway uint64) uint64 {
		body := encode(t, []api.KVPair{{Key: "a", ModifyIndex: gateway}})
		index, _ := table.Number(birth, Request{}, Client{}, Parse(http.StatusOK, gateway, body, true))
		return index
	}
	if first, second := read(gossiped), read(gossiped+1); first != second || len(table.latest) > 0 {
		t.Errorf("the indexes are %d and %d, and the table has %d items", first, second, len(table.latest))
	}
}

// A client of another agent has raised the index of the list beyond that of a value which only a single read has seen.
func TestAKeyThatHasChangedBackIsNewToAListThatIsAhead(t *testing.T) {
	table := New(1 << 20)
	read := func(req Request, c Client, gateway uint64, value string) uint64 {
		body := encode(t, []api.KVPair{{Key: "a", Value: []byte(value), ModifyIndex: gateway}})
		_, body = table.Number(birth, req, c, Parse(http.StatusOK, gateway, body, true))
		return pairsIn(t, body)[0].ModifyIndex
	}
	read(Request{}, Client{}, gossiped, "first")
	single := read(Request{Path: "a", OneKey: true}, Client{}, gossiped+1, "second")
	read(Request{}, Client{Seen: single + 1, Waited: time.Second}, gossiped, "first")
	if listed := read(Request{}, Client{}, gossiped+2, "first"); listed <= single {
		t.Errorf("the list has the index %d, and the value before had %d", listed, single)
	}
}
