package migrate

import (
	"cmp"
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/go-sockaddr"
	"github.com/pelletier/go-toml/v2"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
	"github.com/hearsay-gossip/hearsay/member"
)

// The ports of hearsay while Consul has the usual ones.
const httpPort, httpsPort, dnsPort = "9500", "9501", "9600"

// seedsMax is how many members become seeds.
const seedsMax = 5

// settings are keys of the configuration file of hearsay agent.
type settings struct {
	Name          string   `toml:"name,omitempty"`
	Datacenter    string   `toml:"datacenter"`
	Primary       string   `toml:"primary-datacenter,omitempty"`
	Zone          string   `toml:"zone,omitempty"`
	NodeMeta      []string `toml:"node-meta,omitempty"`
	Bind          string   `toml:"bind,omitempty"`
	Advertise     string   `toml:"advertise,omitempty"`
	Join          []string `toml:"join,omitempty"`
	ForgetDead    string   `toml:"forget-dead-after,omitempty"`
	Data          string   `toml:"data"`
	HTTP          string   `toml:"http"`
	HTTPHosts     []string `toml:"http-hosts,omitempty"`
	WriteNetworks []string `toml:"http-write-networks,omitempty"`
	TLSCert       string   `toml:"tls-cert,omitempty"`
	TLSKey        string   `toml:"tls-key,omitempty"`
	TLSClientCA   string   `toml:"tls-client-ca,omitempty"`
	DNS           string   `toml:"dns"`
	DNSDomain     string   `toml:"dns-domain,omitempty"`
	DNSRecursors  []string `toml:"dns-recursors,omitempty"`
	DNSTTLs       []string `toml:"dns-ttls,omitempty"`
	DNSPassing    bool     `toml:"dns-only-passing,omitempty"`
	DNSTruncate   bool     `toml:"dns-truncate"`
	ServiceDir    string   `toml:"service-dir,omitempty"`
	CheckCommands bool     `toml:"check-commands,omitempty"`
	CheckUpdate   string   `toml:"check-update-interval,omitempty"`
	DiscardOutput bool     `toml:"discard-check-output,omitempty"`
	Redirects     bool     `toml:"check-redirects"`
	StrictQueries bool     `toml:"strict-queries"`
	ACL           string   `toml:"acl,omitempty"`
	TokenFile     string   `toml:"token-file,omitempty"`
	DefaultToken  string   `toml:"acl-default-token-file,omitempty"`
}

// settings returns a configuration file with which hearsay runs beside this agent, and gives the
// same responses. They never let in more than Consul does.
func (s *survey) settings(ctx context.Context, f *folder) string {
	config := &s.self.DebugConfig
	out := settings{
		Datacenter: s.Datacenter, Join: append(s.seeds(ctx), s.seedNames(f)...), Redirects: true, StrictQueries: true, Data: "/var/lib/hearsay", DNS: "off",
		DNSRecursors: config.DNSRecursors, DNSPassing: config.DNSOnlyPassing, DNSTruncate: config.DNSEnableTruncate, ServiceDir: f.dir,
		CheckCommands: f.commands && (config.EnableLocalScriptChecks || config.EnableRemoteScriptChecks),
	}
	if member.Name(s.Node).Validate() == nil {
		out.Name = s.Node
	}
	meta := nodeMeta(s.self.Meta)
	out.Zone = meta[zoneKey]
	delete(meta, zoneKey)
	for _, key := range slices.Sorted(maps.Keys(meta)) {
		out.NodeMeta = append(out.NodeMeta, key+"="+meta[key])
	}
	out.ForgetDead = f.text("reconnect_timeout") // Consul allows no less than 8 hours
	out.CheckUpdate, out.DiscardOutput = f.text("check_update_interval"), f.text("discard_check_output") == "true"
	s.addresses(&out, f)
	s.listeners(&out, f)
	domains := slices.DeleteFunc([]string{strings.Trim(config.DNSDomain, "."), strings.Trim(config.DNSAltDomain, ".")},
		func(domain string) bool { return domain == "" || domain == "consul" })
	if len(domains) > 0 {
		out.DNSDomain = domains[0]
		addAny(&s.Differs, "Further DNS domains", domains[1:], "hearsay serves consul and one other domain.")
	}
	for _, name := range slices.Sorted(maps.Keys(config.DNSServiceTTL)) {
		out.DNSTTLs = append(out.DNSTTLs, name+"="+config.DNSServiceTTL[name])
	}
	if ttl := config.DNSNodeTTL; ttl != "" && ttl != "0s" {
		out.DNSTTLs = append(out.DNSTTLs, "node.="+ttl)
	}
	others := slices.DeleteFunc(look[[]string](ctx, s, "catalog/datacenters"), func(dc string) bool { return dc == s.Datacenter })
	addAny(&s.Differs, "Other datacenters", others, "Each becomes a cluster with its own ring.key. Requests for them fail until gateways connect the clusters.")
	if config.ACLsEnabled {
		out.ACL, out.TokenFile = "enforce", "/etc/hearsay/token"
		add(&s.Differs, "Write a management token of your choice into %s, the same on all hosts.", out.TokenFile)
		if len(others) > 0 {
			out.Primary = config.PrimaryDatacenter
		}
	}
	if s.DefaultToken != "" {
		out.DefaultToken = s.TokenFile
		add(&s.Works, "The default token (acl.tokens.default). With --write it goes into %s. Keep that beside the settings, owned by the agent's user.", out.DefaultToken)
	}
	text, _ := toml.Marshal(out) // cannot fail: strings and booleans
	return string(text)
}

