package httpapi

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

// mapAgent is an agent in virtual time, with the calls for its map m.
type mapAgent struct {
	client.Map
	t      *testing.T
	server *Server
}

// withMapAgents runs a test on some agents. The first ones hold the map.
func withMapAgents(t *testing.T, nodes, holders int, held maps.Config, test func(*testing.T, *hearsaytest.Cluster, []*mapAgent)) {
	t.Helper()
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: nodes})
		held.Name = "m"
		var agents []*mapAgent
		for i := range nodes {
			var shares []maps.Config
			if i < holders {
				shares = append(shares, held)
			}
			all := maps.Start(c.Node(i), shares)
			t.Cleanup(all.StopOpening)
			a := &mapAgent{t: t, server: New(Config{Node: c.Node(i), Agent: newFake(), Maps: all, Metrics: http.NotFoundHandler(), Logger: discard})}
			cl, err := client.New("localhost:1", client.Options{HTTP: &http.Client{Transport: a}})
			check(t, err)
			a.Map = cl.Map("m")
			agents = append(agents, a)
		}
		time.Sleep(20 * time.Second) // a new map waits for a cluster that may have it
		test(t, c, agents)
	})
}

// RoundTrip implements http.RoundTripper.
func (a *mapAgent) RoundTrip(r *http.Request) (*http.Response, error) {
	r, w := r.Clone(r.Context()), httptest.NewRecorder()
	r.RemoteAddr = "127.0.0.1:5"
	if r.Body == nil {
		r.Body = http.NoBody
	}
	a.server.ServeHTTP(w, r)
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	return w.Result(), nil
}

// want makes a request below the path of the map, with pairs of names and values for its header.
func (a *mapAgent) want(status int, method, path, body string, header ...string) *httptest.ResponseRecorder {
	a.t.Helper()
	r := httptest.NewRequestWithContext(a.t.Context(), method, "http://localhost"+api.MapsPath+"m/"+path, strings.NewReader(body))
	r.RemoteAddr = "127.0.0.1:5"
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	w := httptest.NewRecorder()
	if a.server.ServeHTTP(w, r); w.Code != status {
		a.t.Errorf("%s %.80s %q: %d %.300s, want %d", method, path, header, w.Code, w.Body, status)
	}
	a.checkDocumented(r, w)
	return w
}

// checkDocumented fails unless the OpenAPI document has the conditions of a request, and the status, type and ETag of its response.
func (a *mapAgent) checkDocumented(r *http.Request, w *httptest.ResponseRecorder) {
	a.t.Helper()
	type parameter struct{ Name, In string }
	var document struct {
		Paths map[string]map[string]struct {
			Parameters []parameter
			Responses  map[string]struct{ Content, Headers map[string]struct{} }
		}
	}
	check(a.t, json.Unmarshal(a.server.openAPI(), &document))
	kind, _, hasKey := strings.Cut(strings.TrimPrefix(r.URL.Path, api.MapsPath+"m/"), "/")
	path := mapPath + kind
	if hasKey {
		path = mapKeyPath
	}
	operation, isServed := document.Paths[path][strings.ToLower(r.Method)]
	if !isServed {
		return
	}
	for _, name := range []string{"If-Match", "If-None-Match"} {
		if r.Header[name] != nil && w.Code != http.StatusBadRequest && !slices.Contains(operation.Parameters, parameter{name, "header"}) {
			a.t.Errorf("%s %s: the document lacks %s", r.Method, path, name)
		}
	}
	response, hasStatus := operation.Responses[strconv.Itoa(w.Code)]
	contentType, _, _ := strings.Cut(w.Header().Get("Content-Type"), ";")
	_, hasType := response.Content[contentType]
	_, hasETag := response.Headers["ETag"]
	if !hasStatus || hasType != (w.Body.Len() > 0) || hasETag != (w.Header().Get("ETag") != "") {
		a.t.Errorf("%s %s: %d with %v is documented as %+v", r.Method, path, w.Code, w.Header(), response)
	}
}

