package httpapi

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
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
type hearsayKeys struct{ *backend }

// on wraps a handler that needs ring keys.
func (h *hearsayKeys) on(serve handler) handler {
	return ifOffered(h.cfg.Keys != nil, errPlaintext, serve)
}

func (h *hearsayKeys) list(w http.ResponseWriter, _ *http.Request) error {
	return ok(w, shapes(h.cfg.Keys.Keys(), ringKeyOf))
}

func ringKeyOf(k *rotation.Key) api.RingKey {
	out := api.RingKey{ID: k.ID.String(), State: string(k.State)}
	if !k.Since.IsZero() {
		out.Since = new(k.Since.UTC())
	}
	return out
}

func (h *hearsayKeys) status(w http.ResponseWriter, _ *http.Request) error {
	status := h.cfg.Keys.Status()
	out := api.RingStatus{Keys: shapes(status.Keys, ringKeyOf), Members: make([]api.RingMember, len(status.Members)), Problem: status.Problem}
	out.Expelled, out.Expelling, out.Left = shapes(status.Expelled, ringNodeOf), status.Expelling, shapes(status.Left, ringNodeOf)
	out.Awaited = shapes(status.Awaited, ringNodeOf)
	if status.Lacks != (rotation.KeyID{}) {
		out.Lacks = status.Lacks.String()
	}
	for i := range status.Members {
		m := &status.Members[i]
		row := api.RingMember{Member: m.Member.Name, ID: m.Member.ID.String(), State: m.Member.State.String(), Problem: m.Problem, LeftOut: m.LeftOut}
		row.Keys = shapes(m.Keys, (*rotation.KeyID).String)
		file := problem.DecodeKeyFile(h.node.MetaOf(m.Member.ID)[problem.KeyFileKey])
		row.OutdatedFile, row.CurrentFile = file.Path, file.Current
		out.Members[i] = row
	}
	return ok(w, out)
}

// step returns the endpoint for one step of a key rotation, with the key that the request names. If mints is set, the
// request may omit the key, and the step creates a new one.
func (h *hearsayKeys) step(mints bool, take func(Keys, context.Context, rotation.KeyID, rotation.Members) (rotation.Step, error)) handler {
	return with(ownBody, func(w http.ResponseWriter, r *http.Request, req api.RingRequest) error {
		var id rotation.KeyID
		if req.ID != "" || !mints {
			if err := id.UnmarshalText([]byte(req.ID)); err != nil {
				return badRequest(quote(req.ID) + " is not the ID of a ring key: want 8 hexadecimal digits")
			}
		}
		omit, err := h.omitted(req.Without)
		if err != nil {
			return err
		}
		if req.SkipDead {
			omit = append(omit, rotation.Dead)
		}
		ctx, cancel := context.WithTimeout(r.Context(), keyStepTimeout)
		defer cancel()
		step, err := take(h.cfg.Keys, ctx, id, omit)
		return reply(w, stepShape(&step), err)
	})
}

// omitted returns the members that a step leaves out. The beginning of an ID is replaced by the whole
// one.
func (h *hearsayKeys) omitted(names []string) (rotation.Members, error) {
	var known []string // includes members known only from an earlier run
	status := h.cfg.Keys.Status()
	for i := range status.Members {
		known = append(known, status.Members[i].Member.Name, status.Members[i].Member.ID.String())
	}
	for i := range status.Awaited {
		known = append(known, status.Awaited[i].Name, status.Awaited[i].ID.String())
	}
	omit := slices.Clone(names)
	for i, name := range names {
		if slices.Contains(known, name) {
			continue
		}
		m, err := lookup(h.node, name)
		if err != nil {
			return nil, err
		}
		omit[i] = m.ID.String()
	}
	return omit, nil
}

func (h *hearsayKeys) readmit(w http.ResponseWriter, r *http.Request, req api.RetireRequest) error {
	h.noteNodes(r, false, req.Member)
	step, err := h.cfg.Keys.Readmit(r.Context(), req.Member)
	return reply(w, stepShape(&step), err)
}

func stepShape(step *rotation.Step) api.RingStep {
	confirmed := shapes(step.Confirmed, func(m *hearsay.Member) string { return m.Name })
	return api.RingStep{ID: step.Key.String(), Confirmed: confirmed, Missing: shapes(step.Missing, ringMissingOf)}
}

func ringMissingOf(m *rotation.Missing) api.RingMissing {
	return api.RingMissing{Member: m.Member.Name, ID: m.Member.ID.String(), State: m.Member.State.String(), Reason: m.Reason}
}
