package locks

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	// By default etcd accepts 128 operations in a transaction. For nested transactions it adds up only the lengths
	// along each path, so groups of 32 make room for about 3,000 writes.
	flatOpsMax, groupOps = 128, 32

	// A range is read in pages, so that no single request looks like an outage. The first page is small because
	// the size of the values is not known yet.
	pageRowsMin, pageRowsMax = 32, 2048
	pageGrowth               = 16
	pageBytes                = 4 << 20
	// readBytesMax bounds the memory for one read.
	readBytesMax = 256 << 20
	// After its first page, a read that may exceed longReadBytes waits for its turn. Only the number of connections limits
	// how many first pages are read at once.
	longReadBytes, longReadsMax = 1 << 20, 2
)

type object = map[string]any

// response has the fields of all responses of the gateway.
type response struct {
	Header struct {
		ClusterID uint64 `json:"cluster_id,string"`
		Revision  uint64 `json:",string"`
	}
	Succeeded bool
	Responses []struct {
		Page page `json:"response_range"`
	}
	ID     int64 `json:",string"`
	TTL    int64 `json:",string"`
	Token  string
	Result *struct { // of a stream
		TTL      int64 `json:",string"`
		Canceled bool
	}
}

type page struct {
	Kvs []struct {
		Key, Value []byte
		Modified   uint64 `json:"mod_revision,string"`
		Lease      int64  `json:",string"`
	}
	More  bool
	Count int64 `json:",string"`
}

// Some responses of etcd show that it works, so that another member would respond in the same way.
var (
	errToken     = errors.New("etcd needs a login with etcd-user and etcd-password-file")
	errRefused   = errors.New("etcd refuses this agent's requests") // until an operator acts
	errDenied    = fmt.Errorf("%w for its rows", errRefused)
	errFull      = fmt.Errorf("%w", errRefused)
	errPassword  = fmt.Errorf("%w to log in", errRefused)
	errRevision  = errors.New("etcd does not have the revision")
	errAuthIsOff = errors.New("etcd needs no login")
	errDeclined  = errors.New("etcd has declined the request")
)

// refusals maps etcd's messages to those errors. Its status codes are too coarse, and its own client also compares messages.
var refusals = []struct {
	message string
	kind    error
}{
	{"invalid auth token", errToken},
	{"user name is empty", errToken},
	{"revision of auth store is old", errToken},
	{"revision in header is old", errToken},
	{"authentication is not enabled", errAuthIsOff},
	{"authentication failed", errPassword},
	{"permission denied", errDenied},
	{"database space exceeded", errFull},
	{"CommonName", errRefused},
	{"too many operations", ErrTooLarge},
	{"request is too large", ErrTooLarge},
	{"received message larger than max", ErrTooLarge},
	{"required revision", errRevision},
	{"lease not found", errDeclined},
	{"too many requests", errDeclined},
}

func isRefusal(err error) bool {
	for _, r := range refusals {
		if errors.Is(err, r.kind) {
			return true
		}
	}
	return false
}

// decodeResponse returns a response, or the error that it holds. The body decides, because a stream can report an
// error with status 200.
func decodeResponse(status string, body []byte) (*response, error) {
	var r response
	if json.Unmarshal(body, &r) == nil && (r.Header.Revision != 0 || r.Result != nil) {
		return &r, nil
	}
	var failure struct {
		Message string
		Error   struct{ Message string }
	}
	_ = json.Unmarshal(body, &failure) // Error may be a string, and the body may be plain text
	message := cmp.Or(failure.Message, failure.Error.Message, fmt.Sprintf("%s: %.200q", status, strings.TrimSpace(string(body))))
	for _, known := range refusals {
		if strings.Contains(message, known.message) {
			return nil, fmt.Errorf("%w: %s", known.kind, message)
		}
	}
	return nil, errors.New(message)
}

// at adds the range of a span to a message.
func (c *client) at(s span, message object) object {
	message["key"] = []byte(c.Root + s.start)
	if s.end != "" {
		message["range_end"] = []byte(c.Root + s.end)
	}
	return message
}

