package httpapi

import (
	"context"
	"errors"
	"net/http"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/mapstatus"
)

// MapStatus is what the interface needs of a [mapstatus.Reader].
type MapStatus interface {
	All(ctx context.Context, sees func(member string) bool) []api.MapStatus
	One(ctx context.Context, name string, sees func(member string) bool) (api.MapStatus, error)
	Locate(ctx context.Context, name, key string, sees func(member string) bool) (api.MapLocation, error)
}

// hearsayMapStatus serves what operators see of sharded maps. That includes no keys, so reading it needs only the rights to list members.
type hearsayMapStatus struct{ *backend }

func seesMembers(r *http.Request) func(name string) bool {
	return func(name string) bool { return callerOf(r).sees(acl.Node, name) }
}

func (h *hearsayMapStatus) all(w http.ResponseWriter, r *http.Request) error {
	if h.cfg.MapStatus == nil {
		return ok(w, []api.MapStatus{})
	}
	return ok(w, h.cfg.MapStatus.All(r.Context(), seesMembers(r)))
}

func (h *hearsayMapStatus) one(w http.ResponseWriter, r *http.Request) error {
	if h.cfg.MapStatus == nil {
		return h.refusal(mapstatus.ErrUnknown)
	}
	out, err := h.cfg.MapStatus.One(r.Context(), r.PathValue("name"), seesMembers(r))
	return reply(w, out, h.refusal(err))
}

func (h *hearsayMapStatus) locate(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	if !query.Has("key") {
		return badRequest("want the parameter key")
	}
	if h.cfg.MapStatus == nil {
		return h.refusal(mapstatus.ErrUnknown)
	}
	out, err := h.cfg.MapStatus.Locate(r.Context(), r.PathValue("name"), query.Get("key"), seesMembers(r))
	return reply(w, out, h.refusal(err))
}

// remove refuses while the agent may lack members, whose files it would leave out.
func (h *hearsayMapStatus) remove(w http.ResponseWriter, r *http.Request, req api.MapRemoval) error {
	if unloaded := h.unloaded(); unloaded != nil {
		return notLoaded(unloaded)
	}
	if h.cfg.Maps == nil {
		return ok(w, []api.MapFiles{})
	}
	files, err := h.cfg.Maps.Remove(r.Context(), r.PathValue("name"), req.Members)
	if err != nil {
		return refuse(http.StatusNotFound, api.ReasonUnknownMap, err.Error())
	}
	return ok(w, files)
}

// refusal never calls a map unknown while the agent may lack members.
func (h *hearsayMapStatus) refusal(err error) error {
	switch {
	case errors.Is(err, mapstatus.ErrNoAnswer):
		return refuse(http.StatusBadGateway, api.ReasonUnreachable, err.Error())
	case !errors.Is(err, mapstatus.ErrUnknown):
		return err
	}
	if unloaded := h.unloaded(); unloaded != nil {
		return notLoaded(unloaded)
	}
	return refuse(http.StatusNotFound, api.ReasonUnknownMap, err.Error())
}
