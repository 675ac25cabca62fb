package dns

import (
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

// counter counts questions and answers. newCounter makes the maps, whose keys never change.
type counter struct {
	types                   map[uint16]*atomic.Uint64
	codes                   map[int]*atomic.Uint64
	otherTypes, otherCodes  atomic.Uint64
	truncated, refusedConns atomic.Uint64
}

func newCounter() *counter {
	c := &counter{types: make(map[uint16]*atomic.Uint64), codes: make(map[int]*atomic.Uint64)}
	for kind := range typeNames {
		c.types[kind] = new(atomic.Uint64)
	}
	for code := range codeNames {
		c.codes[code] = new(atomic.Uint64)
	}
	return c
}

// count counts a question and its answer.
func (c *counter) count(asked []miekg.Question, code int, truncated bool) {
	if len(asked) > 0 {
		if n := c.types[asked[0].Qtype]; n != nil {
			n.Add(1)
		} else {
			c.otherTypes.Add(1)
		}
	}
	if n := c.codes[code]; n != nil {
		n.Add(1)
	} else {
		c.otherCodes.Add(1)
	}
	if truncated {
		c.truncated.Add(1)
	}
}

// Counts returns the number of queries by record type, such as "SRV", and of answers by response
// code, such as "noerror". It also returns how many answers were truncated, and how many TCP
// connections were closed because too many were open.
func (s *Server) Counts() (queries, answers map[string]uint64, truncated, refusedConns uint64) {
	c := s.counter
	queries, answers = map[string]uint64{other: c.otherTypes.Load()}, map[string]uint64{other: c.otherCodes.Load()}
	for kind, n := range c.types {
		queries[typeNames[kind]] = n.Load()
	}
	for code, n := range c.codes {
		answers[codeNames[code]] = n.Load()
	}
	return queries, answers, c.truncated.Load(), c.refusedConns.Load()
}
