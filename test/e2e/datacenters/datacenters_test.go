//go:build datacenters && linux

package datacenters

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestProgramsFollowTheLossAndReturnOfADatacenter(t *testing.T) { loseDatacenter(t) }

// loseDatacenter partitions us from the others, and checks what consul-template and HAProxy in eu make of it. It
// returns how long HAProxy took to fail over, and to return after the partition.
func loseDatacenter(t testing.TB) (away, back time.Duration) {
	t.Helper()
	consulTemplate := os.Getenv("CONSUL_TEMPLATE")
	if consulTemplate == "" {
		find := exec.Command("go", "tool", "-n", "consul-template") // builds it unless that was done before
		find.Dir = "../clients"
		consulTemplate = output(t, find)
	}
	w := newWorld(t)
	app, us := w.agents["eu"][3], w.agents["us"][4]
	us.offer("web", 8001)
	w.agents["ap"][4].offer("web", 8002)
	app.write("POST", "/v1/query", `{"Name": "web", "Service": {"Service": "web", "Failover": {"NearestN": 2}}}`)

	file := func(name string) string { return filepath.Join(w.dir, name) }
	must(t, os.WriteFile(file("in"), []byte(`[{{range service "web@us"}}{{.Port}}{{end}}]`), 0o600))
	w.launch(app.host, consulTemplate, "-consul-addr", app.http, "-template", file("in")+":"+file("out"))
	rendered := func() string { text, _ := os.ReadFile(file("out")); return string(text) }
	must(t, os.WriteFile(file("haproxy.cfg"), fmt.Appendf(nil, `
global
  stats socket %s
defaults
  timeout connect 1s
  timeout client 5s
  timeout server 5s
resolvers hearsay
  nameserver a %s
  timeout resolve 200ms
  hold obsolete 0s
backend web
  server-template web 4 _web._tcp.query.consul resolvers hearsay init-addr none
`, file("admin"), app.dns), 0o600))
	w.launch(app.host, "haproxy", "-db", "-f", file("haproxy.cfg"))
	servers := func() string {
		conn, err := net.Dial("unix", file("admin"))
		if err != nil {
			return err.Error()
		}
		defer conn.Close()
		fmt.Fprintln(conn, "show servers state web")
		text, _ := io.ReadAll(conn) // a part only causes another poll
		var ports []string
		for line := range strings.Lines(string(text)) {
			if f := strings.Fields(line); len(f) > 18 && f[0] != "#" && f[4] != "-" && f[5] == "2" {
				ports = append(ports, f[18])
			}
		}
		return fmt.Sprint(ports)
	}
	const every = 50 * time.Millisecond
	await(t, "[8001]", every, rendered)
	await(t, "[8001]", every, servers)

	begun := time.Now()
	must(t, w.lab.CutBoth([]int{5, 6, 7, 8, 9}, []int{0, 1, 2, 3, 4, 10, 11, 12, 13, 14}))
	await(t, "[8002]", every, servers)
	away = time.Since(begun)
	app.shows("/v1/health/service/web?dc=us", "500")
	us.offer("web", 8003)
	if <-time.After(3 * time.Second); rendered() != "[8001]" {
		t.Errorf("while us is unreachable, consul-template has %s", rendered())
	}

	begun = time.Now()
	must(t, w.lab.Heal())
	await(t, "[8003]", every, servers)
	back = time.Since(begun)
	await(t, "[8003]", every, rendered)
	return away, back
}
