package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"net"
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
	"github.com/hearsay-gossip/hearsay/shard"
)

// linesOf returns a batch with the keys from prefix0 on.
func linesOf(prefix string, count int, value string) string {
	var lines strings.Builder
	for i := range count {
		fmt.Fprintf(&lines, `{"key":"%s%d","value":%q}`+"\n", prefix, i, value)
	}
	return lines.String()
}

// entriesOf yields the entries of such a batch, and then an error unless that is nil.
func entriesOf(prefix string, count int, value string, end error) iter.Seq2[api.MapEntry, error] {
	return func(yield func(api.MapEntry, error) bool) {
		for i := range count {
			if !yield(api.MapEntry{Key: api.Bytes(prefix + strconv.Itoa(i)), Value: api.Bytes(value)}, nil) {
				return
			}
		}
		if end != nil {
			yield(api.MapEntry{}, end)
		}
	}
}

func problemIn(t *testing.T, body io.Reader) (p api.Problem) {
	t.Helper()
	check(t, json.NewDecoder(body).Decode(&p))
	return p
}

func (a *mapAgent) hasKeys(prefix string, want int) {
	a.t.Helper()
	if keys, err := keysIn(a.Keys(a.t.Context(), prefix)); err != nil || len(keys) != want {
		a.t.Errorf("%d keys begin with %q, with the error %v, want %d", len(keys), prefix, err, want)
	}
}

// listen serves the agent over pipes, with the deadlines of real connections, until the test ends.
func (a *mapAgent) listen() (connect func() net.Conn) {
	l := make(pipes)
	var serving sync.WaitGroup
	serving.Go(func() { check(a.t, a.server.Serve(l)) })
	a.t.Cleanup(func() {
		check(a.t, a.server.Shutdown(context.WithoutCancel(a.t.Context())))
		serving.Wait()
		time.Sleep(time.Second) // a connection with an unread body lingers
	})
	return func() net.Conn {
		near, far := net.Pipe()
		l <- far
		return near
	}
}

// upload is a batch whose body a test sends part by part.
type upload struct {
	t    *testing.T
	conn net.Conn
}

func beginUpload(t *testing.T, conn net.Conn) upload {
	t.Helper()
	_, err := io.WriteString(conn, "PUT "+api.MapsPath+"m/keys HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n")
	check(t, err)
	return upload{t, conn}
}

// send sends a part of the body. An empty one ends it.
func (u upload) send(part string) {
	u.t.Helper()
	_, err := fmt.Fprintf(u.conn, "%x\r\n%s\r\n", len(part), part)
	check(u.t, err)
}

// want reads the response. That of a success has only the field Written.
func (u upload) want(status, written int) api.Problem {
	u.t.Helper()
	defer u.conn.Close()
	resp, err := http.ReadResponse(bufio.NewReader(u.conn), nil)
	check(u.t, err)
	defer resp.Body.Close()
	p := problemIn(u.t, resp.Body)
	if resp.StatusCode != status || p.Written != written {
		u.t.Errorf("the response is %d %+v, want %d with %d keys", resp.StatusCode, p, status, written)
	}
	return p
}

func TestAClientWritesReadsAndDeletesManyKeys(t *testing.T) {
	withMapAgents(t, 3, 2, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a, ctx := agents[2], t.Context()
		const count = 1500 // several requests of each kind
		value, broken := strings.Repeat("v", 500), errors.New("broken")
		if n, err := a.PutAll(ctx, entriesOf("user-", count, value, broken), time.Hour); n != count || !errors.Is(err, broken) {
			t.Errorf("PutAll has written %d keys, with the error %v", n, err)
		}
		if n, err := a.PutAll(ctx, a.Keys(ctx, ""), 0); n != 0 || err == nil {
			t.Errorf("PutAll has written %d keys without a value, with the error %v", n, err)
		}
		a.put("user", "neighbor")
		a.put("\xff,&", "")

		keys, err := keysIn(a.Keys(ctx, ""))
		check(t, err)
		slices.Reverse(keys)
		got, err := a.GetAll(ctx, append(keys, "missing", "user-7"))
		if err != nil || len(got) != count+2 || got["\xff,&"].Value == nil {
			t.Fatalf("GetAll returns %d entries, with the error %v", len(got), err)
		}
		single := agents[0].has("user-7", value)
		if e := got["user-7"]; e.ETag != single.ETag || !e.Expires.Equal(single.Expires) || time.Until(e.Expires).Round(time.Minute) != time.Hour {
			t.Errorf("GetAll has the ETag %s and the expiry %v, and Get %s and %v", e.ETag, e.Expires, single.ETag, single.Expires)
		}
		listing := a.want(200, "GET", "keys?prefix=user-1&limit=2", "").Body.String()
		named := a.want(200, "GET", "keys?key=user-10&key=none&key=user-1&key=user-10", "").Body.String()
		if lines, _, _ := strings.Cut(listing, `{"complete"`); named != lines+`{"complete":true,"count":2}`+"\n" {
			t.Errorf("the listing is\n%s\nand the read of its keys\n%s", listing, named)
		}

		for _, want := range []int{count, 0} {
			if n, err := a.DeleteAll(ctx, "user-"); n != want || err != nil {
				t.Errorf("DeleteAll has deleted %d keys, with the error %v, want %d", n, err, want)
			}
		}
		a.want(200, "PUT", "keys", "")
		a.want(400, "PUT", "keys", `{"key":"","value":"of an unset variable"}`)
		a.want(200, "PUT", "keys", `{"key":"","value":"a program may store this key","etag":"\"v\""}{"complete":true}`)
		if n, err := a.Clear(ctx); n != 3 || err != nil {
			t.Errorf("Clear has deleted %d keys, with the error %v", n, err)
		}
		a.hasKeys("", 0)
	})
}

