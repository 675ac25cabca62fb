package configfile

import (
	"encoding/binary"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

const whole = `
name = "web-1"
bind = "127.0.0.1:7946"
advertise = "10.0.0.1"
join = ["10.0.0.2", "seed.example.org:7946", "srv:_gossip._udp.example.org"]
network = "wan"
zone = "rack-7"
pair-waits = true
stream-only = true
members-max = 100
max-message-size = 65536
secret = "secret"
data = "data"
dev = false
insecure = false
http = "127.0.0.1:8500,https://:8501"
http-socket-mode = "0660"
http-hosts = ["web-1.example.org"]
http-max-conns-per-client = 200
tls-cert = "c"
tls-key = "k"
tls-client-ca = "ca"
check-ca = "cca"
check-cert = "cc"
check-key = "ck"
token-file = "token"
acl = "log"
acl-default-token-file = "default"
audit-log = "audit.json"
datacenter = "eu"
gateway = ":8443"
remote = ["us=a:8443", "us=b:8443"]
gateway-ca = "gca"
gateway-allow = ["keys"]
require-token = true
pprof = false
dns = "127.0.0.1:8600"
dns-domain = "example.org"
dns-recursors = ["10.0.0.53:53"]
dns-ttls = ["web=10s", "*=5s"]
dns-packet-max = 2048
service-dir = "services"
service-guard = true
check-update-interval = "0s"
discard-check-output = true
check-commands = true
check-networks = ["10.0.0.0/8", "::1"]
check-redirects = true
gateway-indexes = true
strict-queries = true
strict-ready = true
strict-checks = true
data-owner = "blue"
node-meta = ["rack=a,b", "row=1"]
http-read-networks = ["10.0.0.0/8"]
http-write-networks = ["172.17.0.0/16"]
acl-secrets-key-file = "key"
dns-only-passing = true
dns-prefer-zone = true
dns-truncate = false
primary-datacenter = "eu"
max-stale = "30s"
kv-copies = 1
kv-history = ["config/"]
etcd = ["https://a:2379", "https://b:2379"]
etcd-prefixes = ["locks/"]
etcd-root = "eu/"
etcd-ca = "eca"
etcd-cert = "ec"
etcd-key = "ek"
etcd-user = "hearsay"
etcd-password-file = "password"
maps = ["carts", "pages:cache"]
leave-timeout = "2s"
list-left = "12h"
forget-dead-after = "10m"
log-level = "debug"
log-format = "json"
`

func TestEveryKeyIsRead(t *testing.T) {
	got, err := Parse("f", []byte(whole))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"name": "web-1", "bind": "127.0.0.1:7946", "advertise": "10.0.0.1",
		"join":    "10.0.0.2,seed.example.org:7946,srv:_gossip._udp.example.org",
		"network": "wan", "zone": "rack-7", "pair-waits": "true", "stream-only": "true", "members-max": "100", "max-message-size": "65536", "secret": "secret", "data": "data",
		"dev": "false", "insecure": "false", "http": "127.0.0.1:8500,https://:8501", "http-socket-mode": "0660", "http-hosts": "web-1.example.org",
		"http-max-conns-per-client": "200", "token-file": "token", "require-token": "true", "pprof": "false",
		"acl": "log", "acl-default-token-file": "default", "audit-log": "audit.json",
		"datacenter": "eu", "gateway": ":8443", "remote": "us=a:8443,us=b:8443", "gateway-ca": "gca", "gateway-allow": "keys",
		"tls-cert": "c", "tls-key": "k", "tls-client-ca": "ca", "check-ca": "cca", "check-cert": "cc", "check-key": "ck",
		"dns": "127.0.0.1:8600", "dns-domain": "example.org", "dns-recursors": "10.0.0.53:53", "dns-ttls": "web=10s,*=5s", "dns-packet-max": "2048",
		"check-update-interval": "0s", "discard-check-output": "true",
		"service-dir": "services", "service-guard": "true", "check-commands": "true", "check-networks": "10.0.0.0/8,::1", "leave-timeout": "2s", "list-left": "12h",
		"forget-dead-after": "10m", "node-meta": `rack=a\,b,row=1`, "http-read-networks": "10.0.0.0/8", "http-write-networks": "172.17.0.0/16", "acl-secrets-key-file": "key", "dns-only-passing": "true", "dns-truncate": "false",
		"gateway-indexes": "true", "dns-prefer-zone": "true", "strict-ready": "true", "strict-checks": "true", "data-owner": "blue",
		"etcd": "https://a:2379,https://b:2379", "etcd-prefixes": "locks/", "etcd-root": "eu/",
		"kv-history": "config/", "maps": "carts,pages:cache", "etcd-ca": "eca", "etcd-cert": "ec", "etcd-key": "ek", "etcd-user": "hearsay", "etcd-password-file": "password",
		"strict-queries": "true", "primary-datacenter": "eu", "check-redirects": "true", "max-stale": "30s", "kv-copies": "1", "log-level": "debug", "log-format": "json",
	}
	if !maps.Equal(got, want) {
		t.Errorf("settings are %v, want %v", got, want)
	}
	for _, key := range Keys() {
		if _, ok := want[key]; !ok {
			t.Errorf("key %s has no test case", key)
		}
	}
}

