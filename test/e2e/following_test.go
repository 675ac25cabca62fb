//go:build e2e && linux

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// followersPolicy lets the commands read all that they follow.
const followersPolicy = `
key_prefix "" { policy = "read" }
service_prefix "" { policy = "read" }
node_prefix "" { policy = "read" }
event_prefix "" { policy = "read" }
agent_prefix "" { policy = "read" }
query_prefix "" { policy = "write" }`

// followers are all commands that run until they are interrupted, at one agent.
type followers struct {
	t                                                        *testing.T
	keys, keysExec, services, messages, members, log, answer *process
	all                                                      []*process
	admin                                                    func(at int, args ...string) (string, error)
}

// TestCommandsThatFollow takes each of them through a restart of all agents, in which theirs is back first, through a
// partition that makes their agent refuse reads, and to the revocation of their token.
func TestCommandsThatFollow(t *testing.T) {
	netlab.Require(t)
	t.Parallel()
	lab, err := netlab.New(t, 3)
	must(t, err)
	management, web := filepath.Join(private(t), "management"), fmt.Sprintf("127.0.0.1:%d", webPort)
	must(t, os.WriteFile(management, []byte("the-management-token"), 0o600))
	plans := members(t, 3)
	for i := range plans {
		p := &plans[i]
		p.host, p.more = lab.Host(i), []string{"--dns", "off", "--acl", "enforce", "--token-file", management}
		p.bind, p.web, p.seeds = at(p.host, gossipPort), web, []string{at(lab.Host(0), gossipPort)}
	}
	const theirs = 2
	plans[theirs].more = append(plans[theirs].more, "--max-stale", "1s")
	f := &followers{t: t, admin: func(at int, args ...string) (string, error) {
		p := spawn(t, lab.Host(at), []string{"HEARSAY_HTTP=" + web, "HEARSAY_TOKEN_FILE=" + management}, args...)
		if p.exit(t, patience) != 0 {
			return "", fmt.Errorf("%q: %s", args, p.Tail())
		}
		return p.Stdout.String(), nil
	}}
	agents := make([]*process, len(plans))
	start := func(some ...int) {
		for _, i := range some {
			agents[i] = plans[i].begin(t)
		}
	}
	start(0, 1, theirs)
	for i := range plans {
		f.do(i, "info", "--wait", "20s")
	}
	f.do(0, "bootstrap") // the cluster is really new
	for i := range plans {
		f.do(i, "info", "--ready", "--wait", "20s")
	}
	f.do(0, "acl", "policy", "create", "followers", followersPolicy)
	token := filepath.Join(private(t), "token")
	must(t, os.WriteFile(token, []byte(f.do(0, "acl", "token", "create", "--policy", "followers")), 0o600))
	accessor := regexp.MustCompile(`[0-9a-f-]{36}`).FindString(f.do(theirs, "acl", "token", "self", "--token-file", token))
	f.start(lab.Host(theirs), []string{"HEARSAY_HTTP=" + web, "HEARSAY_TOKEN_FILE=" + token})
	f.change(0, "first")
	f.have("first", "node-01 node-02 node-03")

	for _, a := range agents {
		a.Kill()
	}
	start(theirs)
	await(t, patience, "a command says that its agent loads", says(f.services, "waiting for the agent: "))
	start(0, 1)
	f.change(0, "restarted")
	f.have("restarted", "node-01 node-02 node-03")

	must(t, lab.CutBoth([]int{0, 1}, []int{theirs}))
	await(t, halfLimit, "commands say that their agent is stale", func() error {
		return errors.Join(says(f.services, "max-stale")(), says(f.keys, "max-stale")(), says(f.members, "max-stale")())
	})
	f.change(0, "healed")
	f.do(1, "leave")
	must(t, lab.Heal())
	f.have("healed", "node-01 node-03")

	f.do(0, "acl", "token", "delete", accessor)
	for _, p := range f.all {
		if code := p.exit(t, patience); code != 1 || !strings.Contains(p.Stderr.String(), "ACL not found") {
			t.Errorf("%q ends with %d:\n%s", p.Cmd.Args, code, p.Stderr.String())
		}
	}
}

// do repeats a command with the management token until it succeeds, and returns its output.
func (f *followers) do(at int, args ...string) (out string) {
	f.t.Helper()
	await(f.t, halfLimit, strings.Join(args, " "), func() (err error) {
		out, err = f.admin(at, args...)
		return err
	})
	return out
}

func (f *followers) start(host *netlab.Host, env []string) {
	run := func(args ...string) *process {
		f.all = append(f.all, spawn(f.t, host, env, args...))
		return f.all[len(f.all)-1]
	}
	f.keys, f.keysExec = run("kv", "watch"), run("kv", "watch", "--exec", "cat")
	f.services, f.messages = run("services", "web", "--exec", "cat"), run("message", "watch")
	f.members = run("message", "watch", "none", "--members", "--exec", `sh -c "echo $SERF_EVENT $HEARSAY_EVENT_NAME"`)
	f.log, f.answer = run("monitor", "--log-level", "debug"), run("answer", "load", "fine")
}

// change writes a key and registers an instance, both with a word.
func (f *followers) change(at int, word string) {
	f.t.Helper()
	f.do(at, "kv", "put", word, "1")
	f.do(at, "register", "web", "--id", word, "--port", "80")
}

// have waits until the commands have the last change, the handler of members has some hosts, and the others get what is
// sent now.
func (f *followers) have(word, hosts string) {
	t := f.t
	t.Helper()
	await(t, halfLimit, "the commands have "+word, func() error {
		for _, p := range f.all {
			if !p.Running() {
				t.Fatalf("%q has ended:\n%s", p.Cmd.Args, p.Tail())
			}
		}
		err := errors.Join(prints(f.keys, word+"  1"), prints(f.keysExec, `"`+word+`"`), prints(f.services, `"`+word+`"`))
		if got := hostsOf(f.members.Stdout.String()); got != hosts {
			err = errors.Join(err, fmt.Errorf("the handler has %q after\n%s", got, f.members.Tail()))
		}
		return err
	})
	await(t, patience, "the streams are open", func() error {
		f.do(2, "message", "send", "news", word)
		f.do(2, "meta", "set", word, "1")
		answers := f.do(0, "query", "load", "--for", "500ms")
		if !strings.Contains(answers, "fine") {
			return fmt.Errorf("the answers are %q", answers)
		}
		return errors.Join(prints(f.messages, word), prints(f.log, "key="+word))
	})
}

// hostsOf returns the hosts that a handler has after some events, in order.
func hostsOf(events string) string {
	live := make(map[string]bool)
	for line := range strings.Lines(events) {
		switch kind, name, _ := strings.Cut(strings.TrimSpace(line), " "); kind {
		case "member-join":
			live[name] = true
		case "member-leave", "member-failed":
			delete(live, name)
		}
	}
	return strings.Join(slices.Sorted(maps.Keys(live)), " ")
}

func prints(p *process, text string) error {
	if !strings.Contains(p.Stdout.String(), text) {
		return fmt.Errorf("%q has not printed %q", p.Cmd.Args, text)
	}
	return nil
}

func says(p *process, text string) func() error {
	return func() error {
		if !strings.Contains(p.Stderr.String(), text) {
			return fmt.Errorf("%q has not said %q:\n%s", p.Cmd.Args, text, p.Stderr.String())
		}
		return nil
	}
}
