package ports

import (
	"maps"
	"net"
	"testing"
)

// Without the locks, two ports would nearly always be equal. Each lock is an open file, so only 200 are held at once.
func TestReservedPortsDifferAndCanBeOpened(t *testing.T) {
	given := make(map[string]bool)
	reserveHundred(t, given)
	for range 6 {
		t.Run("more", func(t *testing.T) { reserveHundred(t, maps.Clone(given)) })
	}
}

func reserveHundred(t *testing.T, given map[string]bool) {
	t.Helper()
	for range 100 {
		addr := Addr(t)
		if given[addr] {
			t.Fatalf("%s is given twice", addr)
		}
		given[addr] = true
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
}
