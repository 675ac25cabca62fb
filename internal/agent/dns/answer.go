package dns

import (
	"cmp"
	"hash/maphash"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sort"

	miekg "github.com/miekg/dns"
)

const (
	// plainMax is the largest answer over UDP to a client that announces no size by EDNS.
	plainMax = miekg.MinMsgSize
	// streamMax is the largest message over TCP.
	streamMax = miekg.MaxMsgSize
	// resolverMax is the EDNS buffer size that resolvers announce by default. Proxies are configured with more.
	resolverMax = 1232
	// recordMin is the size of a record with a compressed name and no data.
	recordMin = 12
)

// sizeOf returns how large an answer may be.
func (c *Config) sizeOf(q *query) int {
	if q.overTCP {
		return streamMax
	}
	if o := q.IsEdns0(); o != nil {
		return max(plainMax, min(int(o.UDPSize()), c.PacketMax))
	}
	return plainMax
}

// samples reports whether a partial response to a query contains a new random sample of the records.
//
// Without the TC flag, a resolver passes a partial response on to all its clients, so a fixed subset would leave
// the other instances without traffic. A proxy needs a fixed subset, because it drops the servers that a response lacks.
func (c *Config) samples(q *query) bool { return c.NoTruncate && c.sizeOf(q) <= resolverMax }

// turns chooses which records are in an answer, and which of them is the first.
type turns struct {
	seed maphash.Seed
	// draw returns the turn of a query. It is random: with a counter, a client that asks for A and AAAA
	// by turns would always get the same of two instances.
	draw func() uint64
}

// fill puts what was found into an answer, and leaves in f.items those that fit. The turn says which
// is first, so that clients which take the first one share the load. If not all fit, the answer has
// the flag TC, and contains the nearest items if they are sorted, a random sample if sample is set,
// and otherwise a subset that is fixed for each client.
func (c *turns) fill(m *miekg.Msg, f *found, most int, client netip.Addr, turn uint64, sample bool) {
	fits := func(items []item) bool {
		put(m, f.chain, items)
		return m.Len() <= most
	}
	countMax := most / recordMin
	if len(f.items) <= countMax && fits(rotated(f.items, turn)) {
		return
	}
	switch {
	case f.sorted:
	case sample:
		random := rand.New(rand.NewPCG(c.draw(), turn))
		random.Shuffle(len(f.items), func(i, j int) { f.items[i], f.items[j] = f.items[j], f.items[i] })
		f.from.sampled = true
	default:
		c.rank(f.items, client)
	}
	f.items = f.items[:sort.Search(min(len(f.items)-1, countMax), func(i int) bool { return !fits(f.items[:i+1]) })]
	// The order changes how well names compress, and a chain may be too long by itself.
	part := rotated(f.items, turn)
	for !fits(part) && len(part) > 0 {
		part = part[:len(part)-1]
	}
	for len(part) == 0 && m.Len() > most && len(m.Answer) > 0 {
		m.Answer = m.Answer[:len(m.Answer)-1]
	}
	m.Truncated = true
}

// rank sorts items in an order that differs from client to client.
func (c *turns) rank(items []item, client netip.Addr) {
	ranks := make(map[string]uint64, len(items))
	host := maphash.Comparable(c.seed, client.As16())
	for _, of := range items {
		// One hash over both texts is not enough: maphash may order the records alike for all
		// clients.
		ranks[of.ranking] = rand.NewPCG(host, maphash.String(c.seed, of.ranking)).Uint64()
	}
	slices.SortStableFunc(items, func(a, b item) int {
		return cmp.Or(cmp.Compare(ranks[a.ranking], ranks[b.ranking]), cmp.Compare(a.ranking, b.ranking))
	})
}

// rotated returns the items, beginning with the one whose turn it is.
func rotated(items []item, turn uint64) []item {
	if len(items) < 2 {
		return items
	}
	first := turn % uint64(len(items))
	return slices.Concat(items[first:], items[:first])
}

// put replaces the records of an answer. The addresses of each target are in it once.
func put(m *miekg.Msg, chain []miekg.RR, items []item) {
	name := m.Question[0].Name
	m.Answer = append(m.Answer[:0], chain...)
	opt, extra := m.IsEdns0(), m.Extra[:0]
	var owners map[string]int // the first item that has records of a name
	for i, of := range items {
		m.Answer = append(m.Answer, named(of.answer, name))
		for _, glue := range of.glue {
			if owners == nil {
				owners = make(map[string]int)
			}
			if owner, there := owners[glue.Header().Name]; !there || owner == i {
				owners[glue.Header().Name] = i
				extra = append(extra, glue)
			}
		}
	}
	if opt != nil { // last, since HAProxy ignores the addresses behind it
		extra = append(extra, opt)
	}
	m.Extra = extra
}

// named gives a name to a record that has none. Only records of one lookup have none, so nobody else
// sees the change.
func named(rr miekg.RR, name string) miekg.RR {
	if h := rr.Header(); h.Name == "" {
		h.Name = name
	}
	return rr
}

// negative makes an answer without records: NXDOMAIN unless the name exists.
func negative(m *miekg.Msg, exists bool, domain string) {
	if !exists {
		m.Rcode = miekg.RcodeNameError
	}
	m.Ns = []miekg.RR{soa(domain)}
}
