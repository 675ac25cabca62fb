package api

// The types of this file are those of Consul's catalogue, with the names that its
// clients decode. Lists and maps are never null.

// Node is a host in the catalogue.
type Node struct {
	ID              string // in the form of a UUID
	Node            string // its name
	Address         string
	Datacenter      string
	TaggedAddresses map[string]string
	Meta            map[string]string
	CreateIndex     uint64
	ModifyIndex     uint64
}

// Weights say how much of the traffic an instance should get, by its status.
type Weights struct {
	Passing int
	Warning int
}

// For returns the weight of an instance whose worst check has a status. It is 0 unless the status is "passing" or "warning".
// An instance can take traffic just if this is above 0.
func (w Weights) For(status string) int {
	switch status {
	case "passing":
		return w.Passing
	case "warning":
		return w.Warning
	}
	return 0
}

// ServiceAddress is an address of an instance for another network.
type ServiceAddress struct {
	Address string
	Port    int
}

// ServicePort is one of several named ports.
type ServicePort struct {
	Name    string
	Port    int
	Default bool
}

// AgentService is an instance of a service.
type AgentService struct {
	ID                string
	Service           string // its name
	Tags              []string
	Meta              map[string]string
	Port              int
	Address           string        // empty: that of the node
	SocketPath        string        `json:",omitempty"`
	Ports             []ServicePort `json:",omitempty"`
	TaggedAddresses   map[string]ServiceAddress
	Weights           Weights
	EnableTagOverride bool
	Datacenter        string `json:",omitempty"`
	ContentHash       string `json:",omitempty"`
	CreateIndex       uint64 `json:",omitempty"`
	ModifyIndex       uint64 `json:",omitempty"`
}

// CatalogService is an instance with its node, in one object.
type CatalogService struct {
	ID                       string // of the node
	Node                     string
	Address                  string
	Datacenter               string
	TaggedAddresses          map[string]string
	NodeMeta                 map[string]string
	ServiceID                string
	ServiceName              string
	ServiceAddress           string
	ServiceTaggedAddresses   map[string]ServiceAddress
	ServiceTags              []string
	ServiceMeta              map[string]string
	ServicePort              int
	ServiceSocketPath        string        `json:",omitempty"`
	ServicePorts             []ServicePort `json:",omitempty"`
	ServiceWeights           Weights
	ServiceEnableTagOverride bool
	Checks                   []HealthCheck `json:",omitempty"`
	CreateIndex              uint64
	ModifyIndex              uint64
}

// HealthCheck is a check with its last result.
type HealthCheck struct {
	Node        string
	CheckID     string
	Name        string
	Status      string // passing, warning or critical
	Notes       string
	Output      string
	ServiceID   string
	ServiceName string
	ServiceTags []string
	Type        string
	ExposedPort int
	Definition  CheckDefinition
	CreateIndex uint64
	ModifyIndex uint64
}

// AgentCheck is a check as its own agent lists it.
type AgentCheck struct {
	Node        string
	CheckID     string
	Name        string
	Status      string
	Notes       string
	Output      string
	ServiceID   string
	ServiceName string
	Type        string
	ExposedPort int
	Interval    string `json:",omitempty"`
	Timeout     string `json:",omitempty"`
	Definition  CheckDefinition

	// ServiceTags is not in JSON; filters may name it.
	ServiceTags []string `json:"-"`
}

// CheckDefinition says how a check is run. Only the agent that runs the check returns it, without
// headers and bodies, which may hold secrets. For a node without an agent, a client that may change
// the check gets the definition as it was registered.
type CheckDefinition struct {
	HTTP                           string `json:",omitempty"`
	Method                         string `json:",omitempty"`
	TCP                            string `json:",omitempty"`
	UDP                            string `json:",omitempty"`
	GRPC                           string `json:",omitempty"`
	TLSServerName                  string `json:",omitempty"`
	TLSSkipVerify                  bool   `json:",omitempty"`
	TCPUseTLS                      bool   `json:",omitempty"`
	GRPCUseTLS                     bool   `json:",omitempty"`
	Interval                       string `json:",omitempty"`
	Timeout                        string `json:",omitempty"`
	DeregisterCriticalServiceAfter string `json:",omitempty"`

	Body string `json:",omitempty"`
	// Header is a pointer so that definitions can be compared with ==.
	Header *map[string][]string `json:",omitempty"`
}

// ServiceEntry is an instance with its node, and all checks that decide its status.
type ServiceEntry struct {
	Node    Node
	Service AgentService
	Checks  []HealthCheck // of the node, then of the service
}

// CatalogNode is a node with its services by ID. Node is nil if the node is unknown.
type CatalogNode struct {
	Node     *Node
	Services map[string]AgentService
}

// CatalogNodeServices is the same with the services as a list.
type CatalogNodeServices struct {
	Node     *Node
	Services []AgentService
}

// ServiceHealth is a service of an agent with the status of all its checks.
type ServiceHealth struct {
	AggregatedStatus string // passing, warning, critical or maintenance
	Service          AgentService
	Checks           []HealthCheck
}

// QueryResult is the answer to a prepared query.
type QueryResult struct {
	Service    string
	Namespace  string
	Nodes      []ServiceEntry
	DNS        QueryDNS
	Datacenter string
	Failovers  int
}

// QueryDNS are the settings of a prepared query for DNS.
type QueryDNS struct{ TTL string }

// TargetGroup is an instance as Prometheus' http_sd takes it.
type TargetGroup struct {
	Targets []string          `json:"targets"`
	Labels  map[string]string `json:"labels"`
}

// ServiceNews are the instances of a service after a change.
type ServiceNews struct {
	// Kind is [NewsService]. A stream of all services has [ChangeResync] and [ChangeCurrent], too.
	Kind    string `json:"kind"`
	Service string `json:"service"`
	Index   uint64 `json:"index"`
	// Held is how many instances are offered only as a last resort.
	Held      int            `json:"held"`
	Instances []ServiceEntry `json:"instances"`
}

// NewsService is the kind of news about a service.
const NewsService = "service"
