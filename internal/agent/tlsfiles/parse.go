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
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/plaintext"
)

// block is a certificate, a key or another object in a file.
type block struct {
	kind string // as PEM names it, such as "CERTIFICATE"
	der  []byte
}

// Kinds of blocks. PEM has none for the last, which is a binary format.
const (
	kindCertificate = "CERTIFICATE"
	kindKey         = "PRIVATE KEY"
	kindEncrypted   = "ENCRYPTED PRIVATE KEY"
	kindPKCS12      = "PKCS12"
)

// mistaken says what a file holds that was taken for a certificate or a key.
var mistaken = map[string]string{
	kindCertificate:           "a certificate",
	kindKey:                   "a private key",
	kindEncrypted:             "a private key that is encrypted with a passphrase; decrypt it with `openssl pkey -in FILE -out NEW`",
	kindPKCS12:                "a PKCS #12 archive; convert it with `openssl pkcs12 -in FILE -nodes -out NEW`",
	"PKCS7":                   "a PKCS #7 bundle; convert it with `openssl pkcs7 -in FILE -print_certs -out NEW`, and `-inform der` if it is binary",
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

// boundary matches the first and the last line of a PEM block. Package encoding/pem is not used: it
// skips a damaged block silently, and finds none whose lines were indented or joined.
var boundary = regexp.MustCompile(`-----(BEGIN|END) ([A-Z0-9 ]{1,40})-----`)

// escapes removes the line ends of a text that was copied out of a JSON string.
var escapes = strings.NewReplacer(`\n`, "", `\r`, "", `\/`, "/")

// blocksOf returns the objects in a file: PEM, DER, or either of them in base64, which is how
// Kubernetes shows a secret.
func blocksOf(data []byte) ([]block, error) {
	if b, is := binaryBlock(data); is {
		return []block{b}, nil
	}
	text, err := plaintext.Decode(data)
	if err != nil {
		text = string(data) // the notes around the blocks may be in any encoding
	}
	text = strings.ReplaceAll(text, "\u00a0", " ") // as copied from a web page
	if boundary.MatchString(text) {
		return pemBlocks(text)
	}
	if plaintext.Trim(text) == "" {
		return nil, errors.New("the file is empty")
	}
	if inner, err := fromBase64(text); err == nil && len(inner) > 0 {
		return blocksOf(inner)
	}
	return nil, errors.New("the file is neither PEM (with a line -----BEGIN …-----) nor DER")
}

func fromBase64(text string) ([]byte, error) {
	compact, _ := plaintext.Compact(escapes.Replace(text))
	return base64.RawStdEncoding.AppendDecode(nil, bytes.TrimRight(compact, "="))
}

// pemBlocks returns the blocks of a text, and ignores what stands between them.
func pemBlocks(text string) (all []block, err error) {
	for pair := range slices.Chunk(boundary.FindAllStringSubmatchIndex(text, -1), 2) {
		begin, end := pair[0], pair[len(pair)-1]
		kind := text[begin[4]:begin[5]]
		fail := func(what string) error {
			return fmt.Errorf("line %d: %s %s", 1+strings.Count(text[:begin[0]], "\n"), kind, what)
		}
		if len(pair) == 1 || text[begin[2]:begin[3]] != "BEGIN" || text[end[2]:end[5]] != "END "+kind {
			return nil, fail("is incomplete: its BEGIN or END line is missing")
		}
		b, body := block{kind: cmp.Or(synonyms[kind], kind)}, text[begin[1]:end[0]]
		if strings.Contains(body, "4,ENCRYPTED") { // the header of RFC 1421
			b.kind = kindEncrypted
		}
		if b.kind == kindCertificate || b.kind == kindKey {
			var value asn1.RawValue // OpenSSL may write its trust settings behind this
			der, err := fromBase64(body)
			if err == nil {
				_, err = asn1.Unmarshal(der, &value)
			}
			if err != nil {
				return nil, fail("is damaged: characters are missing or wrong")
			}
			b.der = value.FullBytes
		}
		all = append(all, b)
	}
	return all, nil
}

// binaryBlock reports whether a file is DER, and tells its kind from the first fields.
func binaryBlock(data []byte) (block, bool) {
	var fields []asn1.RawValue
	rest, err := asn1.Unmarshal(data, &fields)
	if err != nil || len(bytes.TrimSpace(rest)) > 0 || len(fields) < 2 {
		return block{}, false
	}
	kind := kindCertificate
	switch first := fields[0]; {
	case first.Tag == asn1.TagOID:
		kind = "PKCS7"
	case first.Tag == asn1.TagInteger && bytes.Equal(first.Bytes, []byte{3}):
		kind = kindPKCS12
	case first.Tag == asn1.TagInteger:
		kind = kindKey
	case fields[1].Tag == asn1.TagOctetString:
		kind = kindEncrypted
	}
	return block{kind, data[:len(data)-len(rest)]}, true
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
