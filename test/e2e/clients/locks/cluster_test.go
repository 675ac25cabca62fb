//go:build e2e && linux

// Package locks tests sessions and locks while agents and members of etcd fail. Each agent and each member is a
// process in a network namespace of its own. Run the tests with .ci/run locks-faults.
//
// The tests need root. Porcupine checks that each history of operations on a key is linearizable, where a write with an
// unknown outcome may take effect at any later time, or never. No session expires in those histories. Other tests
// cover that: holders that watch their lock must never overlap, and a primary of Patroni that is cut off must refuse
// writes by the time that the replica accepts them.
package locks

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

var program = flag.String("program", "", "the `file` of hearsay to test (default: build this checkout)")

const (
	// size is the number of agents, and also the number of etcd's members.
	size = 3
	// patience limits every wait. It only ends a test that hangs.
	patience = 3 * time.Minute
	agentURL = "http://127.0.0.1:8500/v1/"
)

// cluster consists of agents that store the keys below one prefix in etcd.
type cluster struct {
	t               *testing.T
	lab             *netlab.Lab
	agents, members []*server
}

// server is a host that runs an agent or a member of etcd.
type server struct {
	*netlab.Host
	number  int // in the lab
	command []string
	process *launch.Process

	dir   string // its data directory
	mount string // the arguments of a mount command that only its process sees, if any
}

// startCluster returns when every agent can write to etcd. Each agent prefers a different member.
//
// Each member has a file system of its own, so that its disk can hang.
func startCluster(t *testing.T, prefix string) *cluster {
	netlab.Require(t)
	dir, hearsay := t.TempDir(), *program
	if hearsay == "" {
		hearsay = filepath.Join(dir, "hearsay")
		must(t, launch.Build(t.Context(), "../../../..", hearsay))
	}
	lab, err := netlab.New(t, 2*size)
	must(t, err)
	c := &cluster{t: t, lab: lab}
	var peers, urls []string
	for i := range size {
		peers = append(peers, fmt.Sprintf("m%d=%s", i, urlOf(i, 2380)))
		urls = append(urls, urlOf(i, 2379))
	}
	for i := range size {
		name := fmt.Sprint("m", i)
		disk := filepath.Join(dir, name)
		c.members = append(c.members, c.add(i, disk, newDisk(t, disk), "etcd", "--name", name, "--data-dir", filepath.Join(disk, "data"),
			"--initial-cluster", strings.Join(peers, ","), "--listen-peer-urls", urlOf(i, 2380), "--initial-advertise-peer-urls", urlOf(i, 2380),
			"--listen-client-urls", urls[i], "--advertise-client-urls", urls[i]))
	}
	for i := range size {
		name := fmt.Sprint("a", i)
		data := filepath.Join(dir, name)
		c.agents = append(c.agents, c.add(size+i, data, "", hearsay, "agent", "--insecure", "--name", name, "--data", data,
			"--bind", fmt.Sprint(netlab.Addr(size+i), ":7946"), "--join", fmt.Sprint(netlab.Addr(size), ":7946"),
			"--etcd", strings.Join(slices.Concat(urls[i:], urls[:i]), ","), "--etcd-prefixes", prefix))
	}
	await(t, "the start of the cluster", func() error {
		return c.agents[0].call(t.Context(), "POST", agentURL+"hearsay/bootstrap", "{}", new(struct{}))
	})
	for _, a := range c.agents {
		await(t, "the first write", func() error { return a.call(t.Context(), "DELETE", agentURL+"kv/"+prefix+"none", "", new(bool)) })
	}
	return c
}

func urlOf(host, port int) string { return fmt.Sprintf("http://%s:%d", netlab.Addr(host), port) }

// newDisk creates a file system in a file, and returns the arguments that mount it on a new directory.
func newDisk(t *testing.T, dir string) (mount string) {
	must(t, os.Mkdir(dir, 0o700))
	run(t, "mkfs.ext4", "-q", dir+".img", "512M")
	return fmt.Sprintf("-o loop '%s.img' '%[1]s'", dir)
}

func run(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", program, err, out)
	}
}

func (c *cluster) add(number int, dir, mount string, command ...string) *server {
	s := &server{Host: c.lab.Host(number), number: number, command: command, dir: dir, mount: mount}
	c.start(s)
	return s
}

func (c *cluster) start(s *server) {
	command := s.command
	if s.mount != "" { // each command of a host has its own mount namespace, which ends with its process
		command = append([]string{"sh", "-c", "mount " + s.mount + ` && exec "$@"`, "sh"}, command...)
	}
	cmd := s.Command(c.t.Context(), command[0], command[1:]...)
	cmd.Env = launch.Environ()
	s.process = launch.ForTest(c.t, cmd)
}

// leader returns the member that leads etcd.
func (c *cluster) leader() (leader *server) {
	await(c.t, "a leader of etcd", func() error {
		for _, m := range c.members {
			var status struct {
				Leader string
				Header struct {
					Member string `json:"member_id"`
				}
			}
			err := m.call(c.t.Context(), "POST", urlOf(m.number, 2379)+"/v3/maintenance/status", "{}", &status)
			if err == nil && status.Leader == status.Header.Member {
				leader = m
				return nil
			}
		}
		return errors.New("no member leads")
	})
	return leader
}

// statusError is a response with a status other than 200.
type statusError struct {
	code int
	body string
}

func (e *statusError) Error() string { return fmt.Sprintf("status %d: %s", e.code, e.body) }

// call sends a request from the server's host, and decodes the response.
func (s *server) call(ctx context.Context, method, url, body string, into any) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := s.HTTPClient().Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return &statusError{response.StatusCode, string(text)}
	}
	return json.Unmarshal(text, into)
}

func await(t *testing.T, what string, check func() error) {
	t.Helper()
	if err := launch.Await(t.Context(), patience, 250*time.Millisecond, check); err != nil {
		t.Fatalf("waiting for %s: %v", what, err)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