func (c *client) pageRequest(s span, limit int, revision uint64) object {
	return object{"request_range": c.at(s, object{"limit": limit, "revision": revision, "keys_only": s.namesOnly})}
}

func (c *client) notAfter(s span, revision uint64) object {
	return c.at(s, object{"target": "MOD", "result": "LESS", "mod_revision": revision + 1})
}

// read returns the rows of some spans at one revision. It is linearizable.
func (c *client) read(ctx context.Context, spans []span) (map[string]row, uint64, error) {
	var requests []object
	for _, s := range spans {
		requests = append(requests, c.pageRequest(s, pageRowsMin, 0))
	}
	first, err := c.call(ctx, request{path: txnPath, body: object{"success": requests}, pages: len(spans)})
	if err != nil {
		return nil, 0, err
	}
	rows, total, hasTurn := make(map[string]row), 0, false
	defer func() {
		if hasTurn {
			<-c.longReads
		}
	}()
	for i, rest := range spans {
		for p := first.Responses[i].Page; len(p.Kvs) > 0; {
			last, size := c.addRows(rows, p)
			rest.start = last + "\x00"
			total += size
			if total > readBytesMax {
				return nil, 0, fmt.Errorf("%w: it covers more than %d MiB; name a longer prefix", ErrTooLarge, readBytesMax>>20)
			}
			if !p.More {
				break
			}
			rowBytes := size/len(p.Kvs) + 1
			limit := min(len(p.Kvs)*pageGrowth, pageBytes/rowBytes+1, pageRowsMax)
			if !hasTurn && total+limit*rowBytes > longReadBytes {
				if err := c.awaitTurn(ctx); err != nil {
					return nil, 0, err
				}
				hasTurn = true
			}
			if p, err = c.nextPage(ctx, rest, limit, first.Header.Revision); err != nil {
				return nil, 0, err
			}
		}
	}
	return rows, first.Header.Revision, nil
}

