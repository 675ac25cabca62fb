package dns

import (
	"cmp"
	"sync/atomic"

	miekg "github.com/miekg/dns"
)

// other is the name under which Counts returns all types and codes that have no name of their own.
const other = "other"

var (
	typeNames = map[uint16]string{
		miekg.TypeA: "A", miekg.TypeAAAA: "AAAA", miekg.TypeSRV: "SRV", miekg.TypeTXT: "TXT", miekg.TypePTR: "PTR",
		miekg.TypeSOA: "SOA", miekg.TypeNS: "NS", miekg.TypeANY: "ANY",
	}
	codeNames = map[int]string{
		miekg.RcodeSuccess: "noerror", miekg.RcodeFormatError: "formerr", miekg.RcodeServerFailure: "servfail",
		miekg.RcodeNameError: "nxdomain", miekg.RcodeNotImplemented: "notimp", miekg.RcodeRefused: "refused",
	}
)

// counter counts questions and answers.
type counter struct {
	types                   tally[uint16]
	codes                   tally[int]
	truncated, refusedConns atomic.Uint64
}

// tally counts by name. The keys of its maps never change.
type tally[K comparable] struct {
	names  map[K]string
	counts map[string]*atomic.Uint64
}

func newCounter() *counter { return &counter{types: newTally(typeNames), codes: newTally(codeNames)} }

func newTally[K comparable](names map[K]string) tally[K] {
	t := tally[K]{names, map[string]*atomic.Uint64{other: new(atomic.Uint64)}}
	for _, name := range names {
		t.counts[name] = new(atomic.Uint64)
	}
	return t
}

func (t tally[K]) add(key K) { t.counts[cmp.Or(t.names[key], other)].Add(1) }

func (t tally[K]) load() map[string]uint64 {
	all := make(map[string]uint64)
	for name, n := range t.counts {
		all[name] = n.Load()
	}
	return all
}

// count counts a question and its answer.
func (c *counter) count(asked []miekg.Question, code int, truncated bool) {
	if len(asked) > 0 {
		c.types.add(asked[0].Qtype)
	}
	c.codes.add(code)
	if truncated {
		c.truncated.Add(1)
	}
}

// Counts returns the number of queries by record type, such as "SRV", and of answers by response
// code, such as "noerror". It also returns how many answers were truncated, and how many TCP
// connections were closed because too many were open.
func (s *Server) Counts() (queries, answers map[string]uint64, truncated, refusedConns uint64) {
	c := s.counter
	return c.types.load(), c.codes.load(), c.truncated.Load(), c.refusedConns.Load()
}