func (a *mapAgent) put(key, value string) (etag string) {
	a.t.Helper()
	etag, err := a.Put(a.t.Context(), key, []byte(value), client.MapTerms{})
	check(a.t, err)
	return etag
}

func (a *mapAgent) has(key, value string) api.MapEntry {
	a.t.Helper()
	e, err := a.Get(a.t.Context(), key)
	if err != nil || string(e.Value) != value {
		a.t.Errorf("%q is %.80q with the error %v, want %.80q", key, e.Value, err, value)
	}
	return e
}

func keysIn(listing iter.Seq2[api.MapEntry, error]) (keys []string, _ error) {
	for e, err := range listing {
		if err != nil {
			return keys, err
		}
		keys = append(keys, string(e.Key))
	}
	return keys, nil
}

func TestAKeyOfAMapIsTakenAsItIs(t *testing.T) {
	withMapAgents(t, 3, 2, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		keys := []string{".", "..", "../../../members", "/", "/a", "a", "a b?c#%", "a/", "a//b", "a/b", "restore", "\xff\x00"}
		for _, key := range keys {
			if etag := agents[2].put(key, "<html>"+key); etag != agents[0].has(key, "<html>"+key).ETag {
				t.Errorf("%q: the write has returned another ETag than the read", key)
			}
		}
		for _, key := range []string{"..", "../../../members", "/", "/a", "a/", "a//b"} {
			w := agents[1].want(200, "GET", "keys/"+key, "", "Accept", "text/html")
			if w.Body.String() != "<html>"+key || w.Header().Get("Content-Type") != "application/octet-stream" {
				t.Errorf("%q without escapes: %q, %v", key, w.Body, w.Header())
			}
			if w := readFrom(agents[1].server, outsider, "", api.MapsPath+"m/keys/"+key); !isRefusedOutsider(w) {
				t.Errorf("%q from another host: %d %s", key, w.Code, w.Body)
			}
		}
		if listed, err := keysIn(agents[2].All(t.Context(), "")); err != nil || !slices.Equal(listed, keys) {
			t.Errorf("the listing is %q with the error %v", listed, err)
		}
		etag := `,"etag":` + strconv.Quote(agents[0].put("empty", "")) + "}"
		for path, want := range map[string]string{"keys?prefix=em": `{"key":"empty","value":""` + etag, "keys?prefix=em&keys-only": `{"key":"empty"` + etag} {
			if got := agents[0].want(200, "GET", path, "").Body.String(); got != want+"\n"+`{"complete":true,"count":1}`+"\n" {
				t.Errorf("%s: %s", path, got)
			}
		}
	})
}

func TestAListingOfAMapHasPages(t *testing.T) {
	withMapAgents(t, 2, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		for _, key := range []string{"b\xff", "b1", "a", "c", "b2"} {
			agents[0].put(key, "v")
		}
		for query, want := range map[string]string{
			"limit=2":                   `{"key":"a"} {"key":"b1"} {"complete":false,"count":2,"next":"b1"} `,
			"after=b1&limit=2":          `{"key":"b2"} {"key":{"base64":"Yv8="}} {"complete":false,"count":2,"next":{"base64":"Yv8="}} `,
			"after=b%FF&limit=2":        `{"key":"c"} {"complete":true,"count":1} `,
			"prefix=b&after=b%FF":       `{"complete":true,"count":0} `,
			"prefix=c&after=a&limit=99": `{"key":"c"} {"complete":true,"count":1} `,
		} {
			lines := etagField.ReplaceAllString(agents[1].want(200, "GET", "keys?keys-only&"+query, "").Body.String(), "")
			if got := strings.ReplaceAll(lines, "\n", " "); got != want {
				t.Errorf("%s: %s", query, got)
			}
		}
		for _, limit := range []string{"0", "-1", "many"} {
			agents[1].want(400, "GET", "keys?limit="+limit, "")
		}
	})
}