// awaitTurn adds an element to longReads. If etcd has failed meanwhile, all waiting reads fail at once, so that the
// queue does not delay the news for a holder.
func (c *client) awaitTurn(ctx context.Context) error {
	select {
	case c.longReads <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	if _, h := c.state(); h.failingFor() >= patience {
		<-c.longReads
		return fmt.Errorf("%w: %w", ErrUnavailable, h.failure)
	}
	return nil
}

// addRows adds the rows of a page to a map. It returns the name of the last row, and the size of the page.
func (c *client) addRows(rows map[string]row, p page) (last string, size int) {
	for _, kv := range p.Kvs {
		last = strings.TrimPrefix(string(kv.Key), c.Root)
		rows[last] = row{value: kv.Value, lease: kv.Lease, modified: kv.Modified}
		size += len(kv.Key) + len(kv.Value)
	}
	return last, size
}

// nextPage reads a further page. If that fails, the page may have had larger values than expected, so the retries ask for few rows.
func (c *client) nextPage(ctx context.Context, s span, limit int, revision uint64) (page, error) {
	upTo := func(limit int) request {
		return request{path: txnPath, body: object{"success": []object{c.pageRequest(s, limit, revision)}}, pages: 1}
	}
	r, err := c.attempt(ctx, upTo(limit), attemptTimeout)
	if err != nil {
		r, err = c.call(ctx, upTo(min(limit, pageRowsMin)))
	}
	if err != nil {
		return page{}, err
	}
	return r.Responses[0].Page, nil
}

// unchanged reports whether a span certainly has the same rows as at a revision, without transferring them. It also
// returns the current revision. It is linearizable.
func (c *client) unchanged(ctx context.Context, s span, since uint64) (bool, uint64, error) {
	count := func(revision uint64) object {
		return object{"request_range": c.at(s, object{"count_only": true, "revision": revision})}
	}
	body := object{"compare": []object{c.notAfter(s, since)}, "success": []object{count(since), count(0)}}
	r, err := c.call(ctx, request{path: txnPath, body: body})
	if errors.Is(err, errRevision) {
		return false, 0, nil
	} else if err != nil {
		return false, 0, err
	}
	return len(r.Responses) == 2 && r.Responses[0].Page.Count == r.Responses[1].Page.Count, r.Header.Revision, nil
}

// commit carries out a plan, and returns its revision. The revision is 0 if a condition has failed.
func (c *client) commit(ctx context.Context, p *plan) (uint64, error) {
	revision, _, err := c.commitOrRead(ctx, p, nil)
	return revision, err
}

// commitOrRead is commit that returns the rows of some short spans if a condition has failed.
func (c *client) commitOrRead(ctx context.Context, p *plan, spans []span) (uint64, map[string]row, error) {
	var conditions, writes, reads []object
	for _, s := range spans {
		reads = append(reads, c.pageRequest(s, pageRowsMin, 0))
	}
	for name, revision := range p.revisions {
		conditions = append(conditions, c.at(only(name), object{"target": "MOD", "mod_revision": revision}))
	}
	for name, value := range p.values {
		conditions = append(conditions, c.at(only(name), object{"target": "VALUE", "value": value}))
	}
	for s, revision := range p.unwritten {
		conditions = append(conditions, c.notAfter(s, revision))
	}
	for name, r := range p.puts {
		writes = append(writes, object{"request_put": c.at(only(name), object{"value": r.value, "lease": strconv.FormatInt(r.lease, 10)})})
	}
	for s := range p.deletes {
		writes = append(writes, object{"request_delete_range": c.at(s, object{})})
	}
	if len(writes) > flatOpsMax {
		var groups []object
		for group := range slices.Chunk(writes, groupOps) {
			groups = append(groups, object{"request_txn": object{"success": group}})
		}
		writes = groups
	}
	r, err := c.call(ctx, request{path: txnPath, body: object{"compare": conditions, "success": writes, "failure": reads}, commits: true})
	if err != nil {
		return 0, nil, err
	}
	if r.Succeeded {
		return r.Header.Revision, nil, nil
	}
	rows := make(map[string]row)
	for _, read := range r.Responses {
		c.addRows(rows, read.Page)
	}
	return 0, rows, nil
}

// grant returns a new lease. It may be retried, because a surplus lease just expires.
func (c *client) grant(ctx context.Context, life time.Duration) (int64, error) {
	r, err := c.call(ctx, request{path: "lease/grant", body: object{"TTL": int64((life + time.Second - 1) / time.Second)}})
	if err != nil {
		return 0, err
	}
	return r.ID, nil
}

func (c *client) renew(ctx context.Context, lease int64) (alive bool, err error) {
	r, err := c.call(ctx, request{path: "lease/keepalive", body: object{"ID": strconv.FormatInt(lease, 10)}})
	return err == nil && r.Result != nil && r.Result.TTL > 0, err
}

// timeToLive returns an upper bound for the remaining time of a lease. It is 0 if the lease has ended. A former leader
// that has missed the last renewals would report too little, so the member has to know the current leader.
func (c *client) timeToLive(ctx context.Context, lease int64) (time.Duration, error) {
	r, err := c.call(ctx, request{path: "lease/timetolive", body: object{"ID": strconv.FormatInt(lease, 10)}, afterRead: true})
	if err != nil {
		return 0, err
	}
	// etcd rounds down. It reports a negative TTL for an ended lease, and a huge TTL just after an election.
	seconds := min(max(r.TTL+1, 0), int64(endlessLife/time.Second))
	return time.Duration(seconds) * time.Second, nil
}

// revoke ends an unused lease early. If that fails, the lease expires by itself.
func (c *client) revoke(ctx context.Context, lease int64) {
	if lease != 0 {
		_, _ = c.attempt(ctx, request{path: "lease/revoke", body: object{"ID": strconv.FormatInt(lease, 10)}}, attemptTimeout)
	}
}
