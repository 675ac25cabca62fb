package udp

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// stampArrivals asks the kernel to note when each datagram arrives, and returns a buffer for such a note; nil if it refuses.
func stampArrivals(fd uintptr) []byte {
	if unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_TIMESTAMP, 1) != nil {
		return nil
	}
	return make([]byte, unix.CmsgSpace(int(unsafe.Sizeof(unix.Timeval{}))))
}

// peekWaited returns the age of the next datagram of a socket, and leaves it there; 0 if there is none.
func peekWaited(fd uintptr) time.Duration {
	var first [1]byte
	var control [64]byte // for one timestamp
	_, stamped, _, _, err := unix.Recvmsg(int(fd), first[:], control[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
	if err != nil {
		return 0
	}
	return waitedSince(control[:stamped])
}

// waitedSince returns the age of the timestamp in the control message of a datagram; 0 if it has none. The kernel uses the
// wall clock, so the age is wrong for the datagrams that wait while that is set.
func waitedSince(control []byte) time.Duration {
	var at unix.Timeval
	if len(control) < unix.CmsgLen(int(unsafe.Sizeof(at))) {
		return 0
	}
	head, data, _, err := unix.ParseOneSocketControlMessage(control)
	if err != nil || head.Level != unix.SOL_SOCKET || head.Type != unix.SCM_TIMESTAMP {
		return 0
	}
	copy(unsafe.Slice((*byte)(unsafe.Pointer(&at)), unsafe.Sizeof(at)), data)
	now := time.Now()
	seconds, nanos := at.Unix()
	whole := int32(now.Unix() - seconds) // on 32-bit systems the seconds wrap around in 2038
	return max(time.Duration(whole)*time.Second+time.Duration(int64(now.Nanosecond())-nanos), 0)
}
