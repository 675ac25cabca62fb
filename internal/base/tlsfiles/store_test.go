package tlsfiles

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
)

func TestFilesAreReadAgainWhenTheyChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, newCA := certs.CA(t, "ca"), certs.CA(t, "new ca")
		first, second := ca.Issue(t, "first"), ca.Issue(t, "second")
		var log bytes.Buffer
		cfg := files(first.CertFile, first.KeyFile, ca.CertFile)
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		s, err := Open(cfg)
		must(t, err)
		server := s.Server()
		serves := func(when string, want, wantCA *certs.Issued, warnings int) {
			t.Helper()
			for range 2 { // a problem is logged once
				time.Sleep(lookEvery)
				got, err := server.GetConfigForClient(nil)
				must(t, err)
				if leaf := got.Certificates[0].Leaf; !leaf.Equal(want.Cert) || !got.ClientCAs.Equal(wantCA.Pool()) || strings.Count(log.String(), "WARN") != warnings {
					t.Fatalf("%s: serves %s, want %s with CA %s and %d warnings\n%s", when, leaf.Subject, want.Cert.Subject, wantCA.Cert.Subject, warnings, &log)
				}
			}
		}
		serves("at first", first, ca, 0)
		must(t, os.Rename(second.CertFile, first.CertFile))
		serves("with the new certificate and the old key", first, ca, 1)
		must(t, os.Remove(first.KeyFile))
		serves("without a key", first, ca, 2)
		if err := s.Reload(); err == nil || !strings.Contains(err.Error(), "tls-key") {
			t.Errorf("a reload without a key: %v", err)
		}
		must(t, os.Rename(second.KeyFile, first.KeyFile))
		serves("with both", second, ca, 2)
		must(t, os.Rename(newCA.CertFile, ca.CertFile))
		serves("with a new CA", second, newCA, 2)
		if s.Covers("first") || !s.Covers("second") {
			t.Error("the names are not those of the new certificate")
		}
	})
}

func TestTheCertificateThatExpiresFirstCounts(t *testing.T) {
	root := certs.CA(t, "root")
	middle := root.Issue(t, "middle", certs.Intermediate, certs.Expired)
	leaf := middle.Issue(t, "leaf")
	s, err := Open(files(saved(t, textOf(t, leaf.CertFile, middle.CertFile)), leaf.KeyFile, root.CertFile))
	must(t, err)
	got := ""
	for setting, first := range s.Expiring {
		got += setting + " " + first.Subject.CommonName + "; "
	}
	if want := "tls-cert middle; tls-client-ca root; "; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
