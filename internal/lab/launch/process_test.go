//go:build unix

package launch

import (
	"fmt"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

func shell(script string) *exec.Cmd { return exec.Command("sh", "-c", script) }

func TestAnAgentRunsFromItsBannerUntilItIsKilled(t *testing.T) {
	want := Banner{Name: "a", ID: strings.Repeat("1", 32), Gossip: "g:1", HTTP: "h:2,h:3", Cluster: strings.Repeat("c", 32)}
	p, got, err := Agent(t.Context(), shell("printf 'node a  id "+want.ID+"'; echo '  gossip g:1  http h:2,h:3  cluster "+want.Cluster+"'; exec sleep 600"))
	if err != nil {
		t.Fatal(err)
	}
	if got != want || !p.Running() {
		t.Errorf("got %+v, and running is %t", got, p.Running())
	}
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		t.Error(err)
	}
	p.Kill()
	p.Kill()
	if code, err := p.ExitCode(time.Hour); code != -1 || err != nil {
		t.Errorf("exit code %d, %v", code, err)
	}
}

func TestAnAgentThatDoesNotListenIsExplainedAndGone(t *testing.T) {
	for _, script := range []string{"echo port $((6*7)) >&2; exit 2", "echo port $((6*7)); exec sleep 600"} {
		cmd := shell(script)
		_, _, err := Agent(t.Context(), cmd)
		if err == nil || !strings.Contains(err.Error(), "port 42") || cmd.ProcessState == nil {
			t.Errorf("%s: %v, and its state is %v", script, err, cmd.ProcessState)
		}
	}
}

func TestTheLastWordsOfAProcessAreNotMissed(t *testing.T) {
	if err := ForTest(t, shell("echo bye >&2")).Logged(t.Context(), regexp.MustCompile("bye")); err != nil {
		t.Error(err)
	}
}

// Threads end whenever a test has entered a network namespace.
func TestAProcessOutlivesTheThreadThatAskedForIt(t *testing.T) {
	var p *Process
	var err error
	var thread sync.WaitGroup
	thread.Go(func() {
		runtime.LockOSThread()
		p, err = Start(shell("sleep 0.05"))
	})
	thread.Wait()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Wait(); err != nil {
		t.Error(err)
	}
}

func TestLinesArriveWhole(t *testing.T) {
	var got []string
	w := Lines(func(line string) { got = append(got, line) })
	for _, part := range []string{"a", "b\n\nc\nd", "\ne"} {
		fmt.Fprint(w, part)
	}
	if want := []string{"ab", "", "c", "d"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