// Files are read in the forms in which Notepad and PowerShell save them.
func TestFilesOfOtherEditorsAreRead(t *testing.T) {
	want, err := Parse("f", []byte(whole))
	if err != nil {
		t.Fatal(err)
	}
	windows := strings.ReplaceAll(whole, "\n", "\r\n")
	wide := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(windows)) {
		wide = binary.LittleEndian.AppendUint16(wide, unit)
	}
	for how, text := range map[string]string{"Windows": windows, "byte-order mark": "\ufeff" + whole, "UTF-16": string(wide)} {
		if got, err := Parse("f", []byte(text)); err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: %v, %v", how, got, err)
		}
	}
	if _, err := Parse("x.toml", []byte("name = \"caf\xe9\"")); !errors.Is(err, ErrFile) || !strings.Contains(err.Error(), "UTF-8") {
		t.Errorf("Latin-1: %v", err)
	}
}

func TestFaultsNameFileAndLine(t *testing.T) {
	tests := []struct{ text, want string }{
		{"name = \"a\"\nnickname = \"b\"\n", `x.toml:2: unknown key "nickname"`},
		{"max-event-size = 1000\n", `x.toml:1: unknown key "max-event-size"; if it worked before an upgrade, see the changelog`},
		{"[http]\naddr = 1\n", "x.toml:1: "},
		{"[gossip]\nport = 1\n", `x.toml:1: unknown key "gossip"`},
		{"\n\nname = \"a b\"\n", `x.toml:3: name "a b": name: want 1 to 128 characters`},
		{"bind = \"nowhere\"\n", `x.toml:1: bind "nowhere": want host:port`},
		{"advertise = \"0.0.0.0\"\n", `x.toml:1: advertise "0.0.0.0": `},
		{"join = [\"a\", \"b:port\"]\n", `x.toml:1: join "b:port": config: seed "b:port"`},
		{"network = \"moon\"\n", `x.toml:1: network "moon": want one of lan, wan, local`},
		{"http-hosts = [\"a,b\"]\n", `x.toml:1: http-hosts "a,b": want a host name`},
		{"leave-timeout = \"-1s\"\n", `x.toml:1: leave-timeout "-1s": want a positive duration`},
		{"max-stale = \"30\"\n", `x.toml:1: max-stale "30": want a duration`},
		{"log-level = \"loud\"\n", `x.toml:1: log-level "loud": want one of debug`},
		{"log-format = \"xml\"\n", `x.toml:1: log-format "xml": want one of text, json`},
		{"name = \"a\"\n\nhttp = 8500\n", "x.toml:3: http: want a string in quotes"},
		{"pprof = \"yes\"\n", "x.toml:1: pprof: want true or false"},
		{"members-max = -1\n", "x.toml:1: members-max: want a whole number from 0 to 4294967295"},
		{"join = [7946]\n", `x.toml:1: join: want a list of strings, such as ["a", "b"]`},
		{"name = \n", "x.toml:1: "},
		{"name = \"a\"\nname = \"b\"\n", "x.toml:2: name: key name is already defined"},
	}
	for _, tt := range tests {
		_, err := Parse("x.toml", []byte(tt.text))
		if !errors.Is(err, ErrFile) || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%q: %v, want %q", tt.text, err, tt.want)
		}
	}
}

func TestUnknownKeysAreReportedTogether(t *testing.T) {
	_, err := Parse("x", []byte("a = 1\nb = 2\n"))
	for _, want := range []string{`x:1: unknown key "a"`, `x:2: unknown key "b"`} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q in it", err, want)
		}
	}
}

func TestFilesThatAreNone(t *testing.T) {
	dir := t.TempDir()
	large := filepath.Join(dir, "large")
	if err := os.WriteFile(large, make([]byte, sizeMax+1), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{filepath.Join(dir, "absent"), dir, large} {
		if _, err := Load(path); !errors.Is(err, ErrFile) || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: %v", path, err)
		}
	}
}

// An accepted file has only keys and values that the flags take.
func FuzzParse(f *testing.F) {
	f.Add([]byte(whole))
	f.Add([]byte("name = \"a\"\nnickname = 1"))
	f.Add([]byte("join = []"))
	f.Add([]byte("[name]\n"))
	f.Add([]byte("name.x = 1"))
	f.Fuzz(func(t *testing.T, text []byte) {
		got, err := Parse("f", text)
		if err != nil {
			if !errors.Is(err, ErrFile) {
				t.Errorf("%v is not an ErrFile", err)
			}
			return
		}
		for key := range got {
			if !strings.Contains(strings.Join(Keys(), " "), key) {
				t.Errorf("key %q", key)
			}
		}
	})
}
