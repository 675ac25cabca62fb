package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/encoded"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/turnstile"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// catalogOf is data for tests of the cache: services, each of which is a part with its name and the version.
type catalogOf struct {
	names         []string
	padding       string
	version       atomic.Uint64
	made, encoded atomic.Int64
}

func (d *catalogOf) read(c *caller) *cacheRead {
	return &cacheRead{caller: c, version: d.version.Load, read: func(c *caller) (result, error) {
		d.made.Add(1)
		res := result{index: d.version.Load()}
		for _, name := range d.names {
			if c.sees(acl.Service, name) {
				res.parts = append(res.parts, func() any {
					d.encoded.Add(1)
					return []string{fmt.Sprint(name, res.index, d.padding)}
				})
			}
		}
		return res, nil
	}}
}

// body returns what a reader of some services must get.
func (d *catalogOf) body(version uint64, names ...string) string {
	return `["` + strings.Join(shapes.Each(names, func(name *string) string { return fmt.Sprint(*name, version, d.padding) }), `","`) + `"]` + "\n"
}

func bodyOf(c *answers, e *cached) string {
	defer c.release(e)
	w := httptest.NewRecorder()
	c.send(w, httptest.NewRequest(http.MethodGet, "/", nil), e, true) //nolint:noctx // it is not sent
	return w.Body.String()
}

// readerOf returns a caller that may read some services.
func readerOf(t *testing.T, services ...string) *caller {
	var text strings.Builder
	for _, name := range services {
		fmt.Fprintf(&text, "service %q { policy = \"read\" }\n", name)
	}
	rules, _, err := acl.Parse(text.String())
	check(t, err)
	c := new(caller)
	c.standing.Store(&standing{Grant: acl.Grant{Rights: acl.RightsOf(rules)}})
	return c
}

func TestTokensShareAnAnswerExactlyIfTheySeeTheSame(t *testing.T) {
	c, d := newAnswers(), &catalogOf{names: []string{"db", "web"}}
	for version := range uint64(3) {
		d.version.Store(version)
		d.made.Store(0)
		var readers sync.WaitGroup
		for i := range 60 {
			names := [][]string{{"db"}, {"web"}, {"db", "web"}}[i%3]
			who := readerOf(t, slices.Concat(names, []string{fmt.Sprint("other", i)})...)
			readers.Go(func() {
				e, err := c.get(d.read(who))
				if err != nil {
					t.Error(err)
					return
				}
				if got := bodyOf(c, e); got != d.body(version, names...) || (who.missed.Load() != nil) != (len(names) == 1) {
					t.Errorf("a reader of %q gets %s, and misses %v", names, got, who.missed.Load())
				}
			})
		}
		readers.Wait()
		c.locked(func() {
			if d.made.Load() != 3 || c.queue.Len() != 4 {
				t.Errorf("version %d: %d answers were made, and %d parts are kept", version, d.made.Load(), c.queue.Len())
			}
		})
	}
}

