package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
)

// scriptTime bounds each wait of a script, so that a missing event fails one test with a
// message and does not time out the whole run.
const scriptTime = time.Minute

type agentsKey struct{}

// agents are the processes that a script has started.
type agents struct {
	env     *testscript.Env
	running map[string]*launch.Process
}

func agentsOf(ts *testscript.TestScript) *agents { return ts.Value(agentsKey{}).(*agents) }

func (a *agents) named(ts *testscript.TestScript, name string) *launch.Process {
	p := a.running[name]
	if p == nil {
		ts.Fatalf("no agent %s was started", name)
	}
	return p
}

// start NAME FLAG... runs "hearsay agent --name NAME" on free ports of the
// loopback interface and without a data directory, unless the flags say otherwise, waits for the line that it
// prints when it is up, and sets NAME_HTTP, NAME_GOSSIP, NAME_ID and CLUSTER.
func cmdStart(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: start NAME FLAG...")
	}
	name, a := args[0], agentsOf(ts)
	t := a.env.T().(testing.TB)
	all := append([]string{"agent"}, args[1:]...)
	for flag, value := range map[string]string{"--name": name, "--network": "local", "--data": dataOff, "--bind": ports.Addr(t), "--http": ports.Addr(t)} {
		if !slices.Contains(args, flag) {
			all = append(all, flag, value)
		}
	}
	binary, err := exec.LookPath("hearsay") // where testscript.Main has put it
	ts.Check(err)
	cmd := exec.Command(binary, all...)
	cmd.Dir = ts.Getenv("WORK")
	cmd.Env = append(slices.Clone(a.env.Vars), "HEARSAY_LOG_FORMAT="+ts.Getenv("HEARSAY_LOG_FORMAT"), "RUNTIME_DIRECTORY="+ts.Getenv("RUNTIME_DIRECTORY"))
	p, said, err := launch.Agent(t.Context(), cmd)
	ts.Check(err)
	ts.Defer(p.Kill)
	a.running[name] = p
	if !slices.Contains(all, said.Name) {
		ts.Fatalf("agent %s calls itself %s", name, said.Name)
	}
	ts.Setenv(name+"_ID", said.ID)
	ts.Setenv(name+"_GOSSIP", said.Gossip)
	ts.Setenv(name+"_HTTP", said.HTTP)
	ts.Setenv("CLUSTER", said.Cluster)
}

// signal NAME TERM|INT|KILL|HUP sends a signal and, except for HUP, waits for the agent
// to exit. After TERM and INT the exit code must be 0. "signal NAME none" only waits.
func cmdSignal(ts *testscript.TestScript, _ bool, args []string) {
	p := agentsOf(ts).named(ts, args[0])
	signals := map[string]os.Signal{"TERM": syscall.SIGTERM, "INT": os.Interrupt, "KILL": os.Kill, "HUP": syscall.SIGHUP}
	if s := signals[args[1]]; s != nil {
		ts.Check(p.Signal(s))
	}
	if args[1] == "HUP" {
		return
	}
	code, err := p.ExitCode(scriptTime)
	ts.Check(err)
	if args[1] != "KILL" && code != 0 {
		ts.Fatalf("agent %s ended with %d; its log:\n%s", args[0], code, p.Tail())
	}
}

// await NAME MEMBER=STATE... waits until an agent shows members in states;
// MEMBER=conflict waits for a claim to a name that another holds.
func cmdAwait(ts *testscript.TestScript, _ bool, args []string) {
	cl, err := client.New(ts.Getenv(args[0]+"_HTTP"), client.Options{})
	ts.Check(err)
	defer cl.CloseIdle()
	ctx, cancel := context.WithTimeout(context.Background(), scriptTime)
	defer cancel()
	// It polls, because the command streams could take a stream that is still closing for the one that it waits for.
	ts.Check(launch.Await(ctx, scriptTime, 10*time.Millisecond, func() error {
		members, err := cl.Members(ctx)
		ts.Check(err)
		for _, want := range args[1:] {
			found := false
			for _, m := range members {
				found = found || want == m.Name+"="+m.State || m.Conflict && want == m.Name+"=conflict"
			}
			if !found {
				return fmt.Errorf("agent %s does not list %s", args[0], want)
			}
		}
		return nil
	}))
}

