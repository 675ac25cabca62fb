package agents

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// remoteIP is the source address of a client that the agent takes for a client on another host.
const remoteIP = "192.0.2.1"

// changedService reads a service with 2,000 instances after each change of a check. The check first belongs to another
// service, and then to this service. To measure compression, it then makes reads that no cached response can serve.
func (c *cluster) changedService(ctx context.Context, f *harness.Figures) error {
	const instances = 2000
	if err := run(ctx, "ip", "address", "add", remoteIP, "dev", "lo"); err != nil {
		return err
	}
	if err := inParallel(instances, func(i int) error { return c.last().setInstance(ctx, "web", i, 0) }); err != nil {
		return err
	}
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(remoteIP)}}
	remote := &http.Client{Transport: &http.Transport{DialContext: dialer.DialContext}, Timeout: time.Minute}
	url, version := c.last().url("/v1/health/service/web"), 0
	afterChange := func(service string, instance int) (time.Duration, error) {
		return c.meanCPU(ctx, func() error {
			version++
			if err := c.last().setInstance(ctx, service, instance, version); err != nil {
				return err
			}
			_, err := bodySize(ctx, remote, url, "identity")
			return err
		})
	}
	uncached := func(encoding string) (cpu time.Duration, size int64, err error) {
		cpu, err = c.meanCPU(ctx, func() error {
			version++
			size, err = bodySize(ctx, remote, fmt.Sprint(url, "?near=nowhere-", version), encoding) // an unknown node leaves the order as it is
			return err
		})
		return cpu, size, err
	}
	same, errSame := afterChange("other", instances)
	changed, errChanged := afterChange("web", 7)
	plain, size, errPlain := uncached("identity")
	compressed, compressedSize, errCompressed := uncached("gzip")
	f.Add("size of the list", "kB", float64(size)/1000)
	f.Millis("CPU of a change elsewhere and a read", same)
	f.Millis("CPU of a change in the list and a read", changed)
	f.Add("changed against unchanged", "times", harness.Per(changed.Seconds(), same.Seconds()))
	f.Millis("CPU of an uncached read", plain)
	f.Millis("CPU that gzip adds to it", compressed-plain)
	f.Add("size with gzip", "kB", float64(compressedSize)/1000)
	return errors.Join(errSame, errChanged, errPlain, errCompressed)
}

// setInstance registers an instance on an external node of its own. The version decides the status of one of its checks.
func (a *agent) setInstance(ctx context.Context, service string, i, version int) error {
	const instance = `{"Node":"node-%[2]d","Address":"%[3]s","TaggedAddresses":{"lan":"%[3]s","wan":"%[3]s"},
		"Service":{"ID":"%[1]s-%[2]d","Service":"%[1]s","Port":8080,"Tags":["v1","blue"],"Meta":{"team":"shop"}},
		"Checks":[{"CheckID":"host","Name":"Health of the host","Status":"passing","Output":"The host is alive and reachable"},
			{"CheckID":"service:%[1]s-%[2]d","Name":"Health of the service","ServiceID":"%[1]s-%[2]d","Status":"%[4]s"}]}`
	address, status := fmt.Sprintf("10.0.%d.%d", i/250, i%250+1), []string{"passing", "warning"}[version%2]
	return send(ctx, "PUT", a.url("/v1/catalog/register"), fmt.Appendf(nil, instance, service, i, address, status))
}

// bodySize reads a response, and returns the size of its body before any decompression.
func bodySize(ctx context.Context, client *http.Client, url, encoding string) (int64, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	r.Header.Set("Accept-Encoding", encoding)
	response, err := client.Do(r)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("%s: %s", url, response.Status)
	}
	return io.Copy(io.Discard, response.Body)
}

func (c *cluster) changedChecks(ctx context.Context, f *harness.Figures) error {
	if err := c.last().fillChecks(ctx); err != nil {
		return err
	}
	return c.underOneWatcher(ctx, f, checksPath, func(version int) error { return c.last().setChecks(ctx, 0, 1, version) })
}

func (c *cluster) changedPrefix(ctx context.Context, f *harness.Figures) error {
	if err := c.fillPrefix(ctx); err != nil {
		return err
	}
	return c.underOneWatcher(ctx, f, prefixPath, func(version int) error { return c.put(ctx, "config/0", version) })
}

// underOneWatcher notes the cost of a change until the only watcher of a path has read its response.
func (c *cluster) underOneWatcher(ctx context.Context, f *harness.Figures, path string, set func(version int) error) error {
	h, err := c.last().startHerd(ctx, []string{path})
	if err != nil {
		return err
	}
	version := 0
	cpu, err := c.meanCPU(ctx, func() error {
		version++
		return h.after(func() error { return set(version) })
	})
	f.Add("size of the list", "kB", float64(h.size.Load())/1000)
	f.Millis("CPU of a change under one watcher", cpu)
	_, failed := h.stop()
	return errors.Join(err, failed)
}

// meanCPU repeats a step for a second and at least 15 times, and returns the mean CPU time of all agents for a step.
func (c *cluster) meanCPU(ctx context.Context, step func() error) (time.Duration, error) {
	if err := errors.Join(step(), c.settle(ctx)); err != nil {
		return 0, err
	}
	steps, used, begun := 0, costOf(c.agents...), time.Now()
	for ; steps < 15 || time.Since(begun) < time.Second; steps++ {
		if err := step(); err != nil {
			return 0, err
		}
	}
	return used().cpu / time.Duration(steps), nil
}

// settle waits until the agents are nearly idle, for five seconds at most.
func (c *cluster) settle(ctx context.Context) error {
	const pause = 100 * time.Millisecond
	for range 50 {
		used := costOf(c.agents...)
		if err := harness.Sleep(ctx, pause); err != nil || used().cpu < pause/25 {
			return err
		}
	}
	return nil
}