func TestABadRequestForAMapChangesNothing(t *testing.T) {
	withMapAgents(t, 2, 2, maps.Config{}, func(_ *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a := agents[0]
		largest := strings.Repeat("x", shard.ValueMax)
		a.put("k", largest)
		for _, path := range []string{"keys", "keys/", "keys/k?ttl=", "keys/k?ttl=0", "keys/k?ttl=-1s", "keys/k?ttl=30", "keys/k?ttl=1s;", "keys/k?ttl=1s%", "keys/k?cas=1", "keys/" + strings.Repeat("k", shard.KeyMax+1), "restore"} {
			a.want(400, "PUT", path, "new")
		}
		a.want(400, "PUT", "keys/k", "new", "If-Match", "")
		if w := a.want(400, "DELETE", "keys/k?recurse", ""); !strings.Contains(w.Body.String(), "there are none") {
			a.t.Error(w.Body)
		}
		a.want(400, "GET", "keys?prefix=100%", "")
		a.want(400, "GET", "keys?prefx=k", "")
		a.want(400, "PUT", "keys/k", "new", "Content-Range", "bytes 0-2/10")
		a.want(415, "PUT", "keys/k", "new", "Content-Encoding", "gzip")
		a.want(415, "PUT", "keys/k", "new", "Content-Encoding", "identity, br")
		a.want(200, "PUT", "keys/plain", "new", "Content-Encoding", "identity")
		a.want(400, "PUT", "restore", "no backup", "Content-Encoding", "gzip")
		a.want(415, "PUT", "restore", "no backup", "Content-Encoding", "br")
		a.want(413, "PUT", "keys/k", largest+"x")
		a.has("k", largest)
		a.want(200, "PUT", "keys/k?ttl=7d", "new")
		if left := time.Until(a.has("k", "new").Expires); left.Round(time.Hour) != 7*24*time.Hour {
			a.t.Errorf("a TTL of 7d ends in %v", left)
		}
	})
}

func TestAWriteToAMapHonorsItsConditions(t *testing.T) {
	withMapAgents(t, 3, 2, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a, b := agents[0], agents[2]
		b.want(412, "PUT", "keys/k", "0", "If-Match", "*")
		first := b.want(200, "PUT", "keys/k", "1", "If-None-Match", "*").Header().Get("ETag")
		a.want(304, "GET", "keys/k", "", "If-None-Match", "W/"+first)
		a.want(412, "PUT", "keys/k", "0", "If-None-Match", "*")
		a.want(412, "PUT", "keys/k", "0", "If-Match", "W/"+first)
		second := a.want(200, "PUT", "keys/k", "1", "If-Match", `"other", `+first).Header().Get("ETag")
		b.want(412, "PUT", "keys/k", "0", "If-Match", first) // although the value is the same
		b.want(412, "GET", "keys/k", "", "If-Match", first)
		if w := b.want(412, "DELETE", "keys/k", "", "If-Match", first); !strings.Contains(w.Body.String(), "nothing was changed") {
			t.Error(w.Body)
		}
		b.has("k", "1")
		b.want(200, "DELETE", "keys/k", "", "If-Match", strings.Trim(second, `"`))
		a.want(404, "GET", "keys/k", "")

		a.put("n", "0")
		var writers sync.WaitGroup
		for i := range 6 {
			writers.Go(func() {
				for done := 0; done < 5; {
					e, errGet := agents[i%3].Get(t.Context(), "n")
					n, _ := strconv.Atoi(string(e.Value))
					_, err := agents[i%3].Put(t.Context(), "n", []byte(strconv.Itoa(n+1)), client.MapTerms{IfMatch: e.ETag})
					if err == nil {
						done++
					} else if client.ReasonOf(err) != api.ReasonPrecondition {
						t.Error(errGet, err)
						return
					}
				}
			})
		}
		writers.Wait()
		a.has("n", "30")
	})
}