func TestATokenThatIsOnlyAuditedSharesNothingWithOneThatIsEnforced(t *testing.T) {
	c, d := newAnswers(), &catalogOf{names: []string{"db", "web"}}
	audited := readerOf(t, "web")
	audited.standing.Load().lenient = true
	for who, want := range map[*caller]string{audited: d.body(0, "db", "web"), readerOf(t, "web"): d.body(0, "web")} {
		e, err := c.get(d.read(who))
		check(t, err)
		if got := bodyOf(c, e); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAnAnswerWithTooManyDecisionsIsSharedOnlyAmongEqualRights(t *testing.T) {
	c, d := newAnswers(), &catalogOf{names: []string{"web"}}
	for i := range decisionsMax {
		d.names = append(d.names, fmt.Sprint("hidden", i))
	}
	d.names = append(d.names, "db")
	for _, names := range [][]string{{"web", "db"}, {"web"}, {"web"}} {
		e, err := c.get(d.read(readerOf(t, names...)))
		check(t, err)
		if got := bodyOf(c, e); got != d.body(0, names...) {
			t.Errorf("a reader of %q gets %s", names, got)
		}
	}
	if d.made.Load() != 2 {
		t.Errorf("%d answers were made", d.made.Load())
	}
}

// Each reader stalls with another version. Together they need more than the bound.
func TestStalledReadersHoldNoMoreThanTheBoundAndStillGetTheirAnswers(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	c, d := newAnswers(), &catalogOf{names: strings.Split("abcdefghijklmnop", ""), padding: strings.Repeat("x", 1<<20)}
	var stalled []*cached
	for version := range uint64(6) {
		d.version.Store(version)
		e, err := c.get(d.read(nil))
		check(t, err)
		stalled = append(stalled, e)
		bodyOf(c, mustGet(t, c, d.read(nil))) // a second reader makes the copy
	}
	held := 0
	for _, e := range stalled {
		for _, text := range e.texts[1:] {
			held += len(text)
		}
	}
	if held > answersBytes {
		t.Errorf("they hold %d bytes", held)
	}
	for version, e := range slices.Backward(stalled) {
		if bodyOf(c, e) != d.body(uint64(version), d.names...) {
			t.Errorf("version %d has another body", version)
		}
	}
	if c.queue.Len() > len(d.names) {
		t.Errorf("%d parts are kept after all have read", c.queue.Len())
	}
}

func mustGet(t *testing.T, c *answers, d *cacheRead) *cached {
	t.Helper()
	e, err := c.get(d)
	check(t, err)
	return e
}

// longList returns a small cache, and data that it streams.
func longList() (*answers, *catalogOf) {
	c := newAnswers()
	c.idleCatalog.limit, c.idleOther.limit = 16<<10, 16<<10
	return c, &catalogOf{names: slices.Repeat([]string{"a", "b"}, 20), padding: strings.Repeat("x", 1<<10)}
}

func TestReadersShareAnAnswerThatIsEncodedWhileItIsSent(t *testing.T) {
	c, d := longList()
	for _, e := range []*cached{mustGet(t, c, d.read(nil)), mustGet(t, c, d.read(nil))} {
		if e.body.Size() != -1 || bodyOf(c, e) != d.body(0, d.names...) || d.encoded.Load() != 40 {
			t.Errorf("the size is %d, and %d parts were encoded", e.body.Size(), d.encoded.Load())
		}
	}
}

func TestExportsOneAfterAnotherMakeNoCopy(t *testing.T) {
	c, d := longList()
	c.limit = 64 << 10
	for range 3 {
		e := mustGet(t, c, d.read(nil))
		for i := range d.names {
			if _, err := c.text(e, i, new([]byte)); err != nil || c.queue.Len() != 1 {
				t.Fatalf("%d parts are kept at part %d: %v", c.queue.Len(), i, err)
			}
		}
		if bodyOf(c, e) != d.body(0, d.names...) || c.queue.Len() != 1 {
			t.Errorf("the body is wrong, or %d bytes are left", c.bytes)
		}
	}
}

func TestAnExportThatIsPolledIsKept(t *testing.T) {
	c, d := longList()
	c.limit = 64 << 10
	for i, want := range []int64{40, 39, 39, 39, 0, 0} {
		body := bodyOf(c, mustGet(t, c, d.read(nil)))
		if got := d.encoded.Swap(0); got != want || body != d.body(0, d.names...) {
			t.Errorf("read %d has encoded %d parts, want %d and the whole body", i, got, want)
		}
	}
}

func TestALongAnswerIsKeptOnceItIsRepeated(t *testing.T) {
	for _, ofCatalog := range []bool{false, true} {
		c, d := longList()
		read := d.read(nil)
		read.ofCatalog = ofCatalog
		for i, want := range []int64{40, 39, 0} {
			body := bodyOf(c, mustGet(t, c, read))
			if got := d.encoded.Swap(0); got != want || body != d.body(0, d.names...) {
				t.Errorf("catalog %t: read %d has encoded %d parts, want %d and the whole body", ofCatalog, i, got, want)
			}
		}
	}
}

func TestLookupsAndKeysStayCachedInASmallContainer(t *testing.T) {
	before := debug.SetMemoryLimit(45 << 20) // of 64 MiB
	c := newAnswers()
	debug.SetMemoryLimit(before)
	d := &catalogOf{names: strings.Split("abcdefg", ""), padding: strings.Repeat("x", 100_000)} // as 1,000 instances
	for _, path := range slices.Repeat([]string{"web", "db", "keys"}, 2) {
		read := d.read(nil)
		read.path, read.ofCatalog = path, path != "keys"
		bodyOf(c, mustGet(t, c, read))
	}
	if got := d.encoded.Load(); got != 3*7 {
		t.Errorf("%d parts were encoded", got)
	}
}

func TestTheCacheGivesWayWhileMemoryIsShort(t *testing.T) {
	c, d := longList()
	c.limit, c.isShort = 64<<10, func() bool { return true }
	for _, e := range []*cached{mustGet(t, c, d.read(nil)), mustGet(t, c, d.read(nil))} {
		if bodyOf(c, e) != d.body(0, d.names...) || c.bytes > 16<<10 {
			t.Errorf("the body is wrong, or %d bytes are kept", c.bytes)
		}
	}
}

func TestALargeFirstValueDoesNotMakeAShortListAStream(t *testing.T) {
	_, addr := withCatalog(t, "a")
	consul(t, "PUT", addr, "/v1/kv/a", strings.Repeat("x", 250_000))
	for i := range 14 {
		consul(t, "PUT", addr, fmt.Sprint("/v1/kv/b", i), strings.Repeat("x", 50_000))
	}
	if consul(t, "GET", addr, "/v1/kv/?recurse", "").header.Get("Content-Length") == "" {
		t.Error("it is streamed")
	}
}

func TestTheCacheShrinksUnderAMemoryLimit(t *testing.T) {
	before := debug.SetMemoryLimit(64 << 20)
	c := newAnswers()
	debug.SetMemoryLimit(before)
	if c.limit != 8<<20 || c.idleCatalog.limit != 4<<20 || c.idleOther.limit != 2<<20 {
		t.Errorf("the limits are %d, %d and %d", c.limit, c.idleCatalog.limit, c.idleOther.limit)
	}
}

func TestAnAnswerEndsWithItsFirstValue(t *testing.T) {
	c, made, expires := newAnswers(), 0, time.Unix(100, 0)
	for _, tt := range []struct{ now, made int }{{98, 1}, {99, 1}, {100, 2}} {
		e, err := c.get(&cacheRead{now: time.Unix(int64(tt.now), 0), version: func() uint64 { return 1 }, read: func(*caller) (result, error) {
			made++
			return result{parts: encoded.Whole(made), expires: expires}, nil
		}})
		check(t, err)
		if got := bodyOf(c, e); got != fmt.Sprintln(tt.made) {
			t.Errorf("at %d: answer %s", tt.now, got)
		}
	}
}

func TestReadersUnderConstantChangeGetNothingOldAndLeaveNothingBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, d := newAnswers(), &catalogOf{names: []string{"a", "b", "c"}}
		var readers sync.WaitGroup
		for i := range 20 {
			names := d.names[:1+i%3]
			who := readerOf(t, names...)
			readers.Go(func() {
				for range 50 {
					least := d.version.Add(rand.Uint64N(2))
					if e, err := c.get(d.read(who)); err != nil || e.index < least || bodyOf(c, e) != d.body(e.index, names...) {
						t.Errorf("after version %d: %+v, %v", least, e, err)
					}
				}
			})
		}
		readers.Wait()
		failing := cacheRead{query: query{path: "wrong"}, version: d.version.Load, read: func(*caller) (result, error) { return result{}, errors.ErrUnsupported }}
		if _, err := c.get(&failing); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("a read that fails returns %v", err)
		}
		synctest.Sleep(answersAge)
		if c.bytes != 0 || c.queue.Len() != 0 || len(c.byQuery) != 0 {
			t.Errorf("%d bytes, %d parts and %d queries are left", c.bytes, c.queue.Len(), len(c.byQuery))
		}
	})
}

