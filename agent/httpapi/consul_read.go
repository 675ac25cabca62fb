package httpapi

import (
	"bytes"
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/storedquery"
	"github.com/hearsay-gossip/hearsay/member"
)

// reader makes the answer to a read.
type reader func(a *ask) (result, error)

// result is the answer to a read.
type result struct {
	body  any
	parts []any  // lists that are joined in the place of body; may be nil
	index uint64 // of the topic at that moment
	found bool   // see [noteFound]
	held  int    // how many instances are a last resort
}

// listResult returns the items that match the filter of a read.
func listResult[T any](a *ask, items []T, index uint64, held int) (result, error) {
	items, err := filtered(a.filter, items)
	return result{body: items, index: index, found: len(items) > 0, held: held}, err
}

// listPart is how many checks are converted and encoded at once. All checks of a large cluster take 100 MB in either
// form. After one allocation of that size, every goroutine that allocates must help the garbage collector; and
// the copy of such a buffer cannot be interrupted.
const listPart = 1024

// checksResult is listResult for checks, of which there may be hundreds of thousands.
func checksResult(a *ask, checks []*catalog.Check, index uint64, held int) (result, error) {
	res, err := listResult(a, []api.HealthCheck{}, index, held)
	for part := range slices.Chunk(seen(checks, a.caller.seesCheck), listPart) {
		if items, _ := filtered(a.filter, checkShapes(part)); len(items) > 0 { // err is that of the filter
			res.parts, res.found = append(res.parts, items), true
		}
	}
	return res, err
}

// encode adds the text of a result.
func (e *encoded) encode(res *result, pretty bool) error {
	parts := res.parts
	if parts == nil {
		parts = []any{res.body}
	}
	for i, part := range parts {
		text, err := encode(part, pretty)
		if err != nil {
			return err
		}
		if i > 0 {
			text[0] = ','
		}
		if i < len(parts)-1 {
			text = bytes.TrimSpace(bytes.TrimSuffix(text, []byte("]\n")))
		}
		e.texts, e.size = append(e.texts, text), e.size+len(text)
	}
	return nil
}

// answerRead answers a read of a topic. A blocking read is answered when the index of the topic is larger
// than that of the request, or the wait is over. Equal answers are encoded once.
func (b *backend) answerRead(w http.ResponseWriter, r *http.Request, topic catalog.Topic, read reader) error {
	if err := b.catalogue.ready(); err != nil {
		return err
	}
	a, err := b.askOf(r)
	if err != nil {
		return err
	}
	if err := block(r, a.index, a.wait, func(ctx context.Context, index uint64) { b.catalogue.Wait(ctx, topic, index) }); err != nil {
		return err
	}
	key := ""
	if a.near == "" { // round-trip times change while the index stays the same
		key = a.cacheKey(r.URL.Path)
		if e := b.encoded.get(key); e != nil && e.index == b.catalogue.Index(topic) {
			if e.hidden != nil {
				a.caller.missed.Store(e.hidden)
			}
			return b.writeEncoded(w, r, e)
		}
	}
	res, err := read(&a)
	if err != nil {
		return err
	}
	e := &encoded{index: res.index, found: res.found, held: res.held}
	if a.caller != nil {
		e.hidden = a.caller.missed.Load()
	}
	if err := e.encode(&res, a.pretty); err != nil {
		return err
	}
	e.indexText, e.length = []string{strconv.FormatUint(res.index, 10)}, []string{strconv.Itoa(e.size)}
	if key != "" {
		b.encoded.put(key, e)
	}
	return b.writeEncoded(w, r, e)
}

// cacheKey is equal for requests that get the same answer.
func (a *ask) cacheKey(path string) string {
	view := a.caller.view()
	return strconv.Itoa(len(view)) + ":" + view + path + "\x00" + a.key
}

// encoded is an answer as it goes to readers.
type encoded struct {
	index  uint64
	found  bool
	held   int
	hidden *acl.Access // the first object that the reader may not see, if there is one
	texts  [][]byte
	size   int // of all texts

	indexText, length []string // values of headers
}

// readHeaders are the same in all responses to reads.
var readHeaders = http.Header{"X-Consul-Effective-Consistency": {"stale"}, "Content-Type": {"application/json"}}

