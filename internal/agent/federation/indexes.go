package federation

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation/renumber"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation/watch"
	"github.com/hearsay-gossip/hearsay/internal/agent/memory"
)

// indexesBytes bounds what an agent remembers of the indexes that it has given out. It is enough for some 500,000 items.
const indexesBytes = 64 << 20

// isRenumbered reports whether a request gets the indexes of this agent. Policies and tokens keep theirs, which are
// the same in all datacenters, and other responses have no index in their body.
func isRenumbered(req *Request) bool {
	below := func(prefix string) bool { return strings.HasPrefix(req.Path, prefix) }
	return isRead(req.Method) && slices.ContainsFunc([]string{api.KVPath, "/v1/catalog/", "/v1/health/", api.StoredQueryPath}, below)
}

// indexes drives a [renumber.Table] between the clients of an agent and its stage. It is safe for concurrent use.
type indexes struct {
	watches *stage

	mu    sync.Mutex
	table *renumber.Table
}

func newIndexes(watches *stage) *indexes {
	return &indexes{watches: watches, table: renumber.New(memory.CacheSize(indexesBytes))}
}

// read answers a read. The stage does not know the index of a blocking query. So that query first gets the present
// response, and if its client has that already, waits for the next one by the stage's index.
func (x *indexes) read(ctx context.Context, req Request) (*Response, error) {
	seen, end := req.Index, time.Now().Add(req.Wait)
	req.Index, req.Follow = 0, req.Follow || seen != 0
	resp, upstream, err := x.ask(ctx, req, seen)
	if err != nil || seen == 0 || upstream == 0 || resp.Index > seen {
		return resp, err
	}
	req.Index, req.Wait = upstream, time.Until(end)
	if seen > resp.Index { // the index is from another agent, which may have got a change first
		req.Wait = min(req.Wait, watch.AheadMax)
	}
	resp, _, err = x.ask(ctx, req, seen)
	return resp, err
}

// ask returns a response of the stage with the indexes of this agent, and the stage's own index. That is 0 if no
// blocking query can follow the response.
func (x *indexes) ask(ctx context.Context, req Request, seen uint64) (_ *Response, upstream uint64, _ error) {
	begun := time.Now()
	result, _, err := x.watches.read(ctx, req)
	if err != nil {
		return nil, 0, err
	}
	resp, isKV := result.For(&req), strings.HasPrefix(req.Path, api.KVPath)
	if !resp.Watchable() {
		return resp, 0, nil
	}
	if isKV && renumber.IsFromEtcd(resp.Index) {
		return resp, resp.Index, nil
	}
	result.Decode.Do(func() {
		isJSON := strings.HasPrefix(resp.Header.Get("Content-Type"), "application/json") // a raw value is text
		result.Value = renumber.Parse(resp.Status, resp.Index, resp.Body, isJSON)
	})
	// The stage may move a token between its own watch and a shared one, which must not change the indexes.
	reader := "class " + resp.Rights.Class(req.Path)
	if resp.Rights.Class(req.Path) == "" {
		reader = "token " + req.Token
	}
	query, _ := url.ParseQuery(req.Query) // this agent has encoded it
	key := renumber.Request{
		Datacenter: req.Datacenter, Path: req.Path, Query: req.Query, Reader: reader, IsKV: isKV, OneKey: isKV && !query.Has("recurse"),
	}
	client := renumber.Client{Seen: seen}
	if req.Index != 0 {
		client.Waited = max(time.Since(begun), 1)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	resp.Index, resp.Body = x.table.Number(time.Now(), key, client, result.Value.(*renumber.Version))
	return resp, result.Index, nil
}
