package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestConsulsCommandsGetTheirCounterparts(t *testing.T) {
	testsize.Medium(t)
	for line, want := range map[string]string{
		"agent -dev":                        `unknown flag -dev, did you mean "--dev"?; see hearsay agent --help`,
		"agent --name -d --insecure -dev":   `unknown flag -dev, did you mean "--dev"?`,
		"agent --data-dir /var/lib":         `unknown flag --data-dir, did you mean "--data"?`,
		"agent -data-dir=/var/lib -dev":     `unknown flag -data-dir, did you mean "--data"?`,
		"agent -node=a":                     `did you mean "--name"?`,
		"agent -retry-join a":               `did you mean "--join"?`,
		"agent -config-dir d":               `did you mean "--service-dir"?`,
		"agent -config-file f":              "hearsay migrate check",
		"kv put -cas k v":                   "unknown flag -cas; see",
		"members -status=alive":             `did you mean "--state"?`,
		"maint -enable":                     "hearsay maint on",
		"event -name=deploy":                "hearsay message send",
		"services register -name=web":       "hearsay register NAME",
		"exec uptime":                       "unknown command exec; see",
		"watch -type=key":                   "hearsay kv watch",
		"reload":                            "SIGHUP",
		"agent -server":                     "all agents are equal",
		"agent -encrypt=secret":             "unknown flag -encrypt; see hearsay agent --help\nhearsay: to create",
		"agent --secrte s":                  `did you mean "--secret"?`,
		"members -http-addr=127.0.0.1:8500": `unknown flag -http-addr, did you mean "--http"?`,
		"members -node a":                   `did you mean "--node"?`,
		"members --node a -json":            `unknown flag -json, did you mean "--json"?`,
		"sim spread -k3 --nodez 5":          `unknown flag --nodez, did you mean`,
		"members -help":                     `did you mean "--help"?`,
		"kv put c v -cas":                   "unknown flag -cas; see",
		"--nonsense":                        "hearsay: unknown flag --nonsense",
		"members -wan":                      "unknown flag -wan; see",
		"members --data-dir d":              "unknown flag --data-dir; see",
		"kv get -recurse config/":           "hearsay kv list PREFIX",
		"kv get --recurse config/":          "hearsay kv list PREFIX",
		"kv delete -recurse config/":        `did you mean "--recurse"?`,
		"kv put k -1 -flags=2":              `unknown flag -flags, did you mean "--flags"?`,
		"keygen":                            "hearsay init --dir DIR",
		"catalog services":                  "hearsay services",
		"snapshot save backup.snap":         "hearsay kv backup FILE",
		"lock -n 2 locks/job ./job":         "--etcd",
	} {
		var out strings.Builder
		code := run(&terminal{ctx: t.Context(), stdout: &out, stderr: &out, args: strings.Fields(line)})
		if code != exitUsage || !strings.Contains(out.String(), want) || strings.Contains(out.String(), `"-h"`) {
			t.Errorf("hearsay %s: exit code %d, want %q in:\n%s", line, code, want, &out)
		}
	}
}

func TestOnlyTheFirstWordIsTakenForACommandOfConsul(t *testing.T) {
	var out strings.Builder
	run(&terminal{ctx: t.Context(), stdout: &out, stderr: &out, args: []string{"members", "watch"}})
	if !strings.Contains(out.String(), "unexpected argument watch") || strings.Contains(out.String(), consulCommands["watch"]) {
		t.Errorf("got %s", &out)
	}
}

func TestOnlyAMissingAgentWithoutOtherAdviceGetsTheAdviceToStartOne(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: errors.New("connection refused")}
	unavailable := func(cause error) error { return fmt.Errorf("%w: %w", client.ErrUnavailable, cause) }
	for name, c := range map[string]struct {
		err     error
		advised bool
	}{
		"no agent":             {unavailable(refused), true},
		"advice of its own":    {fmt.Errorf("%w\ntry again", unavailable(refused)), false},
		"another server":       {refused, false},
		"a broken connection":  {unavailable(&net.OpError{Op: "read", Err: errors.New("connection reset")}), false},
		"a host that is quiet": {unavailable(&net.OpError{Op: "dial", Err: os.ErrDeadlineExceeded}), false},
		"another error":        {errors.New("no such key"), false},
	} {
		var out strings.Builder
		report(&terminal{ctx: t.Context(), stdout: &out, stderr: &out}, c.err)
		if strings.Contains(out.String(), startAdvice) != c.advised {
			t.Errorf("%s: got %s", name, &out)
		}
	}
}
