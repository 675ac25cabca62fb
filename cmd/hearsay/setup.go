package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/configfile"
	"github.com/hearsay-gossip/hearsay/internal/base/atomicfile"
	"github.com/hearsay-gossip/hearsay/internal/base/tlsfiles"
	"github.com/hearsay-gossip/hearsay/seal"
)

type setupCmd struct {
	Cluster setupClusterCmd `cmd:"" help:"Create the gossip encryption key, the CA and the settings of a cluster."`
	Host    setupHostCmd    `cmd:"" help:"Issue a certificate for a host, and write the files for its /etc/hearsay to standard output as a tar archive."`
	Tokens  setupTokensCmd  `cmd:"" help:"Create tokens for operators and Prometheus, and allow service discovery without a token."`
}

// The files of a cluster's directory, besides ring.key and the token of Prometheus.
const (
	settingsFile = "hearsay.toml"
	caFile       = "ca.pem"
	caKeyFile    = "ca.key"
	operatorFile = "operator.token"
)

// productionSettings is the settings file, given the seeds. The paths are those of the packages. Their
// unit makes a management token for each host, so that one who takes a host has no rights at the others.
const productionSettings = `# The settings of all hosts. hearsay agent --help lists the others.
join = %s
data = "/var/lib/hearsay"
service-dir = "/etc/hearsay/services"
http = "127.0.0.1:8500,https://:8501"
tls-cert = "/etc/hearsay/tls.pem"
acl = "enforce"
token-file = "/etc/hearsay/management.token"
`

// clusterDir is the directory in which an operator keeps the files of a cluster. No command takes
// anything from them, so each command can be repeated.
type clusterDir struct {
	Dir string `required:"" placeholder:"DIR" help:"Directory that holds the cluster's keys, certificates and settings."`
}

func (d *clusterDir) path(name string) string { return filepath.Join(d.Dir, name) }

func (d *clusterDir) has(name string) bool {
	_, err := os.Lstat(d.path(name))
	return !errors.Is(err, fs.ErrNotExist)
}

// create writes a file that only its owner can read, unless it exists. The file appears whole or not
// at all. content is called only when it can be stored, since the secret of a token is shown once.
func (d *clusterDir) create(t *terminal, name string, content func() ([]byte, error)) error {
	if d.has(name) {
		_, err := fmt.Fprintln(t.stdout, "kept", escape(d.path(name)))
		return err
	}
	err := atomicfile.Write(d.path(name), func(draft *os.File) error {
		data, err := content()
		if err == nil {
			_, err = draft.Write(data)
		}
		return err
	})
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(t.stdout, "created", escape(d.path(name)))
	return err
}

type setupClusterCmd struct {
	clusterDir
	Join []string `required:"" placeholder:"HOST" sep:"none" help:"Addresses of a few hosts that all hosts use as seeds."`
}

func (setupClusterCmd) Help() string {
	return "The command keeps existing files, such as the ring.key of a running cluster or your own ca.pem and ca.key. " +
		"A newly created CA is valid for ten years."
}

func (c *setupClusterCmd) Run(t *terminal) error {
	if len(seeds(c.Join)) == 0 {
		return fmt.Errorf("--join: want at least one host%w", silent{errUsage})
	}
	if c.has(caFile) != c.has(caKeyFile) {
		return fmt.Errorf("%s has only one of %s and %s: add the other, or remove it for a new CA", c.Dir, caFile, caKeyFile)
	}
	if c.has(settingsFile) {
		kept, err := configfile.Load(c.path(settingsFile))
		if err != nil {
			return err
		}
		if !slices.Equal(seeds([]string{kept["join"]}), seeds(c.Join)) {
			return fmt.Errorf("%s has other seeds than --join: to change them, edit that file", c.path(settingsFile))
		}
	}
	join, err := json.Marshal(seeds(c.Join)) // a list of strings in JSON is one in TOML, too
	if err != nil {
		return err
	}
	now := time.Now()
	ca, err := tlsfiles.NewCA("hearsay CA", now, now.AddDate(10, 0, 0))
	if err != nil {
		return err
	}
	done := "kept"
	if !c.has(seal.RingFile) {
		done = "created"
		if _, err := agent.Init(c.Dir); err != nil {
			return err
		}
	}
	fmt.Fprintln(t.stdout, done, escape(c.path(seal.RingFile)))
	create := func(name string, data []byte) error {
		return c.create(t, name, func() ([]byte, error) { return data, nil })
	}
	err = errors.Join(
		create(caKeyFile, ca.Key),
		create(caFile, ca.Cert),
		create(settingsFile, fmt.Appendf(nil, productionSettings, join)),
	)
	if err != nil {
		return err
	}
	_, ringErr := ringIn(c.Dir).list()
	_, caErr := c.authority(now)
	if err := errors.Join(ringErr, caErr); err != nil {
		t.warn("hearsay setup host will fail: " + err.Error())
	}
	return nil
}

