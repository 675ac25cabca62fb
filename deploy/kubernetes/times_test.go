//go:build linux

package kubernetes

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const labNodes = 3

// BenchmarkTimes measures the figures of "Kubernetes" in docs/reference/benchmarks.md, with the last release
// and with this checkout.
func BenchmarkTimes(b *testing.B) {
	last := releaseTree(b)
	b.Run("release", func(b *testing.B) { measure(b, last, filepath.Base(last)) })
	b.Run("checkout", func(b *testing.B) { measure(b, "../..", "1") })
}

func measure(b *testing.B, tree, tag string) {
	o := newOperator(b, "times-"+strings.ToLower(rand.Text()[:6]))
	o.checkOut(tree)
	o.install("--wait=hookOnly --set hostPath=/var/lib/" + o.namespace + ",image.tag=" + tag)
	b.ReportMetric(o.timeToAnswers().Seconds(), "s/install")
	o.awaitCluster(labNodes)
	for _, pod := range o.agents() {
		service := fmt.Sprintf(`{"Name": %q, "Check": {"TCP": "127.0.0.1:8500", "Interval": "5s"}}`, pod.Spec.NodeName)
		_, err := o.request(&pod, http.MethodPut, "/v1/agent/service/register", service)
		must(b, err)
	}
	noAgent, noInstance := o.outages("kubectl rollout restart ds/hearsay; kubectl rollout status ds/hearsay")
	b.ReportMetric(noAgent.Seconds(), "s/no-agent")
	b.ReportMetric(noInstance.Seconds(), "s/no-instance")
	o.run(deleteAgents)
	b.ReportMetric(o.timeToAnswers().Seconds(), "s/all-lost")
	b.ReportMetric(0, "ns/op")
}

// timeToAnswers waits until all agents answer a read, and returns how long that is after the last one began to log.
func (o *operator) timeToAnswers() time.Duration {
	end := time.Now().Add(clusterPatience)
	for answering, ticks := 0, time.Tick(2*period); answering < labNodes; {
		if (<-ticks).After(end) {
			o.t.Fatalf("only %d agents answer", answering)
		}
		answering = 0
		for _, pod := range o.agents() {
			if o.read(&pod, "/v1/catalog/services", new(any)) == nil {
				answering++
			}
		}
	}
	answered := time.Now()
	line := o.run(`for pod in $(kubectl get pods -o name); do kubectl logs --timestamps $pod | sed -n 1p; done | sort | tail -n 1`)
	started, err := time.Parse(time.RFC3339Nano, strings.Fields(line)[0])
	must(o.t, err)
	return answered.Sub(started)
}

// outages runs a script. It returns for how long a node had no agent, and its instance was not offered on the next node:
// each as the mean of the nodes. A client on each node asks the Service ten times a second.
func (o *operator) outages(script string) (noAgent, noInstance time.Duration) {
	service := o.run("kubectl get service hearsay -o 'jsonpath={.spec.clusterIP}'")
	ask := func(node int) (offered bool, err error) {
		client := http.Client{Timeout: 500 * time.Millisecond, Transport: &http.Transport{DialContext: dialFrom(node + 1), DisableKeepAlives: true}}
		resp, err := client.Get(fmt.Sprintf("http://%s/v1/health/service/node%d?passing", net.JoinHostPort(service, "8500"), (node+1)%labNodes+1))
		if err != nil {
			return false, err
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if resp.StatusCode != http.StatusOK {
			err = fmt.Errorf("%s: %s", resp.Status, text)
		}
		return strings.Contains(string(text), "Service"), err
	}
	settle := func() {
		for node := range labNodes {
			o.await(func() error {
				offered, err := ask(node)
				if err == nil && !offered {
					err = fmt.Errorf("node%d lacks the instance of its neighbor", node+1)
				}
				return err
			})
		}
	}
	settle()
	const every = 100 * time.Millisecond
	var mu sync.Mutex
	sample := func(node int) {
		offered, err := ask(node)
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			noAgent += every / labNodes
		} else if !offered {
			noInstance += every / labNodes
		}
	}
	var clients sync.WaitGroup
	ctx, stop := context.WithCancel(o.t.Context())
	clients.Go(func() {
		for ticks := time.Tick(every); ctx.Err() == nil; <-ticks {
			for node := range labNodes {
				clients.Go(func() { sample(node) })
			}
		}
	})
	o.run(script)
	settle()
	stop()
	clients.Wait()
	return noAgent, noInstance
}

// dialFrom connects from the network of a node. The transport dials in a goroutine of its own, with which the thread ends.
func dialFrom(node int) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		space, err := os.Open(fmt.Sprint("/run/netns/node", node))
		if err != nil {
			return nil, err
		}
		defer space.Close()
		runtime.LockOSThread()
		if err := unix.Setns(int(space.Fd()), unix.CLONE_NEWNET); err != nil {
			return nil, err
		}
		return (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network, addr)
	}
}
