package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/internal/base/atomicfile"
)

// systemd tells the service manager how the agent is, as sd_notify(3) describes: with one
// datagram a message. Without a service manager its methods do nothing.
type systemd struct {
	socket   string        // a path, or "@" and a name in the abstract namespace; "": nobody listens
	watchdog time.Duration // how long the agent may be silent; 0: for ever
	runtime  string        // the RuntimeDirectory of the unit; "": it has none

	otherManager bool // another manager, that of Windows, restarts an agent that fails
}

// underSystemd reads the variables that systemd has set for this process. It removes them from the
// environment, so that the commands of checks cannot notify systemd on behalf of the agent.
func underSystemd() (*systemd, error) {
	s := &systemd{socket: os.Getenv("NOTIFY_SOCKET")}
	s.runtime, _, _ = strings.Cut(os.Getenv("RUNTIME_DIRECTORY"), ":")
	limit, pid := os.Getenv("WATCHDOG_USEC"), os.Getenv("WATCHDOG_PID")
	if limit != "" && (pid == "" || pid == strconv.Itoa(os.Getpid())) {
		usec, err := strconv.ParseInt(limit, 10, 64)
		if err != nil || usec <= 0 {
			return nil, fmt.Errorf("WATCHDOG_USEC=%q: want microseconds", limit)
		}
		s.watchdog = time.Duration(usec) * time.Microsecond
	}
	return s, errors.Join(os.Unsetenv("NOTIFY_SOCKET"), os.Unsetenv("WATCHDOG_USEC"), os.Unsetenv("WATCHDOG_PID"))
}

func (s *systemd) notify(message string) error {
	if s.socket == "" {
		return nil
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: s.socket, Net: "unixgram"})
	if err != nil {
		return fmt.Errorf("notify systemd: %w", err)
	}
	defer conn.Close()
	if _, err := conn.Write([]byte(message)); err != nil {
		return fmt.Errorf("notify systemd: %w", err)
	}
	return nil
}

// follow tells systemd that the agent is ready, then twice per watchdog period that it still
// works, and at the end that it is stopping, since it was signalled or has left the cluster.
// status is a line for people.
func (s *systemd) follow(ended, signalled context.Context, a *agent.Agent, status string, log *slog.Logger) {
	err := s.notify("READY=1\nSTATUS=" + status)
	var ticks <-chan time.Time
	if s.socket != "" && s.watchdog > 0 {
		ticker := time.NewTicker(s.watchdog / 2)
		defer ticker.Stop()
		ticks = ticker.C
	}
	for err == nil {
		select {
		case <-ticks:
			// Waits for the goroutine of the node. If that hangs, systemd ends the process,
			// which then prints what each goroutine does.
			a.Node().Stats()
			err = s.notify("WATCHDOG=1")
			continue
		case <-signalled.Done():
		case <-a.Done():
			if errors.Is(a.Err(), agent.ErrRestart) {
				return
			}
		case <-ended.Done():
		}
		err = s.notify("STOPPING=1")
		break
	}
	if err != nil {
		log.Warn("cannot report the state of this agent to systemd", "err", err)
	}
}

// outcome returns the error with which the process ends; a is nil if no agent has started. systemd restarts an agent
// that fails, which would undo a leave. So under systemd an error after a leave is only logged.
func (s *systemd) outcome(signalled context.Context, a *agent.Agent, err error, log *slog.Logger) error {
	// Without a signal or a failure, only a leave ends an agent.
	hasLeft := a != nil && a.Err() == nil && signalled.Err() == nil
	isManaged := s.socket != "" || s.otherManager
	if err == nil || !isManaged || !hasLeft {
		return err
	}
	log.Error("the agent has left, but did not stop cleanly", "err", err)
	return nil
}

// during calls reload, and tells systemd when that begins and ends. The message contains the
// time, by which systemd tells this reload from an earlier one.
func (s *systemd) during(reload func() error) error {
	message := "RELOADING=1"
	if now, known := monotonic(); known {
		message += "\nMONOTONIC_USEC=" + strconv.FormatInt(now.Microseconds(), 10)
	}
	err := errors.Join(s.notify(message), reload(), s.notify("READY=1"))
	return errors.Join(err, s.report(err))
}

// reloadFile, in the runtime directory, appears when a reload has ended. It is empty if that has
// succeeded, and else says why not. The unit's ExecReload waits for it, since no message tells systemd of a failure.
const reloadFile = "reloaded"

func (s *systemd) report(failure error) error {
	if s.runtime == "" {
		return nil
	}
	var text []byte
	if failure != nil {
		text = []byte(failure.Error() + "\n")
	}
	return atomicfile.WriteText(filepath.Join(s.runtime, reloadFile), text)
}
