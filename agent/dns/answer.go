package dns

import (
	"cmp"
	"hash/maphash"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"

	miekg "github.com/miekg/dns"
)

const (
	// plainMax is the largest answer over UDP to a client that announces no size by EDNS.
	plainMax = miekg.MinMsgSize
	// streamMax is the largest message over TCP.
	streamMax = miekg.MaxMsgSize
)

// sizeOf returns how large an answer may be.
func (c *Config) sizeOf(req *miekg.Msg, overTCP bool) int {
	if overTCP {
		return streamMax
	}
	if o := req.IsEdns0(); o != nil {
		return max(plainMax, min(int(o.UDPSize()), c.PacketMax))
	}
	return plainMax
}

// turns chooses which records are in an answer, and which of them is the first.
type turns struct {
	seed maphash.Seed
	last atomic.Uint64
}

// fill puts items into an answer. If all fit, each answer begins with another item, so that
// clients which take the first one share the load. Otherwise the answer is cut, with the flag TC,
// and a client always gets the same part of it.
func (c *turns) fill(m *miekg.Msg, items []item, most int, client net.Addr, t *turn) {
	first := c.draw(t, len(items))
	items = slices.Concat(items[first:], items[:first])
	put(m, items)
	if m.Len() <= most {
		return
	}
	ranked := slices.Clone(items)
	ranks := make(map[string]uint64, len(ranked))
	host := maphash.String(c.seed, hostOf(client))
	for i := range ranked {
		// One hash over both texts is not enough: maphash may order the records alike for all
		// clients.
		ranks[ranked[i].ranking] = rand.NewPCG(host, maphash.String(c.seed, ranked[i].ranking)).Uint64()
	}
	slices.SortStableFunc(ranked, func(a, b item) int {
		return cmp.Or(cmp.Compare(ranks[a.ranking], ranks[b.ranking]), cmp.Compare(a.ranking, b.ranking))
	})
	fit, beyond := 0, len(ranked)
	for fit+1 < beyond { // binary search for the most items that fit
		middle := (fit + beyond) / 2
		if put(m, ranked[:middle]); m.Len() <= most {
			fit = middle
		} else {
			beyond = middle
		}
	}
	put(m, ranked[:fit])
	m.Truncated = true
}

// turn says which of the records is the first in an answer.
type turn struct {
	drawn bool
	first int
	of    int // how many there are
}

// draw returns the turn of an answer. It draws a new one only if none was drawn yet, or if the
// number of records has changed.
func (c *turns) draw(t *turn, of int) int {
	if !t.drawn || t.of != of {
		t.drawn, t.first, t.of = true, 0, of
		if of > 1 {
			t.first = int(c.last.Add(1) % uint64(of))
		}
	}
	return t.first
}

func hostOf(client net.Addr) string {
	host, _, _ := net.SplitHostPort(client.String())
	return host
}

// put replaces the records of an answer. The addresses of each target are in it once.
func put(m *miekg.Msg, items []item) {
	name := m.Question[0].Name
	m.Answer = m.Answer[:0]
	extra := m.Extra[:0]
	if o := m.IsEdns0(); o != nil {
		extra = []miekg.RR{o}
	}
	var targets map[string]bool
	for _, of := range items {
		rr := of.answer
		if rr.Header().Name == "" {
			rr = miekg.Copy(rr)
			rr.Header().Name = name
		}
		m.Answer = append(m.Answer, rr)
		for _, glue := range of.glue {
			if targets == nil {
				targets = make(map[string]bool)
			}
			if target := glue.Header().Name; !targets[target] {
				targets[target] = true
				extra = append(extra, glue)
			}
		}
	}
	m.Extra = extra
}

// negative makes an answer without records: NXDOMAIN unless the name exists.
func negative(m *miekg.Msg, exists bool, domain string) {
	if !exists {
		m.Rcode = miekg.RcodeNameError
	}
	m.Ns = []miekg.RR{soa(domain)}
}
