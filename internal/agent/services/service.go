package services

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// fold returns the form in which names of services and nodes are compared: they have no case.
func fold(name string) string { return strings.ToLower(name) }

// SameName reports whether two names are those of the same service or node.
func SameName(a, b string) bool { return fold(a) == fold(b) }

// Status is the result of a check, or of several.
type Status string

// The results, from the best to the worst. Only several checks together can be Maintenance: the
// check of a maintenance mode itself is Critical.
const (
	Passing     Status = "passing"
	Warning     Status = "warning"
	Critical    Status = "critical"
	Maintenance Status = "maintenance"
)

// Valid reports whether a check may have this status.
func (s Status) Valid() bool { return s == Passing || s == Warning || s == Critical }

// rank orders the results; the worst has the highest.
func (s Status) rank() int {
	switch s {
	case Passing:
		return 0
	case Warning:
		return 1
	case Maintenance:
		return 3
	}
	return 2
}

// Worse reports whether a status is worse than another.
func (s Status) Worse(than Status) bool { return s.rank() > than.rank() }

// Service is an instance of a service, as its node registered it.
type Service struct {
	// ID is unique on its node; Name is what users look for.
	ID   string   `json:"id"`
	Name string   `json:"name"`
	Tags []string `json:"tags,omitempty"`
	// Address is an IP address or a host name. Empty: that of the node.
	Address string `json:"address,omitempty"`
	// Port is the default port. Ports has the others, if there are several.
	Port       int    `json:"port,omitempty"`
	Ports      []Port `json:"ports,omitempty"`
	SocketPath string `json:"socket,omitempty"`
	// Tagged are addresses for other networks, such as "wan".
	Tagged            map[string]Endpoint `json:"tagged,omitempty"`
	Meta              map[string]string   `json:"meta,omitempty"`
	Weights           Weights             `json:"weights"`
	EnableTagOverride bool                `json:"tagOverride,omitempty"`

	// Created and Changed are the indexes at which the instance was registered and last changed.
	// They grow with time, and are the same on every node.
	Created uint64 `json:"created,omitempty"`
	Changed uint64 `json:"changed,omitempty"`
}

// Port is a named port of a service.
type Port struct {
	Name    string `json:"name"`
	Port    int    `json:"port"`
	Default bool   `json:"default,omitempty"`
}

// Endpoint is an address with a port.
type Endpoint struct {
	Address string `json:"address"`
	Port    int    `json:"port,omitempty"`
}

// Weights say how much of the traffic an instance should get, by its status.
type Weights struct {
	Passing int `json:"passing"`
	Warning int `json:"warning"`
}

// Check is a check of a node or of a service with its last result.
type Check struct {
	Node string // its name
	// ID is unique on the node.
	ID, Name string
	// Type is the kind of the check: "http", "tcp", "ttl", "maintenance" and so on.
	// Empty: it came from outside.
	Type   string
	Notes  string
	Status Status
	Output string // cut for other nodes, see OutputMax; while the status stays it may be old, see outputs.go
	lapsed bool   // see mark.lapsed
	absent bool   // see FailsWithNode
	alias  string // that of its node
	// The service that it belongs to; empty for a check of the node.
	ServiceID, ServiceName string
	ServiceTags            []string
	Created, Changed       uint64 // as those of Service
	// Declared says how another program runs a check of a node from outside; nil if it has not said.
	Declared *Definition
}

// Node is a host in the catalogue: a member of the cluster, or one that was registered from
// outside.
type Node struct {
	// ID has the form of a UUID, unless a node from outside was registered with another one.
	ID         string
	Name       string
	Address    string
	Datacenter string
	Tagged     map[string]string
	// Meta is the metadata of the member, without the reserved keys and without values that
	// are longer than MetaValueMax.
	Meta map[string]string

	// Member is zero for a node from outside.
	Member member.NodeID
	State  member.State
	// Since is when the member entered its state.
	Since            time.Time
	Created, Changed uint64 // as those of Service

	replaced bool // the standing of the member
	role     role // bearer, unless it is a live member with a namesake
}

// alias returns the ID of a node that goes by it, and else "".
func (n *Node) alias() string {
	if n.role == conflicting {
		return n.ID
	}
	return ""
}

// ListedName returns the name of a node in Consul's interface. Its clients take names for unique, so a member goes
// by its ID while another one, which is known to run too, is listed under its name.
func ListedName(n *Node) string { return cmp.Or(n.alias(), n.Name) }

// ListedNode returns the [ListedName] of the node of a check.
func ListedNode(k *Check) string { return cmp.Or(k.alias, k.Node) }

// Instance is a service on its node, with all checks that decide its status.
type Instance struct {
	Node    *Node
	Service *Service
	// Checks are the checks of the node, then those of the service.
	Checks []*Check
	// Status is the status of the worst check. Reason names that check and its output, and is empty
	// if all pass. For a last resort it says why that is in doubt.
	Status Status
	Reason string
	// Held is set for a last resort: the status is an earlier one, and is shown since no instance of
	// the service passes.
	Held bool
}

// PresentReason returns the reason of an instance on this node, with the latest outputs of the node's checks, which are given by ID.
// The catalog may have older outputs; see outputs.go.
func (i *Instance) PresentReason(own map[string]*Check) string {
	if i.Held {
		return i.Reason
	}
	checks := slices.Clone(i.Checks)
	for n, k := range checks {
		if present := own[k.ID]; present != nil && present.Status == k.Status {
			checks[n] = present
		}
	}
	_, reason := aggregate(checks)
	return reason
}

// Address returns where an instance is reached: its own address, else that of its node.
func (i *Instance) Address() string {
	if i.Service.Address != "" {
		return i.Service.Address
	}
	return i.Node.Address
}
