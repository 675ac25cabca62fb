package shapes

import (
	"reflect"
	"slices"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/encoded"
	"github.com/hearsay-gossip/hearsay/internal/agent/jsonappend"
)

// Form is the way in which a list shows an item of type T.
type Form[T, S any] struct {
	Convert func(*T) S              // returns the value that a filter examines
	Append  func([]byte, *T) []byte // appends the JSON of that value
	Equal   func(a, b T) bool       // may report true only for items with the same JSON
	Name    func(*T) string         // identifies an item, and stays the same when the item changes
}

// The forms of the catalog's lists.
var (
	NodeForm = &Form[*catalog.Node, api.Node]{
		Convert: func(n **catalog.Node) api.Node { return Node(*n) },
		Append:  func(text []byte, n **catalog.Node) []byte { return appendNode(text, *n) },
		Equal:   equal[catalog.Node],
		Name:    func(n **catalog.Node) string { return (*n).Name },
	}
	CheckForm = &Form[*catalog.Check, api.HealthCheck]{
		Convert: func(c **catalog.Check) api.HealthCheck { return Check(*c) },
		Append:  func(text []byte, c **catalog.Check) []byte { return appendCheck(text, *c) },
		Equal:   equal[catalog.Check],
		Name:    func(c **catalog.Check) string { return (*c).Node + (*c).ID },
	}
	EntryForm    = &Form[catalog.Instance, api.ServiceEntry]{Convert: Entry, Append: appendEntry, Equal: equalInstances, Name: instanceName}
	InstanceForm = &Form[catalog.Instance, api.CatalogService]{Convert: Instance, Append: appendInstance, Equal: equalInstances, Name: instanceName}
)

// equal compares two records. The catalog replaces records instead of changing them, so the pointers usually decide.
func equal[T any](a, b *T) bool { return a == b || reflect.DeepEqual(a, b) }

func equalInstances(a, b catalog.Instance) bool {
	return equal(a.Node, b.Node) && equal(a.Service, b.Service) && slices.EqualFunc(a.Checks, b.Checks, equal)
}

func instanceName(i *catalog.Instance) string { return i.Node.Name + i.Service.ID }

// PartItems is how many checks, instances or nodes make a part of about [encoded.PartBytes].
const PartItems = 128

// Parts divides a list into parts. The parts keep copies of the items, and what the items point to must not change.
func (f *Form[T, S]) Parts(items []T) (parts encoded.Parts) {
	const itemBytes = encoded.PartBytes / PartItems
	first := 0
	for i := range items {
		some := items[first : i+1]
		if i == len(items)-1 || encoded.EndsPart(len(some)*itemBytes, itemBytes, func() string { return f.Name(&items[i]) }) {
			p := &part[T, S]{f, slices.Clone(some)} // the list may be a small rest of a large array, which a part would keep alive
			parts = append(parts, func() any { return p })
			first = i + 1
		}
	}
	return parts
}

type part[T, S any] struct {
	form  *Form[T, S]
	items []T
}

// AppendJSON implements [encoded.Items].
func (p *part[T, S]) AppendJSON(text []byte) []byte {
	return jsonappend.List(text, "", p.items, p.form.Append)
}

// Equal implements [encoded.Items].
func (p *part[T, S]) Equal(other encoded.Items) bool {
	o, is := other.(*part[T, S])
	return is && slices.EqualFunc(p.items, o.items, p.form.Equal)
}
