package tlsfiles

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"fmt"
	"slices"
	"strings"
)

// Package x509 does not check name constraints on subjects (directoryName), whereas OpenSSL does.

var oidNameConstraints = asn1.ObjectIdentifier{2, 5, 29, 30}

// nameConstraints is the extension of RFC 5280, 4.2.1.10.
type nameConstraints struct {
	Permitted []subtree `asn1:"optional,tag:0"`
	Excluded  []subtree `asn1:"optional,tag:1"`
}

type subtree struct{ Base asn1.RawValue }

// forbidsSubject says why the name constraints of a CA forbid the subject of a certificate, or returns "".
func forbidsSubject(ca, c *x509.Certificate) string {
	at := slices.IndexFunc(ca.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(oidNameConstraints) })
	if at < 0 {
		return ""
	}
	var constraints nameConstraints
	var subject pkix.RDNSequence
	_, _ = asn1.Unmarshal(ca.Extensions[at].Value, &constraints) // package x509 has parsed both
	_, _ = asn1.Unmarshal(c.RawSubject, &subject)
	covers := func(base pkix.RDNSequence) bool {
		return len(base) <= len(subject) && strings.EqualFold(folded(base), folded(subject[:len(base)]))
	}
	if slices.ContainsFunc(directoryNames(constraints.Excluded), covers) {
		return "they exclude it"
	}
	if permitted := directoryNames(constraints.Permitted); len(permitted) > 0 && !slices.ContainsFunc(permitted, covers) {
		return fmt.Sprintf("they permit only subjects below %q", permitted)
	}
	return ""
}

// folded returns a name with one space for each run of them, as RFC 5280, 7.1 compares names.
func folded(name pkix.RDNSequence) string { return strings.Join(strings.Fields(name.String()), " ") }

func directoryNames(trees []subtree) (names []pkix.RDNSequence) {
	const directoryName = 4 // its tag in a GeneralName
	for _, tree := range trees {
		var name pkix.RDNSequence
		if _, err := asn1.Unmarshal(tree.Base.Bytes, &name); tree.Base.Tag == directoryName && err == nil {
			names = append(names, name)
		}
	}
	return names
}

// forbiddenSubjects returns a sentence for each subject in a chain that a CA above it forbids. The leaf comes first.
func forbiddenSubjects(chain []*x509.Certificate) (sentences []string) {
	for i, c := range chain {
		for _, ca := range chain[i+1:] {
			if why := forbidsSubject(ca, c); why != "" {
				sentences = append(sentences, fmt.Sprintf("the name constraints of the CA %q forbid the subject %q (%s): clients that use OpenSSL will refuse the certificate",
					ca.Subject, c.Subject, why))
			}
		}
	}
	return sentences
}
