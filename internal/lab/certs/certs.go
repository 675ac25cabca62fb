// Package certs issues certificates for tests of TLS.
package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Issued is a certificate with its key, each in a PEM file of its own.
type Issued struct {
	CertFile, KeyFile string
	Cert              *x509.Certificate
	Key               *ecdsa.PrivateKey
}

// CA returns a root that is valid for ten years.
func CA(t testing.TB, name string) *Issued {
	t.Helper()
	return (*Issued)(nil).Issue(t, name, Intermediate)
}

// Intermediate is a change for [Issued.Issue] that makes the certificate a CA.
func Intermediate(c *x509.Certificate) {
	c.IsCA, c.BasicConstraintsValid, c.KeyUsage = true, true, x509.KeyUsageCertSign
	c.NotAfter, c.DNSNames, c.IPAddresses = c.NotBefore.AddDate(10, 0, 0), nil, nil
}

// Expired is a change for [Issued.Issue] that makes the certificate end a minute ago.
func Expired(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }

// Issue signs a certificate for a server or client. Without changes it is valid for 90 days, for the
// name, localhost and 127.0.0.1.
func (ca *Issued) Issue(t testing.TB, name string, changes ...func(*x509.Certificate)) *Issued {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	cert := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(90 * 24 * time.Hour),
		DNSNames: []string{name, "localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	for _, change := range changes {
		change(cert)
	}
	if ca == nil {
		ca = &Issued{Cert: cert, Key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, cert, ca.Cert, key.Public(), ca.Key)
	must(t, err)
	dir := t.TempDir()
	out := &Issued{CertFile: filepath.Join(dir, "cert.pem"), KeyFile: filepath.Join(dir, "key.pem"), Key: key}
	out.Cert, err = x509.ParseCertificate(der)
	must(t, err)
	out.Write(t, out.CertFile, out.KeyFile)
	return out
}

// Write saves the certificate and the key in other files, or in the place of others.
func (i *Issued) Write(t testing.TB, certFile, keyFile string) {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(i.Key)
	must(t, err)
	must(t, os.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: i.Cert.Raw}), 0o600))
	must(t, os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600))
}

// Pair returns the certificate for a [tls.Config].
func (i *Issued) Pair() []tls.Certificate {
	return []tls.Certificate{{Certificate: [][]byte{i.Cert.Raw}, PrivateKey: i.Key, Leaf: i.Cert}}
}

// Pool returns a pool that trusts only this certificate.
func (i *Issued) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(i.Cert)
	return pool
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
