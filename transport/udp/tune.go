package udp

import (
	"errors"
	"net"
)

// tune asks for the buffers and records what the system granted. Less than was asked for is
// no error; the owner may look at [Transport.Buffers].
func (t *Transport) tune(conn *net.UDPConn, c Config) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	// Some systems (macOS, FreeBSD) refuse a size above their limit instead of reducing it. So
	// ask tries smaller and smaller ones, down to tooLittle.
	ask(conn.SetReadBuffer, c.ReceiveBuffer)
	ask(conn.SetWriteBuffer, c.SendBuffer)
	var optErr error
	err = raw.Control(func(fd uintptr) {
		force(fd, c)
		t.buffers, optErr = granted(fd)
	})
	t.kernelDrops = func() (drops uint64) {
		_ = raw.Control(func(fd uintptr) { drops = dropped(fd) }) // after Close it fails, and drops is 0
		return drops
	}
	return errors.Join(err, optErr)
}

func ask(set func(bytes int) error, bytes int) {
	const tooLittle = 32 << 10 // every system's default is more
	for ; bytes >= tooLittle; bytes /= 2 {
		if set(bytes) == nil {
			return
		}
	}
}