// addresses sets bind and advertise. What Consul derives at each start is derived in the same way.
func (s *survey) addresses(out *settings, f *folder) {
	config := &s.self.DebugConfig
	bind, advertise := cmp.Or(f.text("bind_addr"), config.BindAddr), f.text("advertise_addr")
	port := strconv.Itoa(hearsay.DefaultPort)
	switch a, err := netip.ParseAddr(strings.Trim(config.BindAddr, "[]")); {
	case err != nil || a.IsUnspecified():
	case strings.Contains(bind, "{{"):
		out.Bind = bind + ":" + port
	default:
		out.Bind = net.JoinHostPort(a.String(), port)
	}
	private, _ := sockaddr.GetPrivateIP() // empty if there is none
	switch {
	case strings.Contains(advertise, "{{"):
		out.Advertise = advertise
	case advertise == "" && config.AdvertiseAddrLAN == config.BindAddr:
	case advertise == "" && config.AdvertiseAddrLAN == private:
		out.Advertise = "{{ GetPrivateIP }}" // Consul's default
	default:
		out.Advertise = config.AdvertiseAddrLAN
	}
	if (f.text("bind_addr") == "" && out.Bind != "") || (advertise == "" && out.Advertise == config.AdvertiseAddrLAN) {
		add(&s.Differs, "bind or advertise has the present address of this host. If Consul's command line has a template for it, use that.")
	}
}

// seedNames returns the names in retry_join and start_join, which outlast the present members.
func (s *survey) seedNames(f *folder) (names []string) {
	for _, seed := range slices.Concat(textsOf(f.settings["retry_join"]), textsOf(f.settings["start_join"])) {
		host := seed
		if h, _, err := net.SplitHostPort(seed); err == nil {
			host = h
		}
		if _, err := netip.ParseAddr(host); err == nil {
			continue
		}
		if strings.Contains(seed, "provider=") || strings.Contains(seed, "{{") { // it may have a secret
			add(&s.Differs, "retry_join finds members by a cloud provider or a template. Add exec:COMMAND or srv:NAME to join.")
			continue
		}
		names = append(names, net.JoinHostPort(host, strconv.Itoa(hearsay.DefaultPort)))
	}
	return names
}

// listeners sets the addresses of HTTP and DNS.
func (s *survey) listeners(out *settings, f *folder) {
	config := &s.self.DebugConfig
	plain, secure, names := hostsOf(config.HTTPAddrs), hostsOf(config.HTTPSAddrs), hostsOf(config.DNSAddrs)
	if len(secure) > 0 && !s.certificates(out, f) {
		secure = nil
	}
	if slices.ContainsFunc(config.HTTPAddrs, func(addr string) bool { return strings.HasPrefix(addr, "unix://") }) {
		add(&s.Differs, "Consul listens on a Unix socket. Add one to http, and remove the TCP address if other users of this host must stay out.")
	}
	if slices.ContainsFunc(slices.Concat(plain, secure), func(a netip.Addr) bool { return !a.IsLoopback() }) {
		s.writers(out, f)
	}
	local := &plain // where the commands of the guide connect
	if len(plain) == 0 && len(secure) > 0 {
		local = &secure
	}
	if !slices.ContainsFunc(*local, func(a netip.Addr) bool { return a == loopback || a.IsUnspecified() }) {
		*local = slices.Insert(*local, 0, loopback)
	}
	// Some clients send this name whatever address they call. Listeners beyond loopback accept it anyway.
	if slices.ContainsFunc(slices.Concat(plain, secure), netip.Addr.IsLoopback) {
		out.HTTPHosts = []string{"consul"}
	}
	var addrs []string
	for _, a := range plain {
		addrs = append(addrs, net.JoinHostPort(a.String(), httpPort))
	}
	for _, a := range secure {
		addrs = append(addrs, "https://"+net.JoinHostPort(a.String(), httpsPort))
	}
	out.HTTP = strings.Join(addrs, ",")
	s.local = cmdline.Agent{HTTP: net.JoinHostPort(loopback.String(), httpPort)}
	if len(plain) == 0 {
		s.local = cmdline.Agent{HTTP: "https://" + net.JoinHostPort(loopback.String(), httpsPort), CAFile: f.ofHTTPS("ca_file")}
		if out.TLSClientCA != "" { // Consul's own watches show the certificate of their agent, too
			s.local.ClientCert, s.local.ClientKey = out.TLSCert, out.TLSKey
		}
	}
	if len(names) > 0 {
		out.DNS = net.JoinHostPort(names[0].String(), dnsPort)
	}
	if len(names) > 1 {
		add(&s.Differs, "Consul serves DNS on %v. hearsay listens on one address, which may be 0.0.0.0.", names)
	}
}

