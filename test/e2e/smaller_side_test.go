//go:build e2e && linux

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// TestTheSmallerSideNeverCountsAsCurrent cuts two of five agents off by a firewall that rejects, which
// connect(2) does not tell from crashes, and restarts both, which empties their member tables.
func TestTheSmallerSideNeverCountsAsCurrent(t *testing.T) {
	netlab.Require(t)
	t.Parallel()
	lab, err := netlab.New(t, 5)
	must(t, err)
	plans := members(t, 5)
	for i := range plans {
		p := &plans[i]
		p.host, p.more = lab.Host(i), []string{"--dns", "off"}
		p.bind, p.web = at(p.host, gossipPort), fmt.Sprintf("127.0.0.1:%d", webPort)
	}
	agents := cluster(t, plans)
	small, large := agents[:2], agents[2:]
	must(t, agents[0].Put(t.Context(), "k", []byte("old"), client.Terms{}))
	reads := func(status int, some []*agent) func() error {
		return func() (err error) {
			for _, a := range some {
				if got, body := a.fetch(t, "/v1/kv/k?raw&consistent"); got != status {
					err = errors.Join(err, fmt.Errorf("%s answers %d: %s", a.plan.name, got, body))
				}
			}
			return err
		}
	}
	await(t, patience, "all are current", reads(http.StatusOK, agents))

	var rules []string
	for _, a := range small {
		for _, b := range large {
			const rule = "ip saddr %s ip daddr %s ip protocol { tcp, udp } reject"
			from, to := a.plan.host.Addr(), b.plan.host.Addr()
			rules = append(rules, fmt.Sprintf(rule, from, to), fmt.Sprintf(rule, to, from))
		}
	}
	must(t, lab.SetFirewall(netlab.Firewall{Input: rules}))
	await(t, halfLimit, "the smaller side lists the larger one as dead", agree(alive(agents...).but("dead", large...), small...))
	hold(t, 5*time.Second, "the smaller side is stale", reads(http.StatusInternalServerError, small))
	await(t, patience, "the larger side is current", reads(http.StatusOK, large))

	for range 2 { // the second start has only what the first has saved
		for _, a := range small {
			a.Kill()
		}
		for i, a := range small {
			small[i] = a.plan.run(t)
		}
		await(t, halfLimit, "the two have met", agree(alive(small...), small...))
		hold(t, 5*time.Second, "the smaller side is stale after a restart", reads(http.StatusInternalServerError, small))
	}

	for _, a := range large {
		must(t, small[0].Retire(t.Context(), a.plan.name))
	}
	await(t, halfLimit, "the two are current once the others are retired at one of them", reads(http.StatusOK, small))
}
