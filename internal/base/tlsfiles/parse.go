package tlsfiles

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

// block is a certificate, a key or another object in a file.
type block struct {
	kind string // as PEM names it, such as "CERTIFICATE"
	der  []byte
}

// Kinds of blocks.
const (
	kindCertificate = "CERTIFICATE"
	kindKey         = "PRIVATE KEY"
	kindEncrypted   = "ENCRYPTED PRIVATE KEY"
)

// mistaken says what a file holds that was taken for a certificate or a key.
var mistaken = map[string]string{
	kindCertificate:           "a certificate",
	kindKey:                   "a private key",
	kindEncrypted:             "a private key that is encrypted with a passphrase; decrypt it with `openssl pkey -in FILE -out NEW`",
	"PKCS7":                   "a PKCS #7 bundle; convert it with `openssl pkcs7 -in FILE -print_certs -out NEW`",
	"CERTIFICATE REQUEST":     "a certificate request, which a CA has yet to sign",
	"NEW CERTIFICATE REQUEST": "a certificate request, which a CA has yet to sign",
	"OPENSSH PRIVATE KEY":     "a key for SSH",
	"PUBLIC KEY":              "a public key",
	"RSA PUBLIC KEY":          "a public key",
	"X509 CRL":                "a revocation list",
}

// synonyms has the kinds that are read like another one.
var synonyms = map[string]string{
	"RSA PRIVATE KEY": kindKey, "EC PRIVATE KEY": kindKey, "TRUSTED CERTIFICATE": kindCertificate, "X509 CERTIFICATE": kindCertificate,
}

// errNotPEM names the formats that people most often have instead.
var errNotPEM = errors.New("the file is not PEM, since it has no line -----BEGIN …-----; convert DER with `openssl x509 -inform der` or " +
	"`openssl pkey -inform der`, PKCS #12 with `openssl pkcs12 -nodes`, and base64 with `base64 -d`, and save text as UTF-8")

// blocksOf returns the objects in a PEM file, and ignores the text between them.
func blocksOf(data []byte) (all []block, err error) {
	text := plaintext.PEM(data)
	for p, rest := pem.Decode(text); p != nil; p, rest = pem.Decode(rest) {
		b := block{kind: cmp.Or(synonyms[p.Type], p.Type)}
		if strings.Contains(p.Headers["Proc-Type"], "ENCRYPTED") { // the header of RFC 1421
			b.kind = kindEncrypted
		}
		if b.kind == kindCertificate || b.kind == kindKey {
			var value asn1.RawValue // OpenSSL may write its trust settings behind this
			if _, err := asn1.Unmarshal(p.Bytes, &value); err != nil {
				return nil, fmt.Errorf("block %d: %s is damaged: characters are missing or wrong", len(all)+1, p.Type)
			}
			b.der = value.FullBytes
		}
		all = append(all, b)
	}
	// Package pem silently skips a block that it cannot read.
	switch want := max(bytes.Count(text, []byte("-----BEGIN")), bytes.Count(text, []byte("-----END"))); {
	case len(all) < want:
		return nil, fmt.Errorf("%d of %d PEM blocks cannot be read: a block is incomplete or damaged, or its lines are indented, "+
			"are joined, or end in neither LF nor CRLF", want-len(all), want)
	case len(bytes.TrimSpace(text)) == 0:
		return nil, errors.New("the file is empty")
	case len(all) == 0:
		return nil, errNotPEM
	}
	return all, nil
}

// pick returns the objects of one kind in a file. If there is none, the error says what the file
// holds instead.
func pick(data []byte, kind string) (found [][]byte, err error) {
	blocks, err := blocksOf(data)
	if err != nil {
		return nil, err
	}
	var instead []string
	for _, b := range blocks {
		if b.kind == kind {
			found = append(found, b.der)
		} else if what := cmp.Or(mistaken[b.kind], b.kind); !slices.Contains(instead, what) {
			instead = append(instead, what)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("want %s, but the file holds %s", mistaken[kind], strings.Join(instead, " and "))
	}
	return found, nil
}

// parseCertificates returns the certificates in a file, at least one.
func parseCertificates(data []byte) ([]*x509.Certificate, error) {
	all, skipped, err := parseCAs(data)
	if len(skipped) > 0 {
		return nil, skipped[0]
	}
	return all, err
}

// parseCAs is like parseCertificates, but skips those that cannot be used as long as one can, as OpenSSL does.
func parseCAs(data []byte) (all []*x509.Certificate, skipped []error, err error) {
	found, err := pick(data, kindCertificate)
	for i, der := range found {
		if cert, err := x509.ParseCertificate(der); err != nil {
			skipped = append(skipped, fmt.Errorf("certificate %d of %d: %w", i+1, len(found), err))
		} else if !slices.ContainsFunc(all, cert.Equal) {
			all = append(all, cert)
		}
	}
	if err == nil && len(all) == 0 {
		err = skipped[0]
	}
	return all, skipped, err
}

// checkKey returns why no handshake would succeed with a key.
func checkKey(key crypto.Signer) error {
	switch public := key.Public().(type) {
	case *ecdsa.PublicKey:
		if size := public.Params().BitSize; size < 256 {
			return fmt.Errorf("TLS has no signature for a key on the curve P-%d; use P-256 or P-384", size)
		}
	case *rsa.PublicKey:
		if size := public.N.BitLen(); size < 1024 {
			return fmt.Errorf("an RSA key of %d bits is too short for TLS; use 2,048 or more", size)
		}
	}
	return nil
}

// parseKey returns the first private key in a file.
func parseKey(data []byte) (crypto.Signer, error) {
	found, err := pick(data, kindKey)
	if err != nil {
		return nil, err
	}
	if key, err := x509.ParsePKCS1PrivateKey(found[0]); err == nil {
		return key, nil
	}
	if key, err := x509.ParseECPrivateKey(found[0]); err == nil {
		return key, nil
	}
	key, err := x509.ParsePKCS8PrivateKey(found[0])
	if signer, is := key.(crypto.Signer); is && err == nil {
		return signer, nil
	}
	return nil, errors.New("the private key is damaged, or of another type than RSA, ECDSA (P-256, P-384, P-521) and Ed25519")
}

// pairOf returns the certificate of a key, followed by the others, which may have come in any
// order. It returns nil if none belongs to the key.
func pairOf(chain []*x509.Certificate, key crypto.Signer) *tls.Certificate {
	public, is := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	at := slices.IndexFunc(chain, func(c *x509.Certificate) bool { return is && public.Equal(c.PublicKey) })
	if at < 0 {
		return nil
	}
	pair := &tls.Certificate{Certificate: [][]byte{chain[at].Raw}, PrivateKey: key, Leaf: chain[at]}
	for i, c := range chain {
		if i != at {
			pair.Certificate = append(pair.Certificate, c.Raw)
		}
	}
	return pair
}
