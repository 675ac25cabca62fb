package migrate

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/base/tlsfiles"
)

// responseMax bounds a response in bytes: the names of a million keys of 250 bytes.
const responseMax = 256 << 20

// Consul is a client of one agent of Consul.
type Consul struct {
	address   string // as the user wrote it
	base      string
	http      *http.Client
	token     string
	tokenFile string // wins over token; it is read for each request, since tokens are rotated
	basicAuth string // user:password
}

// Open returns a client for "host:port", an http or https URL, or "unix:///path". It takes token and
// TLS from the environment variables of Consul's own commands, which getenv returns. The timeout is
// for each request.
func Open(address string, getenv func(string) string, timeout time.Duration) (*Consul, error) {
	env := func(name string) string { return plaintext.Trim(getenv(name)) }
	c := &Consul{address: address, token: env("CONSUL_HTTP_TOKEN"), tokenFile: env("CONSUL_HTTP_TOKEN_FILE"), basicAuth: env("CONSUL_HTTP_AUTH")}
	secure, err := truth(env, "CONSUL_HTTP_SSL", false)
	if err != nil {
		return nil, err
	}
	dial := new(net.Dialer).DialContext
	scheme, host, named := strings.Cut(plaintext.Trim(address), "://")
	switch {
	case !named && secure:
		scheme, host = "https", scheme
	case !named:
		scheme, host = "http", scheme
	case scheme == "unix" && host != "":
		path, connect := host, dial
		dial = func(ctx context.Context, _, _ string) (net.Conn, error) { return connect(ctx, "unix", path) }
		scheme, host = "http", "localhost"
	}
	if !named && !strings.ContainsAny(host, ":/") {
		host += ":8500"
	}
	c.base = scheme + "://" + strings.TrimSuffix(host, "/")
	if u, err := url.Parse(c.base); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery+u.Fragment != "" {
		return nil, fmt.Errorf("%w: %q", client.ErrAddr, address)
	}
	config, err := tlsOf(env)
	if err != nil {
		return nil, err
	}
	dialer := &tlsfiles.Dialer{Dial: dial, Config: config, Settings: tlsfiles.Settings{CA: "CONSUL_CACERT", Cert: "CONSUL_CLIENT_CERT"}}
	c.http = &http.Client{
		Transport: dialer.Transport(&http.Transport{IdleConnTimeout: time.Minute}, "http/1.1"), Timeout: timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // the token is for this address only
	}
	return c, nil
}

func truth(env func(string) string, name string, standard bool) (bool, error) {
	on, err := strconv.ParseBool(cmp.Or(env(name), strconv.FormatBool(standard)))
	if err != nil {
		return false, fmt.Errorf("%s=%s: want true or false", name, env(name))
	}
	return on, nil
}

func tlsOf(env func(string) string) (func() *tls.Config, error) {
	file := func(name string) tlsfiles.File { return tlsfiles.File{Setting: name, Path: env(name)} }
	files, err := tlsfiles.Open(tlsfiles.Config{CA: file("CONSUL_CACERT"), Cert: file("CONSUL_CLIENT_CERT"), Key: file("CONSUL_CLIENT_KEY")})
	if err != nil {
		return nil, err
	}
	verify, err := truth(env, "CONSUL_HTTP_SSL_VERIFY", true)
	if err != nil {
		return nil, err
	}
	var roots *x509.CertPool
	if dir := env("CONSUL_CAPATH"); dir != "" && env("CONSUL_CACERT") == "" {
		if roots, err = certificatesIn(dir); err != nil {
			return nil, fmt.Errorf("CONSUL_CAPATH: %w", err)
		}
	}
	return func() *tls.Config {
		cfg := files.Client()
		cfg.RootCAs, cfg.ServerName, cfg.InsecureSkipVerify = cmp.Or(roots, cfg.RootCAs), env("CONSUL_TLS_SERVER_NAME"), !verify
		return cfg
	}, nil
}

func certificatesIn(dir string) (*x509.CertPool, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	pool, found := x509.NewCertPool(), false
	for _, e := range entries {
		// Such a directory often holds private keys as well, which may be unreadable.
		if data, err := os.ReadFile(filepath.Join(dir, e.Name())); err == nil && pool.AppendCertsFromPEM(plaintext.PEM(data)) {
			found = true
		}
	}
	if !found {
		return nil, fmt.Errorf("%s has no readable certificate", dir)
	}
	return pool, nil
}

// Close closes the connections.
func (c *Consul) Close() { c.http.CloseIdleConnections() }

// refusal is a response other than 200.
type refusal struct {
	status int
	text   string
}

