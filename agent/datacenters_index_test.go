package agent

import (
	"fmt"
	"regexp"
	"strconv"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestAChangedRemoteItemExceedsAllEarlierIndexes(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	t.Parallel()
	allowKeys := func(c *Config) { c.GatewayAllow = []string{"keys"} }
	w := newWorld(t, "us", "us", "eu", "eu")
	linkTo := func(i int) func(*Config) { return func(c *Config) { c.Remotes = w.remotes[i : i+1] } }
	// The indexes of an agent begin with the time of its start, so the first remote gateway has the lower ones.
	us, _ := w.gateway(allowKeys), w.gateway(allowKeys)
	toLater, eu := w.gateway(linkTo(1)), w.agent("eu", "app", nil)
	paths := []string{"kv/k?", "kv/?recurse&", "health/service/web?", "health/checks/web?", "catalog/service/web?", "catalog/node/us1?", "query?"}
	received := make(map[string]uint64)
	us.reads("/v1/query", "200 ")
	created, _ := us.request("POST", "/v1/query", `{"Name": "q", "Service": {"Service": "web"}}`)
	query := "/v1/query/" + regexp.MustCompile(`[0-9a-f-]{36}`).FindString(created)
	change := func(step int) {
		t.Helper()
		tag := fmt.Sprint("step", step)
		us.write("PUT", fmt.Sprint("/v1/kv/k?flags=", step), "", "200 ")
		us.write("PUT", "/v1/agent/service/register", fmt.Sprintf(`{"Name": "web", "Tags": [%q], "Check": {"TTL": "1h"}}`, tag), "200 ")
		us.write("PUT", query, fmt.Sprintf(`{"Name": "q", "Service": {"Service": "web", "Tags": [%q]}}`, tag), "200 ")
		// The object that has the tag or the flags, without the checks that are nested in it.
		changed := regexp.MustCompile(fmt.Sprintf(`(?:%s|"Flags":%d,).*?"ModifyIndex":(\d+)`, tag, step))
		nested := regexp.MustCompile(`"Checks":\[.*\],"CreateIndex"`)
		for _, path := range paths {
			eu.until("true", func() string {
				got, h := eu.request("GET", fmt.Sprintf("/v1/%sdc=us&wait=100ms&index=%d", path, received[path]), "")
				index, _ := strconv.ParseUint(h.Get("X-Consul-Index"), 10, 64) // 0 for an error
				found := changed.FindStringSubmatch(nested.ReplaceAllString(got, ""))
				if found != nil {
					if modified, _ := strconv.ParseUint(found[1], 10, 64); modified <= received[path] || modified > index {
						t.Errorf("step %d, %s: ModifyIndex %d, want it above %d and up to %d", step, path, modified, received[path], index)
					}
				}
				received[path] = max(received[path], index)
				return strconv.FormatBool(found != nil)
			})
		}
	}
	change(1)
	w.gateway(linkTo(0))
	eu.hasLinksUp(2)
	stop(t, toLater.Agent)
	change(2)
	change(3)
	stop(t, eu.Agent)
	eu = w.agent("eu", "successor", nil) // it knows as little as after a restart
	change(4)
}

func TestGatewayIndexesAreTheSameAtAllAgents(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	passOn := func(c *Config) { c.GatewayIndexes = true }
	w := newWorld(t, "us", "eu")
	us := w.gateway(func(c *Config) { c.GatewayAllow = []string{"keys"} })
	gateway, app, plain := w.gateway(passOn), w.agent("eu", "app", passOn), w.agent("eu", "plain", nil)
	us.reads("/v1/query", "200 ")
	us.write("PUT", "/v1/kv/a", "", "200 ")
	us.write("PUT", "/v1/kv/b", "", "200 ")
	us.write("PUT", "/v1/agent/service/register", `{"Name": "web"}`, "200 ")
	for _, path := range []string{"/v1/kv/?recurse&dc=us", "/v1/health/service/web?dc=us"} {
		read := func(s *site) string {
			s.reads(path, "ModifyIndex")
			got, h := s.request("GET", path, "")
			return h.Get("X-Consul-Index") + " " + got
		}
		want := read(us)
		for s, isPassedOn := range map[*site]bool{gateway: true, app: true, plain: false} {
			if got := read(s); (got == want) != isPassedOn {
				t.Errorf("%s at %s:\n%s\nat the remote gateway:\n%s", path, s.cfg.Name, got, want)
			}
		}
	}
}
