package powercut

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"
)

// notification is struct seccomp_notif; see seccomp_unotify(2).
type notification struct {
	id   uint64
	_    [24]byte
	args [6]uint64
}

// response is struct seccomp_notif_resp. With only id set, the system call returns 0.
type response struct {
	id uint64
	_  [16]byte
}

// observeSyncs replaces each fsync and fdatasync of the calling goroutine by a call of onSync, until the test ends.
// onSync gets a path that opens the file even if the file has no name.
func observeSyncs(t testing.TB, onSync func(path string)) {
	t.Helper()
	// A filter cannot be removed from its thread. The thread stays locked, so it ends with the test.
	runtime.LockOSThread()
	listener, err := installFilter()
	if err != nil {
		t.Skipf("observing fsync needs seccomp notifications: %v", err)
	}
	var (
		serving sync.WaitGroup
		ended   atomic.Bool
	)
	serving.Go(func() {
		defer func() { _ = unix.Close(listener) }() // any further fsync then fails instead of hanging
		for !ended.Load() {
			// A signal may interrupt either side. The interrupted call is then repeated.
			err := serve(listener, onSync)
			if err != nil && !errors.Is(err, unix.EINTR) && !errors.Is(err, unix.ENOENT) {
				t.Errorf("observe fsync: %v", err)
				return
			}
		}
	})
	t.Cleanup(func() {
		ended.Store(true)
		serving.Wait()
	})
}

func installFilter() (listener int, err error) {
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, err
	}
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // loads the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FSYNC, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, errno
	}
	return int(fd), nil
}

// serve answers the next fsync. It returns after a short wait if there is none.
func serve(listener int, onSync func(path string)) error {
	const waitMillis = 10
	ready, err := unix.Poll([]unix.PollFd{{Fd: int32(listener), Events: unix.POLLIN}}, waitMillis)
	if err != nil || ready == 0 {
		return err
	}
	var call notification
	if err := ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(&call)); err != nil {
		return err
	}
	onSync(fmt.Sprint("/proc/self/fd/", call.args[0]))
	return ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response{id: call.id}))
}

// ioctl repeats a request that a signal has interrupted.
func ioctl(fd int, request uintptr, arg unsafe.Pointer) error {
	for {
		_, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(arg))
		if errno == 0 {
			return nil
		}
		if errno != unix.EINTR {
			return errno
		}
	}
}
