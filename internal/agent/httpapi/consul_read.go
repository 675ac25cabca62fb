package httpapi

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/encoded"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/filter"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/gzipped"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
	"github.com/hearsay-gossip/hearsay/internal/agent/storedquery"
	"github.com/hearsay-gossip/hearsay/member"
)

// reader makes the answer to a read.
type reader func(a *ask) (result, error)

// listResult returns the items that match the filter of a read, in a form. It keeps copies of those items, and what
// they point to must not change.
func listResult[T, S any](a *ask, items []T, form *shapes.Form[T, S], index uint64, held int) (result, error) {
	res := result{index: index, held: held}
	items, err := filter.ApplyAs(a.filter, items, form.Convert)
	if err != nil {
		return res, err
	}
	res.parts, res.found = form.Parts(items), len(items) > 0
	if !res.found {
		res.parts = encoded.Whole([]S{})
	}
	return res, nil
}

// checksResult is listResult for the checks that a reader sees.
func checksResult(a *ask, checks []*catalog.Check, index uint64, held int) (result, error) {
	return listResult(a, a.checkReader().checks(seen(checks, a.caller.seesCheck)), shapes.CheckForm, index, held)
}

// answerRead answers a read of a topic. A blocking read is answered when the index of the topic is larger
// than that of the request, or the wait is over.
func (b *backend) answerRead(w http.ResponseWriter, r *http.Request, topic catalog.Topic, read reader) error {
	if err := b.catalogue.offered(); err != nil {
		return err
	}
	a, err := b.askOf(r)
	if err != nil {
		return err
	}
	var closed error
	err = block(r, a.index, a.wait, func(ctx context.Context, index uint64) { closed = b.catalogue.await(ctx, topic, index) })
	if err != nil || closed != nil {
		return cmp.Or(err, closed)
	}
	a.scope = b.writeScope(r) // after the wait, in which the token may have been replaced
	e, err := b.shared(r.URL.Path, topic, a, compressionOf(r), read)
	if err != nil {
		return err
	}
	defer b.cache.release(e)
	maps.Copy(w.Header(), readHeaders)
	b.catalogue.doubts(w, e.held)
	noteTopic(w, topic, !e.found && !e.optional)
	e.describe(w)
	b.cache.send(w, r, e, a.index != 0)
	return nil
}

// shared returns the present answer to a read of a topic. The caller must release it.
func (b *backend) shared(path string, topic catalog.Topic, a ask, level gzipped.Level, read reader) (*cached, error) {
	d := cacheRead{
		query: query{path: path, params: a.params(), pretty: a.pretty, gzip: level}, caller: a.caller, ofCatalog: true,
		version: func() uint64 { return b.catalogue.Index(topic) },
		read: func(c *caller) (result, error) {
			a.caller = c
			return read(&a)
		},
	}
	if a.near != "" { // round-trip times change at any time, so only readers that wait together share an answer
		d.version = func() uint64 { return b.nearReads.Add(1) }
	}
	return b.cache.get(&d)
}

// readHeaders are the same in all responses to reads.
var readHeaders = http.Header{"X-Consul-Effective-Consistency": {"stale"}, "Content-Type": {"application/json"}}

// ask holds the parameters of a read of the catalogue.
type ask struct {
	caller     *caller
	scope      writeScope
	consul     bool // it may find the service "consul" that nobody has registered
	index      uint64
	wait       time.Duration
	near       string
	tags       []string // in lower case
	meta       []string // of the node, each "key:value"
	passing    bool
	pretty     bool
	filter     *filter.Filter
	filterText string
}

func (a *ask) checkReader() checkReader { return checkReader{a.caller, a.scope} }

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
	a.pretty, a.near = q.Has("pretty"), q.Get("near")
	a.meta = slices.DeleteFunc(q["node-meta"], func(m string) bool { return m == "" })
	for _, t := range q["tag"] {
		a.tags = append(a.tags, strings.ToLower(t))
	}
	a.filterText = q.Get("filter")
	a.filter, err = filterIn(q)
	return a, err
}

// params returns those parameters that select from the data, for a [query].
func (a *ask) params() string {
	text := strconv.AppendBool(strconv.AppendBool(make([]byte, 0, 64), a.passing), a.consul)
	text = append(text, '0'+byte(a.scope))
	for _, list := range [...][]string{{a.near, a.filterText}, a.tags, a.meta} {
		for _, item := range list {
			text = strconv.AppendQuote(text, item)
		}
		text = append(text, ';')
	}
	return string(text)
}

// wantsNode reports whether a node has the metadata that was asked for.
func (a *ask) wantsNode(n *catalog.Node) bool {
	for _, m := range a.meta {
		key, value, _ := strings.Cut(m, ":")
		if have, there := n.Meta[key]; !there || have != value {
			return false
		}
	}
	return true
}

// wantsAll reports whether that is so for each of some nodes.
func (a *ask) wantsAll(nodes []*catalog.Node) bool {
	return !slices.ContainsFunc(nodes, func(n *catalog.Node) bool { return !a.wantsNode(n) })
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

// filterIn reads ?filter=. It returns nil if that is empty.
func filterIn(q url.Values) (*filter.Filter, error) {
	if q.Get("filter") == "" {
		return nil, nil
	}
	return filter.Parse(q.Get("filter"))
}

// matching returns the items that ?filter= matches.
func matching[T any](q url.Values, items []T) ([]T, error) {
	f, err := filterIn(q)
	if err != nil {
		return nil, err
	}
	return filter.Apply(f, items)
}
