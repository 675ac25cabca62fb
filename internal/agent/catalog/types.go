package catalog

import (
	"errors"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/member"
)

type (
	// Status is the result of a check, or of several.
	Status = services.Status
	// Service is an instance of a service, as its node registered it.
	Service = services.Service
	// Port is a named port of a service.
	Port = services.Port
	// Endpoint is an address with a port.
	Endpoint = services.Endpoint
	// Weights say how much of the traffic an instance should get, by its status.
	Weights = services.Weights
	// Check is a check of a node or of a service with its last result.
	Check = services.Check
	// Node is a host in the catalogue: a member of the cluster, or one that was registered from outside.
	Node = services.Node
	// Instance is a service on its node, with all checks that decide its status.
	Instance = services.Instance
	// Answer is the instances of a service, ordered by the names of their nodes and then by their IDs.
	Answer = services.Answer
	// NodeView is a node with all that runs on it.
	NodeView = services.NodeView
	// Topic is a part of the catalogue that can be watched. Each has an index: a number that grows when
	// the part changes, is never 0, and does not fall when the agent starts again. Indexes of different
	// agents cannot be compared.
	Topic = services.Topic

	// Registration is a service with the checks that its node is to run for it.
	Registration = services.Registration
	// Definition says how a check is run.
	Definition = services.Definition
	// Kind is the way in which a check is made.
	Kind = services.Kind
	// CheckError is what is wrong with one check of a registration.
	CheckError = services.CheckError
	// OwnService is a service of this node.
	OwnService = services.OwnService
	// OwnCheck is a check of this node with its definition.
	OwnCheck = services.OwnCheck
	// External is a node that runs no agent, with something that runs on it.
	External = services.External
)

// The results, from the best to the worst. Only several checks together can be Maintenance: the
// check of a maintenance mode itself is Critical.
const (
	Passing     = services.Passing
	Warning     = services.Warning
	Critical    = services.Critical
	Maintenance = services.Maintenance
)

// The kinds of checks. Maintenance modes add those of KindMaintenance; no definition has it.
const (
	KindHTTP        = services.KindHTTP
	KindTCP         = services.KindTCP
	KindUDP         = services.KindUDP
	KindGRPC        = services.KindGRPC
	KindTTL         = services.KindTTL
	KindCommand     = services.KindCommand
	KindAlias       = services.KindAlias
	KindMaintenance = services.KindMaintenance
)

// Keys of a service's Meta.
const (
	// KeepMeta, if "true", keeps an instance in all answers, as critical, after its node has died, so
	// that monitoring notices that a target is gone.
	KeepMeta = services.KeepMeta
	// GuardMeta, if "true", offers an instance as a last resort for ten minutes after its checks have
	// failed, while no instance of the service passes or warns. "false" forbids that, whatever [Config.Guard] says.
	GuardMeta = services.GuardMeta
)

// Where the catalogue is kept.
const (
	// Prefix begins the keys of the catalogue in the metadata of a node.
	Prefix = services.Prefix
	// VersionKey is where an agent publishes its release.
	VersionKey = services.VersionKey
	// DNSKey is where an agent publishes the port of its DNS server, if other hosts can reach it.
	DNSKey = services.DNSKey
	// ExternalPrefix begins the keys of the shared facts about nodes that run no agent.
	ExternalPrefix = services.ExternalPrefix
)

// DefaultDatacenter is the name of a datacenter that has not been given one, as in Consul.
const DefaultDatacenter = services.DefaultDatacenter

// Limits of a registration.
const (
	IDMax        = services.IDMax // bytes of an ID or a name
	TagMax       = services.TagMax
	TagsMax      = services.TagsMax
	MetaMax      = services.MetaMax // pairs
	MetaKeyMax   = services.MetaKeyMax
	MetaValueMax = services.MetaValueMax
	ChecksMax    = services.ChecksMax // of one registration
	OutputMax    = services.OutputMax // bytes of the output of a check that its own node keeps
)

// The least durations of a check. Shorter ones are raised.
const (
	IntervalMin   = services.IntervalMin
	TTLMin        = services.TTLMin
	DeregisterMin = services.DeregisterMin
)

// Errors of a catalogue that callers can tell apart.
var (
	// ErrInvalid wraps all that is wrong with a registration.
	ErrInvalid = services.ErrInvalid
	// ErrCommand: a registration over an API has a check that runs a command.
	ErrCommand = services.ErrCommand
	// ErrUnknownService: this node has no service with the ID.
	ErrUnknownService = services.ErrUnknownService
	// ErrUnknownCheck: this node has no check with the ID.
	ErrUnknownCheck = services.ErrUnknownCheck
	// ErrNotTTL: only a TTL check takes results from outside.
	ErrNotTTL = services.ErrNotTTL
	// ErrFull: what this node offers does not fit into its metadata.
	ErrFull = services.ErrFull
	// ErrSaved: saved services do not decode, since another program wrote them.
	ErrSaved = services.ErrSaved
	// ErrClosed: the catalogue has ended.
	ErrClosed = errors.New("catalog is closed")
)

// The topics without a name.
var (
	// TopicNames covers the names and tags of all services.
	TopicNames = services.TopicNames()
	// TopicNodes covers the nodes, without their services and checks.
	TopicNodes = services.TopicNodes()
	// TopicChecks covers all checks, and the nodes that they are on.
	TopicChecks = services.TopicChecks()
	// TopicServices covers the instances of all services; see [Reader.Changed].
	TopicServices = services.TopicServices()
	// TopicInstances covers the instances of all services with their nodes, but not their checks.
	TopicInstances = services.TopicInstances()
)

// TopicService covers the instances of a service, their checks, and the checks of their nodes.
func TopicService(name string) Topic { return services.TopicService(name) }

// TopicNode covers a node, given by its name or ID, with its services and checks.
func TopicNode(name string) Topic { return services.TopicNode(name) }

// TopicServiceChecks covers the checks of all instances of a service.
func TopicServiceChecks(name string) Topic { return services.TopicService(name) }

// OwnsKey reports whether the catalogue or the agent publishes a key of metadata anew in each run.
// Applications may use all others.
func OwnsKey(key string) bool { return services.OwnsKey(key) }

// UUIDOf returns the ID of a member in the form that tools for Consul know.
func UUIDOf(id member.NodeID) string { return services.UUIDOf(id) }

// Askable reports whether the name of a service is a valid DNS label, so that it can be looked up.
func Askable(name string) bool { return services.Askable(name) }

// IsAddress reports whether text is an IP address or a host name, without a port.
func IsAddress(text string) bool { return services.IsAddress(text) }
