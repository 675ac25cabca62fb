// Package etcd runs a real etcd on the loopback interface for tests. The program etcd must be on the PATH.
//
// The tests of this package check the agent's sessions, locks and transactions against it. Run them with .ci/run locks.
package etcd

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
)

// Options describe a cluster. The zero value is a single member without TLS.
type Options struct {
	Members int
	// CA, if it is set, signs the members' certificate, and the certificates that they require of clients.
	CA *certs.Issued
	// Flags are passed to each member.
	Flags []string
}

// Cluster is a running etcd. It ends with its test.
type Cluster struct {
	Members []*Member

	t      testing.TB
	client *http.Client
}

// Member is one process of a cluster.
type Member struct {
	*launch.Process
	URL string // for clients

	args []string
}

// Object is a JSON object of etcd's gateway. Keys and values of etcd must have the type []byte.
type Object = map[string]any

// NoCommonName is a change for [certs.Issued.Issue]. If etcd has authentication enabled, its gateway refuses
// client certificates with a common name.
func NoCommonName(c *x509.Certificate) { c.Subject.CommonName = "" }

// Start starts a cluster, and waits until each member serves reads.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true}
	c := &Cluster{t: t, client: &http.Client{Transport: transport, Timeout: 20 * time.Second}}
	scheme, flags := "http://", slices.Clone(o.Flags)
	if o.CA != nil {
		own := o.CA.Issue(t, "etcd")
		scheme = "https://"
		flags = append(flags, "--client-cert-auth", "--trusted-ca-file", o.CA.CertFile, "--cert-file", own.CertFile, "--key-file", own.KeyFile)
		transport.TLSClientConfig = &tls.Config{RootCAs: o.CA.Pool(), Certificates: o.CA.Issue(t, "test", NoCommonName).Pair()}
	}
	var peers []string
	for i := range max(o.Members, 1) {
		name, peer, url := fmt.Sprint("m", i), "http://"+ports.Addr(t), scheme+ports.Addr(t)
		peers = append(peers, name+"="+peer)
		c.Members = append(c.Members, &Member{URL: url, args: []string{
			"--name", name, "--data-dir", t.TempDir() + "/data", "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
			"--listen-client-urls", url, "--advertise-client-urls", url,
		}})
	}
	for _, m := range c.Members {
		m.args = slices.Concat(m.args, flags, []string{"--initial-cluster", strings.Join(peers, ",")})
		c.Restart(m)
		t.Cleanup(func() { m.Kill() })
	}
	for _, m := range c.Members {
		serves := func() error { return c.post(m, "kv/range", Object{"key": []byte("any")}, new(any)) }
		if err := launch.Await(t.Context(), time.Minute, 50*time.Millisecond, serves); err != nil {
			t.Fatalf("etcd does not start: %v\n%s", err, m.Tail())
		}
	}
	return c
}

// Restart kills a member if it runs, and starts it with its data. It does not wait for the member.
func (c *Cluster) Restart(m *Member) {
	c.t.Helper()
	m.Kill()
	var err error
	if m.Process, err = launch.Start(exec.Command("etcd", m.args...)); err != nil {
		c.t.Fatal(err)
	}
}

// URLs returns the value for the agent's setting etcd.
func (c *Cluster) URLs() (urls []string) {
	for _, m := range c.Members {
		urls = append(urls, m.URL)
	}
	return urls
}

// Call sends a request to a path below /v3/ of the first member, without a login, and returns the response.
func (c *Cluster) Call(path string, body Object) (response Object) {
	c.t.Helper()
	if err := c.post(c.Members[0], path, body, &response); err != nil {
		c.t.Fatal(err)
	}
	return response
}

// RequireLogin enables authentication, with a user who may read and write only below a prefix that ends with a slash.
func (c *Cluster) RequireLogin(user, password, prefix string) {
	c.t.Helper()
	for _, name := range []string{"root", user} {
		c.Call("auth/user/add", Object{"name": name, "password": password})
		c.Call("auth/role/add", Object{"name": name})
		c.Call("auth/user/grant", Object{"user": name, "role": name})
	}
	end := strings.TrimSuffix(prefix, "/") + "0" // the byte after the slash
	c.Call("auth/role/grant", Object{"name": user, "perm": Object{"permType": "READWRITE", "key": []byte(prefix), "range_end": []byte(end)}})
	c.Call("auth/enable", Object{})
}

func (c *Cluster) post(m *Member, path string, body Object, into any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	resp, err := c.client.Post(m.URL+"/v3/"+path, "application/json", bytes.NewReader(text))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if text, err = io.ReadAll(resp.Body); err != nil {
		return err
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %s", path, resp.Status, text)
	}
	return json.Unmarshal(text, into)
}