func (b *backend) writeEncoded(w http.ResponseWriter, r *http.Request, e *encoded) error {
	header := w.Header()
	maps.Copy(header, readHeaders)
	header["X-Consul-Index"], header["Content-Length"] = e.indexText, e.length
	b.catalogue.doubts(w, e.held)
	noteFound(w, e.found)
	for _, text := range e.texts {
		writeWhole(w, r, text)
	}
	return nil
}

const (
	// encodedMax and encodedBytes bound the answers that are kept. Those of 10,000 services with
	// one instance each take 10 MB.
	encodedMax   = 16384
	encodedBytes = 16 << 20
)

// encodings is a cache of encoded answers. It is safe for concurrent use.
type encodings struct {
	mu    sync.RWMutex
	all   map[string]*encoded
	bytes int
}

func (c *encodings) get(key string) *encoded {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.all[key]
}

// put keeps an answer. If there is no room, it drops all others first; those that are asked for
// often are soon there again.
func (c *encodings) put(key string, e *encoded) {
	size := len(key) + e.size
	if size > encodedBytes/4 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.all[key]; old != nil {
		c.bytes -= len(key) + old.size
	}
	if c.all == nil || len(c.all) >= encodedMax || c.bytes+size > encodedBytes {
		c.all, c.bytes = make(map[string]*encoded), 0
	}
	c.all[key] = e
	c.bytes += size
}

// ask holds the parameters of a read of the catalogue.
type ask struct {
	caller  *caller
	consul  bool // it may find the service "consul" that nobody has registered
	index   uint64
	wait    time.Duration
	dc      string // empty: all
	near    string
	tags    []string // in lower case
	meta    []string // of the node, each "key:value"
	passing bool
	pretty  bool
	filter  *filter
	// key is the same for requests that differ only in index and wait.
	key string
}

// askOf reads the parameters of a read.
func (b *backend) askOf(r *http.Request) (a ask, err error) {
	q := r.URL.Query()
	a.caller, a.consul = callerOf(r), !q.Has("registered")
	if a.index, a.wait, err = b.waiters.blocking(r, q); err != nil {
		return a, err
	}
	if a.passing, err = flagOf(q, "passing"); err != nil {
		return a, err
	}
	a.pretty, a.dc, a.near = q.Has("pretty"), q.Get("dc"), q.Get("near")
	a.meta = slices.DeleteFunc(q["node-meta"], func(m string) bool { return m == "" })
	for _, t := range q["tag"] {
		a.tags = append(a.tags, strings.ToLower(t))
	}
	if a.filter, err = filterIn(q); err != nil {
		return a, err
	}
	if len(q) > 0 {
		a.key = strings.Join(slices.Concat([]string{strconv.FormatBool(a.passing), strconv.FormatBool(a.pretty), strconv.FormatBool(a.consul), a.dc, q.Get("filter")}, a.tags, []string{""}, a.meta), "\x00")
	}
	return a, nil
}

// wantsNode reports whether a node has the datacenter and the metadata that were asked for.
func (a *ask) wantsNode(n *catalog.Node) bool {
	if a.dc != "" && n.Datacenter != a.dc {
		return false
	}
	for _, m := range a.meta {
		key, value, _ := strings.Cut(m, ":")
		if have, there := n.Meta[key]; !there || have != value {
			return false
		}
	}
	return true
}

// wants reports whether an instance was asked for, and may be shown.
func (a *ask) wants(i *catalog.Instance) bool {
	if a.passing && i.Status != catalog.Passing || !a.wantsNode(i.Node) {
		return false
	}
	for _, want := range a.tags {
		if !slices.ContainsFunc(i.Service.Tags, func(t string) bool { return strings.EqualFold(t, want) }) {
			return false
		}
	}
	return a.caller.seesInstance(i)
}

// sortNear orders items by the estimated round trip between their nodes and the one that ?near=
// names. If the named node is unknown, the order stays.
func sortNear[T any](node Node, near string, items []T, nodeOf func(*T) member.NodeID) {
	if near == "" {
		return
	}
	from, known := node.Self(), true
	if near != "_agent" {
		from, known = memberNamed(node, near)
	}
	if known {
		storedquery.SortByDistance(node, from.ID, items, nodeOf)
	}
}
