package httpapi

import (
	"cmp"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/storedquery"
	"github.com/hearsay-gossip/hearsay/internal/sleep"
	"github.com/hearsay-gossip/hearsay/member"
)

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

// Bounds of the wait of a blocking read, as in Consul.
const (
	blockDefault = 5 * time.Minute
	blockMax     = 10 * time.Minute
	blockSlack   = 16 // up to a sixteenth of the wait is added, so that not all waiters return at once
)

// roundedIndex matches an index as Lua prints it, with 14 of its 16 digits. It does not say what the client has seen,
// so the read only pauses. A plus that was not escaped arrives as a space.
var roundedIndex = regexp.MustCompile(`^\d(\.\d+)?e[+ ]1\d$`)

// blocking reads ?index= and ?wait=. Without an index the wait is 0. With one it is never 0, since
// ?wait=0 stands for the default.
func (ws *waiters) blocking(r *http.Request, q url.Values) (index uint64, wait time.Duration, err error) {
	text := q.Get("index")
	rounded := roundedIndex.MatchString(text)
	if text != "" && !rounded {
		if index, err = strconv.ParseUint(text, 10, 64); err != nil {
			return 0, 0, invalid("index", text)
		}
	}
	wait, err = durationOf(q, "wait", 0, blockMax)
	switch {
	case err != nil:
		return 0, 0, invalid("wait", q.Get("wait"))
	case rounded:
		return 0, 0, ws.pause(r, min(cmp.Or(wait, aheadMax), aheadMax))
	case index == 0:
		return 0, 0, nil
	case wait == 0:
		wait = blockDefault
	}
	return index, wait + rand.N(wait/blockSlack+1), ws.mayWait(r)
}

// pause delays a read that cannot block, so that its client does not spin.
func (ws *waiters) pause(r *http.Request, d time.Duration) error {
	if err := ws.mayWait(r); err != nil {
		return err
	}
	sleep.For(r.Context(), d)
	return nil
}
