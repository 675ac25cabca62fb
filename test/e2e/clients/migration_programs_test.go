package clients

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/hashicorp/consul/api"

	"github.com/hearsay-gossip/hearsay/internal/lab/consul"
)

func TestMigrationNamesProgramsThatHoldNoSessionNow(t *testing.T) {
	const host = "127.0.0.74"
	spawn(t, consul.Path(t), "agent", "-dev", "-node", "a", "-bind", host, "-client", host, "-log-level", "err",
		"-hcl", "disable_update_check = true, ports { grpc = -1, dns = -1 }")
	old, err := api.NewClient(&api.Config{Address: host + ":8500"})
	must(t, err)
	var session string
	await(t, "a session", "<nil>", func() string {
		session, _, err = old.Session().Create(nil, nil)
		return fmt.Sprint(err)
	})
	_, _, err = old.KV().Acquire(&api.KVPair{Key: "rabbitmq/default/startup_lock", Session: session}, nil)
	must(t, err)
	_, err = old.Session().Destroy(session, nil)
	must(t, err)
	_, _, _, err = old.KV().Txn(api.KVTxnOps{{Verb: api.KVSet, Key: "git/a"}, {Verb: api.KVSet, Key: "git/b"}}, nil)
	must(t, err)
	for key, value := range map[string]string{
		"app/a": "1", "app/b": "2", "collectors/paper": "", "collectors/ring": "", "state": `{"terraform_version": "1.5.7", "lineage": "x"}`,
	} {
		_, err = old.KV().Put(&api.KVPair{Key: key, Value: []byte(value)}, nil)
		must(t, err)
	}

	hearsay, err := binary()
	must(t, err)
	out, err := exec.Command(hearsay, "migrate", "check", host+":8500").CombinedOutput()
	for _, want := range []string{
		`have been locked (1): "rabbitmq/default/startup_lock".`,
		`compare-and-set (2): "collectors/ring" (Cortex, Loki, Mimir or Tempo), "state" (Terraform's state).`,
		`in a transaction (2): "git/a", "git/b".`,
		"Datadog", "hearsay-keep", "blocked by 3 findings",
	} {
		if err == nil || !strings.Contains(string(out), want) {
			t.Errorf("want %s, got %v:\n%s", want, err, out)
		}
	}
}
