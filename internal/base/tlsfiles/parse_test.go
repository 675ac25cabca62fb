package tlsfiles

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func textOf(t testing.TB, files ...string) (text string) {
	t.Helper()
	for _, file := range files {
		data, err := os.ReadFile(file)
		must(t, err)
		text += string(data)
	}
	return text
}

func saved(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(file, []byte(text), 0o600))
	return file
}

func files(cert, key, ca string) Config {
	return Config{Cert: File{"tls-cert", cert}, Key: File{"tls-key", key}, CA: File{"tls-client-ca", ca}}
}

func asPEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// forms are the ways in which editors, shells and other tools change a PEM file.
var forms = map[string]func(string) string{
	"unchanged":       func(s string) string { return s },
	"CRLF":            func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") },
	"byte-order mark": func(s string) string { return "\ufeff" + s },
	"marks between":   func(s string) string { return strings.ReplaceAll(s, "-----BEGIN", "\ufeff-----BEGIN") },
	"blank lines":     func(s string) string { return strings.ReplaceAll(s, "\n", " \t\n\n") },
	"Latin-1 notes":   func(s string) string { return "Bag Attributes\n    friendlyName: caf\xe9\n" + s + "the end\x1a" },
	"UTF-16": func(s string) string {
		out := []byte{0xff, 0xfe}
		for _, unit := range utf16.Encode([]rune(s)) {
			out = append(out, byte(unit), byte(unit>>8))
		}
		return string(out)
	},
}

// garbled are the changes after which a file is no longer PEM.
var garbled = map[string]func(string) string{
	"CR":                    func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
	"indented":              func(s string) string { return "tls.crt: |\n    " + strings.ReplaceAll(s, "\n", "\n    ") },
	"joined":                func(s string) string { return strings.ReplaceAll(s, "\n", " ") },
	"no line ends":          func(s string) string { return strings.ReplaceAll(s, "\n", "") },
	"from a web page":       func(s string) string { return strings.ReplaceAll(s, " ", "\u00a0") },
	"JSON string":           func(s string) string { return `"` + strings.NewReplacer("\n", `\n`, "/", `\/`).Replace(s) + `"` },
	"base64":                func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) + "\n" },
	"UTF-16 without a mark": func(s string) string { return forms["UTF-16"](s)[2:] },
}

