package httpapi

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/rotation"
)

// Keys is what the interface needs of a [rotation.Keyring].
type Keys interface {
	Keys() []rotation.Key
	Status() rotation.Status
	Install(ctx context.Context, id rotation.KeyID, omit rotation.Members) (rotation.Step, error)
	Use(ctx context.Context, id rotation.KeyID, omit rotation.Members) (rotation.Step, error)
	Remove(ctx context.Context, id rotation.KeyID, omit rotation.Members) (rotation.Step, error)
	Readmit(ctx context.Context, nameOrID string) (rotation.Step, error)
}

// keyStepTimeout bounds the wait for the confirmations of a step. It is shorter than clients wait.
// The answer lists the members that have not confirmed by then.
const keyStepTimeout = 15 * time.Second

var errPlaintext = refuse(http.StatusConflict, api.ReasonBadRequest, "traffic is plaintext: there are no ring keys")

// hearsayKeys serves the ring keys of the cluster.
type hearsayKeys struct {
	node Node
	keys Keys // nil: traffic is plaintext
}

func (h *hearsayKeys) list(w http.ResponseWriter, _ *http.Request) error {
	if h.keys == nil {
		return errPlaintext
	}
	return ok(w, ringKeysOf(h.keys.Keys()))
}

func ringKeysOf(keys []rotation.Key) []api.RingKey {
	out := make([]api.RingKey, len(keys))
	for i, k := range keys {
		out[i] = api.RingKey{ID: k.ID.String(), State: string(k.State)}
		if !k.Since.IsZero() {
			since := k.Since.UTC()
			out[i].Since = &since
		}
	}
	return out
}

func (h *hearsayKeys) status(w http.ResponseWriter, _ *http.Request) error {
	if h.keys == nil {
		return errPlaintext
	}
	status := h.keys.Status()
	out := api.RingStatus{Keys: ringKeysOf(status.Keys), Members: make([]api.RingMember, len(status.Members)), Problem: status.Problem}
	if status.Lacks != (rotation.KeyID{}) {
		out.Lacks = status.Lacks.String()
	}
	for i := range status.Members {
		m := &status.Members[i]
		row := api.RingMember{Member: m.Member.Name, ID: m.Member.ID.String(), State: m.Member.State.String(), Keys: []string{}, Problem: m.Problem}
		for _, id := range m.Keys {
			row.Keys = append(row.Keys, id.String())
		}
		out.Members[i] = row
	}
	return ok(w, out)
}

func (h *hearsayKeys) install(w http.ResponseWriter, r *http.Request) error {
	return h.step(w, r, true, Keys.Install)
}

func (h *hearsayKeys) use(w http.ResponseWriter, r *http.Request) error {
	return h.step(w, r, false, Keys.Use)
}

func (h *hearsayKeys) remove(w http.ResponseWriter, r *http.Request) error {
	return h.step(w, r, false, Keys.Remove)
}

// step runs one step of a key rotation with the key that the request names. If mints is set, the
// request may omit the key, and the step creates a new one.
func (h *hearsayKeys) step(w http.ResponseWriter, r *http.Request, mints bool,
	take func(Keys, context.Context, rotation.KeyID, rotation.Members) (rotation.Step, error),
) error {
	if h.keys == nil {
		return errPlaintext
	}
	var req api.RingRequest
	if err := decode(r, &req); err != nil {
		return err
	}
	var id rotation.KeyID
	if req.ID != "" || !mints {
		if err := id.UnmarshalText([]byte(req.ID)); err != nil {
			return refuse(http.StatusBadRequest, api.ReasonBadRequest, quote(req.ID)+" is not the ID of a ring key: want 8 hexadecimal digits")
		}
	}
	counted := h.keys.Status().Members // includes members known only from an earlier run
	for _, name := range req.Without {
		_, err := lookup(h.node, name)
		if err != nil && !slices.ContainsFunc(counted, func(m rotation.MemberStatus) bool { return m.Member.Name == name || m.Member.ID.String() == name }) {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(r.Context(), keyStepTimeout)
	defer cancel()
	step, err := take(h.keys, ctx, id, req.Without)
	return answerStep(w, &step, err)
}

func (h *hearsayKeys) readmit(w http.ResponseWriter, r *http.Request) error {
	if h.keys == nil {
		return errPlaintext
	}
	var req api.RetireRequest
	if err := decode(r, &req); err != nil {
		return err
	}
	step, err := h.keys.Readmit(r.Context(), req.Member)
	return answerStep(w, &step, err)
}

func answerStep(w http.ResponseWriter, step *rotation.Step, err error) error {
	var blocked *rotation.Blocked
	switch {
	case errors.As(err, &blocked):
		return refuse(http.StatusConflict, api.ReasonBlocked, err.Error())
	case err != nil:
		return err
	}
	out := api.RingStep{ID: step.Key.String(), Confirmed: []string{}, Missing: []api.RingMissing{}}
	for i := range step.Confirmed {
		out.Confirmed = append(out.Confirmed, step.Confirmed[i].Name)
	}
	for i := range step.Missing {
		m := &step.Missing[i]
		out.Missing = append(out.Missing, api.RingMissing{
			Member: m.Member.Name, ID: m.Member.ID.String(), State: m.Member.State.String(), Reason: m.Reason,
		})
	}
	return ok(w, out)
}
