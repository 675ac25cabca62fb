package setting

import "time"

// Values has a field for each setting, in the order of the help and the reference.
type Values struct {
	// 1 to 128 of `A-Z a-z 0-9 . _ -`. If two live nodes have one name, both warn and stay offered; [one is listed by
	// ID](consul-differences.md)
	// Default: the host's name
	Name string `name:"name" placeholder:"N" check:"node-name" help:"Name of the node (default: the name of the host)."`

	// address on which the node listens, UDP and TCP. Here and in `advertise`, the host may be a template as in Consul, such as `{{
	// GetPrivateIP }}`
	// Default: `${default_bind}`
	Bind string `name:"bind" placeholder:"HOST:PORT" check:"host-port" config:"-" help:"Address on which the node listens for gossip (default ${default_bind}; with --dev 127.0.0.1${default_bind})."`

	// address at which other members reach the node: see [Addresses](membership.md#addresses)
	// Default: derived from `bind`
	Advertise string `name:"advertise" placeholder:"HOST[:PORT]" check:"node-address" config:"-" help:"Address at which other members reach the node, if that is not the one in --bind."`

	// seeds: `host:port`, `host`, `srv:NAME` for a DNS SRV record, or [`exec:COMMAND`](../agent.md#seeds-from-a-command)
	Join []string `name:"join" placeholder:"HOST:PORT" sep:"none" check:"seed" config:"-" is:"reloaded" help:"Seeds: members to join, as host:port, host, srv:NAME, or exec:COMMAND, which prints some. They are tried until one answers."`

	// `lan`, `wan` or `local`: how far apart the members are, which decides all timeouts
	Network string `name:"network" enum:"lan,wan,local" default:"lan" check:"enum" help:"How far apart the members are: ${enum}."`

	// the node's failure domain, such as a rack; same characters as a name
	// Default: the node's metadata `zone`
	Zone string `name:"zone" placeholder:"NAME" check:"zone" help:"Zone of the node: what may fail together with it, such as a rack or a datacenter."`

	// metadata of the node, each `key=value`, set at each start. In a flag or variable, write a comma in a value as `\,`
	NodeMeta []string `name:"node-meta" placeholder:"KEY=VALUE" config:"-" help:"Metadata of the node, set at each start."`

	// in a cluster of two, wait half a minute before going on without the other node. This avoids two active nodes after a
	// partition, and delays a takeover after a crash
	PairWaits bool `name:"pair-waits" help:"In a cluster of two nodes, wait half a minute before going on without the other."`

	StreamOnly bool `name:"stream-only" help:"Use only TCP, for networks that block UDP."`

	// largest number of members to keep, including those that have left or died
	// Default: ${default_members_max}
	MembersMax uint32 `name:"members-max" placeholder:"N" help:"Largest number of members to keep, including those that have left or died (default ${default_members_max})."`

	// largest message to send and accept, in bytes; a member with a lower limit does not get larger ones. The former name
	// `max-event-size` works as well
	// Default: ${default_max_message_size}
	MaxMessageSize uint32 `name:"max-message-size" aliases:"max-event-size" placeholder:"BYTES" help:"Largest payload of a message (default ${default_max_message_size})."`

	// directory with `ring.key`, the gossip encryption key: see [Keys](membership.md#key-files)
	Secret string `name:"secret" placeholder:"DIR" config:"SecretDir" help:"Directory with ring.key, which hearsay init writes."`

	// directory for the node's key and state, for one process at a time; without it the agent is a new node after each start
	Data string `name:"data" placeholder:"DIR" config:"DataDir" help:"Directory for the node's key and state. Without it the agent is a new node after each start."`

	Dev bool `name:"dev" config:"-" help:"Try hearsay on this host: use a publicly known key, and only loopback addresses."`

	Insecure bool `name:"insecure" config:"-" help:"Send plaintext, which anybody on the network can read and forge."`

	// name of this installation, so that [several can share](storage.md#a-shared-directory) `data`
	DataOwner string `name:"data-owner" placeholder:"NAME" help:"Name of this installation. If --data has the data of another one, or of another cluster, use a subdirectory."`

	// never be [ready](membership.md#startup) without the cluster's data, even if the seed names do not exist
	StrictReady bool `name:"strict-ready" help:"Never be ready without the cluster's data, even if the names of the seeds do not exist."`

	// address of the HTTP interface: `host:port`, `https://host:port`, `unix:///path`, or several, separated by commas
	// Default: `${default_http}`
	HTTP string `name:"http" placeholder:"HOST:PORT" check:"http-addresses" help:"Address of the HTTP interface: host:port, https://host:port, unix:///path, or several, separated by commas (default ${default_http})."`

	// permissions of such a socket; anybody who can connect can write, unless there is a token
	// Default: `${default_http_socket_mode}`
	HTTPMode string `name:"http-socket-mode" placeholder:"MODE" config:"-" help:"Permissions of a Unix socket in --http (default ${default_http_socket_mode})."`

	// names of this host that URLs may use, besides [those that always work](http.md#protection)
	HTTPHosts []string `name:"http-hosts" placeholder:"NAME" check:"host-name" help:"Names of this host that URLs may use, besides localhost and IP addresses."`

	// networks, such as `172.17.0.0/16`, whose clients may make every write without a token, key rotation included. Not with
	// `require-token` or `acl = "enforce"`
	HTTPWriteNetworks []string `name:"http-write-networks" placeholder:"CIDR" help:"Networks whose clients may write without a token, such as those of containers."`

	// most [connections](http.md#limits), and so blocking queries, from one address of another host
	// Default: 1,024
	HTTPMaxConnsPerClient uint32 `name:"http-max-conns-per-client" placeholder:"N" help:"Most connections, and so blocking queries, from one address of another host (default 1024)."`

	// file with the certificate for the `https` addresses, and those of intermediate CAs: see [TLS](tls.md)
	TLSCert string `name:"tls-cert" placeholder:"FILE" is:"input" help:"Certificate for the https addresses in --http, with those of intermediate CAs."`

	// file with its private key
	// Default: in `tls-cert`
	TLSKey string `name:"tls-key" placeholder:"FILE" is:"input" help:"Private key of that certificate (default: in the same file)."`

	// file of CAs; clients of the `https` addresses need a certificate that one of them has signed
	TLSClientCA string `name:"tls-client-ca" placeholder:"FILE" is:"input" help:"Require client certificates at the https addresses, signed by a CA in this file."`

	// file whose first line is the token for writes, 16 to 4,096 printable characters
	TokenFile string `name:"token-file" placeholder:"FILE" is:"input,reloaded" help:"File with the token that clients need for writes; with --acl, the management token."`

	// reads need the token as well, except `/healthz` and `/readyz`
	RequireToken bool `name:"require-token" help:"Require the token for reads as well."`

	// serve profiles below `/debug/pprof/` to this host
	Pprof bool `name:"pprof" help:"Serve profiles of this process below /debug/pprof/, to this host only."`

	// what to do with [policies and tokens](../tokens.md): `off`, `log` or `enforce`. Unless it is `off`, `token-file` holds the
	// management token
	ACL string `name:"acl" enum:"off,log,enforce" default:"off" help:"What to do with policies and tokens: ${enum}. With enforce, what no rule allows is denied."`

	// file with the token for DNS and for requests without a token; in the settings file, a relative path is also tried beside that
	// Default: the anonymous token
	ACLDefaultTokenFile string `name:"acl-default-token-file" placeholder:"FILE" is:"input,reloaded" help:"File with the token for DNS and for requests without a token."`

	// file like `token-file` with a key; makes [secrets readable](../tokens.md#readable-secrets) for `acl:write`
	ACLSecretsKeyFile string `name:"acl-secrets-key-file" placeholder:"FILE" is:"input" help:"Store the secrets of tokens, encrypted with the key in this file, and show them to clients with acl:write."`

	// where the [audit log](acl.md#audit-log) goes: a file, `log` for standard error, or `off`
	// Default: `log`; `off` if `acl` is
	AuditLog string `name:"audit-log" placeholder:"FILE" help:"Where to record writes and refusals: a file, log, or off (default: log, unless --acl is off)."`

	// name of the [datacenter](../datacenters.md) that this cluster is; without it, zones are reported as datacenters
	Datacenter string `name:"datacenter" placeholder:"NAME" help:"Name of the datacenter that this cluster is, the same on all its agents (default: each zone is reported as one)."`

	// the datacenter that [owns policies and tokens](../datacenters.md#one-token-for-all-datacenters)
	PrimaryDatacenter string `name:"primary-datacenter" placeholder:"NAME" help:"Datacenter that owns policies and tokens, which the others copy (default: each has its own)."`

	// `host:port` at which the agent listens for the [gateways](../datacenters.md#gateways) of other datacenters
	Gateway string `name:"gateway" placeholder:"HOST:PORT" help:"Be a gateway: listen here for the gateways of other datacenters. --tls-cert must name gateway.NAME.consul."`

	// gateways of other datacenters, each `name=host:port`
	Remotes []string `name:"remote" placeholder:"NAME=HOST:PORT" help:"A gateway of another datacenter; repeat it for each."`

	// file with the CAs that sign their certificates
	GatewayCA string `name:"gateway-ca" placeholder:"FILE" is:"input" help:"CAs that sign the certificates of other gateways."`

	// what they [may do](gateways.md#what-a-link-allows) besides reading the catalog: `keys`, `writes`, or `name=keys` and
	// `name=writes` for one of them
	GatewayAllow []string `name:"gateway-allow" placeholder:"[NAME=]WHAT" help:"What other datacenters, or one of them, may do besides reading the catalog: keys, writes."`

	// answer `NAME.query.consul` only by a prepared query, never by the service `NAME`
	StrictQueries bool `name:"strict-queries" help:"Answer NAME.query.consul only by a prepared query, as Consul does, and never by the service NAME."`

	// address of the [DNS server](../dns.md), UDP and TCP, or `off`; without the setting, an address that is in use is a warning
	// Default: `${default_dns}`
	DNS string `name:"dns" placeholder:"HOST:PORT" help:"Address of the DNS server, which resolves web.service.consul, or off (default ${default_dns})."`

	// another domain to answer for, besides `consul`
	DNSDomain string `name:"dns-domain" placeholder:"DOMAIN" help:"Another domain to answer for, besides consul."`

	// DNS servers, `host` or `host:port`, to ask for other domains and for the host names of services; without any, such queries
	// are refused
	DNSRecursors []string `name:"dns-recursors" placeholder:"HOST" check:"recursor" help:"DNS servers, each host or host:port, to ask for other domains and for the host names of services."`

	// how long clients may cache answers about a service: `web=10s`, `db*=1m`, `*=5s`; the exact name wins, then the longest
	// Default: 0
	DNSTTLs []string `name:"dns-ttls" placeholder:"SERVICE=DURATION" help:"How long clients may cache answers about a service, such as web=10s, or *=5s for all."`

	DNSOnlyPassing bool `name:"dns-only-passing" help:"Leave instances with a warning out of answers about services."`

	// the [largest response](dns.md#large-responses) over UDP, in bytes, for clients that accept that much; at least 512
	// Default: ${default_dns_packet_max}
	DNSPacketMax int `name:"dns-packet-max" placeholder:"BYTES" help:"Largest answer over UDP, for clients that accept that much (default ${default_dns_packet_max})."`

	// set the [`TC` flag](dns.md#large-responses) in a response that has only some of the records
	DNSTruncate bool `name:"dns-truncate" default:"true" config:"-" help:"Set the flag TC in answers that have only some of the records (default true). Old musl behind dnsmasq needs false."`

	// directory with [definitions of services](../discovery.md#definitions-in-files), in files that end in `.json` or `.hcl`
	ServiceDir string `name:"service-dir" placeholder:"DIR" help:"Directory with definitions of services, in Consul's JSON or HCL."`

	// fail open: while no instance of a service passes or warns, return those whose checks have just failed. See [Last
	// resort](services.md#last-resort)
	ServiceGuard bool `name:"service-guard" help:"While no instance of a service passes, offer those whose checks failed in the last ten minutes."`

	// fail closed: no service [passes](services.md#strict-checks) if a mistake in a definition may hide one of its checks
	StrictChecks bool `name:"strict-checks" help:"Keep a service from passing if a mistake in a definition may hide one of its checks."`

	// let checks that are defined in `service-dir` run commands
	CheckCommands bool `name:"check-commands" help:"Let checks that are defined in --service-dir run commands."`

	// let HTTP checks follow redirects, as in Consul, unless they have `disable_redirects`; for checks that Nomad or other tools
	// register
	CheckRedirects bool `name:"check-redirects" help:"Let HTTP checks follow redirects, as in Consul."`

	// networks that checks may reach, such as `10.0.0.0/8`
	// Default: all but link-local
	CheckNetworks []string `name:"check-networks" placeholder:"CIDR" help:"Networks that checks may reach (default: all but link-local)."`

	// file of CAs that [checks over TLS](tls.md#checks) trust, besides those of the system
	CheckCA string `name:"check-ca" placeholder:"FILE" is:"input" help:"CAs that checks over TLS trust, besides those of the system."`

	// file with the client certificate of checks over TLS
	CheckCert string `name:"check-cert" placeholder:"FILE" is:"input" help:"Client certificate for checks over TLS."`

	// file with its private key
	// Default: in `check-cert`
	CheckKey string `name:"check-key" placeholder:"FILE" is:"input" help:"Private key of that certificate (default: in the same file)."`

	// how often a check's [output reaches the catalog](services.md#limits) at most, while its status stays the same; `0s` for each
	// run
	CheckUpdateInterval time.Duration `name:"check-update-interval" default:"5m" check:"not-negative" config:"-" help:"How often a check's output reaches the catalog at most, while its status stays the same."`

	// keep the output of this agent's checks out of the catalog; unlike Consul, `/v1/agent/checks` still has it
	DiscardCheckOutput bool `name:"discard-check-output" help:"Keep the output of this agent's checks out of the catalog."`

	// refuse reads, DNS queries and tokens while the agent's data is [older](http.md#stale-data) than this, such as `30s`
	// Default: no limit
	MaxStale time.Duration `name:"max-stale" placeholder:"DURATION" check:"not-negative" help:"Refuse reads, DNS queries and tokens while the data of the agent is older than this, as in a partition (default: no limit)."`

	// how many members, or `"all"`, must have a KV write on their disks [before its response](http.md#when-a-write-is-answered);
	// `1` responds at once
	// Default: the members that are alive
	KVCopies string `name:"kv-copies" placeholder:"N" check:"copies" is:"number" help:"How many members, or all, must have a KV write before its response; 1 responds at once (default: those that are alive, for about 1s at most)."`

	LeaveTimeout time.Duration `name:"leave-timeout" default:"5s" check:"positive" help:"How long the agent may take to leave the cluster when it stops."`

	// how long [a dead member counts](membership.md#hosts-that-do-not-return) before it is retired; at least `5m`
	ForgetDeadAfter time.Duration `name:"forget-dead-after" default:"72h" check:"positive" help:"How long a dead member counts before it is retired; at least 5m."`

	// how long lists show members that have left, and dead ones whose name another has taken over
	ListLeft time.Duration `name:"list-left" default:"24h" check:"positive" help:"How long lists show members that have left or were replaced."`

	// `debug`, `info`, `warn` or `error`
	LogLevel string `name:"log-level" enum:"debug,info,warn,error" default:"info" check:"enum" config:"-" is:"reloaded" help:"Lowest level to log: ${enum}."`

	// `text` or `json`
	LogFormat string `name:"log-format" enum:"text,json" default:"text" check:"enum" config:"-" help:"Format of the log on standard error: ${enum}."`
}