func TestAClientWritesTheEntriesOfASlowSequenceAsTheyCome(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a := agents[0]
		slow := func(yield func(api.MapEntry, error) bool) {
			count := 0
			for e, err := range entriesOf("k", 3, "v", nil) {
				if err != nil {
					t.Error(err)
				}
				yield(e, nil)
				time.Sleep(2 * time.Second)
				count++
				a.hasKeys("k", count)
			}
		}
		var steps []int
		n, err := a.OnProgress(func(written int) { steps = append(steps, written) }).PutAll(t.Context(), slow, 0)
		if n != 3 || err != nil || !slices.Equal(steps, []int{1, 1, 1}) {
			t.Errorf("PutAll has written %d keys in the steps %v, with the error %v", n, steps, err)
		}
	})
}

func TestAListingCanBePipedIntoABatch(t *testing.T) {
	withMapAgents(t, 2, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a, largest := agents[1], strings.Repeat("\x00", shard.ValueMax)
		a.put("k/largest", largest)
		a.put("k/\xff", "\xfe")
		a.want(200, "PUT", "keys/k/brief?ttl=1s", "b")
		a.want(200, "PUT", "keys/k/dated?ttl=1h", "d")
		expires, listing := a.has("k/dated", "d").Expires, a.want(200, "GET", "keys", "").Body.String()
		a.want(200, "DELETE", "keys?prefix=k/", "")
		time.Sleep(2 * time.Second)
		a.put("k/brief", "newer")

		body := listing + linesOf("equal", 1, "earlier") + linesOf("equal", 1, "later")
		if got := a.want(200, "PUT", "keys?ttl=5h", body).Body.String(); got != `{"written":5}`+"\n" {
			t.Error(got)
		}
		a.has("k/largest", largest)
		a.has("k/brief", "newer")
		a.has("equal0", "later")
		if kept, set := a.has("k/dated", "d").Expires, a.has("k/\xff", "\xfe").Expires; !kept.Equal(expires) || time.Until(set).Round(time.Hour) != 5*time.Hour {
			t.Errorf("the keys expire at %v and %v", kept, set)
		}
	})
}

func TestAnAmbiguousRequestForManyKeysIsRefused(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(_ *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a := agents[0]
		a.put("k0", "1")
		for _, request := range []string{
			"DELETE keys", "DELETE keys?prefix=", "DELETE keys?all=false", "DELETE keys?all&prefix=k", "DELETE keys?prefix=k&prefix=l", "DELETE keys?prefix=k&limit=1", "PUT keys?ttl=0", "PUT keys?prefix=k",
			"GET keys?key=", "GET keys?key=k0&prefix=k", "GET keys?key=k0&limit=1", "GET keys?key=k0&watch", "GET keys?watch&after=k", "GET keys?watch=perhaps",
			"POST keys/k0", "POST keys/k0?add=", "POST keys/k0?add=1.5", "POST keys/k0?add=0x10", "POST keys/k0?add=1&add=2", "POST keys/k0?add=1&ttl=0", "POST keys/?add=1",
		} {
			method, path, _ := strings.Cut(request, " ")
			a.want(400, method, path, linesOf("k", 1, "2"))
		}
		for method, path := range map[string]string{"PUT": "keys", "DELETE": "keys?prefix=k", "POST": "keys/k0?add=1"} {
			a.want(400, method, path, linesOf("k", 1, "2"), "If-Match", "*")
		}
		a.want(415, "PUT", "keys", linesOf("k", 1, "2"), "Content-Encoding", "gzip")
		a.want(403, "POST", "keys/k0?add=1", "", "Accept", "text/html,application/xhtml+xml,*/*;q=0.8")
		a.has("k0", "1")
	})
}

