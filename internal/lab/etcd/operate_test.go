package etcd

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/lab/certs"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
)

func TestLockOutlastsTheLossOfMembers(t *testing.T) {
	c := cluster(t, Options{Members: 3})
	a, idle := start(t, config("a", c.URLs())), start(t, config("idle", c.URLs()))
	session := a.session(`{"TTL":"1h"}`)
	a.want("PUT kv/l/k?acquire="+session, "", yes)
	c.Members[0].Kill()
	a.await("PUT session/renew/"+session, "", "^200")
	a.wakes("GET kv/l/k?consistent", c.Members[1].Kill, "^500 etcd is unavailable")
	a.want("PUT kv/l/k?cas=0", "", "^500 etcd is unavailable")
	a.want("GET kv/?keys", "", "^500")
	a.want("PUT kv/gossiped", "", "^200")
	a.await("GET /metrics", "", "hearsay_etcd_up 0")
	idle.want("POST hearsay/doctor", "{}", "etcd-failing")
	c.Restart(c.Members[0])
	a.await("GET /metrics", "", healthy)
	a.await("GET kv/l/k", "", session)
}

func TestMutualTLSFollowsItsFiles(t *testing.T) {
	ca := certs.CA(t, "ca")
	cfg, foreign := config("a", cluster(t, Options{CA: ca}).URLs()), certs.CA(t, "other").Issue(t, "a")
	cfg.EtcdCA, cfg.EtcdCert, cfg.EtcdKey = ca.CertFile, foreign.CertFile, foreign.KeyFile
	a := start(t, cfg)
	a.await("GET hearsay/problems", "", `etcd-failing.*"cause":"[^"]*certificate`)
	ca.Issue(t, "a").Write(t, cfg.EtcdCert, cfg.EtcdKey)
	a.await("GET /metrics", "", healthy+`.*setting="etcd-cert"`)
	session := a.session("")
	a.wakes("GET kv/l/k?", func() { a.want("PUT kv/l/k?acquire="+session, "", yes) }, session)
	a.want("PUT session/renew/"+session, "", "^200")
}

func TestLoginOutlastsItsToken(t *testing.T) {
	ca := certs.CA(t, "ca")
	c := cluster(t, Options{CA: ca, Flags: []string{"--auth-token-ttl=2", "--bcrypt-cost=4"}})
	as := func(cert *certs.Issued, passwordFile string) host {
		cfg := config("a", c.URLs())
		cfg.EtcdCA, cfg.EtcdCert, cfg.EtcdKey = ca.CertFile, cert.CertFile, cert.KeyFile
		cfg.EtcdRoot, cfg.EtcdUser, cfg.EtcdPasswordFile = "team/", "hearsay", passwordFile
		return start(t, cfg)
	}
	cert, right, wrong := ca.Issue(t, "a", NoCommonName), secretFile(t, "pass word\r\n"), secretFile(t, "wrong")
	a := as(cert, right)
	session := a.session(`{"TTL":"1h"}`) // before etcd requires a login
	c.RequireLogin("hearsay", "pass word", "team/")
	a.want("PUT kv/l/k?acquire="+session, "", yes)
	sleep.For(t.Context(), 4*time.Second) // any request would extend the life of the token
	a.want("PUT session/renew/"+session, "", "^200")
	a.wakes("GET kv/l/k?", func() { a.want("PUT session/destroy/"+session, "", yes) }, `null,"CreateIndex"`)

	as(ca.Issue(t, "named"), right).want("GET kv/l/k", "", "^500.*CommonName")
	b := as(cert, wrong)
	b.want("GET kv/l/k", "", "^500.*authentication failed.*check etcd-user .hearsay.")
	b.await("GET hearsay/problems", "", "etcd-failing.*authentication failed")
	if err := os.Rename(secretFile(t, "pass word"), wrong); err != nil {
		t.Fatal(err)
	}
	b.await("GET /metrics", "", healthy)
}

