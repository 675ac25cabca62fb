package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/base32"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
)

// archived returns the files of an archive by base name. It decompresses compressed files.
func archived(t *testing.T, path string) map[string][]byte {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	packed, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string][]byte)
	for archive := tar.NewReader(packed); ; {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files
		}
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(archive)
		if err != nil {
			t.Fatal(err)
		}
		if inner, err := gzip.NewReader(bytes.NewReader(text)); err == nil {
			if text, err = io.ReadAll(inner); err != nil {
				t.Fatal(err)
			}
		}
		_, name, _ := strings.Cut(header.Name, "/")
		files[name] = text
	}
}

// disguises returns a secret in every form in which a program may print it.
func disguises(secret []byte) map[string]string {
	numbers := make([]string, len(secret))
	for i, b := range secret {
		numbers[i] = strconv.Itoa(int(b))
	}
	quoted := strconv.QuoteToASCII(string(secret))
	all := map[string]string{
		"raw": string(secret), "hex": hex.EncodeToString(secret), "base32": strings.TrimRight(base32.StdEncoding.EncodeToString(secret), "="),
		"numbers": strings.Join(numbers, " "), "JSON": strings.Join(numbers, ","), "Go": quoted[1 : len(quoted)-1],
		"Go bytes": strings.Trim(fmt.Sprintf("%#v", secret)[len("[]byte"):], "{}"), "URL": url.QueryEscape(string(secret)),
	}
	for shift := range 3 { // its offset within a longer base64 text
		for name, encoding := range map[string]*base64.Encoding{"base64": base64.RawStdEncoding, "base64 for URLs": base64.RawURLEncoding} {
			text := encoding.EncodeToString(append(make([]byte, shift), secret...))
			all[name+" "+strconv.Itoa(shift)] = text[4 : len(text)-4]
		}
	}
	return all
}

// keysIn returns the keys in a file of keys, decoded.
func keysIn(t *testing.T, path string) (keys [][]byte) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, word := range strings.Fields(string(text)) {
		for _, decode := range []func(string) ([]byte, error){hex.DecodeString, base64.RawURLEncoding.DecodeString, base64.StdEncoding.DecodeString, base32.StdEncoding.DecodeString} {
			if key, err := decode(word); err == nil && len(key) >= 32 {
				keys = append(keys, key[:32])
			}
		}
	}
	if len(keys) == 0 {
		t.Fatalf("no key is found in %s", path)
	}
	return keys
}

func TestReportHoldsNoSecrets(t *testing.T) {
	testsize.Slow(t)
	dir := t.TempDir()
	secrets, data, token := filepath.Join(dir, "secret"), filepath.Join(dir, "data"), filepath.Join(dir, "token")
	ring, err := seal.NewRing(bytes.NewReader(bytes.Repeat([]byte("ring key "), 1000)))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(os.MkdirAll(secrets, 0o700), os.MkdirAll(data, 0o700), seal.WriteRing(secrets, ring),
		os.WriteFile(token, []byte("correct-horse-battery-staple\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	a, err := agent.Start(t.Context(), agent.Config{
		Name: "a", Bind: "127.0.0.1:0", HTTP: "127.0.0.1:0", DNS: agent.NoDNS, Network: agent.Local, SecretDir: secrets, DataDir: data, TokenFile: token,
		RequireToken: true, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	cl, err := client.New(a.HTTPAddr().String(), client.Options{Token: "correct-horse-battery-staple"})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.CloseIdle()
	if _, err := cl.SetMeta(t.Context(), "password", []byte("value-of-some-metadata")); err != nil {
		t.Fatal(err)
	}
	if err := cl.Put(t.Context(), "password", []byte("value-of-a-shared-fact"), client.Terms{}); err != nil {
		t.Fatal(err)
	}

	var stdout, stderr bytes.Buffer
	report := filepath.Join(dir, "report.tar.gz")
	code := run(&terminal{ctx: t.Context(), stdout: &stdout, stderr: &stderr, args: []string{
		"debug", "--for", "1s", "--output", report, "--http", a.HTTPAddr().String(), "--token-file", token,
	}})
	if code != exitDone {
		t.Fatalf("code %d: %s", code, stderr.String())
	}
	files := archived(t, report)
	for _, name := range []string{"agent.json", "command.json", "members.json", "metrics-begin.txt", "metrics-end.txt", "cpu.pprof", "heap.pprof", "goroutine.pprof", "log.txt", "lag.json"} {
		if _, there := files[name]; !there {
			t.Errorf("no %s; %s", name, files[missingFile])
		}
	}
	for name, want := range map[string]string{"log-recent.txt": `msg="node started"`, "doctor.txt": "no findings; tried a", "doctor.json": `"findings": []`} {
		if !strings.Contains(string(files[name]), want) {
			t.Errorf("%s lacks %s: %q; %s", name, want, files[name], files[missingFile])
		}
	}
	key, _ := ring.Secret(ring.Primary())
	hidden := map[string][][]byte{
		"ring key": append(keysIn(t, filepath.Join(secrets, "ring.key")), key[:]), "node key": keysIn(t, filepath.Join(data, "node.key")),
		"token": {[]byte("correct-horse-battery-staple")}, "metadata": {[]byte("value-of-some-metadata")}, "fact": {[]byte("value-of-a-shared-fact")},
	}
	for what, all := range hidden {
		for _, secret := range all {
			for form, text := range disguises(secret) {
				for name, content := range files {
					if strings.Contains(strings.ToLower(string(content)), strings.ToLower(text)) {
						t.Errorf("%s has the %s as %s", name, what, form)
					}
				}
			}
		}
	}
}
