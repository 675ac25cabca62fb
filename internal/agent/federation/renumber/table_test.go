package renumber

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

var birth = time.Unix(1.8e9, 0)

// gossiped is the order of magnitude of an agent's indexes.
const gossiped = 1 << 50

func encode(t *testing.T, v any) []byte {
	t.Helper()
	body, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return body
}

func pairsIn(t *testing.T, body []byte) (pairs []api.KVPair) {
	t.Helper()
	if err := json.Unmarshal(body, &pairs); err != nil {
		t.Fatal(err)
	}
	return pairs
}

// Clients follow a list and single keys, while gateways change and lag, and the agent forgets requests and restarts.
func TestAClientThatTakesOnlyHigherIndexesMissesNoChange(t *testing.T) {
	testsize.Medium(t)
	keys := []string{"a", "b", "c"}
	for seed := range uint64(100) {
		random, now := rand.New(rand.NewPCG(seed, 0)), birth
		room := []int{2000, 1 << 20}[random.IntN(2)]
		table, history := New(room), []map[string]uint64{{}}
		indexes, seen := make(map[string]uint64), make(map[string]map[string]api.KVPair)
		for step := range 300 {
			now = now.Add(time.Millisecond)
			store := maps.Clone(history[len(history)-1])
			switch key := keys[random.IntN(len(keys))]; random.IntN(20) {
			case 0:
				table = New(room)
			case 1, 2:
				delete(store, key)
			case 3, 4, 5, 6:
				store[key] = 1 + random.Uint64N(2)
			}
			history = append(history, store)
			store = history[max(len(history)-1-random.IntN(3), 0)]
			path, gateway, pairs := append([]string{""}, keys...)[random.IntN(4)], gossiped+1000*random.Uint64N(2), []api.KVPair{}
			for _, key := range slices.Sorted(maps.Keys(store)) {
				if strings.HasPrefix(key, path) {
					pairs = append(pairs, api.KVPair{Key: key, Flags: store[key], CreateIndex: gateway, ModifyIndex: gateway})
				}
			}
			index, body := table.Number(now, Request{Path: path, OneKey: path != ""}, Client{}, Parse(http.StatusOK, gateway, encode(t, pairs), true))
			got := make(map[string]api.KVPair)
			for _, p := range pairsIn(t, body) {
				old := seen[path][p.Key]
				isMissed := p.Flags != old.Flags && p.ModifyIndex <= indexes[path]
				isAbove := p.ModifyIndex > index || (path != "" && p.ModifyIndex != index)
				if isMissed || isAbove || p.ModifyIndex < old.ModifyIndex || p.CreateIndex != p.ModifyIndex {
					t.Fatalf("seed %d, step %d: %+v at %d after %+v at %d", seed, step, p, index, old, indexes[path])
				}
				got[p.Key] = p
			}
			if index < indexes[path] || (index == indexes[path] && len(got) != len(seen[path])) {
				t.Fatalf("seed %d, step %d: %s at %d after %v at %d", seed, step, body, index, seen[path], indexes[path])
			}
			indexes[path], seen[path] = index, got
		}
		if table.bytes > room {
			t.Errorf("seed %d: %d bytes in a room of %d", seed, table.bytes, room)
		}
	}
}

func TestAnUnchangedKeyKeepsItsIndexInAllReadsAndAtAllGateways(t *testing.T) {
	table := New(1 << 20)
	pair := func(key string, index uint64) api.KVPair {
		return api.KVPair{Key: key, CreateIndex: index, ModifyIndex: index}
	}
	read := func(req Request, pairs ...api.KVPair) (uint64, []api.KVPair) {
		index, body := table.Number(birth, req, Client{}, Parse(http.StatusOK, pairs[0].ModifyIndex, encode(t, pairs), true))
		return index, pairsIn(t, body)
	}
	first, _ := read(Request{}, pair("a", gossiped+9))
	if index, got := read(Request{}, pair("a", gossiped)); index != first || got[0].ModifyIndex != first {
		t.Errorf("another gateway: %+v at %d, want %d", got, index, first)
	}
	if index, got := read(Request{}, pair("a", gossiped), pair("b", gossiped+1)); got[0].ModifyIndex != first || got[1].ModifyIndex != index {
		t.Errorf("another key: %+v at %d after %d", got, index, first)
	}
	if index, got := read(Request{Path: "a", OneKey: true}, pair("a", gossiped)); index != first || got[0].ModifyIndex != first {
		t.Errorf("a single read: %+v at %d, want %d", got, index, first)
	}
}

