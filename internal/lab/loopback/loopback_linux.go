package loopback

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Isolate makes a command start in a network namespace of its own. Without root this needs
// a user namespace, which some systems forbid.
func Isolate(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if os.Geteuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}}
	}
}

// Open connects the nodes in the new namespace of this process: the device is down at first.
// In one that others use, too, it returns an error that wraps [ErrShared].
func Open() error {
	if up, err := change(func(flags uint16) uint16 { return flags }); err != nil || up {
		return cmp.Or(err, ErrShared)
	}
	return Up(true)
}

// Up connects all nodes, or cuts them off from each other.
func Up(up bool) error {
	_, err := change(func(flags uint16) uint16 {
		if up {
			return flags | unix.IFF_UP
		}
		return flags &^ unix.IFF_UP
	})
	return err
}

// change sets the flags of the device, and returns whether it was up.
func change(flags func(uint16) uint16) (up bool, err error) {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false, err
	}
	defer func() { _ = unix.Close(socket) }()
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return false, err
	}
	if err := unix.IoctlIfreq(socket, unix.SIOCGIFFLAGS, request); err != nil {
		return false, err
	}
	old := request.Uint16()
	if flags(old) == old { // even that would need privileges
		return old&unix.IFF_UP != 0, nil
	}
	request.SetUint16(flags(old))
	return old&unix.IFF_UP != 0, unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, request)
}

// carried returns how many bytes have crossed the device, headers included.
func carried() (bytes uint64, err error) {
	table, err := os.ReadFile("/proc/self/net/dev")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(table)) {
		if counters, ok := strings.CutPrefix(strings.TrimSpace(line), "lo:"); ok {
			_, err := fmt.Sscan(counters, &bytes)
			return bytes, err
		}
	}
	return 0, errors.New("there is no loopback device")
}
