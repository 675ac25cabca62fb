package federation

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// gossiped is the order of magnitude of an agent's indexes.
const gossiped = 1 << 49

func pairAt(source string, index uint64, contentType string) Response {
	resp := version(source, index, fmt.Sprintf(`[{"Key":"k","Flags":%d,"ModifyIndex":%[1]d}]`, index))
	resp.Header = http.Header{"Content-Type": {contentType}}
	return resp
}

// readKey returns the response to a read that waits for a minute, and how long it has taken.
func readKey(t *testing.T, x *indexes, index uint64) (*Response, time.Duration) {
	t.Helper()
	begun := time.Now()
	resp, err := x.read(t.Context(), Request{Method: http.MethodGet, Path: "/v1/kv/k", Index: index, Wait: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	return resp, time.Since(begun)
}

func TestABlockingQueryWaitsOnTheIndexOfThisAgent(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		x := newIndexes(ws)
		f.set(pairAt("a", gossiped+100, "application/json"), nil)
		first, _ := readKey(t, x, 0)
		for index, want := range map[uint64]time.Duration{first.Index - 1: 0, first.Index: time.Minute, 2 * first.Index: time.Second} {
			if resp, took := readKey(t, x, index); took != want || resp.Index != first.Index {
				t.Errorf("index %d: %d after %v, want %d after %v", index, resp.Index, took, first.Index, want)
			}
		}
		time.AfterFunc(5*time.Second, func() { f.set(pairAt("b", gossiped, "application/json"), nil) })
		resp, took := readKey(t, x, first.Index)
		if want := fmt.Sprintf(`[{"Key":"k","Flags":%d,"ModifyIndex":%d}]`, uint64(gossiped), resp.Index); took != 5*time.Second || resp.Index <= first.Index || string(resp.Body) != want {
			t.Errorf("%s at %d after %v", resp.Body, resp.Index, took)
		}
	})
}

func TestAClientThatIsAheadGetsAHigherIndexAfterAShortWait(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		f.set(pairAt("a", gossiped, "application/json"), nil)
		x := newIndexes(ws)
		first, _ := readKey(t, x, 0)
		seen := first.Index + 30<<20 // from an agent whose clock is 30 s ahead
		resp, took := readKey(t, x, seen)
		want := fmt.Sprintf(`[{"Key":"k","Flags":%d,"ModifyIndex":%d}]`, uint64(gossiped), resp.Index)
		if took != time.Second || resp.Index <= seen || string(resp.Body) != want {
			t.Errorf("%s at %d after %v", resp.Body, resp.Index, took)
		}
	})
}

func TestKeysInEtcdAndRawValuesAreNotRenumbered(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		x, inEtcd, raw := newIndexes(ws), pairAt("a", 7, "application/json"), pairAt("a", gossiped, "text/plain")
		f.set(inEtcd, nil)
		if resp, took := readKey(t, x, 7); resp.Index != 7 || string(resp.Body) != string(inEtcd.Body) || took != time.Minute {
			t.Errorf("in etcd: %s at %d after %v", resp.Body, resp.Index, took)
		}
		f.set(raw, nil)
		if resp, _ := readKey(t, x, 0); string(resp.Body) != string(raw.Body) {
			t.Errorf("raw: %s", resp.Body)
		}
	})
}

func TestAClientThatAlternatesBetweenAgentsBlocksAndDisturbsNobody(t *testing.T) {
	withWatches(t, func(t *testing.T, ws *stage, f *far) {
		agents, seen := []*indexes{newIndexes(ws), newIndexes(ws)}, uint64(0)
		for change := range uint64(3) {
			f.set(pairAt("a", gossiped+change, "application/json"), nil)
			synctest.Sleep(time.Second)
			before, _ := readKey(t, agents[0], 0)
			for turn := range 8 {
				time.Sleep(time.Millisecond)
				resp, took := readKey(t, agents[turn%2], seen)
				isBlocked := took == time.Minute && resp.Index == seen
				if isBlocked != (turn >= 3) {
					t.Errorf("change %d, turn %d: index %d after %v for a client at %d", change, turn, resp.Index, took, seen)
				}
				seen = resp.Index
			}
			if after, took := readKey(t, agents[0], before.Index); took != time.Minute || string(after.Body) != string(before.Body) {
				t.Errorf("change %d: another client got %s after %v, and had %s", change, after.Body, took, before.Body)
			}
		}
	})
}