func TestAReadOfAMapWaitsForAChange(t *testing.T) {
	withMapAgents(t, 3, 2, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a, b := agents[0], agents[2]
		etag, began := a.put("still", "1"), time.Now()
		b.want(200, "GET", "keys/still?wait=1m", "")
		b.want(304, "GET", "keys/still?wait=1m", "", "If-None-Match", etag)
		b.want(404, "GET", "keys/none?wait=1m", "")
		if took := time.Since(began).Round(time.Second); took != 2*time.Minute {
			t.Errorf("the reads took %v", took)
		}

		ctx, stop := context.WithCancel(t.Context())
		var seen []string
		var watcher sync.WaitGroup
		watcher.Go(func() {
			for e, err := range b.Watch(ctx, "k") {
				if err == nil {
					seen = append(seen, fmt.Sprintf("%s %t %t", e.Value, e.Missing, e.Expires.IsZero()))
				}
			}
		})
		time.Sleep(70 * time.Second) // longer than one request of the watch
		a.put("k", "1")
		time.Sleep(70 * time.Second)
		a.want(200, "PUT", "keys/k?ttl=2s", "2")
		time.Sleep(5 * time.Second)
		stop()
		watcher.Wait()
		if want := []string{" true true", "1 false true", "2 false false", " true true"}; !slices.Equal(seen, want) {
			t.Errorf("the watch has seen %q, want %q", seen, want)
		}
	})
}

// onBothSides writes the key k at two agents, on the two sides of a partition.
func onBothSides(c *hearsaytest.Cluster, agents []*mapAgent) {
	c.Partition([]int{0, 2}, []int{1, 3})
	time.Sleep(time.Minute)
	agents[2].put("k", "earlier")
	time.Sleep(time.Second)
	agents[3].put("k", "later")
	c.Heal()
	time.Sleep(time.Minute)
}

func TestAMapOfAgentsShowsConcurrentValues(t *testing.T) {
	withMapAgents(t, 4, 2, maps.Config{}, func(t *testing.T, c *hearsaytest.Cluster, agents []*mapAgent) {
		onBothSides(c, agents)
		for _, a := range agents {
			e := a.has("k", "later")
			all, err := a.Values(t.Context(), "k")
			if err != nil || e.Concurrent != 2 || len(all) != 2 || string(all[0].Value) != "later" || string(all[1].Value) != "earlier" || all[1].ETag != e.ETag {
				t.Fatalf("the entry is %+v, and the values %+v with the error %v", e, all, err)
			}
		}
		agents[2].want(200, "PUT", "keys/k", "both", "If-Match", agents[0].has("k", "later").ETag)
		if all, err := agents[3].Values(t.Context(), "k"); err != nil || len(all) != 1 || all[0].Concurrent != 0 {
			t.Errorf("after a write, the values are %+v with the error %v", all, err)
		}
	})
}

func TestAProgramsMapIsServedWithItsMergeIfItIsExposed(t *testing.T) {
	withMapAgents(t, 4, 0, maps.Config{}, func(t *testing.T, c *hearsaytest.Cluster, agents []*mapAgent) {
		agents[2].want(503, "GET", "keys/k", "")
		open := func(node int, isExposed bool) {
			_, err := shard.Open(t.Context(), c.Node(node), "m", shard.Options[string]{Merge: func(a, b string) string { return a + "+" + b }, Exposed: isExposed})
			check(t, err)
			time.Sleep(5 * time.Second)
		}
		open(0, true)
		open(1, true)
		onBothSides(c, agents)
		all, err := agents[2].Values(t.Context(), "k")
		if e := agents[2].has("k", "earlier+later"); err != nil || e.Concurrent != 0 || len(all) != 1 || !bytes.Equal(all[0].Value, e.Value) {
			t.Errorf("the entry is %+v, and the values %+v with the error %v", e, all, err)
		}
		open(3, false)
		for _, request := range []string{"GET keys/k", "GET keys", "GET backup", "PUT keys/k", "DELETE keys/k", "PUT restore", "GET keys?key=k", "GET keys?watch", "PUT keys", "DELETE keys?prefix=k", "POST keys/k?add=1"} {
			method, path, _ := strings.Cut(request, " ")
			agents[2].want(403, method, path, "")
		}
	})
}

