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
	"github.com/hearsay-gossip/hearsay/agent/httpapi/internal/shapes"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/sleep"
)

// Coordinates have the form of Consul's, from which tools estimate round-trip times.

const (
	// placesAge is how old the answers may be. Coordinates move a little with each probe, and each
	// move would wake all blocking reads.
	placesAge = 5 * time.Second
	// plainZone is the datacenter of members without a zone, and areaID is the area of all members.
	// Consul uses these names in a cluster with one datacenter.
	plainZone = "dc1"
	areaID    = "wan"
)

// places caches the coordinates of all live members.
type places struct {
	mu    sync.Mutex
	until time.Time // when they are looked up again
	index uint64
	areas []api.CoordinateArea
}

// current returns the coordinates, ordered by zone and name. The index grows each time the cache is
// refreshed, also across restarts.
func (p *places) current(b *backend) (areas []api.CoordinateArea, index uint64, until time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := time.Now(); !now.Before(p.until) {
		p.until = now.Add(placesAge)
		p.index = max(p.index+1, uint64(now.Unix()))
		p.areas = b.areasOf()
	}
	return p.areas, p.index, p.until
}

func (b *backend) areasOf() []api.CoordinateArea {
	all := b.node.Coordinates()
	byZone := make(map[string][]api.CoordinateEntry)
	for _, m := range b.node.Members() {
		if at, known := all[m.ID]; known {
			zone := b.datacenterOf(&m)
			byZone[zone] = append(byZone[zone], api.CoordinateEntry{Node: m.Name, Coord: placeOf(&at)})
		}
	}
	areas := []api.CoordinateArea{}
	for zone, entries := range byZone {
		slices.SortFunc(entries, byNode)
		areas = append(areas, api.CoordinateArea{Datacenter: zone, AreaID: areaID, Coordinates: entries})
	}
	slices.SortFunc(areas, func(a, b api.CoordinateArea) int { return strings.Compare(a.Datacenter, b.Datacenter) })
	return areas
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

func (h *consulCoordinates) areas(w http.ResponseWriter, _ *http.Request, areas []api.CoordinateArea) error {
	return ok(w, areas)
}

func (h *consulCoordinates) nodes(w http.ResponseWriter, r *http.Request, areas []api.CoordinateArea) error {
	return ok(w, entriesOf(areas, r.URL.Query()))
}

func (h *consulCoordinates) one(w http.ResponseWriter, r *http.Request, areas []api.CoordinateArea) error {
	entries := slices.DeleteFunc(entriesOf(areas, r.URL.Query()), func(e api.CoordinateEntry) bool { return !strings.EqualFold(e.Node, r.PathValue("node")) })
	if len(entries) == 0 {
		return refuse(http.StatusNotFound, api.ReasonUnknownMember, "no coordinate is known for node "+quote(r.PathValue("node")))
	}
	return ok(w, entries)
}

// entriesOf returns the coordinates of the datacenter and the segment that a query names, or else of all, in one
// list ordered by name.
func entriesOf(areas []api.CoordinateArea, q url.Values) []api.CoordinateEntry {
	all, dc := []api.CoordinateEntry{}, q.Get("dc")
	if segmentPool.isOther(q) {
		return all
	}
	for _, a := range areas {
		if dc == "" || a.Datacenter == dc {
			all = append(all, a.Coordinates...)
		}
	}
	slices.SortFunc(all, byNode)
	return all
}

// await returns the coordinates when their index differs from that of the request, or its
// wait is over.
func (h *consulCoordinates) await(w http.ResponseWriter, r *http.Request) ([]api.CoordinateArea, error) {
	known, wait, err := h.waiters.blocking(r, r.URL.Query())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	areas, index, until := h.places.current(h.backend)
	for index == known && sleep.For(ctx, time.Until(until)) {
		areas, index, until = h.places.current(h.backend)
	}
	setIndex(w, index)
	return seenAreas(callerOf(r), areas), nil
}

// seenAreas returns the coordinates that a caller sees.
func seenAreas(c *caller, all []api.CoordinateArea) []api.CoordinateArea {
	areas := make([]api.CoordinateArea, 0, len(all))
	for _, a := range all {
		a.Coordinates = seen(a.Coordinates, func(e api.CoordinateEntry) bool { return c.sees(acl.Node, e.Node) })
		if len(a.Coordinates) > 0 {
			areas = append(areas, a)
		}
	}
	return areas
}
