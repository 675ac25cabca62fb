package httpapi

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// receiptMax bounds the wait for a receipt, and for copies.
const receiptMax = 20 * time.Second

// send publishes the body of a request as a message. With ?wait= it answers when all live members
// have the message, or that time is over.
func (h *hearsayEvents) send(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	wait, errWait := durationOf(q, "wait", 0, receiptMax)
	ordered, errOrdered := flagOf(q, "ordered")
	to, errTo := filterOf(q)
	names, errNames := namesOfMembers(h.node, to.Names)
	if err := cmp.Or(errWait, errOrdered, errTo, errNames); err != nil {
		return err
	}
	to.Names = names
	payload, err := payloadOf(w, r)
	if err != nil {
		return err
	}
	receipt, err := h.node.Broadcast(r.Context(), hearsay.Message{
		Topic: r.PathValue("topic"), Payload: payload, Ordered: ordered, Filter: to,
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	// If that takes longer, the answer holds the progress so far.
	p, err := receipt.Wait(ctx)
	if errors.Is(err, hearsay.ErrClosed) {
		return err
	}
	report := api.SendReport{
		ID: receipt.ID().String(), Reached: p.Reached, Live: p.Live, ElapsedSeconds: p.Elapsed.Seconds(), Done: p.Done,
		Matched: liveMatches(h.node, &to),
	}
	if data := h.staleness(); !namesAll(&to) && warnOfAge(w, data) {
		report.Stale = data.Cause
	}
	return ok(w, report)
}

// namesAll reports whether a filter names each member that it is for. The sender then sees which ones are missing.
func namesAll(f *hearsay.Filter) bool {
	return len(f.Names) > 0 && len(f.Tags) == 0 && f.Zone == "" && !strings.Contains(strings.Join(f.Names, ""), "*")
}