// streams NAME COUNT waits until COUNT readers have a stream open at an agent.
func cmdStreams(ts *testscript.TestScript, _ bool, args []string) {
	want := regexp.MustCompile(`(?m)^hearsay_http_streams_open ` + args[1] + `$`)
	for late := time.Now().Add(scriptTime); time.Now().Before(late); {
		resp, err := http.Get("http://" + ts.Getenv(args[0]+"_HTTP") + "/metrics") //nolint:noctx // bounded by the agent
		ts.Check(err)
		page, err := io.ReadAll(resp.Body)
		ts.Check(errors.Join(err, resp.Body.Close()))
		http.DefaultClient.CloseIdleConnections()
		if want.Match(page) {
			return
		}
	}
	ts.Fatalf("agent %s has never %s streams open", args[0], args[1])
}

// printed PATTERN ARGUMENT... runs hearsay until its output matches. On a busy machine an
// estimate may become unknown again between two commands.
func cmdPrinted(ts *testscript.TestScript, _ bool, args []string) {
	pattern := regexp.MustCompile("(?m)" + args[0])
	ts.Check(launch.Await(context.Background(), scriptTime, 100*time.Millisecond, func() error {
		err := ts.Exec("hearsay", args[1:]...)
		if err == nil && !pattern.MatchString(ts.ReadFile("stdout")) {
			return fmt.Errorf("hearsay %s does not print %q", strings.Join(args[1:], " "), args[0])
		}
		return err
	}))
}

// reported NAME MEMBER waits until an agent has looked at a report on a member.
func cmdReported(ts *testscript.TestScript, _ bool, args []string) {
	untilAgent(ts, args[0], func(ctx context.Context, cl *client.Client) (bool, error) {
		x, err := cl.Explain(ctx, args[1])
		return len(x.Steps) > 0, err
	})
}

// reached NAME MEMBER waits until an agent has probed a member and all others.
func cmdReached(ts *testscript.TestScript, _ bool, args []string) {
	untilAgent(ts, args[0], func(ctx context.Context, cl *client.Client) (bool, error) {
		all, err := cl.Reachability(ctx)
		for _, r := range all.Rows {
			if r.From == args[0] {
				return len(r.To) == len(all.Rows)-1 && r.To[args[1]] != "", err
			}
		}
		return false, err
	})
}

// untilAgent polls an agent until question returns true.
func untilAgent(ts *testscript.TestScript, name string, question func(context.Context, *client.Client) (bool, error)) {
	cl, err := client.New(ts.Getenv(name+"_HTTP"), client.Options{})
	ts.Check(err)
	defer cl.CloseIdle()
	ctx, cancel := context.WithTimeout(context.Background(), scriptTime)
	defer cancel()
	pause := time.NewTicker(100 * time.Millisecond)
	defer pause.Stop()
	for ; ; <-pause.C {
		yes, err := question(ctx, cl)
		ts.Check(err)
		if yes {
			return
		}
	}
}

// logged NAME PATTERN waits until the log of an agent has a line that matches.
func cmdLogged(ts *testscript.TestScript, _ bool, args []string) {
	ctx, cancel := context.WithTimeout(context.Background(), scriptTime)
	defer cancel()
	ts.Check(agentsOf(ts).named(ts, args[0]).Logged(ctx, regexp.MustCompile(args[1])))
}

// http NAME STATUS PATH prints what an agent serves at a path.
func cmdHTTP(ts *testscript.TestScript, _ bool, args []string) {
	resp, err := http.Get("http://" + ts.Getenv(args[0]+"_HTTP") + args[2]) //nolint:noctx // bounded by the agent
	ts.Check(err)
	defer http.DefaultClient.CloseIdleConnections()
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	ts.Check(err)
	if strconv.Itoa(resp.StatusCode) != args[1] {
		ts.Fatalf("%s: %d %s", args[2], resp.StatusCode, body)
	}
	_, err = ts.Stdout().Write(body)
	ts.Check(err)
}

// write FILE QUOTED [TIMES] writes a Go string literal to a file, repeated TIMES times.
func cmdWrite(ts *testscript.TestScript, _ bool, args []string) {
	text, err := strconv.Unquote(args[1])
	ts.Check(err)
	times := 1
	if len(args) > 2 {
		times, err = strconv.Atoi(args[2])
		ts.Check(err)
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), []byte(strings.Repeat(text, times)), 0o600))
}

// code N ARG... runs hearsay, which must exit with N.
func cmdCode(ts *testscript.TestScript, _ bool, args []string) {
	got := 0
	if err := ts.Exec("hearsay", args[1:]...); err != nil {
		var exit *exec.ExitError
		if !errors.As(err, &exit) {
			ts.Fatalf("hearsay %s: %v", args[1:], err)
		}
		got = exit.ExitCode()
	}
	if strconv.Itoa(got) != args[0] {
		ts.Fatalf("hearsay %s: exit code %d, want %s", args[1:], got, args[0])
	}
}
