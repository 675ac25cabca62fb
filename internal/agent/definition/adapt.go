package definition

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// Consul loads some definitions that the catalog refuses. An error would keep all services of the
// host from being registered, so these get the nearest meaning that is possible, and a warning.

func (r *fileReader) adaptService(o *object, s *catalog.Service) {
	if a, err := netip.ParseAddr(s.Address); err == nil && a.IsUnspecified() {
		f, _ := o.get("address")
		r.warn(f.value.at, "address %s means all addresses of a host: clients get the address of the node", s.Address)
		s.Address = ""
	}
	switch f, found := o.get("weights"); {
	case s.Weights.Passing < 0 || s.Weights.Warning < 0:
		r.fail(f.at, "a weight is below 0")
	case found && s.Weights == (catalog.Weights{}):
		r.warn(f.at, "both weights are 0, which is read as 1")
	}
}

// standardID returns the ID that check i of a service has if it names none.
func standardID(s *catalog.Registration, i int) string {
	if len(s.Checks) == 1 {
		return "service:" + s.Service.ID
	}
	return "service:" + s.Service.ID + ":" + strconv.Itoa(i+1)
}

// adaptCheck makes a check valid and fills in its defaults, or reports why Consul refuses it as well.
// A check that cannot run stays critical: without it, its service would pass unchecked.
func (r *fileReader) adaptCheck(d *catalog.Definition, in part) {
	if in.broken {
		return
	}
	d.Source = r.source
	if d.Status != "" && !d.Status.Valid() {
		r.warn(in.at, "status %q is not passing, warning or critical, and is read as critical", d.Status)
		d.Status = catalog.Critical
	}
	if min(d.Timeout, d.DeregisterAfter) < 0 || min(d.SuccessBeforePassing, d.FailuresBeforeWarning, d.FailuresBeforeCritical) < 0 {
		r.warn(in.at, "a duration or a threshold below 0 is read as 0")
		d.Timeout, d.DeregisterAfter, d.SuccessBeforePassing = max(d.Timeout, 0), max(d.DeregisterAfter, 0), max(d.SuccessBeforePassing, 0)
		d.FailuresBeforeWarning, d.FailuresBeforeCritical = max(d.FailuresBeforeWarning, 0), max(d.FailuresBeforeCritical, 0)
	}
	kinds, loads := d.Kinds(), consulLoads(d)
	err := d.Fill()
	switch {
	case err == nil && len(kinds) > 1:
		r.warn(in.at, "check %q is of the kinds %v, and only %s counts: define a check for each", d.ID, kinds, d.Kind())
	case err == nil:
	case !loads:
		r.errs = append(r.errs, errorAt(in.at, err))
	default:
		*d = catalog.Definition{
			ID: d.ID, Name: d.Name, ServiceID: d.ServiceID, Source: d.Source, Interval: time.Minute, Problem: r.lacking(in.at, problemOf(err)),
		}
		if d.Fill() != nil { // the ID or the name is at fault
			d.ID = fmt.Sprintf("%.32q:%d:%d", filepath.Base(r.source), in.at.line, in.at.column)
			d.Name = d.ID
			_ = d.Fill() // nothing is left that it could refuse
		}
	}
}

// consulLoads reports whether Consul accepts a check. It wants an ID, and one way to get results.
func consulLoads(d *catalog.Definition) bool {
	switch d.Kind() {
	case "":
		return false
	case catalog.KindTTL:
		return d.ID != "" && d.TTL > 0 && d.Interval <= 0 && d.AliasService+d.AliasNode == ""
	case catalog.KindAlias:
		return d.ID != "" && d.Interval <= 0
	}
	return d.ID != "" && d.Interval > 0 && d.TTL <= 0 && d.AliasService+d.AliasNode == ""
}
