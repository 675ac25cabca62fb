package ports

import (
	"net"
	"os"
	"path/filepath"
	"testing"
)

// Socket returns a path for a Unix socket, which is removed when t ends. On macOS such a path may have 103
// bytes, and t.TempDir alone can be longer.
func Socket(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return filepath.Join(dir, "socket")
}

// HasSecondLoopback reports whether 127.0.0.2 is an address of this host. By default, macOS and the BSDs
// have only 127.0.0.1.
func HasSecondLoopback() bool {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 2)})
	return err == nil && conn.Close() == nil
}