func TestUnknownFormatIsLeftAlone(t *testing.T) {
	c := cluster(t, Options{})
	a := start(t, config("a", c.URLs()))
	a.want("PUT kv/l/k", "old", yes)
	c.Call("kv/put", Object{"key": []byte("hearsay/m/format"), "value": []byte("2")})
	for _, request := range []string{"PUT kv/l/k", "GET kv/l/k", "DELETE kv/l/?recurse", "PUT session/create"} {
		a.want(request, "", `^500.*format "2"`)
	}
	a.await("GET hearsay/problems", "", "etcd-failing.*has format")
	c.Call("kv/put", Object{"key": []byte("hearsay/m/format"), "value": []byte("1")})
	a.want("GET kv/l/k?raw", "", "^200 old$")
	a.want("GET session/list", "", `^200 \[\]$`)
	a.await("GET /metrics", "", healthy)
}

func TestDifferentSettingsAreOnlyReported(t *testing.T) {
	urls := cluster(t, Options{}).URLs()
	a := start(t, config("a", urls))
	root, prefixes, same := config("c", urls, a), config("d", urls, a), config("e", urls, a)
	root.EtcdRoot, prefixes.EtcdPrefixes, same.EtcdPrefixes = "other/", []string{"m/"}, []string{"l/more/", "l/"}
	a.want("PUT kv/l/k", "", yes)
	start(t, config("b", Start(t, Options{}).URLs(), a))
	c := start(t, root)
	c.want("GET kv/l/k", "", "^404")
	c.await("POST hearsay/doctor", "{}", `"etcd-settings-differ"[^}]*on c, [^}]*a has etcd-root[^}]*"reported":false`)
	start(t, prefixes).want("PUT kv/l/k?cas=0", "", `^501.*outside its --etcd-prefixes \(m/\)`)
	start(t, same).want("GET kv/l/k", "", "^200")
	a.await("GET hearsay/problems", "", `etcd-settings-differ.*: b has another etcd.*, c has etcd-root.*, d has etcd-prefixes \S+ instead of \S+,"since"`)
	a.want("PUT kv/l/k?acquire="+a.session(""), "", yes)
}

func TestDoctorTriesEachURLOfEachAgent(t *testing.T) {
	urls := cluster(t, Options{}).URLs()
	a := start(t, config("a", urls))
	a.want("PUT kv/l/k", "", yes)
	gossiping := start(t, config("gossiping", nil, a))
	if found := a.want("POST hearsay/doctor", "{}", "^200").body; strings.Contains(found, "etcd") {
		t.Errorf("with correct settings: %s", found)
	}
	closed, foreign, noGateway := "http://"+ports.Addr(t), Start(t, Options{}).URLs()[0], httptest.NewServer(http.NotFoundHandler())
	defer noGateway.Close()
	start(t, config("b", []string{urls[0], closed, foreign}, a))
	start(t, config("c", []string{noGateway.URL}, a))
	gossiping.await("GET catalog/nodes", "", `"b".*"c"`)
	gossiping.want("POST hearsay/doctor", "{}", `"etcd-failing"[^}]*on c, [^}]*not etcd's port for clients.*`+
		`"etcd-url-unusable"[^}]*on b, `+closed+`: [^}]*; `+foreign+`: this member belongs to another etcd`)
}

func TestDoctorLeavesTheAgentOnItsEtcd(t *testing.T) {
	options := Options{Flags: []string{"--bcrypt-cost=4"}}
	own, foreign := cluster(t, options), Start(t, options)
	for range 200 { // an etcd blocks on a token with a higher Raft index than its own
		foreign.Call("kv/put", Object{"key": []byte("any")})
	}
	own.RequireLogin("hearsay", "password", locks.DefaultRoot)
	foreign.RequireLogin("hearsay", "password", locks.DefaultRoot)
	cfg := config("a", append(own.URLs(), foreign.URLs()...))
	cfg.EtcdUser, cfg.EtcdPasswordFile = "hearsay", secretFile(t, "password")
	a := start(t, cfg)
	a.want("PUT kv/l/k", "mine", yes)
	a.want("POST hearsay/doctor", "{}", foreign.URLs()[0]+": this member belongs to another etcd")
	a.want("GET kv/l/k?raw", "", "^200 mine$")
}

// The remaining tests need no etcd.

