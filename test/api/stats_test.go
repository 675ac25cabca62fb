package api

import (
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/node/drops"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
)

func TestEveryReasonIsListedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVirtual(t).start(1)
		seen := map[string]bool{}
		for _, d := range n.Stats().Drops {
			if d.Reason == "" || seen[d.Reason] {
				t.Errorf("reason %q is listed twice or empty", d.Reason)
			}
			seen[d.Reason] = true
		}
		for _, r := range seal.Reasons() {
			if !seen[r.String()] {
				t.Errorf("reason %s is missing", r)
			}
		}
		for reason := range drops.Ordinary {
			if !seen[reason] {
				t.Errorf("drops.Ordinary lists %q, which is not a drop reason", reason)
			}
		}
	})
}

// docs/reference/symptoms.md says of each reason what it means and what to do.
func TestEveryReasonIsExplained(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/symptoms.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, found := strings.Cut(string(page), "## Reasons of drops")
	if !found {
		t.Fatal("docs/reference/symptoms.md has no list of reasons")
	}
	section, _, _ = strings.Cut(section, "\n## ")
	var explained, reasons []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([^|]+)` \\| [^|]+ \\| ([^|]*)\\|$").FindAllStringSubmatch(section, -1) {
		for reason := range strings.SplitSeq(row[1], "`, `") {
			explained = append(explained, reason)
			if strings.TrimSpace(row[2]) != "" && drops.Ordinary[reason] {
				t.Errorf("the docs advise an action for %s, but it is logged at debug level", reason)
			}
		}
	}
	slices.Sort(explained)
	synctest.Test(t, func(t *testing.T) {
		for _, d := range newVirtual(t).start(1).Stats().Drops {
			reasons = append(reasons, d.Reason)
		}
	})
	slices.Sort(reasons)
	if !slices.Equal(explained, reasons) {
		t.Errorf("the docs explain the reasons\n%v, want\n%v", explained, reasons)
	}
}

func TestDropsAreCountedAndWarnedOfNowAndThen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		logs := &recorder{}
		n := v.start(1, func(c *Config) { c.Seeds, c.Logger = nil, logs.logger() })
		stranger, err := v.network.Listen(addrOf(9))
		if err != nil {
			t.Fatal(err)
		}
		defer stranger.Close()
		const packets = 500 // in 25 seconds
		const warnings = 10 * time.Second
		for range packets {
			if err := stranger.Send(addrOf(1), []byte("GET / HTTP/1.0\r\n\r\n")); err != nil {
				t.Fatal(err)
			}
			time.Sleep(50 * time.Millisecond)
		}
		synctest.Sleep(2 * warnings)
		reason := ""
		for _, d := range n.Stats().Drops {
			if d.Count > 0 {
				reason = d.Reason
				if d.Count != packets {
					t.Errorf("%d drops for %s, want %d", d.Count, d.Reason, packets)
				}
			}
		}
		var warned uint64
		var last time.Time
		for _, line := range logs.all("dropped") {
			if line["reason"] != reason {
				t.Errorf("warned of %v, want %s", line["reason"], reason)
			}
			at := line["time"].(time.Time)
			if since := at.Sub(last); since < warnings {
				t.Errorf("warned again after %v", since)
			}
			last = at
			warned += line["count"].(uint64)
			if line["from"] != addrOf(9) || line["cause"] == nil {
				t.Errorf("the warning %v lacks the sender or the cause of the drops", line)
			}
		}
		if warned != packets {
			t.Errorf("warned of %d drops, want %d", warned, packets)
		}
	})
}

func TestAWarningNamesTheOnlyMemberOfAHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		logs := &recorder{}
		a := v.start(1, func(c *Config) { c.Logger = logs.logger() })
		v.awaitState(a, v.start(2).Self().ID, member.Alive)
		for i, want := range []any{nil, "node-2", nil} {
			stranger, err := v.network.Listen(netip.AddrPortFrom(addrOf(i+1).Addr(), 999))
			if err != nil {
				t.Fatal(err)
			}
			defer stranger.Close()
			if err := stranger.Send(addrOf(1), []byte("GET / HTTP/1.0\r\n\r\n")); err != nil {
				t.Fatal(err)
			}
			v.await("a line about it", func() bool { return len(logs.all("dropped")) > i })
			if l := logs.all("dropped")[i]; l["peer"] != want {
				t.Errorf("of a drop from host %d the log says %v, want peer %v", i+1, l, want)
			}
		}
	})
}

// refusing is a transport that takes no datagram.
type refusing struct {
	transport.Transport
	why error
}

func (r refusing) Send(netip.AddrPort, []byte) error { return r.why }

func TestDatagramsThatAreNotTakenAreCounted(t *testing.T) {
	for reason, why := range map[string]error{
		"send_queue_full": transport.ErrQueueFull,
		"send_error":      net.ErrClosed,
	} {
		t.Run(reason, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				v := newVirtual(t)
				v.start(1)
				tr, err := v.network.Listen(addrOf(2))
				if err != nil {
					t.Fatal(err)
				}
				n := v.start(2, func(c *Config) { c.Transport = refusing{tr, why} })
				synctest.Sleep(5 * time.Second) // the join goes by stream, the probes do not
				if got := dropped(t, n, reason); got == 0 {
					t.Errorf("%s is not counted", reason)
				}
				if got := n.Stats().DatagramsSent; got != 0 {
					t.Errorf("%d datagrams sent", got)
				}
			})
		})
	}
}

// A later release may send larger datagrams than this one does. A node that gets one makes
// room for the next.
func TestLargeDatagramsArriveAfterTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		n := v.start(1)
		later, err := v.network.Listen(addrOf(2))
		if err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if err := later.Send(n.Self().Addr, make([]byte, transport.MaxPacket)); err != nil {
				t.Fatal(err)
			}
			synctest.Sleep(time.Second)
		}
		if got := n.Stats().DatagramsReceived; got != 2 {
			t.Errorf("%d datagrams received, want the last 2 of 3", got)
		}
		if err := later.Close(); err != nil {
			t.Fatal(err)
		}
	})
}