// authority reads the CA of the cluster.
func (d *clusterDir) authority(now time.Time) (*tlsfiles.Authority, error) {
	cert, err := os.ReadFile(d.path(caFile))
	key, other := os.ReadFile(d.path(caKeyFile))
	if err := cmp.Or(err, other); err != nil {
		return nil, fmt.Errorf("%w; hearsay setup cluster creates it", err)
	}
	ca, err := tlsfiles.Pair{Cert: cert, Key: key}.Authority(now)
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", d.path(caFile), caKeyFile, err)
	}
	return ca, nil
}

type setupHostCmd struct {
	connection
	clusterDir
	Names []string `arg:"" name:"name" help:"Host names and IP addresses that clients use to reach the host, starting with its own name. A gateway also needs the name gateway.DATACENTER.consul."`
}

func (setupHostCmd) Help() string {
	return "Unpack the archive as root. The certificate is valid for one year. " +
		"A host's additional names are saved in NAME.names in the cluster directory, and are included in later certificates until you remove them from that file.\n\n" +
		"The command refuses to package a ring.key that does not contain the cluster's current key. " +
		"To check this, it uses operator.token to query the agent at --http, or otherwise the seeds."
}

var (
	hostName    = regexp.MustCompile(`^[\w-]{1,63}(\.[\w-]{1,63})*$`)
	gatewayName = regexp.MustCompile(`(?i)^gateway\.[^.]+\.consul$`)
)

func (c *setupHostCmd) Run(t *terminal) error {
	if err := checkHostNames(c.Names); err != nil {
		return fmt.Errorf("%w%w", err, silent{errUsage})
	}
	if gatewayName.MatchString(c.Names[0]) {
		return fmt.Errorf("all gateways share %s: the first name must be that of the host%w", c.Names[0], silent{errUsage})
	}
	if isTerminal(t.stdout) {
		return fmt.Errorf("the archive holds secrets: pipe it to ssh root@%s tar -x -C /etc/hearsay%w", c.Names[0], silent{errUsage})
	}
	files := make(map[string][]byte)
	for _, name := range []string{settingsFile, seal.RingFile, caFile} {
		var err error
		if files[name], err = os.ReadFile(c.path(name)); err != nil {
			return fmt.Errorf("%w; hearsay setup cluster creates it", err)
		}
	}
	settings, err := configfile.Load(c.path(settingsFile))
	if err != nil {
		return err
	}
	if err := c.checkRing(t, settings); err != nil {
		return err
	}
	names, err := c.allNames(t)
	if err != nil {
		return err
	}
	now := time.Now()
	own, err := c.issue(t, names, now)
	if err != nil {
		return err
	}
	// In one file, a certificate and its key are renewed together.
	files["tls.pem"] = slices.Concat(own.Cert, own.Key)

	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, file := range []struct {
		name, owner string
		mode        int64
	}{{settingsFile, "root", 0o644}, {caFile, "root", 0o644}, {"tls.pem", "hearsay", 0o400}, {seal.RingFile, "root", 0o400}} {
		header := tar.Header{
			Name: file.name, Mode: file.mode, Size: int64(len(files[file.name])), Uname: file.owner, Gname: "root",
			ModTime: now.Add(-time.Minute), // tar warns of a time that is ahead of its host's clock
		}
		if err := w.WriteHeader(&header); err != nil {
			return err
		}
		if _, err := w.Write(files[file.name]); err != nil {
			return err
		}
	}
	if err := w.Close(); err != nil {
		return err
	}
	_, err = archive.WriteTo(t.stdout)
	return err
}

// issue returns a certificate for those names that the CA may issue, and warns of all that it falls short of.
func (c *setupHostCmd) issue(t *terminal, asked []string, now time.Time) (tlsfiles.Pair, error) {
	ca, err := c.authority(now)
	if err != nil {
		return tlsfiles.Pair{}, err
	}
	var names []string
	for _, name := range asked {
		if ca.Permits(name) {
			names = append(names, name)
		} else {
			t.warn("the certificate lacks " + name + ", which the name constraints of the CA forbid")
		}
	}
	if len(names) == 0 {
		return tlsfiles.Pair{}, fmt.Errorf("the CA in %s may issue none of the names of this host", c.path(caFile))
	}
	uses := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	if slices.ContainsFunc(names, gatewayName.MatchString) {
		uses = append(uses, x509.ExtKeyUsageClientAuth) // other hosts must not pass as clients where tls-client-ca is this CA
	}
	own, shortfalls, err := ca.Issue(names, now.AddDate(1, 0, 0), uses...)
	if err != nil {
		return tlsfiles.Pair{}, fmt.Errorf("%s: %w", c.path(caFile), err)
	}
	for _, shortfall := range shortfalls {
		t.warn(shortfall)
	}
	return own, nil
}

