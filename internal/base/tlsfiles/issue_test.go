package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
)

func TestTheKeyChoosesTheIssuerAmongTwoCAs(t *testing.T) {
	now := time.Now()
	var cas [3]Pair
	for i := range cas {
		var err error
		if cas[i], err = NewCA("test", now, now.Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	both := slices.Concat(cas[0].Cert, cas[1].Cert)
	for i, ca := range cas[:2] {
		issued, err := Pair{Cert: both, Key: ca.Key}.Issue([]string{"web"}, now, now.Add(time.Hour))
		if err != nil {
			t.Fatalf("CA %d: %v", i, err)
		}
		host, err := tls.X509KeyPair(issued.Cert, issued.Key)
		if err != nil {
			t.Fatal(err)
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(ca.Cert)
		if _, err := host.Leaf.Verify(x509.VerifyOptions{Roots: roots}); err != nil {
			t.Errorf("CA %d: %v", i, err)
		}
	}
	if _, err := (Pair{Cert: both, Key: cas[2].Key}).Issue([]string{"web"}, now, now.Add(time.Hour)); err == nil {
		t.Error("the key of another CA has issued a certificate")
	}
}

// authorityOf returns a CA whose file has the other certificates first.
func authorityOf(t *testing.T, ca *certs.Issued, others ...*certs.Issued) *Authority {
	t.Helper()
	read := func(name string) []byte {
		data, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	pair := Pair{Key: read(ca.KeyFile)}
	for _, c := range append(others, ca) {
		pair.Cert = append(pair.Cert, read(c.CertFile)...)
	}
	a, err := pair.Authority(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestAClientThatTrustsTheRootAcceptsWhatAConstrainedCAIssues(t *testing.T) {
	root := certs.CA(t, "root")
	middle := root.Issue(t, "middle", certs.Intermediate, func(c *x509.Certificate) {
		c.PermittedDNSDomains = []string{"corp.example"}
		c.PermittedIPRanges = []*net.IPNet{{IP: net.IP{10, 0, 0, 0}, Mask: net.CIDRMask(8, 32)}}
	})
	a := authorityOf(t, middle.Issue(t, "issuing", certs.Intermediate), root, certs.CA(t, "middle"), middle)
	for name, want := range map[string]bool{"web.corp.example": true, "10.0.0.1": true, "web": false, "localhost": false, "127.0.0.1": false} {
		if a.Permits(name) != want {
			t.Errorf("%s is permitted: want %t", name, want)
		}
	}
	issued, shortfalls, err := a.Issue([]string{"web.corp.example"}, time.Now().AddDate(1, 0, 0), x509.ExtKeyUsageServerAuth)
	if err != nil || shortfalls != nil {
		t.Fatal(err, shortfalls)
	}
	sent, err := parseCertificates(issued.Cert)
	if err != nil || len(sent) != 3 {
		t.Fatalf("%d certificates, want the host's and two intermediate ones: %v", len(sent), err)
	}
	if _, err := sent[0].Verify(x509.VerifyOptions{Roots: root.Pool(), Intermediates: poolOf(sent[1:]...), DNSName: "web.corp.example"}); err != nil {
		t.Error(err)
	}
}

func TestIssueSaysWhatACertificateFallsShortOf(t *testing.T) {
	root := certs.CA(t, "root")
	only := func(use x509.ExtKeyUsage) func(*x509.Certificate) {
		return func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{use} }
	}
	soon := root.Issue(t, "soon", certs.Intermediate, func(c *x509.Certificate) { c.NotAfter = time.Now().AddDate(0, 1, 0) })
	last := root.Issue(t, "last", certs.Intermediate, func(c *x509.Certificate) { c.MaxPathLenZero = true })
	for want, a := range map[string]*Authority{
		`when the CA "CN=soon" expires`:                 authorityOf(t, soon.Issue(t, "ca", certs.Intermediate), soon, root),
		`lacks its issuer "CN=root"`:                    authorityOf(t, root.Issue(t, "ca", certs.Intermediate)),
		`clients that trust only "CN=root" will refuse`: authorityOf(t, last.Issue(t, "ca", certs.Intermediate), last, root),
		`servers that trust only "CN=root" will refuse`: authorityOf(t, root.Issue(t, "ca", certs.Intermediate, only(x509.ExtKeyUsageServerAuth)), root),
		"error: clients would refuse":                   authorityOf(t, root.Issue(t, "ca", certs.Intermediate, only(x509.ExtKeyUsageCodeSigning)), root),
	} {
		_, said, err := a.Issue([]string{"web"}, time.Now().AddDate(1, 0, 0), x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth)
		if err != nil {
			said = append(said, "error: "+err.Error())
		}
		if len(said) == 0 || !strings.Contains(said[0], want) {
			t.Errorf("%q, want %q", said, want)
		}
	}
}
