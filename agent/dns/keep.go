package dns

import (
	"encoding/binary"
	"net"
	"slices"
	"sync"

	miekg "github.com/miekg/dns"
)

const (
	// keptBytes bounds the answers that are kept, and keptLongest each of them.
	keptBytes   = 4 << 20
	keptLongest = 4096
	// keptExtra is about how many bytes a kept answer takes beside its text.
	keptExtra = 512
)

// kept is a cache of answers about services, valid until the catalogue changes. If there is no room
// for a new answer, the whole cache is cleared, and later queries fill it again.
type kept struct {
	records *records
	turns   *turns

	mu    sync.Mutex
	asked map[asked]*answers
	bytes int
}

// asked is the key of the cache: all of a question that its answer depends on.
type asked struct {
	question                      miekg.Question
	most                          int    // bytes of the answer
	rights                        string // their ID
	extended, recursion, checking bool
}

// answers are the kept answers to one question.
type answers struct {
	from  origin
	of    int // how many records take turns
	texts map[variant][]byte
}

// variant is one of several answers: one that begins with a certain record, or the part that a
// certain client gets of an answer that does not fit. An empty text means that the whole answer
// does not fit.
type variant struct {
	first  int
	client string
}

// askedOf returns the key of the answer to a message, and whether it may be kept.
func (s *Server) askedOf(req *miekg.Msg, overTCP bool, v *viewer) (asked, bool) {
	if s.kept == nil || req.Opcode != miekg.OpcodeQuery || len(req.Question) != 1 || s.cfg.Synced != nil && !s.cfg.Synced() {
		return asked{}, false
	}
	opt := req.IsEdns0()
	if opt != nil && (opt.Version() != 0 || slices.ContainsFunc(opt.Option, func(o miekg.EDNS0) bool { return o.Option() == miekg.EDNS0SUBNET })) {
		return asked{}, false
	}
	return asked{req.Question[0], s.cfg.sizeOf(req, overTCP), v.id(), opt != nil, req.RecursionDesired, req.CheckingDisabled}, true
}

// answer returns the answer to a message as it is sent, and counts it.
func (s *Server) answer(req *miekg.Msg, overTCP bool, client net.Addr) ([]byte, error) {
	var t turn
	v := s.viewerOf(client)
	key, keep := s.askedOf(req, overTCP, v)
	if keep {
		if text := s.kept.recall(&key, client, &t); text != nil {
			text = slices.Clone(text)
			binary.BigEndian.PutUint16(text, req.Id)
			s.counter.count(req.Question, miekg.RcodeSuccess, isCut(text))
			return text, nil
		}
	}
	m, from := s.compose(req, overTCP, client, &t, v)
	s.counter.count(m.Question, m.Rcode, m.Truncated)
	text, err := m.Pack()
	if err == nil && keep && from.service != "" && len(text) <= keptLongest {
		s.kept.keep(&key, client, &t, from, text)
	}
	return text, err
}

// isCut reads the flag TC.
func isCut(text []byte) bool { return text[2]&2 != 0 }

// recall returns a kept answer, nil if there is none. It draws the turn if the number of records is
// known.
func (k *kept) recall(key *asked, client net.Addr, t *turn) []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	a := k.asked[*key]
	if a == nil || !k.records.isCurrent(&a.from) {
		return nil
	}
	text, there := a.texts[variant{first: k.turns.draw(t, a.of)}]
	if there && len(text) == 0 {
		text = a.texts[variant{client: hostOf(client)}]
	}
	return text
}

// keep keeps an answer.
func (k *kept) keep(key *asked, client net.Addr, t *turn, from origin, text []byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	size := len(text) + len(key.question.Name) + keptExtra
	if k.bytes+size > keptBytes {
		clear(k.asked)
		k.bytes = 0
	}
	k.bytes += size // an answer that is replaced still counts, until all are dropped
	a := k.asked[*key]
	if a == nil || a.of != t.of || !slices.Equal(a.from.answers, from.answers) {
		a = &answers{from: from, of: t.of, texts: make(map[variant][]byte)}
		k.asked[*key] = a
	}
	if isCut(text) {
		a.texts[variant{first: t.first}] = []byte{}
		a.texts[variant{client: hostOf(client)}] = text
	} else {
		a.texts[variant{first: t.first}] = text
	}
}