// Error implements error.
func (r *refusal) Error() string {
	text := fmt.Sprintf("status %d: %s", r.status, r.text)
	if r.status == http.StatusForbidden {
		text += "; set CONSUL_HTTP_TOKEN to a token that may do this"
	}
	return text
}

// hasStatus reports whether an error is a response with a status.
func hasStatus(err error, status int) bool {
	r, is := errors.AsType[*refusal](err)
	return is && r.status == status
}

// get reads the JSON at a path below /v1/.
func get[T any](ctx context.Context, c *Consul, path string) (out T, err error) {
	if err := c.call(ctx, http.MethodGet, path, nil, &out); err != nil {
		return out, fmt.Errorf("read /v1/%s from Consul at %s: %w", path, c.address, err)
	}
	return out, nil
}

// put sends a value as JSON to a path below /v1/.
func (c *Consul) put(ctx context.Context, path string, value any) error {
	body, _ := json.Marshal(value) // cannot fail: strings and numbers
	if err := c.call(ctx, http.MethodPut, path, body, nil); err != nil {
		return fmt.Errorf("write /v1/%s to Consul at %s: %w", path, c.address, err)
	}
	return nil
}

func (c *Consul) call(ctx context.Context, method, path string, body []byte, into any) error {
	req, err := http.NewRequestWithContext(ctx, method, c.base+"/v1/"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	token := c.token
	if c.tokenFile != "" {
		text, err := plaintext.ReadFile(c.tokenFile)
		if err != nil {
			return fmt.Errorf("CONSUL_HTTP_TOKEN_FILE: %w", err)
		}
		token = cmp.Or(plaintext.Trim(text), token)
	}
	if token != "" {
		req.Header.Set("X-Consul-Token", token)
	}
	if c.basicAuth != "" {
		user, password, _ := strings.Cut(c.basicAuth, ":")
		req.SetBasicAuth(user, password)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return cmp.Or(errors.Unwrap(err), err) // the *url.Error would repeat the method and the path
	}
	defer resp.Body.Close()
	switch {
	case resp.StatusCode != http.StatusOK:
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 200)) // the status says enough without it
		return &refusal{resp.StatusCode, strings.Join(strings.Fields(string(text)), " ")}
	case resp.Header.Get("X-Consul-Results-Filtered-By-ACLs") == "true":
		return &refusal{http.StatusForbidden, "some results are hidden by ACLs"}
	case into == nil:
		return nil
	}
	return json.NewDecoder(io.LimitReader(resp.Body, responseMax)).Decode(into)
}

// self is what an agent says about itself. DebugConfig is no stable interface of Consul: a field that
// a release lacks stays zero.
type self struct {
	Config struct {
		Datacenter, NodeName, Version string
		Server                        bool
	}
	Meta  map[string]string
	Stats struct {
		Agent struct{ Services, Checks string }
	}
	DebugConfig struct {
		ACLsEnabled         bool
		ACLDefaultPolicy    string
		ACLResolverSettings struct{ ACLDefaultPolicy string } // since 1.11

		PrimaryDatacenter string

		AdvertiseAddrLAN, BindAddr      string
		HTTPAddrs, HTTPSAddrs, DNSAddrs []string

		DNSDomain, DNSAltDomain, DNSNodeTTL string
		DNSRecursors                        []string
		DNSServiceTTL                       map[string]string
		DNSOnlyPassing, DNSEnableTruncate   bool

		EnableLocalScriptChecks, EnableRemoteScriptChecks, EnableAgentTLSForChecks, TranslateWANAddrs bool

		KVMaxValueSize int
		Services       *[]fileService
		Watches        []struct{}
	}
}

// fileService is a service as a file of Consul defines it.
type fileService struct {
	ID, Name string
	Tags     []string
}

// nodeMeta returns the metadata that users have given to a node.
func nodeMeta(all map[string]string) map[string]string {
	meta := make(map[string]string)
	for key, value := range all {
		if !strings.HasPrefix(key, "consul-") && !strings.HasPrefix(key, "hearsay") {
			meta[key] = value
		}
	}
	return meta
}

// service is a service as Consul lists it.
type service struct {
	api.AgentService
	Kind    string
	Connect struct{ Native bool }
}

// isProxy reports whether the service is a proxy or a gateway of the mesh.
func (s *service) isProxy() bool { return s.Kind != "" && s.Kind != "typical" }

// check returns why hearsay would refuse the service.
func (s *service) check() error {
	r := services.Registration{Service: services.Service{ID: s.ID, Name: s.Service, Tags: s.Tags, Meta: s.Meta, Port: s.Port}}
	return r.Fill()
}

// check is a check as Consul lists it.
type check = api.HealthCheck

// memberCheck is the check that Consul gives each node with an agent.
const memberCheck = "serfHealth"
