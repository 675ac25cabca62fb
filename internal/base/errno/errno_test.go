package errno

import (
	"net"
	"os"
	"syscall"
	"testing"
)

func TestAnAddressInUseIsRecognisedOnEverySystem(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, here := net.Listen("tcp", l.Addr().String())
	windows := &net.OpError{Op: "listen", Err: os.NewSyscallError("bind", syscall.Errno(10048))}
	for _, err := range []error{here, windows} {
		if !Is(err, syscall.EADDRINUSE) || Is(err, syscall.ECONNREFUSED) || Is(err, syscall.EPIPE) {
			t.Errorf("%v is misread", err)
		}
	}
}

func TestOnlyARefusalToSyncADirectoryIsNoError(t *testing.T) {
	for errno, fails := range map[syscall.Errno]bool{syscall.EINVAL: false, syscall.ENOSYS: false, syscall.EIO: true, syscall.ENOSPC: true} {
		if err := unlessRefused(&os.PathError{Op: "sync", Err: errno}); (err != nil) != fails {
			t.Errorf("%v: %v", errno, err)
		}
	}
}

func TestTheNumbersOfWindowsMeanAFullDiskOnlyThere(t *testing.T) {
	for number, full := range map[syscall.Errno]bool{39: true, 112: true, 1295: true, 5: false} {
		err := &os.PathError{Op: "write", Err: number}
		if isFullOn("windows", err) != full || isFullOn("linux", err) {
			t.Errorf("error %d is misread", number)
		}
	}
}