func TestASingleReadCanWaitOnTheModifyIndexFromAList(t *testing.T) {
	table, body := New(1<<20), encode(t, []api.KVPair{{Key: "a", ModifyIndex: gossiped}})
	listed, _ := table.Number(birth, Request{}, Client{}, Parse(http.StatusOK, gossiped, body, true))
	if index, _ := table.Number(birth, Request{Path: "a", OneKey: true}, Client{Seen: listed}, Parse(http.StatusOK, gossiped, body, true)); index != listed {
		t.Errorf("the index is %d, want %d", index, listed)
	}
}

func TestKeysInEtcdKeepTheirIndexesInAMixedList(t *testing.T) {
	table, last := New(1<<20), uint64(0)
	for revision := uint64(7); revision < 9; revision++ {
		pairs := []api.KVPair{{Key: "a", CreateIndex: gossiped, ModifyIndex: gossiped}, {Key: "lock", CreateIndex: 3, ModifyIndex: revision}}
		index, body := table.Number(birth, Request{}, Client{}, Parse(http.StatusOK, gossiped+revision, encode(t, pairs), true))
		if got := pairsIn(t, body); index <= last || got[0].ModifyIndex == gossiped || got[1].CreateIndex != 3 || got[1].ModifyIndex != revision {
			t.Errorf("%s at %d after %d", body, index, last)
		}
		last = index
	}
}

