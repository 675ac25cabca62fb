package tlsfiles

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"slices"
	"time"
)

// backdate lets a host whose clock is behind accept a new certificate.
const backdate = time.Hour

// Pair is a certificate and its private key, each in PEM.
type Pair struct{ Cert, Key []byte }

// NewCA returns a root CA that is valid until end. A random suffix tells it from others of that name.
func NewCA(name string, now, end time.Time) (Pair, error) {
	cert := &x509.Certificate{
		Subject:   pkix.Name{CommonName: name + " " + rand.Text()[:8]},
		NotBefore: now.Add(-backdate), NotAfter: end,
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	return sign(cert, cert, nil)
}

// Issue returns a certificate of the CA for some host names and IP addresses, and for localhost. It
// is valid until end, or until the CA expires. The chain of the CA is not part of it.
func (ca Pair) Issue(names []string, now, end time.Time, uses ...x509.ExtKeyUsage) (Pair, error) {
	issuer, err := ca.issuer()
	switch {
	case err != nil:
		return Pair{}, err
	case !issuer.Leaf.IsCA:
		return Pair{}, fmt.Errorf("%q is no CA", issuer.Leaf.Subject)
	case now.After(issuer.Leaf.NotAfter):
		return Pair{}, fmt.Errorf("the CA %q has expired", issuer.Leaf.Subject)
	case end.After(issuer.Leaf.NotAfter):
		end = issuer.Leaf.NotAfter
	}
	cert := &x509.Certificate{
		Subject:   pkix.Name{CommonName: names[0]},
		NotBefore: now.Add(-backdate), NotAfter: end,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: uses,
	}
	for _, name := range slices.Concat(names, []string{"localhost", "127.0.0.1"}) {
		if ip := net.ParseIP(name); ip != nil {
			cert.IPAddresses = append(cert.IPAddresses, ip)
		} else {
			cert.DNSNames = append(cert.DNSNames, name)
		}
	}
	return sign(cert, issuer.Leaf, issuer.PrivateKey)
}

// issuer returns the certificate that belongs to the key. While a CA is replaced, there are two.
func (ca Pair) issuer() (tls.Certificate, error) {
	issuer, err := tls.X509KeyPair(ca.Cert, ca.Key)
	for block, rest := pem.Decode(ca.Cert); err != nil && block != nil; block, rest = pem.Decode(rest) {
		issuer, err = tls.X509KeyPair(pem.EncodeToMemory(block), ca.Key)
	}
	return issuer, err
}

// sign makes a key for the certificate. Without a key of the issuer, the certificate signs itself.
func sign(cert, issuer *x509.Certificate, issuerKey crypto.PrivateKey) (Pair, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Pair{}, err
	}
	if issuerKey == nil {
		issuerKey = key
	}
	signed, err := x509.CreateCertificate(rand.Reader, cert, issuer, key.Public(), issuerKey)
	if err != nil {
		return Pair{}, err
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	return Pair{
		Cert: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}),
		Key:  pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}),
	}, err
}