func TestAFailedWriteToAMapSaysWhetherItMayHaveTakenEffect(t *testing.T) {
	withMapAgents(t, 3, 2, maps.Config{MaxBytes: 1 << 20}, func(t *testing.T, c *hearsaytest.Cluster, agents []*mapAgent) {
		a := agents[2]
		refusalOf := func(err error) client.Error {
			t.Helper()
			refusal, is := errors.AsType[*client.Error](err)
			if !is {
				t.Fatalf("the error is %v", err)
			}
			return *refusal
		}
		var err error
		for i := 0; err == nil && i < 20; i++ {
			_, err = a.Put(t.Context(), strconv.Itoa(i), make([]byte, shard.ValueMax), client.MapTerms{})
		}
		if full := refusalOf(err); full.Status != 507 || full.Reason != api.ReasonMapFull || full.Uncertain {
			t.Errorf("a write to a full map: %+v", full)
		}

		c.Partition([]int{0, 1}, []int{2})
		if silent := refusalOf(a.Delete(t.Context(), "0", client.MapTerms{})); silent.Status != 503 || !silent.Uncertain || strings.Contains(silent.Message, "nothing") {
			t.Errorf("a write to a silent owner: %+v", silent)
		}
		time.Sleep(time.Minute)
		if unsent := refusalOf(a.Delete(t.Context(), "0", client.MapTerms{})); unsent.Status != 503 || unsent.Uncertain || !client.Retryable(&unsent) {
			t.Errorf("a write without an owner: %+v", unsent)
		}
		for _, path := range []string{"keys/0", "keys/none", "keys/none?wait=1s", "keys", "keys?key=none", "backup"} {
			a.want(503, "GET", path, "")
		}
		if p := problemIn(t, a.want(503, "DELETE", "keys?prefix=0", "").Body); p.Uncertain {
			t.Errorf("a deletion without an owner: %+v", p)
		}
	})
}

func TestABackupOfAMapIsRestored(t *testing.T) {
	withMapAgents(t, 3, 2, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a, large := agents[2], strings.Repeat("x", shard.ValueMax)
		for i := range 5 { // more than the body of other requests may have
			a.put(strconv.Itoa(i), large)
		}
		a.want(200, "PUT", "keys/brief?ttl=1h", "b")
		expires := a.has("brief", "b").Expires
		var file bytes.Buffer
		check(t, a.Backup(t.Context(), &file))
		a.put("0", "changed")
		a.put("brief", "for ever")
		a.put("other", "kept")
		check(t, agents[0].Restore(t.Context(), bytes.NewReader(file.Bytes())))
		a.has("0", large)
		a.has("other", "kept")
		if got := a.has("brief", "b").Expires; !got.Equal(expires) {
			t.Errorf("the key expires at %v, want %v", got, expires)
		}
		var packed bytes.Buffer
		packer := gzip.NewWriter(&packed)
		_, err := packer.Write(file.Bytes())
		check(t, errors.Join(err, packer.Close()))
		a.put("0", "changed")
		a.want(200, "PUT", "restore", packed.String())
		a.has("0", large)
		for _, wrong := range []string{"other", "\x1f\x8bother", file.String()[:100]} {
			if w := a.want(400, "PUT", "restore", wrong); strings.Contains(w.Body.String(), "uncertain") {
				t.Error(w.Body)
			}
		}
		if w := a.want(400, "PUT", "restore", file.String()[:file.Len()-1]); !strings.Contains(w.Body.String(), `"uncertain":true`) {
			t.Error(w.Body)
		}
	})
}

// hooked calls a function before each write.
type hooked struct {
	*httptest.ResponseRecorder
	hook func()
}

func (w hooked) Write(b []byte) (int, error) {
	w.hook()
	return w.ResponseRecorder.Write(b)
}