func TestOnlyTheChangedItemsOfAServiceGetANewIndex(t *testing.T) {
	table := New(1 << 20)
	read := func(status string) (index uint64, entries []api.ServiceEntry) {
		for _, node := range []string{"a", "b"} {
			entries = append(entries, api.ServiceEntry{
				Node:    api.Node{Node: node, CreateIndex: 5, ModifyIndex: 5, Meta: map[string]string{"ModifyIndex": "5"}},
				Service: api.AgentService{ID: "web", Address: node, CreateIndex: 2 * gossiped, ModifyIndex: 2 * gossiped},
				Checks:  []api.HealthCheck{{Node: node, CheckID: "up", Status: "passing", Output: `"ModifyIndex":5}\`, CreateIndex: 5, ModifyIndex: 5}},
			})
		}
		entries[1].Checks[0].Status = status
		index, body := table.Number(birth, Request{}, Client{}, Parse(http.StatusOK, gossiped, encode(t, entries), true))
		if err := json.Unmarshal(body, &entries); err != nil {
			t.Fatal(err)
		}
		return index, entries
	}
	first, _ := read("passing") // the nodes and checks were written before the services
	second, got := read("critical")
	for i, e := range got {
		if want := []uint64{first - 1, second}[i]; e.Node.ModifyIndex != first-1 || e.Service.ModifyIndex != first || e.Checks[0].ModifyIndex != want {
			t.Errorf("entry %d: %+v after the indexes %d and %d", i, e, first, second)
		}
		if e.Node.CreateIndex != 5 || e.Service.CreateIndex != 2*gossiped || e.Node.Meta["ModifyIndex"] != "5" || e.Checks[0].Output != `"ModifyIndex":5}\` {
			t.Errorf("entry %d: %+v", i, e)
		}
	}
}

func TestTheIndexGrowsWithThatOfTheGatewayAlthoughTheBodyStays(t *testing.T) {
	table := New(1 << 20)
	number := func(v *Version) uint64 {
		index, _ := table.Number(birth, Request{}, Client{}, v)
		return index
	}
	version := func(index uint64) *Version { return Parse(http.StatusOK, index, []byte(`["a"]`), true) }
	old := version(gossiped)
	first, reloaded, second := number(old), number(version(gossiped)), number(version(gossiped+1))
	if again := number(old); reloaded != first || second <= first || again != second {
		t.Errorf("indexes %d, %d, %d and %d", first, reloaded, second, again)
	}
}

// cluster has agents with different clocks, each with a gateway that has its own indexes.
type cluster struct {
	t      *testing.T
	now    time.Time
	tables []*Table
	skews  []time.Duration // none is positive
}

// read is a blocking query for all keys at an agent that has the given flags for them, and gets no change meanwhile.
func (c *cluster) read(agent int, store map[string]uint64, seen uint64, wait time.Duration) (uint64, []api.KVPair) {
	c.t.Helper()
	gateway, pairs := gossiped+1000*uint64(agent), []api.KVPair{}
	for _, key := range slices.Sorted(maps.Keys(store)) {
		pairs = append(pairs, api.KVPair{Key: key, Flags: store[key], CreateIndex: gateway, ModifyIndex: gateway})
	}
	v := Parse(http.StatusOK, gateway, encode(c.t, pairs), true)
	index, body := c.tables[agent].Number(c.now.Add(c.skews[agent]), Request{IsKV: true}, Client{Seen: seen}, v)
	if index <= seen {
		c.now = c.now.Add(wait)
		index, body = c.tables[agent].Number(c.now.Add(c.skews[agent]), Request{IsKV: true}, Client{Seen: seen, Waited: wait}, v)
	}
	return index, pairsIn(c.t, body)
}

// replica copies keys as consul-replicate does.
type replica struct {
	index uint64
	flags map[string]uint64
}

func (r *replica) take(index uint64, pairs []api.KVPair) {
	if index == r.index {
		return
	}
	flags := make(map[string]uint64)
	for _, p := range pairs {
		flags[p.Key] = r.flags[p.Key]
		if p.ModifyIndex > r.index {
			flags[p.Key] = p.Flags
		}
	}
	r.index, r.flags = index, flags
}

// Three clients stay with one agent each, and two go to any of them, while the agents lag and restart.
func TestClientsThatAlternateBetweenAgentsMissNoChangeAndComeToRest(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := &cluster{t: t, now: birth, tables: []*Table{New(1 << 20), New(1 << 20), New(1 << 20)}}
		c.skews = []time.Duration{0, -time.Duration(random.Int64N(1e7)), -time.Duration(random.Int64N(5e9))}
		clients, history := make([]replica, 5), []map[string]uint64{{"fixed": 1}}
		follow := func(client, agent int, store map[string]uint64, wait time.Duration) (isWoken bool) {
			c.now = c.now.Add(time.Duration(random.Int64N(3e8)))
			r, seen := &clients[client], clients[client].index
			index, pairs := c.read(agent, store, seen, wait)
			r.take(index, pairs)
			isAbove := slices.ContainsFunc(pairs, func(p api.KVPair) bool { return p.ModifyIndex > index })
			if index < seen || isAbove || !maps.Equal(r.flags, store) {
				t.Fatalf("seed %d: client %d has %v after %+v at %d, and had the index %d", seed, client, r.flags, pairs, index, seen)
			}
			return index != seen
		}
		for range 200 {
			store := maps.Clone(history[len(history)-1])
			switch key := []string{"a", "b", "c"}[random.IntN(3)]; random.IntN(20) {
			case 0:
				c.tables[random.IntN(3)] = New(1 << 20)
			case 1:
				delete(store, key)
			case 2, 3, 4, 5, 6, 7:
				store[key] = 1 + random.Uint64N(2)
			}
			history = append(history, store)
			client, agent := random.IntN(5), random.IntN(3)
			if client < 3 {
				agent = client
			}
			follow(client, agent, history[max(len(history)-1-random.IntN(3), 0)], []time.Duration{time.Second / 10, time.Second}[random.IntN(2)])
		}
		store := history[len(history)-1]
		for round := range 5 {
			for agent := range 3 {
				for _, client := range []int{agent, 3, 4} {
					restsFrom := 2
					if client == agent {
						restsFrom = 1
					}
					if follow(client, agent, store, time.Second) && round >= restsFrom {
						t.Fatalf("seed %d: agent %d wakes client %d in round %d without a change", seed, agent, client, round)
					}
				}
			}
		}
	}
}

func TestAClientThatAlternatesLearnsOfAChangedValueInAListOfKeys(t *testing.T) {
	a, b := New(1<<20), New(1<<20)
	number := func(table *Table, seen, gateway uint64) uint64 {
		index, _ := table.Number(birth, Request{}, Client{Seen: seen, Waited: time.Second}, Parse(http.StatusOK, gateway, []byte(`["a"]`), true))
		return index
	}
	number(b, 0, gossiped+1)
	marked := number(a, number(a, 0, gossiped)+1, gossiped)
	if index := number(b, marked, gossiped+1); index <= marked {
		t.Errorf("the index is %d after %d", index, marked)
	}
}

func TestAClientThatAlternatesBlocksOnAResponseWithoutItemsAlthoughTheGatewaysDiffer(t *testing.T) {
	for _, c := range []struct {
		status int
		body   string
		isJSON bool
	}{{http.StatusNotFound, "", false}, {http.StatusOK, "[]\n", true}, {http.StatusOK, `["a raw value"]`, false}} {
		number := func(table *Table, seen, gateway uint64, body string) uint64 {
			index, _ := table.Number(birth, Request{}, Client{Seen: seen, Waited: time.Second}, Parse(c.status, gateway, []byte(body), c.isJSON))
			return index
		}
		a, b := New(1<<20), New(1<<20)
		number(b, 0, gossiped+1, c.body)
		marked := number(a, number(a, 0, gossiped, c.body)+1, gossiped, c.body)
		if index := number(b, marked, gossiped+1, c.body); index != marked {
			t.Errorf("%+v: the index is %d after %d", c, index, marked)
		}
		if index := number(New(1<<20), marked, gossiped+1, "[1]"); index <= marked {
			t.Errorf("%+v: another body has the index %d after %d", c, index, marked)
		}
	}
}

func TestClientsWithUnknownIndexesShareOneBody(t *testing.T) {
	version := func(flags uint64) *Version {
		pairs := []api.KVPair{{Key: "a", ModifyIndex: gossiped}, {Key: "b", Flags: flags, ModifyIndex: gossiped}}
		return Parse(http.StatusOK, gossiped, encode(t, pairs), true)
	}
	clock := indexAt(birth)
	for name, seen := range map[string]uint64{
		"an earlier run": clock - 100, "an earlier response": clock + 100, "a later response": clock + span(5*time.Second),
	} {
		table, v, now := New(1<<20), version(2), birth.Add(time.Second)
		table.Number(birth, Request{}, Client{}, version(1))
		_, first := table.Number(now, Request{}, Client{Seen: seen, Waited: time.Second}, v)
		_, own := table.Number(now, Request{}, Client{}, v)
		_, second := table.Number(now, Request{}, Client{Seen: seen - 1, Waited: time.Second}, v)
		if &first[0] != &second[0] {
			t.Errorf("%s: each client has its own copy", name)
		}
		if seen < clock && !bytes.Equal(first, own) { // or an index would fall in the client's next response
			t.Errorf("%s: the client has %s, and others have %s", name, first, own)
		}
	}
}

func TestAnUnchangedKeyKeepsItsIndexForAClientThatIsFarBehind(t *testing.T) {
	c := &cluster{t: t, now: birth, tables: []*Table{New(1 << 20)}, skews: make([]time.Duration, 1)}
	store := map[string]uint64{"a": 1, "b": 1}
	slow, first := c.read(0, store, 0, 0)
	fast := slow
	for _, changes := range []int{3 * givenMin, 1} {
		for range changes {
			store["b"]++
			c.now = c.now.Add(time.Millisecond)
			fast, _ = c.read(0, store, fast, time.Second)
		}
		index, got := c.read(0, store, slow, time.Second)
		if got[0].ModifyIndex != first[0].ModifyIndex || got[1].ModifyIndex <= slow {
			t.Errorf("after %d changes: %+v, and first %+v at %d", changes, got, first, slow)
		}
		slow = index
	}
}

func TestTwoAgentsThatAreAheadOfTheClockGiveDifferentIndexesToDifferentResponses(t *testing.T) {
	a, b, ahead := New(1<<20), New(1<<20), indexAt(birth)+hour
	readService(t, a, birth, 0, gossiped, api.AgentService{Port: 1, ModifyIndex: 1})
	readService(t, b, birth, 0, gossiped, api.AgentService{Port: 1, ModifyIndex: 1})
	first, _ := readService(t, a, birth.Add(1234*time.Microsecond), 0, gossiped, api.AgentService{Port: 2, ModifyIndex: ahead})
	second, _ := readService(t, b, birth.Add(2345*time.Microsecond), 0, gossiped, api.AgentService{Port: 3, ModifyIndex: ahead})
	if first == second {
		t.Errorf("both have the index %d", first)
	}
}

// hour is how much a restart adds to the indexes of a remote catalog.
const hour = 3600 << secondBits

// readService returns the index and the service that a client gets, if the gateway and the service's owner have their own indexes.
func readService(t *testing.T, table *Table, now time.Time, seen, gateway uint64, s api.AgentService) (index uint64, got api.AgentService) {
	t.Helper()
	index, body := table.Number(now, Request{}, Client{Seen: seen, Waited: time.Second}, Parse(http.StatusOK, gateway, encode(t, s), true))
	if err := json.Unmarshal(body, &got); err != nil {
		t.Fatal(err)
	}
	return index, got
}

func TestAChangedServiceExceedsRemoteIndexesThatAreAheadOfTheClock(t *testing.T) {
	clock := indexAt(birth)
	for _, c := range []struct{ gateway, owner uint64 }{{clock + hour, clock}, {clock, clock + hour}, {clock + hour, clock + 2*hour}} {
		table, now := New(1<<20), birth
		received := max(c.gateway, c.owner) // from an earlier run
		for step := range uint64(6) {
			now = now.Add(time.Millisecond)
			gateway, seen := c.gateway+step, uint64(0)
			if step >= 2 { // the link has moved
				gateway = clock - hour + step
			}
			if step == 4 { // the agent has restarted, and another client comes first
				table, seen = New(1<<20), received
			}
			s := api.AgentService{ID: "web", Port: int(step), CreateIndex: c.owner, ModifyIndex: c.owner + step}
			readService(t, table, now, 0, gateway, s)
			index, got := readService(t, table, now, seen, gateway, s)
			if got.ModifyIndex <= received || got.ModifyIndex > index || got.CreateIndex != c.owner {
				t.Errorf("%+v, step %d: created at %d, modified at %d, index %d after %d", c, step, got.CreateIndex, got.ModifyIndex, index, received)
			}
			received = index
		}
	}
}

func TestTwoRunsGiveDifferentIndexesAlthoughTheRemoteOnesStay(t *testing.T) {
	ahead := indexAt(birth) + hour
	first, _ := readService(t, New(1<<20), birth, 0, ahead, api.AgentService{Port: 1, ModifyIndex: 1})
	second, _ := readService(t, New(1<<20), birth.Add(1500*time.Millisecond), 0, ahead, api.AgentService{Port: 2, ModifyIndex: 2})
	if first == second {
		t.Errorf("both have the index %d", first)
	}
}

func TestKeysStayWithTheClockWhateverTheCatalogAndClientsSay(t *testing.T) {
	table, clock := New(0), indexAt(birth)
	for _, seen := range []uint64{0, clock + hour, math.MaxUint64} {
		if index, _ := readService(t, table, birth, math.MaxUint64, clock+hour, api.AgentService{ModifyIndex: 1}); index > clock+2*hour {
			t.Errorf("the catalog has the index %d at %d", index, clock)
		}
		table.Number(birth, Request{Path: "other"}, Client{}, Parse(http.StatusOK, gossiped, nil, false)) // the table forgets the service
		keys := Parse(http.StatusOK, gossiped, encode(t, []api.KVPair{{Key: "a", ModifyIndex: gossiped}}), true)
		if index, _ := table.Number(birth, Request{IsKV: true}, Client{Seen: seen, Waited: time.Second}, keys); index > clock+100 {
			t.Errorf("the keys have the index %d at %d for a client at %d", index, clock, seen)
		}
	}
}

func FuzzOnlyIndexesAreReplaced(f *testing.F) {
	f.Add([]byte(`[{"Key":"a\"","CreateIndex":1125899906842624,"ModifyIndex":1125899906842624}]`))
	f.Add([]byte(`{"Checks": [{"ModifyIndex": 1}], "CreateIndex": 2, "ModifyIndex": 3}]}"\`))
	numbers := regexp.MustCompile(`[0-9]+`)
	f.Fuzz(func(t *testing.T, body []byte) {
		_, got := New(1<<20).Number(birth, Request{}, Client{}, Parse(http.StatusOK, gossiped, body, true))
		if !bytes.Equal(numbers.ReplaceAll(got, nil), numbers.ReplaceAll(body, nil)) || (json.Valid(body) && !json.Valid(got)) {
			t.Errorf("%q became %q", body, got)
		}
	})
}

func BenchmarkAChangeAmong10000Keys(b *testing.B) {
	var keys bytes.Buffer
	for i := range 10_000 {
		fmt.Fprintf(&keys, `{"LockIndex":0,"Key":"shop/%d","Flags":0,"Value":"%0136d","CreateIndex":%d,"ModifyIndex":%[3]d},`, i, i, uint64(gossiped))
	}
	table, flags := New(64<<20), 0
	for b.Loop() {
		flags++
		body := fmt.Appendf(nil, `[%s{"Key":"z","Flags":%d,"ModifyIndex":%d}]`, keys.Bytes(), flags, uint64(gossiped))
		table.Number(birth, Request{}, Client{}, Parse(http.StatusOK, gossiped, body, true))
	}
}
