package locks

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"
)

// The first read of an agent determines the ID of its store. From then on, a member of etcd that lacks this ID counts
// as failed, whether it is empty or has other data. A restored snapshot has the same ID.

var errOtherStore = errors.New("this member belongs to another etcd, or has lost its data; " +
	"to accept a new store, stop all programs that hold locks, and restart all agents")

// storeID returns the content of idRow. It is empty before the first read.
func (c *client) storeID() string {
	if id := c.id.Load(); id != nil {
		return *id
	}
	return ""
}

// inStore sends a request to a member, unless that member has another store.
func (c *client) inStore(ctx context.Context, m *member, req request) (*response, error) {
	id := c.storeID()
	if id == "" {
		return c.authenticated(ctx, m, req)
	}
	if req.path == txnPath {
		return c.guarded(ctx, m, id, req)
	}
	// A request for a lease cannot have conditions, so it follows a transaction at the same member.
	if last := m.confirmed.Load(); req.afterRead || last == nil || time.Since(*last) >= attemptTimeout {
		if _, err := c.guarded(ctx, m, id, c.idRequest()); err != nil {
			return nil, err
		}
	}
	return c.authenticated(ctx, m, req)
}

// guarded sends a transaction with the ID as a further condition. If a condition fails, the transaction also reads the
// ID, which shows whether that was the reason.
func (c *client) guarded(ctx context.Context, m *member, id string, req request) (*response, error) {
	conditions, _ := req.body["compare"].([]object)
	reads, _ := req.body["failure"].([]object)
	req.body = maps.Clone(req.body) // a retry begins with the original
	req.body["compare"] = append(slices.Clip(conditions), c.at(only(idRow), object{"target": "VALUE", "value": []byte(id)}))
	req.body["failure"] = append(slices.Clip(reads), c.pageRequest(only(idRow), 1, 0))
	r, err := c.authenticated(ctx, m, req)
	if err != nil {
		return nil, err
	}
	if !r.Succeeded {
		if len(r.Responses) != len(reads)+1 {
			return nil, errIncomplete
		}
		if c.idIn(r.Responses[len(reads)].Page) != id {
			return nil, errOtherStore
		}
		r.Responses = r.Responses[:len(reads)]
		if len(r.Responses) < req.pages { // a read has no other condition that could have failed
			return nil, errIncomplete
		}
	}
	m.confirmed.Store(new(time.Now()))
	c.foreign.Delete(m.index)
	return r, nil
}

// idRequest is a linearizable read of idRow.
func (c *client) idRequest() request {
	return request{path: txnPath, body: object{"success": []object{c.pageRequest(only(idRow), 1, 0)}}, pages: 1}
}

// idIn returns the ID in the response to a read of idRow.
func (c *client) idIn(p page) string {
	rows := make(map[string]row)
	c.addRows(rows, p)
	return string(rows[idRow].value)
}
