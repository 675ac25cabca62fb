package services

import "time"

// Registration is a service with the checks that its node is to run for it.
type Registration struct {
	Service Service
	Checks  []Definition
	// Source is the file of this host that defines the service; empty if it was registered over an
	// API. Only services from files may have checks that run commands.
	Source string
}

// Definition says how a check is run. Its kind follows from the one field that is set of HTTP, TCP,
// UDP, GRPC, TTL, Args, and AliasService or AliasNode. Agents save it as JSON, without empty
// fields.
type Definition struct {
	// ID and Name may be empty in a registration with a service; see [Registration].
	ID, Name, Notes string `json:",omitzero"`
	ServiceID       string `json:",omitzero"`
	// Source is the file of this host that it comes from; see [Registration].
	Source string `json:",omitzero"`
	// Problem says why the check cannot run. Such a check stays critical, with Problem as its
	// output.
	Problem string `json:",omitzero"`
	// Status is the status before the first result. Empty: critical.
	Status Status `json:",omitzero"`

	HTTP             string              `json:",omitzero"` // a URL
	Method           string              `json:",omitzero"` // default GET
	Header           map[string][]string `json:",omitzero"`
	Body             string              `json:",omitzero"`
	FollowRedirects  bool                `json:",omitzero"` // only to addresses that checks may reach
	DisableRedirects bool                `json:",omitzero"` // wins over FollowRedirects

	TCP       string `json:",omitzero"` // host:port
	TCPUseTLS bool   `json:",omitzero"`

	UDP string `json:",omitzero"` // host:port

	GRPC       string `json:",omitzero"` // host:port, then perhaps /service
	GRPCUseTLS bool   `json:",omitzero"`

	TTL time.Duration `json:",omitzero"`

	Args []string `json:",omitzero"` // a command and its arguments; allowed only in local files

	AliasService string `json:",omitzero"` // the ID of a service on this node, or on AliasNode
	AliasNode    string `json:",omitzero"` // the name of a node

	TLSServerName string `json:",omitzero"`
	TLSSkipVerify bool   `json:",omitzero"`

	Interval time.Duration `json:",omitzero"`
	Timeout  time.Duration `json:",omitzero"` // 0: the default for its kind

	// How many equal results in a row change the status; 0: one.
	SuccessBeforePassing   int `json:",omitzero"`
	FailuresBeforeWarning  int `json:",omitzero"`
	FailuresBeforeCritical int `json:",omitzero"`

	// DeregisterAfter is how long the check may be critical before the service is removed; 0: for
	// ever. It also bounds how long instances of a dead node are listed.
	DeregisterAfter time.Duration `json:",omitzero"`
}

// MisspeltPrefix begins the ID of a check that stands in for one under a misspelt key of a file.
const MisspeltPrefix = "_misspelt_key:"

// StandInID returns the ID of the check that keeps a service of a file from passing while it has an unknown key, and no other check.
func StandInID(serviceID string) string { return MisspeltPrefix + "service:" + serviceID }

// Kind is the way in which a check is made.
type Kind string

// The kinds.
const (
	KindHTTP    Kind = "http"
	KindTCP     Kind = "tcp"
	KindUDP     Kind = "udp"
	KindGRPC    Kind = "grpc"
	KindTTL     Kind = "ttl"
	KindCommand Kind = "script"
	KindAlias   Kind = "alias"
	// KindMaintenance is the kind of the checks that maintenance modes add. No definition has it.
	KindMaintenance Kind = "maintenance"
)

// Kinds returns the kinds that a definition sets: one, if it is valid.
func (d *Definition) Kinds() (kinds []Kind) {
	for _, k := range []struct {
		kind Kind
		set  bool
	}{
		{KindHTTP, d.HTTP != ""},
		{KindTCP, d.TCP != ""},
		{KindUDP, d.UDP != ""},
		{KindGRPC, d.GRPC != ""},
		{KindTTL, d.TTL != 0},
		{KindCommand, len(d.Args) > 0 || d.Problem != ""},
		{KindAlias, d.AliasService != "" || d.AliasNode != ""},
	} {
		if k.set {
			kinds = append(kinds, k.kind)
		}
	}
	return kinds
}

// Kind returns the kind of a valid definition.
func (d *Definition) Kind() Kind {
	if kinds := d.Kinds(); len(kinds) > 0 {
		return kinds[0]
	}
	return ""
}
