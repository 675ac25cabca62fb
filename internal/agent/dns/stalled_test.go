package dns

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
)

func TestAClientThatDoesNotReadLosesItsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		defer there.Close()
		left := false
		conn := &placedConn{Conn: here, leave: func() { left = true }}
		if _, err := conn.Write([]byte("answer")); !errors.Is(err, os.ErrDeadlineExceeded) || !left {
			t.Errorf("%v; its place is free: %t", err, left)
		}
	})
}
