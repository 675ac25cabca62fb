package client

import (
	"net/http"
	"strings"
	"testing"
)

func TestFilesForTLSRuleOutPlaintextByMistake(t *testing.T) {
	for addr, want := range map[string][2]string{ // without and with a file
		"a:1":                  {"a:1", "https://a:1"},
		"a:1,b:2":              {"a:1", "https://a:1"},
		"a:1, HTTPS://b:2":     {"a:1", "HTTPS://b:2"},
		"http://a:1":           {"http://a:1", "http://a:1"},
		"unix:///run/sock,a:1": {"unix:///run/sock", "unix:///run/sock"},
	} {
		if got := [2]string{Options{}.choose(addr), Options{CAFile: "ca"}.choose(addr)}; got != want {
			t.Errorf("%s: %q, want %q", addr, got, want)
		}
	}
}

func TestWrongOptionsForTLSAreRefused(t *testing.T) {
	for want, opts := range map[string]Options{
		`ca-file "none.pem"`:           {CAFile: "none.pem"},
		"client-key needs client-cert": {ClientKey: "key.pem"},
		"cannot be combined":           {CAFile: "ca.pem", HTTP: http.DefaultClient},
	} {
		if _, err := New("a:1", opts); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
