package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/rotation"
	"github.com/hearsay-gossip/hearsay/view"
)

// expeller is what expulsions need of a [rotation.Keyring], beside [Keys].
type expeller interface {
	Expel(ctx context.Context, order rotation.Order) (rotation.Expulsion, error)
	Pardon(nameOrID string) (hearsay.Member, error)
}

// writtenMax bounds the facts, and the external nodes, that the answer to an expulsion lists.
const writtenMax = 10_000

// expelling wraps a handler that needs an expeller.
func (h *hearsayKeys) expelling(serve handler) handler {
	_, can := h.cfg.Keys.(expeller)
	return h.on(ifOffered(can, refuse(http.StatusConflict, api.ReasonBadRequest, "this program cannot expel members"), serve))
}

func (h *hearsayKeys) expel(w http.ResponseWriter, r *http.Request, req api.ExpelRequest) error {
	h.noteNodes(r, req.DryRun, req.Members...)
	order, err := h.orderOf(&req)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), keyStepTimeout)
	defer cancel()
	e, err := h.cfg.Keys.(expeller).Expel(ctx, order)
	if err != nil {
		return err
	}
	out := api.Expulsion{
		Done: !req.DryRun && len(e.Missing) == 0, Missing: shapes(e.Missing, ringMissingOf),
		Expelled: shapes(e.Expelled, ringNodeOf), Recipients: shapes(e.Recipients, ringNodeOf), CutOff: shapes(e.CutOff, ringNodeOf), Left: shapes(e.Left, ringNodeOf),
		Awaited: shapes(e.Awaited, ringNodeOf),
	}
	if e.Key != (rotation.KeyID{}) {
		out.Key = e.Key.String()
	}
	h.listWritten(callerOf(r), &out, e.Expelled)
	return ok(w, out)
}

func (h *hearsayKeys) orderOf(req *api.ExpelRequest) (order rotation.Order, err error) {
	if len(req.Members) == 0 {
		return order, badRequest("members: missing")
	}
	order = rotation.Order{Members: req.Members, Restart: req.Restart, Preview: req.DryRun}
	for _, text := range req.Recipients {
		id, err := member.ParseNodeID(text)
		if err != nil {
			return order, badRequest("recipients: " + quote(text) + " is not the ID of a node")
		}
		order.Only = append(order.Only, id)
	}
	order.Without, err = h.omitted(req.Without)
	return order, err
}

// listWritten adds what some nodes wrote last to an answer, and counts what the caller may not read.
func (h *hearsayKeys) listWritten(c *caller, out *api.Expulsion, writers []hearsay.Member) {
	out.Facts, out.ExternalNodes = []api.WrittenFact{}, []string{}
	wrote := func(id member.NodeID) bool {
		return slices.ContainsFunc(writers, func(m hearsay.Member) bool { return m.ID == id })
	}
	var last view.Written
	for f := range view.WrittenBy(h.node.Facts(""), wrote) {
		rest, external := strings.CutPrefix(f.Key, catalog.ExternalPrefix+"/")
		read := acl.Access{Resource: acl.Key, Level: acl.Read, Name: f.Key}
		switch external = external && f.Namespace == ""; {
		case external:
			rest, _, _ = strings.Cut(rest, "/")
			f.Key = catalog.ExternalPrefix + "/" + rest // its services and checks count as one
			if name, err := url.PathUnescape(rest); err == nil {
				rest = name
			}
			read.Resource, read.Name = acl.Node, rest
		case f.Namespace != "":
			read.Resource, read.Name = acl.ACL, ""
		}
		switch {
		case f.Key == last.Key && f.Namespace == last.Namespace:
		case !c.has(read) && c.standing.Load().refusal(read) != nil: // not c.sees: the audit log is about the expulsion
			out.Hidden++
		case external && len(out.ExternalNodes) < writtenMax:
			out.ExternalNodes = append(out.ExternalNodes, rest)
		case !external && len(out.Facts) < writtenMax:
			out.Facts = append(out.Facts, api.WrittenFact{Namespace: f.Namespace, Key: f.Key, Time: f.Time.UTC(), Deleted: f.Deleted})
		default:
			out.More++
		}
		last = f
	}
}

func (h *hearsayKeys) pardon(w http.ResponseWriter, r *http.Request, req api.RetireRequest) error {
	h.noteNodes(r, false, req.Member)
	m, err := h.cfg.Keys.(expeller).Pardon(req.Member)
	return reply(w, ringNodeOf(&m), err)
}

// noteNodes tells the audit log which nodes a request is about, by name where an ID is known.
func (h *hearsayKeys) noteNodes(r *http.Request, dryRun bool, namesOrIDs ...string) {
	const most = 128 // as many as can be expelled
	c := callerOf(r)
	if c == nil || len(namesOrIDs) == 0 {
		return
	}
	known := slices.Concat(h.node.Members(), h.cfg.Keys.Status().Expelled)
	var objects []string
	for _, name := range namesOrIDs[:min(len(namesOrIDs), most)] {
		if i := slices.IndexFunc(known, func(m hearsay.Member) bool { return m.ID.String() == name }); i >= 0 {
			name = cmp.Or(known[i].Name, name)
		}
		objects = append(objects, acl.Access{Resource: acl.Node, Name: name}.Object())
	}
	object := strings.Join(objects, ", ")
	if dryRun {
		object += " (dry run)"
	}
	c.object.Store(&object)
}

func ringNodeOf(m *hearsay.Member) api.RingNode {
	out := api.RingNode{Member: m.Name, ID: m.ID.String(), State: m.State.String()}
	if m.Addr.IsValid() {
		out.Addr = m.Addr.String()
	}
	return out
}