func TestAGarbledFileIsRefusedAndNotReadInPart(t *testing.T) {
	first, second := textOf(t, certs.CA(t, "first").CertFile), textOf(t, certs.CA(t, "second").CertFile)
	for name, form := range garbled {
		texts := []string{form(second)}
		if strings.Contains(form(second), "BEGIN") { // or else it is a note behind the first block
			texts = append(texts, first+form(second))
		}
		for _, text := range texts {
			if _, err := Open(files("", "", saved(t, text))); err == nil || !strings.Contains(err.Error(), "PEM") {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestFilesAreReadAsPeopleSaveThem(t *testing.T) {
	root := certs.CA(t, "root")
	middle := root.Issue(t, "middle", certs.Intermediate)
	leaf := middle.Issue(t, "leaf")
	chain, key := textOf(t, leaf.CertFile, middle.CertFile), textOf(t, leaf.KeyFile)
	check := func(name string, cfg Config, want ...*certs.Issued) {
		t.Helper()
		s, err := Open(cfg)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			return
		}
		got := s.Client()
		if pair := got.Certificates[0]; !leaf.Key.Equal(pair.PrivateKey) || !got.RootCAs.Equal(root.Pool()) ||
			!slices.EqualFunc(pair.Certificate, want, func(der []byte, w *certs.Issued) bool { return bytes.Equal(der, w.Cert.Raw) }) {
			t.Errorf("%s: the key, the chain or the CA was misread", name)
		}
	}
	for name, form := range forms {
		check(name, files(saved(t, form(chain)), saved(t, form(key)), saved(t, form(textOf(t, root.CertFile)))), leaf, middle)
	}
	sec1, err := x509.MarshalECPrivateKey(leaf.Key)
	must(t, err)
	check("CA first", files(saved(t, textOf(t, middle.CertFile, leaf.CertFile, middle.CertFile)), leaf.KeyFile, root.CertFile), leaf, middle)
	check("one file", files(saved(t, key+chain), "", root.CertFile), leaf, middle)
	check("openssl ecparam", files(leaf.CertFile, saved(t, asPEM("EC PARAMETERS", []byte{6, 0})+asPEM("EC PRIVATE KEY", sec1)), root.CertFile), leaf)
	check("trust settings", files(leaf.CertFile, leaf.KeyFile, saved(t, asPEM("TRUSTED CERTIFICATE", append(slices.Clone(root.Cert.Raw), 0x30, 0)))), leaf)
}

func TestWrongFilesAreRefusedWithTheCause(t *testing.T) {
	ca := certs.CA(t, "ca")
	leaf, other := ca.Issue(t, "leaf"), ca.Issue(t, "other")
	cert := textOf(t, leaf.CertFile)
	lines := strings.SplitAfter(cert, "\n")
	der := func(fields any) string {
		data, err := asn1.Marshal(fields)
		must(t, err)
		return saved(t, string(data))
	}
	_, edKey, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	ed, err := x509.MarshalPKCS8PrivateKey(edKey)
	must(t, err)
	locked := &pem.Block{Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}, Bytes: []byte("x")}
	for _, c := range []struct {
		cfg           Config
		setting, want string
	}{
		{files("", leaf.KeyFile, ""), "tls-key", "needs tls-cert"},
		{files(leaf.CertFile, "", ""), "tls-cert without tls-key", "want a private key, but the file holds a certificate"},
		{files(leaf.KeyFile, leaf.CertFile, ""), "tls-cert", "want a certificate, but the file holds a private key"},
		{files(leaf.CertFile, other.KeyFile, ""), "tls-key", `does not match the certificate of "CN=leaf"`},
		{files(leaf.CertFile, saved(t, asPEM("PRIVATE KEY", ed)), ""), "tls-key", "does not match"},
		{files(leaf.CertFile+"x", leaf.KeyFile, ""), "tls-cert", "cert.pemx"},
		{files("", "", t.TempDir()), "tls-client-ca", ""},
		{files("", "", saved(t, " \n")), "tls-client-ca", "empty"},
		{files("", "", saved(t, "<html>404</html>")), "tls-client-ca", "not PEM"},
		{files("", "", saved(t, string(ca.Cert.Raw))), "tls-client-ca", "openssl x509 -inform der"},
		{files("", "", saved(t, strings.Repeat("x", fileMax+1))), "tls-client-ca", "more than 1048576 bytes"},
		{files("", "", saved(t, cert+cert[:100])), "tls-client-ca", "1 of 2 PEM blocks cannot be read"},
		{files("", "", saved(t, cert[:100]+cert)), "tls-client-ca", "2 of 2 PEM blocks cannot be read"},
		{files("", "", saved(t, cert[40:]+cert)), "tls-client-ca", "1 of 2 PEM blocks cannot be read"},
		{files("", "", saved(t, cert+strings.Join(slices.Delete(lines, 3, 4), ""))), "tls-client-ca", "CERTIFICATE is damaged"},
		{files("", "", saved(t, asPEM("CERTIFICATE", []byte{0x30, 0}))), "tls-client-ca", "certificate 1 of 1"},
		{files("", "", saved(t, asPEM("CERTIFICATE REQUEST", nil))), "tls-client-ca", "certificate request"},
		{files("", "", saved(t, asPEM("PKCS7", nil))), "tls-client-ca", "openssl pkcs7"},
		{files("", "", der(struct{ Version, Content int }{3, 0})), "tls-client-ca", "openssl pkcs12"},
		{files(leaf.CertFile, saved(t, asPEM("ENCRYPTED PRIVATE KEY", nil)), ""), "tls-key", "passphrase"},
		{files(leaf.CertFile, saved(t, string(pem.EncodeToMemory(locked))), ""), "tls-key", "passphrase"},
		{files(leaf.CertFile, saved(t, asPEM("OPENSSH PRIVATE KEY", nil)), ""), "tls-key", "SSH"},
		{files(leaf.CertFile, saved(t, asPEM("PUBLIC KEY", nil)), ""), "tls-key", "holds a public key"},
		{files(leaf.CertFile, saved(t, asPEM("PRIVATE KEY", []byte{0x30, 0})), ""), "tls-key", "private key is damaged"},
	} {
		if _, err := Open(c.cfg); err == nil || !strings.HasPrefix(err.Error(), c.setting) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v\nwant %s and %q", err, c.setting, c.want)
		}
	}
}

func TestUsableFilesWithAProblemAreLogged(t *testing.T) {
	ca := certs.CA(t, "ca")
	old := ca.Issue(t, "old", certs.Expired)
	must(t, os.Chmod(old.KeyFile, 0o644))
	var log bytes.Buffer
	cfg := files(old.CertFile, old.KeyFile, ca.CertFile)
	cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
	s, err := Open(cfg)
	must(t, err)
	if os.Getuid() >= 0 && !strings.Contains(s.Flaw(), "not secret") {
		t.Errorf("the flaw is %q", s.Flaw())
	}
	must(t, os.Chmod(old.KeyFile, 0o600))
	must(t, s.Reload())
	if s.Flaw() != "" {
		t.Errorf("after chmod, the flaw is %q", s.Flaw())
	}
	if !strings.Contains(log.String(), "expired at") || os.Getuid() >= 0 && !strings.Contains(log.String(), "not secret") { // Windows has no modes
		t.Errorf("the log is %s", &log)
	}
}

func TestABundleWithAValidCAHasNoFlaw(t *testing.T) {
	ca := certs.CA(t, "ca")
	next := ca.Issue(t, "next", certs.Intermediate, func(c *x509.Certificate) { c.NotBefore = c.NotBefore.AddDate(1, 0, 0) })
	unusable := textOf(t, next.CertFile) + asPEM("CERTIFICATE", ca.Cert.RawSubject) // valid DER, but not a certificate
	for bundle, want := range map[string]bool{unusable: true, unusable + textOf(t, ca.CertFile): false} {
		var log bytes.Buffer
		cfg := files("", "", filepath.Join(t.TempDir(), "bundle.pem"))
		cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		must(t, os.WriteFile(cfg.CA.Path, []byte(bundle), 0o600))
		s, err := Open(cfg)
		must(t, err)
		if got := s.Flaw() != ""; got != want {
			t.Errorf("the flaw is %q; want a flaw: %v", s.Flaw(), want)
		}
		if !strings.Contains(log.String(), "skipped") || !strings.Contains(log.String(), "not valid before") {
			t.Errorf("the log is %s", &log)
		}
	}
}

func FuzzParse(f *testing.F) {
	ca := certs.CA(f, "ca")
	for _, form := range forms {
		f.Add([]byte(form(textOf(f, ca.CertFile, ca.KeyFile))))
	}
	f.Add(ca.Cert.Raw)
	f.Fuzz(func(t *testing.T, data []byte) {
		chain, err := parseCertificates(data)
		if (err == nil) != (len(chain) > 0) {
			t.Fatalf("%d certificates, and %v", len(chain), err)
		}
		if key, err := parseKey(data); err == nil {
			if pair := pairOf(chain, key); pair != nil && len(pair.Certificate) != len(chain) {
				t.Fatalf("%d of %d certificates are in the chain", len(pair.Certificate), len(chain))
			}
		}
	})
}
