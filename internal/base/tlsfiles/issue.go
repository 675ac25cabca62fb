package tlsfiles

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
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

// loopback are the names that a certificate has unasked, as far as its CA may issue them.
var loopback = []string{"localhost", "127.0.0.1"}

// Issue is [Authority.Issue] for a CA that is used once.
func (ca Pair) Issue(names []string, now, end time.Time, uses ...x509.ExtKeyUsage) (Pair, error) {
	a, err := ca.Authority(now)
	if err != nil {
		return Pair{}, err
	}
	issued, _, err := a.Issue(names, end, uses...)
	return issued, err
}

// Authority is a CA that issues certificates at one time.
type Authority struct {
	chain []*x509.Certificate // the CA, and then the issuer of each, as far as they are known
	key   crypto.Signer
	now   time.Time
}

// Authority returns the CA that the key belongs to. The other certificates may be its issuers, in any
// order, or a CA that it replaces.
func (ca Pair) Authority(now time.Time) (*Authority, error) {
	all, _, err := parseCAs(ca.Cert)
	if err != nil {
		return nil, err
	}
	key, err := parseKey(ca.Key)
	if err != nil {
		return nil, err
	}
	// A CA that was renewed has two certificates for one key. The one that lasts longer counts.
	slices.SortStableFunc(all, func(a, b *x509.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	own := pairOf(all, key)
	switch {
	case own == nil:
		return nil, errors.New("the private key belongs to none of the certificates")
	case !own.Leaf.IsCA:
		return nil, fmt.Errorf("%q is no CA", own.Leaf.Subject)
	case now.After(own.Leaf.NotAfter):
		return nil, fmt.Errorf("the CA %q has expired", own.Leaf.Subject)
	}
	a := &Authority{chain: []*x509.Certificate{own.Leaf}, key: key, now: now}
	for last := own.Leaf; !isRoot(last); {
		at := slices.IndexFunc(all, func(c *x509.Certificate) bool { return hasIssued(c, last) && !slices.Contains(a.chain, c) })
		if at < 0 {
			break
		}
		last = all[at]
		a.chain = append(a.chain, last)
	}
	return a, nil
}

// hasIssued reports whether a certificate names another as its issuer. Signatures are verified later.
func hasIssued(issuer, c *x509.Certificate) bool {
	sameKey := len(c.AuthorityKeyId) == 0 || len(issuer.SubjectKeyId) == 0 || bytes.Equal(c.AuthorityKeyId, issuer.SubjectKeyId)
	return sameKey && bytes.Equal(c.RawIssuer, issuer.RawSubject)
}

func isRoot(c *x509.Certificate) bool { return hasIssued(c, c) }

// Permits reports whether the name constraints of the CA and its issuers allow a host name or an IP
// address. They do not if a client refuses a certificate with that name, and accepts one without names.
func (a *Authority) Permits(name string) bool {
	_, named, err := a.sign(name, []string{name}, a.now.Add(time.Hour))
	_, nameless, other := a.sign(name, nil, a.now.Add(time.Hour))
	if err != nil || other != nil {
		return true // Issue reports that
	}
	return !slices.ContainsFunc(a.chain, func(trusted *x509.Certificate) bool {
		return a.verify(named, trusted, x509.ExtKeyUsageAny) != nil && a.verify(nameless, trusted, x509.ExtKeyUsageAny) == nil
	})
}

// Issue returns a certificate for some host names and IP addresses, followed by the intermediate CAs. It
// is valid until end, or until the CA expires. The first use is the one without which it is useless.
//
// Issue fails if a client that trusts the CA itself would refuse the certificate. The shortfalls say,
// for people, what else it does not do.
func (a *Authority) Issue(names []string, end time.Time, uses ...x509.ExtKeyUsage) (issued Pair, shortfalls []string, err error) {
	own, top := a.chain[0], a.chain[len(a.chain)-1]
	names = slices.Concat(names, slices.DeleteFunc(slices.Clone(loopback), func(name string) bool { return !a.Permits(name) }))
	if first := slices.MinFunc(a.chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }); end.After(first.NotAfter) {
		shortfalls = append(shortfalls, fmt.Sprintf("the certificate is valid only until %s, when the CA %q expires", first.NotAfter.Format(time.DateOnly), first.Subject))
	}
	if end.After(own.NotAfter) {
		end = own.NotAfter
	}
	issued, leaf, err := a.sign(names[0], names, end, uses...)
	if err != nil {
		return Pair{}, nil, err
	}
	forbidden := forbiddenSubjects(append([]*x509.Certificate{leaf}, a.chain...))
	shortfalls = append(shortfalls, forbidden...)
	if err := a.verify(leaf, own, uses[:min(1, len(uses))]...); err != nil {
		if len(forbidden) > 0 { // of a critical constraint, package x509 says only that it does not know it
			err = fmt.Errorf("%w; %s", err, forbidden[0])
		}
		return Pair{}, nil, fmt.Errorf("clients would refuse the certificate: %w", err)
	}
	for _, use := range uses {
		if err := a.verify(leaf, top, use); err != nil {
			side := "clients"
			if use == x509.ExtKeyUsageClientAuth {
				side = "servers"
			}
			shortfalls = append(shortfalls, fmt.Sprintf("%s that trust only %q will refuse the certificate: %v", side, top.Subject, err))
		}
	}
	if !isRoot(top) {
		shortfalls = append(shortfalls, fmt.Sprintf("the file of the CA lacks its issuer %q: add the whole chain, or clients that trust only the root may refuse the certificate", top.Issuer))
	}
	for _, c := range a.chain {
		if !isRoot(c) {
			issued.Cert = append(issued.Cert, pem.EncodeToMemory(&pem.Block{Type: kindCertificate, Bytes: c.Raw})...)
		}
	}
	return issued, shortfalls, nil
}

func (a *Authority) sign(subject string, names []string, end time.Time, uses ...x509.ExtKeyUsage) (Pair, *x509.Certificate, error) {
	cert := &x509.Certificate{
		Subject:   pkix.Name{CommonName: subject},
		NotBefore: a.now.Add(-backdate), NotAfter: end,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: uses,
	}
	for _, name := range names {
		if ip := net.ParseIP(name); ip != nil {
			cert.IPAddresses = append(cert.IPAddresses, ip)
		} else {
			cert.DNSNames = append(cert.DNSNames, name)
		}
	}
	issued, err := sign(cert, a.chain[0], a.key)
	if err != nil {
		return Pair{}, nil, err
	}
	parsed, err := parseCertificates(issued.Cert)
	if err != nil {
		return Pair{}, nil, err
	}
	return issued, parsed[0], nil
}

// verify does what the other end of a connection does if it trusts one CA of the chain, and is sent the others.
func (a *Authority) verify(leaf, trusted *x509.Certificate, uses ...x509.ExtKeyUsage) error {
	at := a.now
	if begin := a.chain[0].NotBefore; begin.After(at) && begin.Sub(at) < backdate { // made just now, by another clock
		at = begin
	}
	_, err := leaf.Verify(x509.VerifyOptions{Roots: poolOf(trusted), Intermediates: poolOf(a.chain...), CurrentTime: at, KeyUsages: uses})
	return err
}

func poolOf(all ...*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range all {
		pool.AddCert(c)
	}
	return pool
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
