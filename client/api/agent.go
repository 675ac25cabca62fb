package api

// AgentSelf is an agent in the shape of Consul's interface.
type AgentSelf struct {
	Config AgentConfig
	Coord  *Coordinate
	Member AgentMember
	Meta   map[string]string            // the node's own metadata
	Stats  map[string]map[string]string // about the process
	// DebugConfig is empty; clients want an object.
	DebugConfig map[string]any
}

// AgentConfig is the part of AgentSelf that most of Consul's tools read.
type AgentConfig struct {
	Datacenter        string
	PrimaryDatacenter string
	NodeName          string
	NodeID            string // in the form of a UUID
	Server            bool   // always false: hearsay has no servers
	Revision          string
	Version           string // of Consul, by which tools choose features
	HearsayVersion    string
	BuildDate         string // that of the revision; empty if unknown
}

// AgentMember is a member in the shape of Consul's interface.
type AgentMember struct {
	Name   string
	Addr   string
	Port   uint16
	Tags   map[string]string
	Status int // 1 alive, also suspected; 3 left; 4 failed

	ProtocolMin uint8
	ProtocolMax uint8
	ProtocolCur uint8
	DelegateMin uint8
	DelegateMax uint8
	DelegateCur uint8
}

// AgentMetrics are the metrics of an agent in the shape of Consul's interface.
type AgentMetrics struct {
	Timestamp string
	Gauges    []MetricGauge
	Points    []any
	Counters  []MetricSample
	Samples   []MetricSample
}

// MetricGauge is a metric that goes up and down.
type MetricGauge struct {
	Name   string
	Value  float64
	Labels map[string]string
}

// MetricSample is a metric that grows.
type MetricSample struct {
	Name   string
	Count  uint64
	Sum    float64
	Labels map[string]string
}

// Keyring lists the keys of a cluster by their fingerprints, with how many nodes are known
// to have each.
type Keyring struct {
	WAN         bool
	Datacenter  string
	Segment     string
	Messages    map[string]string
	Keys        map[string]int
	PrimaryKeys map[string]int
	NumNodes    int
}
