package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"testing"
	"time"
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
