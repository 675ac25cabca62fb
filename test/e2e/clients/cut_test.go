package clients

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/hashicorp/consul/api"

	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// watcher is a client that always has a blocking query for web open at an agent.
type watcher struct {
	t    *testing.T
	a    *agent
	seen chan string
}

// watch follows the ports of the passing instances by blocking queries.
func (a *agent) watch() *watcher {
	w := &watcher{t: a.t, a: a, seen: make(chan string)}
	options := (&api.QueryOptions{}).WithContext(a.t.Context())
	go func() {
		for a.t.Context().Err() == nil {
			entries, meta, err := a.client.Health().Service("web", "", true, options)
			if err != nil {
				continue // the test or the agent is stopping
			}
			var ports []int
			for _, e := range entries {
				ports = append(ports, e.Service.Port)
			}
			options.WaitIndex = meta.LastIndex
			select {
			case w.seen <- joined(ports):
			case <-a.t.Context().Done():
			}
		}
	}()
	return w
}

// expect waits until the client gets the wanted instances. It skips earlier results, but fails on an empty
// list, which would make a proxy drop all its servers.
func (w *watcher) expect(what, want string) {
	w.t.Helper()
	for got := range w.seen {
		switch got {
		case want:
			return
		case "":
			w.t.Fatalf("%s, %s: no instance is left", w.a.name, what)
		}
		w.t.Logf("%s, %s: %s", w.a.name, what, got)
	}
}

// held returns how many members an agent keeps because it considers them cut off.
func (a *agent) held() string {
	a.t.Helper()
	resp, err := a.host.HTTPClient().Get("http://" + a.http + "/v1/hearsay/discovery")
	must(a.t, err)
	defer resp.Body.Close()
	var answer struct{ Held int }
	must(a.t, json.NewDecoder(resp.Body).Decode(&answer))
	return fmt.Sprint(answer.Held)
}

// When a quarter of all members are lost at once, clients on each side of the cut get the instances of their
// own side, although the agents hold the members of the other (see docs/discovery.md). After the cut they learn of all changes on the other side. If only one
// host of six is lost, the others declare it dead.
func TestClientsOnBothSidesOfACut(t *testing.T) {
	lab, err := netlab.New(t, 6)
	must(t, err)
	path, err := binary()
	must(t, err)
	secret := filepath.Join(t.TempDir(), "secret")
	must(t, exec.Command(path, "init", "--dir", secret).Run())
	var all []*agent
	for i := range 6 {
		host := lab.Host(i)
		a := &agent{t: t, host: host, name: fmt.Sprintf("n%d", i+1), args: []string{
			"--bind", fmt.Sprintf("%s:7946", host.Addr()), "--http", "127.0.0.1:8500", "--dns", "off", "--secret", secret,
		}}
		if i > 0 { // without seeds, the first agent starts the cluster at once
			a.args = append(a.args, "--join", fmt.Sprintf("%s:7946", lab.Host(0).Addr()))
		}
		a.offerWeb(8001 + i)
		all = append(all, a)
	}
	for _, a := range all {
		a.waitForWeb(6)
	}
	const everything = "8001 8002 8003 8004 8005 8006"
	left, right := all[0].watch(), all[3].watch()
	left.expect("at first", everything)
	right.expect("at first", everything)

	must(t, lab.CutBoth([]int{0, 1, 2}, []int{3, 4, 5}))
	for _, a := range all {
		await(t, a.name+" keeps the other side", "3", a.held)
	}
	must(t, all[1].client.Agent().UpdateTTL("alive-n2", "disk full", api.HealthCritical))
	must(t, all[4].client.Agent().ServiceDeregister("web-n5"))
	left.expect("during the cut", "8001 8003")
	right.expect("during the cut", "8004 8006")
	must(t, lab.Heal())
	left.expect("after the cut", "8001 8003 8004 8006")
	right.expect("after the cut", "8001 8003 8004 8006")
	for _, a := range all {
		await(t, a.name+" keeps nobody", "0", a.held)
		a.waitForWeb(4) // the changes must arrive before the next cut
	}

	must(t, lab.CutBoth([]int{5}, []int{0, 1, 2, 3, 4}))
	left.expect("without one host", "8001 8003 8004")
	right.expect("without one host", "8001 8003 8004")
	must(t, lab.Heal())
	left.expect("in the end", "8001 8003 8004 8006")
	right.expect("in the end", "8001 8003 8004 8006")
}
