package compat

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Neither Alertmanager nor dskit can be given a key of memberlist. Both encrypt by TLS in a transport
// of their own, so that is what the rolls use.

func programOf(t *testing.T, name string) string {
	t.Helper()
	needsLong(t)
	s := suites[slices.IndexFunc(suites, func(s suite) bool { return s.name == name })]
	return s.module + "@" + s.version
}

// rollBothWays rolls a program to hearsay, back, forward again, and then turns memberlist's protocol
// off, and tries gossip between the two libraries: once in plaintext, and once with the certificate and key in a file.
func rollBothWays(t *testing.T, source, target string, with func(t *testing.T, keyFile string) program) {
	t.Helper()
	original := release{binary: built(t, "memberlist", []string{"--on", "itself", source}, target)}
	on, off := ourReleases(built(t, "hearsay", []string{source}, target))
	for name, keyFile := range map[string]string{"plaintext": "", "TLS": certificate(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Run("gossip", func(t *testing.T) { gossipAcross(t, with(t, keyFile), [2]release{original, on}) })
			t.Run("roll", func(t *testing.T) { roll(t, with(t, keyFile), original, on, original, on, off) })
		})
	}
}

// certificate returns a file with a key and a certificate for the name "node" that is its own authority.
func certificate(t *testing.T) (file string) {
	t.Helper()
	public, private, keyErr := ed25519.GenerateKey(rand.Reader)
	template := &x509.Certificate{DNSNames: []string{"node"}, NotAfter: time.Now().Add(24 * time.Hour), IsCA: true, BasicConstraintsValid: true}
	signed, signErr := x509.CreateCertificate(rand.Reader, template, template, public, private)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	if err := errors.Join(keyErr, signErr, err); err != nil {
		t.Fatal(err)
	}
	file = filepath.Join(t.TempDir(), "node.pem")
	write(t, file, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}))+string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})))
	return file
}

func TestDskitRolls(t *testing.T) {
	rollBothWays(t, programOf(t, "dskit"), absolute(t, "testdata/dskit/main.go"), func(_ *testing.T, keyFile string) program {
		args := func(n settings) []string {
			args := []string{
				"-web=" + n.ip + ":" + webPort, "-memberlist.bind-addr=" + n.ip, "-memberlist.bind-port=" + gossipPort,
				"-memberlist.pullpush-interval=" + n.pushPull,
			}
			for _, seed := range n.seeds {
				args = append(args, "-memberlist.join="+seed)
			}
			if keyFile != "" {
				args = append(args, "-memberlist.tls-enabled", "-memberlist.tls-server-name=node", "-memberlist.cluster-label=label",
					"-memberlist.tls-cert-path="+keyFile, "-memberlist.tls-key-path="+keyFile, "-memberlist.tls-ca-path="+keyFile)
			}
			return args
		}
		return program{args: args, write: writeWord, members: "members", leaves: "leaves", writes: "writes"}
	})
}

// peerTimeout is how long each Alertmanager waits for the one before it to notify.
const peerTimeout = 3 * time.Second

// repeatsMax is how many notifications of the 24 alerts of a roll may be repeats. By memberlist's rules gossip misses
// one of five nodes with a few messages in a hundred, and that node then notifies, too.
const repeatsMax = 2

func TestAlertmanagersRoll(t *testing.T) {
	// The module lacks the built web pages.
	from, source := download(t, programOf(t, "alertmanager")), t.TempDir()
	if err := os.CopyFS(source, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"elm", "mantine"} {
		pages := filepath.Join(source, "ui/app/dist", name)
		if err := os.MkdirAll(pages, 0o700); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(pages, "index.html"), "")
	}
	rollBothWays(t, source, "./cmd/alertmanager", alertmanager)
}

// alertmanager writes silences. Between two restarts it sends a new alert to all nodes, as Prometheus
// does, and the nodes must tell each other which alerts they have notified.
func alertmanager(t *testing.T, keyFile string) program {
	var notified sync.Map
	var repeats atomic.Int32
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var body struct{ GroupKey string }
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			t.Error(err)
		}
		if _, before := notified.LoadOrStore(body.GroupKey, true); before && repeats.Add(1) > repeatsMax {
			t.Errorf("%s is notified twice, after %d other repeats", body.GroupKey, repeatsMax)
		}
	}))
	t.Cleanup(hook.Close)
	config, secure := filepath.Join(t.TempDir(), "config.yml"), filepath.Join(t.TempDir(), "tls.yml")
	write(t, config, fmt.Sprintf(`{"route": {"receiver": "hook", "group_by": ["alertname"], "group_wait": "1s"},
		"receivers": [{"name": "hook", "webhook_configs": [{"url": %q, "send_resolved": false}]}]}`, hook.URL))
	write(t, secure, fmt.Sprintf(`{"tls_server_config": {"cert_file": %q, "key_file": %[1]q},
		"tls_client_config": {"ca_file": %[1]q, "server_name": "node"}}`, keyFile))
	alerts := 0
	return program{
		members: "alertmanager_cluster_members", leaves: "alertmanager_cluster_peers_left_total", writes: `alertmanager_silences{state="active"}`,
		args: func(n settings) []string {
			args := []string{
				"--config.file=" + config, "--storage.path=" + n.dir, "--web.listen-address=" + n.ip + ":" + webPort, "--log.level=debug",
				"--cluster.listen-address=" + n.ip + ":" + gossipPort, "--cluster.peer-timeout=" + peerTimeout.String(),
				"--cluster.pushpull-interval=" + n.pushPull,
			}
			for _, seed := range n.seeds {
				args = append(args, "--cluster.peer="+seed)
			}
			if keyFile != "" {
				args = append(args, "--cluster.tls-config="+secure, "--cluster.label=label")
			}
			return args
		},
		write: func(number int) (path, body string) {
			now := time.Now().UTC()
			// Every tenth is too long for a packet, and goes to each member as a reliable message.
			return "/api/v2/silences", fmt.Sprintf(`{"matchers": [{"name": "job", "value": "none", "isRegex": false}],
				"startsAt": %q, "endsAt": %q, "createdBy": "test", "comment": "%0*d"}`,
				now.Format(time.RFC3339), now.Add(time.Hour).Format(time.RFC3339), 1+number%10/9*1000, number)
		},
		stable: func(c *cluster) {
			alerts++
			for _, n := range c.nodes {
				if _, err := c.request(n, http.MethodPost, "/api/v2/alerts", fmt.Sprintf(`[{"labels": {"alertname": "a%d"}}]`, alerts)); err != nil {
					c.Fatal(err)
				}
			}
			c.until("a notification", func() bool {
				_, done := notified.Load(fmt.Sprintf(`{}:{alertname="a%d"}`, alerts))
				return done
			})
			<-time.After(peerTimeout) // the second node decides now, and the others during the next restarts
		},
	}
}
