package shapes

import (
	"encoding/json"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/jsonappend"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// Converting the items of a long list and passing them to package json would take most of the time of a read. The
// functions in this file write an item directly. They must write the same bytes as json.Marshal does for the converted
// item, so a new field belongs both here and in shapes.go. A property test compares the two.

func appendNode(text []byte, n *catalog.Node) []byte {
	text = openWithNode(text, n)
	text = jsonappend.Map(text, `,"Meta":`, n.Meta, jsonappend.String)
	return closeWithIndexes(text, n.Created, n.Changed)
}

func appendService(text []byte, s *catalog.Service) []byte {
	text = jsonappend.String(text, `{"ID":`, s.ID)
	text = jsonappend.String(text, `,"Service":`, s.Name)
	text = jsonappend.Strings(text, `,"Tags":`, s.Tags)
	text = jsonappend.Map(text, `,"Meta":`, s.Meta, jsonappend.String)
	text = jsonappend.Int(text, `,"Port":`, s.Port)
	text = jsonappend.String(text, `,"Address":`, s.Address)
	if s.SocketPath != "" {
		text = jsonappend.String(text, `,"SocketPath":`, s.SocketPath)
	}
	if len(s.Ports) > 0 {
		text = jsonappend.List(text, `,"Ports":`, s.Ports, appendPort)
	}
	text = appendTagged(text, `,"TaggedAddresses":`, s)
	text = appendWeights(text, `,"Weights":`, s.Weights)
	text = jsonappend.Bool(text, `,"EnableTagOverride":`, s.EnableTagOverride)
	if s.Created != 0 {
		text = jsonappend.Uint(text, `,"CreateIndex":`, s.Created)
	}
	if s.Changed != 0 {
		text = jsonappend.Uint(text, `,"ModifyIndex":`, s.Changed)
	}
	return append(text, '}')
}

func appendCheck(text []byte, c *catalog.Check) []byte {
	text = jsonappend.String(text, `{"Node":`, services.ListedNode(c))
	text = jsonappend.String(text, `,"CheckID":`, c.ID)
	text = jsonappend.String(text, `,"Name":`, c.Name)
	text = jsonappend.String(text, `,"Status":`, string(c.Status))
	text = jsonappend.String(text, `,"Notes":`, c.Notes)
	text = jsonappend.String(text, `,"Output":`, c.Output)
	text = jsonappend.String(text, `,"ServiceID":`, c.ServiceID)
	text = jsonappend.String(text, `,"ServiceName":`, c.ServiceName)
	text = jsonappend.Strings(text, `,"ServiceTags":`, c.ServiceTags)
	text = jsonappend.String(text, `,"Type":`, c.Type)
	text = append(text, `,"ExposedPort":0,"Definition":`...)
	if c.Declared == nil {
		text = append(text, "{}"...)
	} else { // only some checks of external nodes have a definition
		definition, _ := json.Marshal(Check(c).Definition) // strings and Boolean values never fail
		text = append(text, definition...)
	}
	return closeWithIndexes(text, c.Created, c.Changed)
}

func appendEntry(text []byte, i *catalog.Instance) []byte {
	text = appendNode(append(text, `{"Node":`...), i.Node)
	text = appendService(append(text, `,"Service":`...), i.Service)
	text = jsonappend.List(text, `,"Checks":`, i.Checks, CheckForm.Append)
	return append(text, '}')
}

func appendInstance(text []byte, i *catalog.Instance) []byte {
	s := i.Service
	text = openWithNode(text, i.Node)
	text = jsonappend.Map(text, `,"NodeMeta":`, i.Node.Meta, jsonappend.String)
	text = jsonappend.String(text, `,"ServiceID":`, s.ID)
	text = jsonappend.String(text, `,"ServiceName":`, s.Name)
	text = jsonappend.String(text, `,"ServiceAddress":`, s.Address)
	text = appendTagged(text, `,"ServiceTaggedAddresses":`, s)
	text = jsonappend.Strings(text, `,"ServiceTags":`, s.Tags)
	text = jsonappend.Map(text, `,"ServiceMeta":`, s.Meta, jsonappend.String)
	text = jsonappend.Int(text, `,"ServicePort":`, s.Port)
	if s.SocketPath != "" {
		text = jsonappend.String(text, `,"ServiceSocketPath":`, s.SocketPath)
	}
	if len(s.Ports) > 0 {
		text = jsonappend.List(text, `,"ServicePorts":`, s.Ports, appendPort)
	}
	text = appendWeights(text, `,"ServiceWeights":`, s.Weights)
	text = jsonappend.Bool(text, `,"ServiceEnableTagOverride":`, s.EnableTagOverride)
	if len(i.Checks) > 0 {
		text = jsonappend.List(text, `,"Checks":`, i.Checks, CheckForm.Append)
	}
	return closeWithIndexes(text, s.Created, s.Changed)
}

// openWithNode begins an object with the fields that [api.Node] and [api.CatalogService] have in common.
func openWithNode(text []byte, n *catalog.Node) []byte {
	text = jsonappend.String(text, `{"ID":`, n.ID)
	text = jsonappend.String(text, `,"Node":`, services.ListedName(n))
	text = jsonappend.String(text, `,"Address":`, n.Address)
	text = jsonappend.String(text, `,"Datacenter":`, n.Datacenter)
	return jsonappend.Map(text, `,"TaggedAddresses":`, n.Tagged, jsonappend.String)
}

func closeWithIndexes(text []byte, created, changed uint64) []byte {
	text = jsonappend.Uint(text, `,"CreateIndex":`, created)
	text = jsonappend.Uint(text, `,"ModifyIndex":`, changed)
	return append(text, '}')
}

func appendTagged(text []byte, prefix string, s *catalog.Service) []byte {
	return jsonappend.Map(text, prefix, taggedShape(s), appendAddress)
}

func appendAddress(text []byte, prefix string, a api.ServiceAddress) []byte {
	text = jsonappend.String(append(text, prefix...), `{"Address":`, a.Address)
	text = jsonappend.Int(text, `,"Port":`, a.Port)
	return append(text, '}')
}

func appendPort(text []byte, p *catalog.Port) []byte {
	text = jsonappend.String(text, `{"Name":`, p.Name)
	text = jsonappend.Int(text, `,"Port":`, p.Port)
	text = jsonappend.Bool(text, `,"Default":`, p.Default)
	return append(text, '}')
}

func appendWeights(text []byte, prefix string, w catalog.Weights) []byte {
	text = jsonappend.Int(append(text, prefix...), `{"Passing":`, w.Passing)
	text = jsonappend.Int(text, `,"Warning":`, w.Warning)
	return append(text, '}')
}

// News is encoded as an [api.ServiceNews] about one service.
type News struct {
	Service   string
	Index     uint64
	Held      int
	Instances []catalog.Instance
}

// AppendJSON appends the news to a text.
func (n *News) AppendJSON(text []byte) []byte {
	text = jsonappend.String(text, `{"kind":`, api.NewsService)
	text = jsonappend.String(text, `,"service":`, n.Service)
	text = jsonappend.Uint(text, `,"index":`, n.Index)
	text = jsonappend.Int(text, `,"held":`, n.Held)
	text = jsonappend.List(text, `,"instances":`, n.Instances, appendEntry)
	return append(text, '}')
}