func TestAListingOrABackupThatFailsOnItsWayShowsThat(t *testing.T) {
	for _, path := range []string{"keys", "backup"} {
		withMapAgents(t, 3, 2, maps.Config{}, func(t *testing.T, c *hearsaytest.Cluster, agents []*mapAgent) {
			for i := range 100 {
				agents[0].put(strconv.Itoa(i), strings.Repeat("x", 16<<10))
			}
			w := hooked{httptest.NewRecorder(), sync.OnceFunc(func() { c.Partition([]int{0, 1}, []int{2}) })}
			defer func() {
				if cause := recover(); (cause == any(http.ErrAbortHandler)) != (path == "backup") {
					t.Errorf("%s has ended with %v", path, cause)
				}
			}()
			agents[2].server.ServeHTTP(w, from("127.0.0.1:5", "GET", api.MapsPath+"m/"+path))
			text := w.Body.String()
			withoutEnd := text[:strings.LastIndex(text, `{"complete"`)]
			for body, reason := range map[string]api.Reason{text: api.ReasonUnavailable, withoutEnd: ""} {
				cl, err := client.New("localhost:1", client.Options{HTTP: &http.Client{Transport: canned(body)}})
				check(t, err)
				if keys, err := keysIn(cl.Map("m").All(t.Context(), "")); len(keys) == 0 || err == nil || client.ReasonOf(err) != reason {
					t.Errorf("the client has got %d keys, and the error %v", len(keys), err)
				}
			}
		})
	}
}

// canned is a server that always gives the same body.
type canned string

// RoundTrip implements http.RoundTripper.
func (c canned) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(string(c)))}, nil
}

func TestTheAuditLogHasNoKeyOfAMap(t *testing.T) {
	if got, want := auditedPath(api.MapsPath+"m/keys/session/keys/1"), api.MapsPath+"m/keys/"; got != want {
		t.Errorf("the path is %q, want %q", got, want)
	}
}

func TestAReaderOfQuestionsNeitherSeesNorHoldsUpTheRequestsOfMaps(t *testing.T) {
	withMapAgents(t, 2, 1, maps.Config{}, func(t *testing.T, c *hearsaytest.Cluster, agents []*mapAgent) {
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		all, named := httptest.NewRecorder(), httptest.NewRecorder()
		var readers sync.WaitGroup
		for query, w := range map[string]*httptest.ResponseRecorder{"": all, "?topic=" + sharding.StatusTopic("m"): named} {
			readers.Go(func() {
				agents[0].server.ServeHTTP(w, from("127.0.0.1:5", "GET", api.Prefix+"questions"+query).WithContext(ctx))
			})
		}
		synctest.Wait()

		fresh, err := shard.Open(ctx, c.Node(1), "fresh", shard.Options[string]{Merge: shard.Later[string]})
		check(t, err)
		if err := fresh.WaitSettled(ctx); err != nil {
			t.Errorf("a new map at another node: %v", err)
		}
		for _, topic := range []string{sharding.StatusTopic("m"), "shard/7"} {
			_, _ = c.Node(1).Request(ctx, c.Node(0).Self().ID, topic, nil) // nobody answers the second
		}
		stop()
		readers.Wait()
		if text := all.Body.String() + named.Body.String(); strings.Count(text, `"topic"`) != 1 || !strings.Contains(text, `"shard/7"`) {
			t.Errorf("want only the request of the program:\n%s", text)
		}
	})
}

func TestOnlyReadinessWaitsForAMap(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: 2})
		c.SetLatency(10 * time.Millisecond)
		for i, unlessLast := range []int{200, 503} {
			check(t, c.Restart(i)) // an agent opens its maps at its start
			time.Sleep(10 * time.Second)
			all := maps.Start(c.Node(i), []maps.Config{{Name: "m"}})
			defer all.StopOpening()
			server := New(Config{Node: c.Node(i), Agent: newFake(), Maps: all, Metrics: http.NotFoundHandler(), Logger: discard})
			want := func(path string, status int, text string) {
				t.Helper()
				if w := readFrom(server, "127.0.0.1:5", "", path); w.Code != status || !strings.Contains(w.Body.String(), text) {
					t.Errorf("agent %d, %s: %d %s", i, path, w.Code, w.Body)
				}
			}
			want("/readyz", 503, "map")
			want("/readyz?unless-last", unlessLast, "")
			want("/v1/hearsay/self", 200, `"ready":false`)
			want("/v1/status/leader", 200, ":")
			time.Sleep(time.Minute)
			want("/readyz", 200, "ready")
			want("/v1/hearsay/self", 200, `"ready":true`)
		}
	})
}
