package httpapi

import (
	"fmt"
	"net/http"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
)

// The bodies of /v1/txn.
type (
	txnOp       struct{ KV *locks.Op }
	txnResult   struct{ KV locks.Pair }
	txnResponse struct {
		Results []txnResult
		Errors  []locks.Failure
	}
)

// transact serves a transaction on keys in etcd.
func (h etcdKV) transact(w http.ResponseWriter, r *http.Request, body []txnOp) (err error) {
	var ops []locks.Op
	var out locks.Outcome
	for i, op := range body {
		if op.KV == nil {
			w.Header().Set(unsupportedHeader, "transactions")
			return fmt.Errorf("%w: a transaction can have only KV operations, since the catalog is not stored in etcd", locks.ErrUnsupported)
		}
		if err := mayApply(callerOf(r), op.KV); err != nil {
			out.Failures = append(out.Failures, locks.Failure{OpIndex: i, What: err.Error()})
		}
		ops = append(ops, *op.KV)
	}
	if out.Failures == nil {
		if out, err = h.etcd.Transact(r.Context(), ops); err != nil {
			return err
		}
	}
	setAge(w.Header(), staleness{})
	if out.Failures != nil {
		writeJSON(w, http.StatusConflict, txnResponse{Errors: out.Failures})
		return nil
	}
	results := []txnResult{}
	for _, p := range seen(out.Results, callerOf(r).seesPair) {
		results = append(results, txnResult{p})
	}
	return ok(w, txnResponse{Results: results})
}

// mayApply checks the permission for an operation. As in Consul, reads are not refused, but their results are filtered.
func mayApply(c *caller, op *locks.Op) error {
	switch op.Verb {
	case locks.Get, locks.GetOrEmpty, locks.GetTree:
		return nil
	case locks.CheckIndex, locks.CheckSession:
		return c.need(acl.Key, acl.Read, op.Key)
	}
	return c.needAccess(acl.Access{Resource: acl.Key, Level: acl.Write, Name: op.Key, Below: op.Verb == locks.DeleteTree})
}

func (c *caller) seesPair(p locks.Pair) bool { return c.sees(acl.Key, p.Key) }
