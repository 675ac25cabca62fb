package agents

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// herd is clients that each repeat a blocking query on a connection of their own.
type herd struct {
	answers []atomic.Int64 // that each has read to its end
	size    atomic.Int64   // of the last one
	bytes   atomic.Int64   // that all have read
	ctx     context.Context
	cancel  context.CancelCauseFunc
	running sync.WaitGroup
}

// watch starts a client for each path, which ends with ? or &, and returns when all of them wait.
func (a *agent) watch(ctx context.Context, paths []string) (*herd, error) {
	h, err := a.startHerd(ctx, paths)
	if err != nil {
		return nil, err
	}
	return h, harness.Sleep(ctx, 2*time.Second)
}

// startHerd is like watch, but does not wait for the clients to connect.
func (a *agent) startHerd(ctx context.Context, paths []string) (*herd, error) {
	indexes := make(map[string]string)
	for _, path := range paths {
		if indexes[path] == "" {
			_, header, err := request(ctx, "GET", a.url(path), nil)
			if err != nil {
				return nil, err
			}
			indexes[path] = header.Get("X-Consul-Index")
		}
	}
	h := &herd{answers: make([]atomic.Int64, len(paths))}
	h.ctx, h.cancel = context.WithCancelCause(ctx)
	for i, path := range paths {
		h.running.Go(func() { h.cancel(h.follow(&h.answers[i], a.url(path), indexes[path])) })
		if i%100 == 99 { // or the agent's backlog of connections overflows
			time.Sleep(50 * time.Millisecond)
		}
	}
	return h, nil
}

// dialWithoutLinger opens a connection that frees its port when it is closed. Three herds in TIME_WAIT would use up all ports.
func dialWithoutLinger(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // the connection works without it
	}
	return conn, err
}

func (h *herd) follow(answers *atomic.Int64, url, index string) error {
	client := http.Client{Transport: &http.Transport{DisableCompression: true, DialContext: dialWithoutLinger}}
	defer client.CloseIdleConnections()
	buffer := make([]byte, 64<<10)
	for {
		r, err := http.NewRequestWithContext(h.ctx, http.MethodGet, url+"wait=10m&index="+index, nil)
		if err != nil {
			return err
		}
		response, err := client.Do(r)
		if err != nil {
			return err
		}
		size, err := io.CopyBuffer(h, response.Body, buffer)
		if err := errors.Join(err, response.Body.Close()); err != nil {
			return err
		}
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s: %s", url, response.Status)
		}
		index = response.Header.Get("X-Consul-Index")
		h.size.Store(size)
		answers.Add(1)
	}
}

// Write implements io.Writer. It only counts.
func (h *herd) Write(text []byte) (int, error) {
	h.bytes.Add(int64(len(text)))
	return len(text), nil
}

// after makes a change, and waits until each client has read an answer.
func (h *herd) after(change func() error) error {
	before := make([]int64, len(h.answers))
	for i := range before {
		before[i] = h.answers[i].Load()
	}
	if err := change(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(h.ctx, 5*time.Minute)
	defer cancel()
	done := 0
	err := harness.Until(ctx, 10*time.Millisecond, "all watchers have an answer", func() bool {
		for done < len(before) && h.answers[done].Load() > before[done] {
			done++
		}
		return done == len(before)
	})
	return errors.Join(err, context.Cause(h.ctx))
}

// stop ends the clients. It returns how many answers they have read, and why one has failed before.
func (h *herd) stop() (answers int, err error) {
	err = context.Cause(h.ctx)
	h.cancel(nil)
	h.running.Wait()
	for i := range h.answers {
		answers += int(h.answers[i].Load())
	}
	return answers, err
}

// numbered returns a text for each number below count.
func numbered(format string, count int) []string {
	texts := make([]string, count)
	for i := range texts {
		texts[i] = fmt.Sprintf(format, i)
	}
	return texts
}

// checksPath has 5 MB after fillChecks.
const checksPath = "/v1/health/state/any?"

// fillChecks registers 1,000 nodes without agents, with 16 checks each.
func (a *agent) fillChecks(ctx context.Context) error {
	return inParallel(1000, func(node int) error { return a.setChecks(ctx, node, 16, 0) })
}

// setChecks registers the first checks of a node, with a version in their output.
func (a *agent) setChecks(ctx context.Context, node, checks, version int) error {
	check := fmt.Sprintf(`{"CheckID":"check-%%[1]d","Name":"health of part %%[1]d","Status":"passing","Output":"HTTP GET http://localhost:8080/health: 200 OK %d"}`, version)
	body := fmt.Appendf(nil, `{"Node":"node-%d","Address":"10.0.0.1","Checks":[%s]}`, node, strings.Join(numbered(check, checks), ","))
	return send(ctx, "PUT", a.url("/v1/catalog/register"), body)
}

// inParallel calls do for each number below count, with several writers.
func inParallel(count int, do func(int) error) error {
	return benchcluster.Together(writers, func(first int) error {
		for i := first; i < count; i += writers {
			if err := do(i); err != nil {
				return err
			}
		}
		return nil
	})
}
