package main

import (
	"context"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// An agent that runs under systemd notifies it of each change of state.
func TestSystemdIsNotified(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("systemd runs on Linux")
	}
	dir, err := os.MkdirTemp("", "notify") // the path of a socket has 107 bytes at most
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(dir, "socket"), Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	if err := socket.SetReadDeadline(time.Now().Add(scriptTime)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("hearsay", "agent", "--dev", "--name", "a", "--bind", "127.0.0.1:0", "--http", "127.0.0.1:0", "--dns", "off")
	cmd.Env = append(os.Environ(), "NOTIFY_SOCKET="+socket.LocalAddr().String(), "WATCHDOG_USEC=20000")
	p := launch.ForTest(t, cmd)
	signal := func(s os.Signal) {
		t.Helper()
		if err := p.Signal(s); err != nil {
			t.Fatal(err)
		}
	}
	// await reads until the wanted message. Only watchdog messages may come before it.
	await := func(want string) {
		t.Helper()
		for {
			b := make([]byte, 1024)
			n, err := socket.Read(b)
			if err != nil {
				t.Fatalf("waiting for %s: %v", want, err)
			}
			got := string(b[:n])
			if regexp.MustCompile("^" + want + "$").MatchString(got) {
				return
			}
			if got != "WATCHDOG=1" {
				t.Fatalf("systemd is told %q, want %q", got, want)
			}
		}
	}
	await(`READY=1\nSTATUS=node a  id .*`)
	await(`WATCHDOG=1`)
	signal(syscall.SIGHUP)
	await(`RELOADING=1\nMONOTONIC_USEC=\d+`)
	await(`READY=1`)
	signal(syscall.SIGTERM)
	await(`STOPPING=1`)
	if err := p.Wait(); err != nil {
		t.Error(err)
	}
}

func TestAWatchdogOfAnotherProcessIsNone(t *testing.T) {
	for _, tt := range []struct {
		usec, pid string
		want      time.Duration
		fails     bool
	}{
		{usec: "30000000", want: 30 * time.Second},
		{usec: "30000000", pid: "1"},
		{},
		{usec: "soon", fails: true},
	} {
		t.Setenv("NOTIFY_SOCKET", "@systemd")
		t.Setenv("WATCHDOG_USEC", tt.usec)
		t.Setenv("WATCHDOG_PID", tt.pid)
		s, err := underSystemd()
		if (err != nil) != tt.fails {
			t.Errorf("%+v: %v", tt, err)
		}
		if err != nil {
			continue
		}
		if s.socket != "@systemd" || s.watchdog != tt.want {
			t.Errorf("%+v: %+v", tt, s)
		}
		if os.Getenv("NOTIFY_SOCKET") != "" {
			t.Errorf("%+v: processes that the agent starts see its socket", tt)
		}
	}
}

func TestOnlySystemdIsSparedAnErrorAfterALeave(t *testing.T) {
	for name, c := range map[string]struct {
		socket           string
		ran              *agent.Agent
		signalled, fails bool
	}{
		"a leave":                 {socket: "@systemd", ran: new(agent.Agent)},
		"a leave without systemd": {ran: new(agent.Agent), fails: true},
		"a signal":                {socket: "@systemd", ran: new(agent.Agent), signalled: true, fails: true},
		"a start that fails":      {socket: "@systemd", fails: true},
	} {
		ctx, signal := context.WithCancel(t.Context())
		if c.signalled {
			signal()
		}
		manager := systemd{socket: c.socket}
		if err := manager.outcome(ctx, c.ran, syscall.ENOSPC, slog.New(slog.DiscardHandler)); (err != nil) != c.fails {
			t.Errorf("%s: %v", name, err)
		}
		signal()
	}
}