// writers sets who may write without a token, and says who may read, for a Consul that others than its own host can reach. Consul does not
// tell who its clients are, so the operator must.
func (s *survey) writers(out *settings, f *folder) {
	allowed := textsOf(f.settings["http_config.allow_write_http_from"])
	switch {
	case s.self.DebugConfig.ACLsEnabled:
		addAny(&s.Differs, "Networks in allow_write_http_from", allowed, "With ACLs only tokens decide who may write.")
	case s.WriteNetworks != nil:
		out.WriteNetworks = s.WriteNetworks
	case len(allowed) > 0:
		out.WriteNetworks = allowed
	default:
		add(&s.Blocks, "Containers and other hosts may register and write at this Consul without a token, and hearsay would refuse them. "+
			"Name their networks with --write-networks, as in --write-networks 172.17.0.0/16, or give --write-networks none if they only read. "+
			"That sets http-write-networks.")
	}
	if !s.self.DebugConfig.ACLsEnabled {
		add(&s.Differs, "Containers and other hosts may read keys and events at this Consul without a token. At hearsay they read only "+
			"services, members and metrics, unless they may write. Add the networks of those that read keys or events to http-read-networks.")
	}
}

// certificates sets the files for HTTPS, and reports whether Consul's files name all that are needed.
func (s *survey) certificates(out *settings, f *folder) bool {
	cert, key, ca := f.ofHTTPS("cert_file"), f.ofHTTPS("key_file"), f.ofHTTPS("ca_file")
	verifies := f.ofHTTPS("verify_incoming") == "true" || f.text("verify_incoming_https") == "true"
	if cert == "" || key == "" || (verifies && ca == "") {
		add(&s.Blocks, "Consul serves HTTPS, and its files do not name cert_file, key_file and ca_file. Change http to an https address, "+
			"with tls-cert and tls-key, and tls-client-ca for verify_incoming.")
		return false
	}
	out.TLSCert, out.TLSKey = cert, key
	if verifies {
		out.TLSClientCA = ca
	}
	add(&s.Works, "Consul serves HTTPS. hearsay does so on port %s with the same files, which its user must be able to read.", httpsPort)
	return true
}

// ofHTTPS returns a setting of TLS as it applies to HTTPS.
func (f *folder) ofHTTPS(name string) string {
	return f.text("tls.https."+name, "tls.defaults."+name, name)
}

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// hostsOf returns the IP addresses in addresses such as tcp://127.0.0.1:8500, each once.
func hostsOf(addrs []string) (hosts []netip.Addr) {
	for _, addr := range addrs {
		_, rest, _ := strings.Cut(addr, "://")
		if a, err := netip.ParseAddrPort(rest); err == nil && !slices.Contains(hosts, a.Addr()) {
			hosts = append(hosts, a.Addr())
		}
	}
	return hosts
}

// seeds returns the addresses of some live members, servers first. They are the same on all hosts.
func (s *survey) seeds(ctx context.Context) (seeds []string) {
	const alive = 1
	members := slices.DeleteFunc(look[[]api.AgentMember](ctx, s, "agent/members"), func(p api.AgentMember) bool { return p.Status != alive })
	slices.SortFunc(members, func(a, b api.AgentMember) int { // the role is "consul" for a server, else "node"
		return cmp.Or(cmp.Compare(a.Tags["role"], b.Tags["role"]), cmp.Compare(a.Name, b.Name))
	})
	for _, p := range members[:min(len(members), seedsMax)] {
		seeds = append(seeds, net.JoinHostPort(p.Addr, strconv.Itoa(hearsay.DefaultPort)))
	}
	return seeds
}