func TestABatchEndsAtItsBadLine(t *testing.T) {
	withMapAgents(t, 2, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a := agents[1]
		p := problemIn(t, a.want(400, "PUT", "keys", "{}\n"+linesOf("after", 1, "v")).Body)
		if p.Line != 1 || p.Uncertain || !strings.Contains(p.Error, "nothing was changed") {
			t.Errorf("a bad first line: %+v", p)
		}

		u := beginUpload(t, a.listen()()) // its client reads only after it has sent everything
		u.send(linesOf("before", 73, "v") + "{}\n" + linesOf("after", 1000, strings.Repeat("v", 1000)))
		u.send("")
		p = u.want(400, 73)
		if p.Line != 74 || p.Reason != api.ReasonBadLine || !p.Uncertain || p.Error != "line 74: the entry has no key; keys written before it: 73" {
			t.Errorf("a bad later line: %+v", p)
		}
		a.hasKeys("before", 73)
		a.hasKeys("after", 0)
	})
}

func TestABatchTakesAnyTimeWhileItMakesProgress(t *testing.T) {
	withMapAgents(t, 2, 1, maps.Config{}, func(t *testing.T, c *hearsaytest.Cluster, agents []*mapAgent) {
		connect := agents[1].listen()
		slow := beginUpload(t, connect())
		for i := range 20 {
			slow.send(linesOf(fmt.Sprintf("slow%d-", i), 1, "v"))
			time.Sleep(4 * time.Second)
		}
		slow.send("")
		slow.want(200, 20)

		stalled := beginUpload(t, connect())
		stalled.send(linesOf("stalled", 3, "v") + `{"key":`)
		stalled.want(408, 3)
		agents[0].hasKeys("stalled", 3)

		c.Partition([]int{0}, []int{1})
		began := time.Now()
		p := problemIn(t, agents[1].want(503, "PUT", "keys", linesOf("k", 3, "v")).Body)
		if time.Since(began) > mapPatience || p.Reason != api.ReasonUnavailable || !p.Uncertain {
			t.Errorf("a batch for a silent owner ends after %v with %+v", time.Since(began), p)
		}
	})
}

func TestABatchSaysWhatItHasWrittenWhenTheAgentStops(t *testing.T) {
	withMapAgents(t, 2, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		u := beginUpload(t, agents[1].listen()())
		u.send(linesOf("k", 5, "v"))
		synctest.Wait()
		var stopping sync.WaitGroup
		defer stopping.Wait()
		stopping.Go(func() { check(t, agents[1].server.Shutdown(t.Context())) })
		synctest.Wait()
		u.send(`{"key":`)
		if p := u.want(503, 5); p.Reason != api.ReasonClosed || !p.Uncertain {
			t.Errorf("%+v", p)
		}
		agents[0].hasKeys("k", 5)
	})
}

func TestABatchForAFullMapIsUncertain(t *testing.T) {
	withMapAgents(t, 2, 1, maps.Config{MaxBytes: 1 << 20}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		n, err := agents[1].PutAll(t.Context(), entriesOf("k", 200, strings.Repeat("v", 16<<10), nil), 0)
		keys, errList := keysIn(agents[1].Keys(t.Context(), ""))
		refusal, isRefused := errors.AsType[*client.Error](err)
		if !isRefused || refusal.Reason != api.ReasonMapFull || !refusal.Uncertain || n > len(keys) || errList != nil {
			t.Errorf("PutAll has written %d of the map's %d keys, with the errors %v and %v", n, len(keys), err, errList)
		}
	})
}

func TestBatchesTakeTurns(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a, resume := agents[0], make(chan struct{})
		var clients sync.WaitGroup
		for range batchesMax {
			r := from("127.0.0.1:5", "PUT", api.MapsPath+"m/keys")
			r.Body = io.NopCloser(&stalledBody{strings.NewReader(linesOf("k", 1, "v")), resume})
			clients.Go(func() { a.server.ServeHTTP(httptest.NewRecorder(), r) })
			clients.Go(func() {
				a.server.ServeHTTP(stalledWriter{httptest.NewRecorder(), resume}, from("127.0.0.1:5", "GET", api.MapsPath+"m/keys?key=k0"))
			})
		}
		synctest.Wait()
		a.want(503, "PUT", "keys", linesOf("refused", 1, "v"))
		a.want(503, "DELETE", "keys?prefix=k", "")
		a.want(503, "GET", "keys?key=k0", "")
		a.put("single", "v")
		close(resume)
		clients.Wait()
		a.want(200, "GET", "keys?key=k0", "")
		a.want(200, "DELETE", "keys?prefix=k", "")
		a.hasKeys("", 1)
	})
}

