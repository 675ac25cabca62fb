package resolve

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	miekg "github.com/miekg/dns"
)

// systemWith returns the real resolver, connected to a server in memory that only sends response codes.
func systemWith(rcode func(qtype uint16) int) System {
	dial := func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			conn := miekg.Conn{Conn: server}
			if query, err := conn.ReadMsg(); err == nil {
				_ = conn.WriteMsg(new(miekg.Msg).SetRcode(query, rcode(query.Question[0].Qtype))) // the lookup reports a failure
			}
		}()
		return client, nil
	}
	return System{&net.Resolver{PreferGo: true, Dial: dial}}
}

func TestTheSystemResolverTellsAMissingNameFromAFailingServer(t *testing.T) {
	missing := systemWith(func(uint16) int { return miekg.RcodeNameError })
	if _, err := Host(t.Context(), missing, "seed.invalid."); !errors.Is(err, ErrNoAddress) {
		t.Errorf("a missing name: %v, want ErrNoAddress", err)
	}

	// The first lookup finds no such host. In the second lookup, the server fails for one type of address.
	var asked atomic.Bool
	failing := systemWith(func(qtype uint16) int {
		if qtype == miekg.TypeA && asked.Swap(true) {
			return miekg.RcodeServerFailure
		}
		return miekg.RcodeNameError
	})
	if _, err := Host(t.Context(), failing, "seed.invalid."); err == nil || errors.Is(err, ErrNoAddress) {
		t.Errorf("a failing server: %v, want a temporary error", err)
	}
}
