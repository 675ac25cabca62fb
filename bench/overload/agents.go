package overload

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

const (
	topic = "bench"
	// consulServers is how many of Consul's agents are servers.
	consulServers = 3
)

// agent is the HTTP API of hearsay or Consul. It is on the loopback device of its host, so that requests do not take the link.
type agent struct {
	client   *http.Client
	watching atomic.Bool // a subscriber has had an answer
}

func newAgent(host *netlab.Host) *agent {
	return &agent{client: &http.Client{Transport: &http.Transport{
		DialContext: host.DialContext, MaxIdleConns: math.MaxInt, MaxIdleConnsPerHost: math.MaxInt, DisableCompression: true,
	}}}
}

// request passes a successful response to read, which may be nil.
func (a *agent) request(ctx context.Context, method, path string, body []byte, read func(*http.Response) error) error {
	r, err := http.NewRequestWithContext(ctx, method, "http://127.0.0.1:8500"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := a.client.Do(r)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s", method, path, response.Status)
	} else if read != nil {
		err = read(response)
	}
	_, rest := io.Copy(io.Discard, response.Body) // keeps the connection
	return errors.Join(err, rest)
}

// watch repeats a subscriber's request, with a pause, until ctx ends. What it misses meanwhile is not delivered.
func (a *agent) watch(ctx context.Context, path func() string, read func(*http.Response) error) {
	for harness.Sleep(ctx, pollEvery) == nil {
		_ = a.request(ctx, "GET", path(), nil, func(r *http.Response) error { // the agent may be starting, or overloaded
			a.watching.Store(true)
			return read(r)
		})
	}
}

// ready implements [node].
func (a *agent) ready(ctx context.Context, members int) bool {
	var list []struct{ Status int }
	err := a.request(ctx, "GET", "/v1/agent/members", nil, func(r *http.Response) error { return json.NewDecoder(r.Body).Decode(&list) })
	// Consul refuses a read of the catalog until its servers have a leader.
	return err == nil && len(list) == members && a.watching.Load() && a.request(ctx, "GET", "/v1/catalog/nodes", nil, nil) == nil
}

// hearsayAgent sends messages, and reads them from the stream of events.
type hearsayAgent struct{ *agent }

func hearsayStarter(program string) starter {
	return func(ctx context.Context, c *cluster, index int) (node, error) {
		name, image := benchcluster.NodeName(index), filepath.Join(c.dir, "image")
		if index == 0 {
			if _, err := harness.Output(exec.CommandContext(ctx, program, "init", "--dir", image)); err != nil {
				return nil, err
			}
		}
		secret := filepath.Join(c.dir, name, "secret")
		if err := launch.CopyRing(image, secret); err != nil {
			return nil, err
		}
		host := c.lab.Host(index)
		cmd := host.Command(ctx, program, "agent", "--name", name, "--secret", secret, "--data", filepath.Join(c.dir, name, "data"),
			"--bind", host.Addr().String()+":7946", "--http", "127.0.0.1:8500")
		if index > 0 {
			cmd.Args = append(cmd.Args, "--join", netlab.Addr(0).String()+":7946")
		}
		a := hearsayAgent{newAgent(host)}
		go a.watch(ctx, func() string { return "/v1/hearsay/events?kind=message&topic=" + topic }, func(r *http.Response) error {
			return readMessages(r.Body, func(payload []byte) { c.ledger.deliver(index, payload, time.Now()) })
		})
		return a, c.launch(cmd, func(string) {})
	}
}

// readMessages passes on the payloads in a stream of server-sent events.
func readMessages(stream io.Reader, deliver func(payload []byte)) error {
	lines := bufio.NewScanner(stream)
	for lines.Scan() {
		var event struct{ Message struct{ Payload api.Bytes } }
		if data, ok := bytes.CutPrefix(lines.Bytes(), []byte("data:")); ok && json.Unmarshal(data, &event) == nil {
			deliver(event.Message.Payload)
		}
	}
	return lines.Err()
}

func (a hearsayAgent) publish(ctx context.Context, payload []byte) error {
	return a.request(ctx, "PUT", "/v1/hearsay/messages/"+topic, payload, nil)
}

func (a hearsayAgent) deaths(ctx context.Context) (deaths int, err error) {
	err = a.request(ctx, "GET", "/metrics", nil, func(r *http.Response) error {
		for lines := bufio.NewScanner(r.Body); lines.Scan(); {
			if value, ok := strings.CutPrefix(lines.Text(), "hearsay_deaths_total "); ok {
				deaths, err = strconv.Atoi(value)
				return err
			}
		}
		return errors.New("the metrics have no hearsay_deaths_total")
	})
	return deaths, err
}

// consulAgent fires events, and reads them with a blocking query, as consul watch does.
type consulAgent struct {
	*agent
	failures atomic.Int64
}

func consulStarter(program string) starter {
	return func(ctx context.Context, c *cluster, index int) (node, error) {
		name, host := benchcluster.NodeName(index), c.lab.Host(index)
		cmd := host.Command(ctx, program, "agent", "-node", name, "-data-dir", filepath.Join(c.dir, name), "-bind", host.Addr().String(),
			"-retry-join", netlab.Addr(0).String(), "-retry-interval", "1s", "-hcl", "disable_update_check = true", "-hcl", "performance { raft_multiplier = 1 }")
		if index < consulServers {
			cmd.Args = append(cmd.Args, "-server", "-bootstrap-expect", strconv.Itoa(min(consulServers, c.hosts)))
		}
		a, seen := &consulAgent{agent: newAgent(host)}, "0"
		go a.watch(ctx, func() string { return "/v1/event/list?index=" + seen }, func(r *http.Response) error {
			var events []struct{ Payload []byte }
			err := json.NewDecoder(r.Body).Decode(&events)
			for _, e := range events {
				c.ledger.deliver(index, e.Payload, time.Now())
			}
			seen = r.Header.Get("X-Consul-Index")
			return err
		})
		return a, c.launch(cmd, a.logged)
	}
}

// logged counts the failures in the LAN pool. Servers have another pool, in which names end in the datacenter.
func (a *consulAgent) logged(line string) {
	if _, member, ok := strings.Cut(line, "EventMemberFailed: "); ok && !strings.Contains(member, ".dc1 ") {
		a.failures.Add(1)
	}
}

func (a *consulAgent) publish(ctx context.Context, payload []byte) error {
	return a.request(ctx, "PUT", "/v1/event/fire/"+topic, payload, nil)
}

func (a *consulAgent) deaths(context.Context) (int, error) { return int(a.failures.Load()), nil }
