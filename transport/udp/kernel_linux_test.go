package udp

import (
	"net"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// With IP_RECVERR a Linux socket reports ICMP refusals on reads, as Windows
// sockets always do.
func TestReceiveOutlivesARealRefusal(t *testing.T) {
	tr := listen(t, "127.0.0.1:0")
	raw, err := tr.packets.(*net.UDPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var optErr error
	if err := raw.Control(func(fd uintptr) {
		optErr = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_RECVERR, 1)
	}); err != nil || optErr != nil {
		t.Fatal(err, optErr)
	}
	dead := listen(t, "127.0.0.1:0")
	if err := dead.Close(); err != nil {
		t.Fatal(err)
	}
	if err := tr.Send(dead.Addr(), []byte("anyone there?")); err != nil {
		t.Fatal(err)
	}
	alive := listen(t, "127.0.0.1:0")
	if err := alive.Send(tr.Addr(), []byte("hello")); err != nil {
		t.Fatal(err)
	}
	buf := make([]byte, 10)
	if n, from, err := tr.Receive(buf); err != nil || from != alive.Addr() || string(buf[:n]) != "hello" {
		t.Errorf("Receive = %q from %v, %v", buf[:n], from, err)
	}
	if got := tr.Stats().ReadErrors; got != 1 {
		t.Errorf("ReadErrors = %d, want 1: the refusal never came", got)
	}
}

func TestOverflowOfTheKernelsBufferIsCounted(t *testing.T) {
	tr, err := Config{ReceiveBuffer: 32 << 10}.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	const sent = 500
	packet := make([]byte, 1232)
	for range sent {
		if err := tr.Send(tr.Addr(), packet); err != nil {
			t.Fatal(err)
		}
	}
	// Loopback delivers within the call of Send: what did not fit is lost by now.
	lost := tr.Stats().Overflow
	if lost == 0 || lost >= sent {
		t.Errorf("Overflow = %d of %d, want some", lost, sent)
	}
	buf := make([]byte, 2048)
	for range sent - lost {
		if _, _, err := tr.Receive(buf); err != nil {
			t.Fatal(err)
		}
	}
	if err := tr.Close(); err != nil {
		t.Fatal(err)
	}
	if got := tr.Stats().Overflow; got != lost {
		t.Errorf("Overflow = %d after Close, want still %d", got, lost)
	}
}

func TestWaitedIsTheTimeInTheKernelsBuffer(t *testing.T) {
	tr, buf := listen(t, "127.0.0.1:0"), make([]byte, 10)
	const lying = 2 * time.Millisecond
	pass := func() (waited, most time.Duration) {
		begun := time.Now()
		if err := tr.Send(tr.Addr(), buf); err != nil {
			t.Fatal(err)
		}
		for sent := time.Now(); time.Since(sent) < lying; {
			runtime.Gosched()
		}
		if _, _, err := tr.Receive(buf); err != nil {
			t.Fatal(err)
		}
		return tr.Waited(), time.Since(begun) + time.Millisecond // the stamp is rounded down
	}
	// Linux begins to stamp arrivals a moment after the first socket has asked for it.
	for begun := time.Now(); ; {
		waited, most := pass()
		if waited > most || time.Since(begun) > 10*time.Second {
			t.Fatalf("waited %v, want %v to %v", waited, lying, most)
		}
		if waited >= lying {
			break
		}
	}
	if allocs := testing.AllocsPerRun(20, func() { pass() }); allocs != 0 {
		t.Errorf("%v allocations for each datagram", allocs)
	}
}

func TestUnreadIsTheAgeOfTheNextDatagramAndLeavesIt(t *testing.T) {
	tr, buf := listen(t, "127.0.0.1:0"), make([]byte, 10)
	const lying = 2 * time.Millisecond
	for begun := time.Now(); ; { // Linux begins to stamp arrivals a moment after the first socket has asked for it
		if waited := tr.Unread(); waited != 0 || time.Since(begun) > time.Minute {
			t.Fatalf("an empty socket has a datagram of %v, or none was ever stamped", waited)
		}
		if err := tr.Send(tr.Addr(), []byte("whole")); err != nil {
			t.Fatal(err)
		}
		for sent := time.Now(); time.Since(sent) < lying; {
			runtime.Gosched()
		}
		waited := tr.Unread()
		if n, _, err := tr.Receive(buf); err != nil || string(buf[:n]) != "whole" {
			t.Fatalf("received %q, %v", buf[:n], err)
		}
		if waited >= lying {
			return
		}
	}
}