func TestAgentWorksAndRefusesBadRequestsWhileEtcdIsDown(t *testing.T) {
	a := start(t, config("a", []string{"http://" + ports.Addr(t)}))
	large := strings.Repeat("x", api.KVValueMax+1)
	for _, c := range [][3]string{
		{"PUT kv/k", "x", "^200"},
		{"GET kv/k?recurse", "", "^200"},
		{"GET catalog/nodes", "", `^200.*"a"`},
		{"PUT kv/k?cas=0", "", `^501.*outside its --etcd-prefixes \(l/\)`},
		{"PUT kv/l/k", large, "^413.*too large.*Value exceeds"},
		{"PUT txn", txn(1, locks.Op{Verb: locks.Set, Key: "l/", Value: []byte(large)}), "^413.*Value exceeds"},
		{"PUT txn", large + large, "^413.*too large"},
		{"PUT txn", txn(locks.OpsMax+1, locks.Op{Verb: locks.Set, Key: "l/"}), "^413.*too many operations"},
		{"PUT txn", txn(1, locks.Op{Verb: locks.Set, Key: "k"}), "^501.*etcd-prefixes"},
		{"PUT txn", txn(1, locks.Op{Verb: "swap", Key: "l/"}), "^400"},
		{"PUT txn", `[{"Node":{}}]`, "^501"},
		{"PUT txn", `[{"KV":{"Verb":"set","Key":"l/k","Namespace":"other"}}]`, "^400"},
		{"PUT kv/l/" + large[:5000], "", "^400"},
		{"PUT kv/l/%00", "", "^400"},
		{"GET kv/l/%ff", "", "^400"},
		{"PUT kv//l/k", "", "^400"},
		{"PUT kv/l/k?ttl=1s", "", "^400"},
		{"PUT kv/l/k?cas=x", "", "^400"},
		{"PUT kv/l/k?cas=0&acquire=x", "", "^400 Conflicting"},
		{"DELETE kv/?recurse", "", "^400"},
		{"GET session/create", "", "^405"},
		{"PUT session/create", `{"TTL":"1s"}`, "^500 Invalid Session TTL"},
		{"GET hearsay/kv?prefix=l/", "", "^400.*etcd"},
		{"GET hearsay/watch?key=l/k", "", "^400.*etcd"},
		{"GET hearsay/kv/keys?prefix=l/", "", "^400.*etcd"},
		{"GET hearsay/kv/keys?prefix=l/&merged", "", `^200 \[\]$`},
		{"GET hearsay/kv/backup", "", "^409.*etcd"},
		{"GET hearsay/kv", "", "^409.*etcd"},
		{"GET hearsay/kv/backup?without-etcd", "", "^200.*etcd"},
	} {
		a.want(c[0], c[1], c[2])
	}
	b := start(t, config("b", nil))
	b.want("PUT session/create", "", "^501.*--etcd .*--etcd-prefixes")
	b.want("PUT kv/k?cas=0", "", "^501.*--etcd .*--etcd-prefixes")
}

func TestWrongSettingsAreRefused(t *testing.T) {
	for want, change := range map[string]func(*agent.Config){
		"need the setting etcd":   func(c *agent.Config) { c.Etcd = nil },
		"needs etcd-prefixes":     func(c *agent.Config) { c.EtcdPrefixes = nil },
		"leading slash":           func(c *agent.Config) { c.EtcdPrefixes = []string{"/l"} },
		"external nodes":          func(c *agent.Config) { c.EtcdPrefixes = []string{"hearsay/"} },
		"want a URL":              func(c *agent.Config) { c.Etcd = []string{"127.0.0.1:2379"} },
		"cannot contain a user":   func(c *agent.Config) { c.Etcd = []string{"http://u:p@127.0.0.1"} },
		"need an https URL":       func(c *agent.Config) { c.EtcdCA = "ca.pem" },
		"must be used together":   func(c *agent.Config) { c.EtcdUser = "u" },
		"the first line is empty": func(c *agent.Config) { c.EtcdUser, c.EtcdPasswordFile = "u", secretFile(t, "\n") },
	} {
		cfg := config("a", []string{"http://127.0.0.1:2379"})
		change(&cfg)
		err := cfg.Validate()
		if err == nil {
			err = agent.ValidateFiles(cfg)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