func checkHostNames(names []string) error {
	for _, name := range names {
		if !hostName.MatchString(name) && net.ParseIP(name) == nil {
			return fmt.Errorf("%q: want a host name or an IP address", name)
		}
	}
	return nil
}

// allNames returns the given names and those that the host has got before, and records the new ones.
// So a renewal loses no name that a client or a gateway needs.
func (c *setupHostCmd) allNames(t *terminal) ([]string, error) {
	file := c.path(strings.ToLower(strings.ReplaceAll(c.Names[0], ":", "-")) + ".names") // Windows allows no colon
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	kept := strings.Fields(string(text))
	if err := checkHostNames(kept); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if len(kept) > 0 {
		fmt.Fprintln(t.stderr, escape(file), "adds", strings.Join(kept, " "))
	}
	fresh := slices.DeleteFunc(slices.Clone(c.Names[1:]), func(name string) bool { return slices.Contains(kept, name) })
	all := slices.Concat(c.Names[:1], kept, fresh)
	if len(fresh) == 0 {
		return all, nil
	}
	return all, atomicfile.Write(file, func(draft *os.File) error {
		_, err := fmt.Fprintln(draft, strings.Join(all[1:], "\n"))
		return err
	})
}

// checkRing refuses a ring.key with which a host could not join. An agent that does not answer is no
// reason to refuse: its host may be the one that is set up.
func (c *setupHostCmd) checkRing(t *terminal, settings map[string]string) error {
	own, err := ringIn(c.Dir).list()
	if err != nil {
		return err
	}
	var keys []api.RingKey
	for _, agent := range c.agents(settings) {
		keys, err = ask(t, &agent, func(ctx context.Context, cl *client.Client) ([]api.RingKey, error) { return cl.RingKeys(ctx) })
		if err == nil {
			break
		}
	}
	if err != nil {
		t.warn(fmt.Sprintf("cannot tell whether %s is current: %v", c.path(seal.RingFile), err))
	}
	for _, key := range keys {
		known := slices.ContainsFunc(own, func(k api.RingKey) bool { return k.ID == key.ID })
		if key.State == "primary" && !known {
			return fmt.Errorf("%s lacks the key %s, which the cluster uses: replace it by /var/lib/hearsay/ring.key of a member", c.path(seal.RingFile), key.ID)
		}
	}
	return nil
}

// httpsPort finds the port for TLS in the setting http.
var httpsPort = regexp.MustCompile(`https://[^,]*:(\d+)`)

// agents returns those that know the key of the cluster. Until it has tokens, the cluster is new.
func (c *setupHostCmd) agents(settings map[string]string) (all []connection) {
	if c.HTTP != "" {
		return []connection{c.connection}
	}
	port := httpsPort.FindStringSubmatch(settings["http"])
	if port == nil || !c.has(operatorFile) {
		return nil
	}
	at := c.connection
	at.CAFile, at.TokenFile = c.path(caFile), c.path(operatorFile)
	for _, seed := range seeds([]string{settings["join"]}) {
		if host, _, err := net.SplitHostPort(seed); err == nil {
			seed = host
		}
		at.HTTP = "https://" + net.JoinHostPort(seed, port[1])
		all = append(all, at)
	}
	return all
}

type setupTokensCmd struct {
	connection
	clusterDir
}

func (setupTokensCmd) Help() string {
	return "The token in operator.token has full access. The token in prometheus.token can read metrics, services and nodes. " +
		"If the command creates both of its policies, 'discover' and 'metrics', it also allows DNS queries and requests without a token to read services and nodes. " +
		"It fails if one of these policies already exists with different rules. Existing files that contain a valid token are kept."
}

func (c *setupTokensCmd) Run(t *terminal) error {
	_, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (struct{}, error) {
		return struct{}{}, c.createAll(ctx, t, cl)
	})
	return err
}

// The policies that setup tokens grants.
var (
	discoverPolicy = api.ACLPolicy{Name: "discover", Rules: "service_prefix \"\" { policy = \"read\" }\nnode_prefix \"\" { policy = \"read\" }\n"}
	metricsPolicy  = api.ACLPolicy{Name: "metrics", Rules: "agent_prefix \"\" { policy = \"read\" }\n"}
)