func TestACounterCountsEachAdditionOnce(t *testing.T) {
	withMapAgents(t, 3, 2, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		sums := make([]int64, 30)
		var writers sync.WaitGroup
		for i := range sums {
			writers.Go(func() {
				var err error
				if sums[i], err = agents[i%3].Add(t.Context(), "n", 1, 0); err != nil {
					t.Error(err)
				}
			})
		}
		writers.Wait()
		slices.Sort(sums)
		if len(slices.Compact(slices.Clone(sums))) != 30 || sums[0] != 1 || sums[29] != 30 {
			t.Errorf("the sums are %v", sums)
		}
		a := agents[2]
		for _, step := range [][2]string{{"-32", "-2"}, {"0", "-2"}, {"+3", "1"}, {"9223372036854775806", "9223372036854775807"}} {
			if got := a.want(200, "POST", "keys/n?add="+step[0], "").Body.String(); got != step[1] {
				t.Errorf("adding %s gives %s", step[0], got)
			}
		}
		for value, n := range map[string]int64{
			"9223372036854775807": 1, "-1": math.MinInt64, "9223372036854775808": -1, "": 1, "ten": 1, "1.5": 1, "007": 1, "+7": 1, "7\n": 1,
		} {
			a.put("other", value)
			if p := problemIn(t, a.want(409, "POST", fmt.Sprint("keys/other?add=", n), "").Body); p.Reason != api.ReasonNoSum || p.Uncertain {
				t.Errorf("adding %d to %q: %+v", n, value, p)
			}
			a.has("other", value)
		}
	})
}

func TestOnlyANewCounterGetsAnExpiry(t *testing.T) {
	withMapAgents(t, 2, 1, maps.Config{TTL: 3 * time.Hour}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		for ttl, want := range map[time.Duration]time.Duration{time.Hour: time.Hour, 0: 3 * time.Hour, client.Forever: 0} {
			key, began := ttl.String(), time.Now()
			for _, ttl := range []time.Duration{ttl, 5 * time.Hour, 0, client.Forever} {
				_, err := agents[1].Add(t.Context(), key, 1, ttl)
				check(t, err)
				time.Sleep(time.Minute)
			}
			if got := cmp.Or(agents[0].has(key, "4").Expires, began).Sub(began); got.Round(time.Second) != want {
				t.Errorf("with the TTL %v, the counter lasts %v", ttl, got)
			}
		}
	})
}

func TestACounterWorksInTheMapOfAProgram(t *testing.T) {
	withMapAgents(t, 2, 0, maps.Config{}, func(t *testing.T, c *hearsaytest.Cluster, agents []*mapAgent) {
		m, err := shard.Open(t.Context(), c.Node(0), "m", shard.Options[int64]{Merge: shard.Later[int64], Exposed: true})
		check(t, err)
		check(t, m.Put(t.Context(), "n", 40))
		time.Sleep(5 * time.Second)
		sum, errAdd := agents[1].Add(t.Context(), "n", 2, 0)
		if value, _, err := m.Get(t.Context(), "n"); sum != 42 || value != 42 || errAdd != nil || err != nil {
			t.Errorf("the sum is %d and the value %d, with the errors %v and %v", sum, value, errAdd, err)
		}
		agents[1].want(409, "POST", "keys/n?add=9223372036854775807", "")
	})
}

func TestTheCopyOfAPermanentKeyStaysPermanent(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{TTL: time.Minute}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a := agents[0]
		a.want(200, "PUT", "keys/listed?ttl=never", "v")
		if _, err := a.PutAll(t.Context(), a.All(t.Context(), ""), 0); err != nil {
			t.Fatal(err)
		}
		a.want(200, "PUT", "keys", `{"key":"plain","value":"v"}`)
		a.want(200, "PUT", "keys?ttl=1m", `[{"key":"overridden","value":"v","etag":"\"v\""}]`)
		time.Sleep(2 * time.Minute)
		a.has("listed", "v")
		a.hasKeys("", 1)
	})
}

func TestAListingThatWasCutShortIsNoSuccess(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a := agents[0]
		a.want(200, "PUT", "keys", linesOf("k", 3, "v"))
		lines := slices.Collect(strings.Lines(a.want(200, "GET", "keys", "").Body.String()))
		a.want(200, "DELETE", "keys?all", "")
		p := problemIn(t, a.want(400, "PUT", "keys", lines[0]+lines[1]).Body)
		if p.Reason != api.ReasonBadLine || p.Written != 2 {
			t.Errorf("the response is %+v", p)
		}
		a.hasKeys("", 2)
		a.want(200, "PUT", "keys", lines[2]+lines[3]) // as after grep
		a.hasKeys("", 3)
	})
}
