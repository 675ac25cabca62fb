package tlsfiles

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
)

func TestASubjectThatACAForbidsGetsAWarning(t *testing.T) {
	encode := func(value any) []byte {
		data, err := asn1.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	below := func(names ...pkix.Name) (trees []subtree) {
		for _, name := range names {
			trees = append(trees, subtree{asn1.RawValue{Class: asn1.ClassContextSpecific, Tag: 4, IsCompound: true, Bytes: encode(name.ToRDNSequence())}})
		}
		return trees
	}
	corp, web, issuing := pkix.Name{Organization: []string{"Corp"}}, pkix.Name{CommonName: "WEB"}, pkix.Name{CommonName: "issuing"}
	for i, c := range []struct {
		nameConstraints
		forbidden int
	}{
		{nameConstraints{Permitted: below(corp)}, 2},
		{nameConstraints{Permitted: below(corp, issuing)}, 1},
		{nameConstraints{Permitted: below(web, issuing)}, 0},
		{nameConstraints{Excluded: below(web)}, 1},
		{nameConstraints{Excluded: below(corp)}, 0},
	} {
		root := certs.CA(t, "root")
		middle := root.Issue(t, "middle", certs.Intermediate, func(cert *x509.Certificate) {
			cert.ExtraExtensions = []pkix.Extension{{Id: oidNameConstraints, Value: encode(c.nameConstraints)}}
		})
		a := authorityOf(t, middle.Issue(t, "issuing", certs.Intermediate), root, middle)
		_, shortfalls, err := a.Issue([]string{"web"}, time.Now().Add(time.Minute), x509.ExtKeyUsageServerAuth)
		if err != nil || strings.Count(strings.Join(shortfalls, " "), "forbid the subject") != c.forbidden {
			t.Errorf("case %d: %v, %q", i, err, shortfalls)
		}
	}
}