// createPolicies creates those that are missing, unless one of the others has different rules. It returns their names.
func createPolicies(ctx context.Context, cl *client.Client, policies ...api.ACLPolicy) (created []string, err error) {
	var missing []api.ACLPolicy
	for _, policy := range policies {
		found, err := cl.Policy(ctx, policy.Name)
		switch {
		case client.ReasonOf(err) == api.ReasonUnknownACL:
			missing = append(missing, policy)
		case err != nil:
			return nil, err
		case !slices.Equal(strings.Fields(found.Rules), strings.Fields(policy.Rules)):
			return nil, fmt.Errorf("the policy %s exists with other rules: make the tokens with hearsay acl token create", policy.Name)
		}
	}
	for _, policy := range missing {
		if _, err := cl.CreatePolicy(ctx, policy); err != nil {
			return nil, err
		}
		created = append(created, policy.Name)
	}
	return created, nil
}

func (c *setupTokensCmd) createAll(ctx context.Context, t *terminal, cl *client.Client) error {
	created, err := createPolicies(ctx, cl, discoverPolicy, metricsPolicy)
	if err != nil {
		return err
	}
	anonymous, err := cl.Token(ctx, acl.AnonymousToken)
	if err != nil {
		return err
	}
	discover := api.ACLLink{Name: discoverPolicy.Name}
	switch {
	case len(created) == 2:
		anonymous.Policies = append(anonymous.Policies, discover)
		if _, err := cl.UpdateToken(ctx, anonymous); err != nil {
			return err
		}
		fmt.Fprintln(t.stdout, "granted to DNS and requests without a token: read services and nodes")
	case !slices.ContainsFunc(anonymous.Policies, func(p api.ACLLink) bool { return p.Name == discover.Name }):
		t.warn("DNS and requests without a token lack the policy discover; hearsay acl token update anonymous sets their policies")
	}
	for _, token := range []setupToken{
		{operatorFile, "everything", []api.ACLLink{{ID: acl.ManagementPolicy}}, trial((*client.Client).Tokens)},
		{"prometheus.token", "read metrics, services and nodes", []api.ACLLink{discover, {Name: metricsPolicy.Name}}, trial((*client.Client).Info)},
	} {
		if c.has(token.file) {
			if err := c.checkKept(ctx, t, cl, token, created); err != nil {
				return fmt.Errorf("%s does not work; remove it to get a new token: %w", c.path(token.file), err)
			}
		}
		err := c.create(t, token.file, func() ([]byte, error) {
			made, err := cl.CreateToken(ctx, api.ACLToken{Description: token.description(), Policies: token.policies})
			if err == nil {
				fmt.Fprintf(t.stdout, "granted to %s: %s\n", token.file, token.rights)
			}
			return []byte(made.SecretID + "\n"), err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// setupToken is a token that setup tokens keeps in a file.
type setupToken struct {
	file, rights string
	policies     []api.ACLLink
	try          func(context.Context, *client.Client) error // a read that needs these rights
}

func (s *setupToken) description() string { return strings.TrimSuffix(s.file, ".token") }

func trial[T any](read func(*client.Client, context.Context) (T, error)) func(context.Context, *client.Client) error {
	return func(ctx context.Context, cl *client.Client) error {
		_, err := read(cl, ctx)
		return err
	}
}

// checkKept tries the token in a file. One that an earlier run has made first gets back the policies
// that this run has created again. Other rights were taken from it on purpose, and stay away.
func (c *setupTokensCmd) checkKept(ctx context.Context, t *terminal, manager *client.Client, want setupToken, created []string) error {
	kept := c.connection
	kept.TokenFile = c.path(want.file)
	cl, err := kept.client(t)
	if err != nil {
		return err
	}
	token, err := cl.Token(ctx, "self")
	if err != nil {
		return err
	}
	for _, policy := range want.policies {
		has := slices.ContainsFunc(token.Policies, func(p api.ACLLink) bool { return p.ID == policy.ID || p.Name == policy.Name })
		switch {
		case has || token.Description != want.description():
		case slices.Contains(created, policy.Name):
			token.Policies = append(token.Policies, policy)
			if token, err = manager.UpdateToken(ctx, token); err != nil {
				return err
			}
			fmt.Fprintf(t.stdout, "granted to %s: the policy %s, which was missing\n", want.file, policy.Name)
		default:
			t.warn(kept.TokenFile + " lacks the policy " + cmp.Or(policy.Name, policy.ID))
		}
	}
	return want.try(ctx, cl)
}
