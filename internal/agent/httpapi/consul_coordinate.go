package httpapi

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// Coordinates have the form of Consul's, from which tools estimate round-trip times.

const (
	// placesAge is how old the answers may be. Coordinates move a little with each probe, and each
	// move would wake all blocking reads.
	placesAge = 5 * time.Second
	// areaID is the area of all members. Consul uses this name in a cluster with one datacenter.
	areaID = "wan"
)

// places caches the coordinates of all live members.
type places struct {
	mu    sync.Mutex
	until time.Time // when they are looked up again
	index uint64
	all   []api.CoordinateEntry
}

// current returns the coordinates, ordered by name. The index grows each time the cache is
// refreshed, also across restarts.
func (p *places) current(b *backend) (all []api.CoordinateEntry, index uint64, until time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); !now.Before(p.until) {
		p.until = now.Add(placesAge)
		p.index = max(p.index+1, uint64(now.Unix()))
		p.all = b.coordinates()
	}
	return p.all, p.index, p.until
}

func (b *backend) coordinates() []api.CoordinateEntry {
	all := b.node.Coordinates()
	var entries []api.CoordinateEntry
	for _, m := range b.node.Members() {
		if at, known := all[m.ID]; known {
			entries = append(entries, api.CoordinateEntry{Node: m.Name, Coord: placeOf(&at)})
		}
	}
	slices.SortFunc(entries, byNode)
	return entries
}

func byNode(a, b api.CoordinateEntry) int { return strings.Compare(a.Node, b.Node) }

func placeOf(c *hearsay.Coordinate) api.Coordinate {
	return api.Coordinate{Vec: shapes.Each(c.Axes[:], (*time.Duration).Seconds), Error: c.Error, Adjustment: c.Adjustment.Seconds(), Height: c.Height.Seconds()}
}

// consulCoordinates serves the coordinates of all members.
type consulCoordinates struct {
	*backend
	places places
}

// areas answers with the one area of this datacenter, unless the caller sees none of its members.
func (h *consulCoordinates) areas(w http.ResponseWriter, _ *http.Request, all []api.CoordinateEntry) error {
	areas := []api.CoordinateArea{}
	if len(all) > 0 {
		areas = append(areas, api.CoordinateArea{Datacenter: h.datacenter(), AreaID: areaID, Coordinates: all})
	}
	return ok(w, areas)
}

func (h *consulCoordinates) nodes(w http.ResponseWriter, r *http.Request, all []api.CoordinateEntry) error {
	return ok(w, inSegment(all, r.URL.Query()))
}

func (h *consulCoordinates) one(w http.ResponseWriter, r *http.Request, all []api.CoordinateEntry) error {
	entries := slices.DeleteFunc(inSegment(all, r.URL.Query()), func(e api.CoordinateEntry) bool { return !strings.EqualFold(e.Node, r.PathValue("node")) })
	if len(entries) == 0 {
		return refuse(http.StatusNotFound, api.ReasonUnknownMember, "no coordinate is known for node "+quote(r.PathValue("node")))
	}
	return ok(w, entries)
}

// inSegment returns a copy of the coordinates of the segment that a query names.
func inSegment(all []api.CoordinateEntry, q url.Values) []api.CoordinateEntry {
	if segmentPool.isOther(q) {
		all = nil
	}
	return append([]api.CoordinateEntry{}, all...)
}

// await returns the coordinates when their index differs from that of the request, or its
// wait is over.
func (h *consulCoordinates) await(w http.ResponseWriter, r *http.Request) ([]api.CoordinateEntry, error) {
	known, wait, err := h.waiters.blocking(r, r.URL.Query())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	all, index, until := h.places.current(h.backend)
	for index == known && sleep.For(ctx, time.Until(until)) {
		all, index, until = h.places.current(h.backend)
	}
	setIndex(w, index)
	return seen(all, func(e api.CoordinateEntry) bool { return callerOf(r).sees(acl.Node, e.Node) }), nil
}