func TestAListOfKeysInPartsHasEachKeyOnce(t *testing.T) {
	_, addr := withCatalog(t, "a")
	value := strings.Repeat("x", encoded.PartBytes/3)
	for i := range 10 {
		consul(t, "PUT", addr, fmt.Sprint("/v1/kv/dir/", i), value)
	}
	consul(t, "PUT", addr, "/v1/kv/other", value)
	var pairs []struct{ Key string }
	check(t, json.Unmarshal([]byte(consul(t, "GET", addr, "/v1/kv/dir/?recurse", "").text), &pairs))
	if got := fmt.Sprint(pairs); got != "[{dir/0} {dir/1} {dir/2} {dir/3} {dir/4} {dir/5} {dir/6} {dir/7} {dir/8} {dir/9}]" {
		t.Errorf("got %s", got)
	}
}

func TestAnswersThatNobodyReadsTakeLittleMemory(t *testing.T) {
	c, made, value := newAnswers(), 0, encoded.Raw(strings.Repeat("x", 256<<10))
	get := func(path string, ofCatalog bool) *cached {
		d := cacheRead{query: query{path: path}, ofCatalog: ofCatalog, version: func() uint64 { return 1 }, read: func(*caller) (result, error) {
			made++
			return result{parts: encoded.Whole(value)}, nil
		}}
		e, err := c.get(&d)
		check(t, err)
		return e
	}
	c.release(get("service", true))
	c.release(get("watched", false))
	defer c.release(get("watched", false))
	for i := range 100 {
		c.release(get(fmt.Sprint("key", i), false))
	}
	if c.bytes > 5<<20 {
		t.Errorf("%d bytes are kept after a read of each key", c.bytes)
	}
	made = 0
	c.release(get("service", true))
	c.release(get("watched", false))
	if made > 0 {
		t.Errorf("the keys have displaced %d answers that are of the catalog, or being read", made)
	}
	for i := range 100 {
		c.release(get(fmt.Sprint("service", i), true))
	}
	if c.bytes > 21<<20 {
		t.Errorf("%d bytes are kept after a read of each service", c.bytes)
	}
}

func TestAShortAnswerWaitsForNoTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cache, text := newAnswers(), `["web"]`
		cache.turn = turnstile.New(func() { t.Error("a short answer has taken a turn") })
		e, err := cache.get(&cacheRead{
			version: func() uint64 { return 1 },
			read:    func(*caller) (result, error) { return result{parts: encoded.Whole(encoded.Raw(text))}, nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		defer cache.release(e)
		w := httptest.NewRecorder()
		cache.send(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil), e, true)
		streams := waiters{turn: cache.turn}
		if err := streams.writeEvent(w, serviceEvent{text: []byte(text)}); err != nil {
			t.Fatal(err)
		}
		if strings.Count(w.Body.String(), text) != 2 {
			t.Errorf("got %q, want the answer and the event", w.Body)
		}
	})
}

func TestALongAnswerIsStreamedUnlessOthersWaitForIt(t *testing.T) {
	for others := range 2 {
		c, d := newAnswers(), (&catalogOf{names: []string{"db", "web"}}).read(readerOf(t, "db", "web"))
		c.idleCatalog.limit, c.idleOther.limit = 1, 1
		d.read = func(*caller) (result, error) {
			c.locked(func() { c.byQuery[d.query].makers += others })
			part := func() any { return []int{1} }
			return result{parts: []func() any{part, part}}, nil
		}
		e, err := c.get(d)
		check(t, err)
		if streamed, got := e.body.IsStreamed(), bodyOf(c, e); streamed != (others == 0) || strings.TrimSpace(got) != "[1,1]" {
			t.Errorf("%d others wait: %q is streamed: %v", others, got, streamed)
		}
	}
}
