package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/svc"
)

// waitHint is how long the service manager is asked to wait for the next report during a start or a stop.
// One is sent each second.
const waitHint = 30 * time.Second

// pendingMax bounds a start or a stop, which may hang on a disk. The manager cannot end a service meanwhile.
const pendingMax = 5 * time.Minute

// runProcess is [run], as a service if the service manager has started an agent.
func runProcess(t *terminal) int {
	if len(t.args) == 0 || t.args[0] != "agent" || !isChildOfServiceManager() {
		return run(t)
	}
	err := svc.Run("hearsay", windowsService{t}) // a service with its own process may be registered under any name
	if errors.Is(err, windows.ERROR_FAILED_SERVICE_CONTROLLER_CONNECT) {
		return run(t)
	}
	return report(t, err)
}

// isChildOfServiceManager is like [svc.IsWindowsService], but does not require session 0, which Wine does not use.
func isChildOfServiceManager() bool {
	processes, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPPROCESS, 0)
	if err != nil {
		return false
	}
	defer func() { _ = windows.CloseHandle(processes) }() // fails only for an invalid handle
	parent := uint32(os.Getppid())
	p := windows.ProcessEntry32{Size: uint32(unsafe.Sizeof(windows.ProcessEntry32{}))}
	for err := windows.Process32First(processes, &p); err == nil; err = windows.Process32Next(processes, &p) {
		if p.ProcessID == parent {
			return strings.EqualFold(windows.UTF16ToString(p.ExeFile[:]), "services.exe")
		}
	}
	return false
}

// windowsService runs the agent for the service manager.
type windowsService struct{ t *terminal }

// Execute implements [svc.Handler]. The first argument is the name of the service.
func (s windowsService) Execute(args []string, requests <-chan svc.ChangeRequest, reports chan<- svc.Status) (isOwnCode bool, code uint32) {
	// Only the manager stops a service. Go would turn a logoff into SIGTERM.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt, syscall.SIGTERM)
	ctx, stop := context.WithCancel(context.WithoutCancel(s.t.ctx))
	defer stop()
	t := s.t.with(ctx)
	t.service = &serviceLink{started: make(chan struct{}), reloads: make(chan os.Signal, 1)}
	if log, err := openEventLog(args[0]); err == nil { // an agent without a log is better than none
		t.stdout, t.stderr = log, log
	}
	exited := make(chan int)
	go func() { exited <- run(t) }()

	progress := time.NewTicker(time.Second)
	defer progress.Stop()
	started, status := t.service.started, pending(svc.StartPending)
	for {
		reports <- status
		var ticks <-chan time.Time
		if status.State != svc.Running {
			ticks = progress.C
		}
		select {
		case <-ticks:
			status.CheckPoint++
			if time.Duration(status.CheckPoint)*time.Second > pendingMax {
				return serviceExit(status, report(t, fmt.Errorf("the service did not start or stop within %v", pendingMax)))
			}
		case <-started:
			started = nil
			// PreShutdown comes while the network still works, so the agent can leave.
			// Windows may still end the process before a long leave-timeout has passed.
			status = svc.Status{State: svc.Running, Accepts: svc.AcceptStop | svc.AcceptPreShutdown | svc.AcceptParamChange}
		case request := <-requests:
			switch request.Cmd {
			case svc.Stop, svc.PreShutdown:
				status = pending(svc.StopPending)
				stop()
			case svc.ParamChange:
				select {
				case t.service.reloads <- syscall.SIGHUP:
				default: // one is already due
				}
			}
		case code := <-exited:
			return serviceExit(status, code)
		}
	}
}

// serviceExit returns what the manager is told at the end. It may restart a service that fails, which would undo
// a stop, so an error during a stop is only logged.
func serviceExit(last svc.Status, code int) (isOwnCode bool, reported uint32) {
	if last.State == svc.StopPending || code == exitDone {
		return false, 0
	}
	return true, uint32(code)
}

func pending(state svc.State) svc.Status {
	return svc.Status{State: state, CheckPoint: 1, WaitHint: uint32(waitHint.Milliseconds())}
}
