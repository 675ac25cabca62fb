package reaper

import (
	"cmp"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// jobs has the job object of each *exec.Cmd that runs in a group.
// taskkill /T would miss the processes whose parent has already exited.
var jobs sync.Map

// os/exec closes the handle of the first thread, which ResumeThread would need.
var resumeProcess = windows.NewLazySystemDLL("ntdll.dll").NewProc("NtResumeProcess")

// InGroup makes the end of its context kill a command and all that it has started. Windows has no signals.
// The command must be started by [Run].
func InGroup(cmd *exec.Cmd, _ syscall.Signal) {
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, new(syscall.SysProcAttr))
	cmd.SysProcAttr.CreationFlags |= windows.CREATE_SUSPENDED // or it could start a child before it is in the job
	cmd.Cancel = func() error {
		err := cmd.Process.Kill() // it may not be in the job yet
		if job, ok := jobs.Load(cmd); ok {
			return windows.TerminateJobObject(job.(windows.Handle), 1)
		}
		return err
	}
}

// KillGroup does nothing, since the end of the context has killed the whole group.
func KillGroup(*exec.Cmd, time.Time) {}

// start starts a command, in a job object if it went through [InGroup]. release leaves the processes of the job running.
func start(cmd *exec.Cmd) (release func(), err error) {
	if cmd.SysProcAttr == nil || cmd.SysProcAttr.CreationFlags&windows.CREATE_SUSPENDED == 0 {
		return func() {}, cmd.Start()
	}
	job, err := windows.CreateJobObject(nil, nil)
	if err != nil {
		return func() {}, fmt.Errorf("create a job object: %w", err)
	}
	jobs.Store(cmd, job)
	release = func() {
		jobs.Delete(cmd)
		_ = windows.CloseHandle(job) // fails only for an invalid handle
	}
	if err := allowBreakaway(job); err != nil {
		return release, fmt.Errorf("set up a job object: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return release, err
	}
	var errResume error
	err = cmd.Process.WithHandle(func(process uintptr) { errResume = resumeIn(job, process) })
	if err := cmp.Or(err, errResume); err != nil {
		return release, errors.Join(err, cmd.Process.Kill(), cmd.Wait())
	}
	return release, nil
}

// allowBreakaway lets a command start a daemon outside the job, as setsid does on Unix.
func allowBreakaway(job windows.Handle) error {
	var limits windows.JOBOBJECT_EXTENDED_LIMIT_INFORMATION
	limits.BasicLimitInformation.LimitFlags = windows.JOB_OBJECT_LIMIT_BREAKAWAY_OK
	var pinner runtime.Pinner // the address is passed as a number
	pinner.Pin(&limits)
	defer pinner.Unpin()
	_, err := windows.SetInformationJobObject(job, windows.JobObjectExtendedLimitInformation, uintptr(unsafe.Pointer(&limits)), uint32(unsafe.Sizeof(limits)))
	return err
}

func resumeIn(job windows.Handle, process uintptr) error {
	// A restrictive job around this process can forbid nested ones. The command still runs then, and is killed alone.
	_ = windows.AssignProcessToJobObject(job, windows.Handle(process))
	if status, _, _ := resumeProcess.Call(process); uint32(status) != 0 {
		return fmt.Errorf("resume the command: %w", windows.NTStatus(status))
	}
	return nil
}
