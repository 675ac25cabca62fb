package dns

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"sync"

	miekg "github.com/miekg/dns"
)

const (
	// keptBytes bounds the answers that are kept, and keptEach those that take turns for one client.
	keptBytes = 4 << 20
	keptEach  = keptBytes / 4
	// keptExtra is about how many bytes a kept answer takes beside its text, and slotSize how many the
	// place for one takes.
	keptExtra = 512
	slotSize  = 24
)

// kept is a cache of answers about services, valid until the catalogue changes. If there is no room
// for a new answer, the whole cache is cleared, and later queries fill it again.
type kept struct {
	records *records

	mu    sync.Mutex
	asked map[asked]*answers
	bytes int
}

// asked is the key of the cache: all of a question that its answer depends on.
type asked struct {
	question                      miekg.Question
	most                          int    // bytes of the answer
	rights                        string // their ID
	zone                          string // the preferred one
	extended, recursion, checking bool
	storeAge                      StoreAge
}

// answers are the kept answers to one question, by their turn. Those that nobody has had yet are nil.
type answers struct {
	from      origin
	whole     [][]byte
	truncated map[netip.Addr][][]byte // by client
}

// askedOf returns the key of the answer to a query, and whether it may be kept.
func (s *Server) askedOf(q *query) (asked, bool) {
	if s.kept == nil || q.Opcode != miekg.OpcodeQuery || len(q.Question) != 1 || s.cfg.Synced != nil && !s.cfg.Synced() || q.storeAge == StoreTooOld {
		return asked{}, false
	}
	opt := q.IsEdns0()
	if opt != nil && (opt.Version() != 0 || subnetOf(q.Msg) != nil) {
		return asked{}, false
	}
	return asked{q.Question[0], s.cfg.sizeOf(q), q.viewer.id(), q.zone, opt != nil, q.RecursionDesired, q.CheckingDisabled, q.storeAge}, true
}

// answer returns the answer to a query as it is sent, and counts it.
func (s *Server) answer(q *query) ([]byte, error) {
	if text := s.recall(nil, q); text != nil {
		return text, nil
	}
	key, keep := s.askedOf(q)
	m, from := s.compose(q)
	s.counter.count(m.Question, m.Rcode, m.Truncated)
	text, err := m.Pack()
	if err == nil && keep && !from.sampled && from.service != "" && from.variants > 0 && len(text) <= keptEach/from.variants {
		s.kept.keep(&key, q, from, text)
	}
	if err == nil && from.own {
		s.settleFlag(text)
	}
	return text, err
}

// recall copies the kept answer to a query into an empty buffer, and counts it. If there is none, the
// buffer stays empty.
func (s *Server) recall(buffer []byte, q *query) []byte {
	key, keep := s.askedOf(q)
	if !keep {
		return buffer
	}
	if buffer = append(buffer, s.kept.recall(&key, q)...); len(buffer) > 0 {
		binary.BigEndian.PutUint16(buffer, q.Id)
		s.counter.count(q.Question, miekg.RcodeSuccess, isTruncated(buffer))
		s.settleFlag(buffer)
	}
	return buffer
}

// settleFlag applies [Config.NoTruncate] to an answer that is about to be sent. The cache and the counter
// need the flag until then. An answer without any record keeps it, or it would deny that there are some.
func (s *Server) settleFlag(text []byte) {
	if s.cfg.NoTruncate && binary.BigEndian.Uint16(text[6:]) > 0 {
		text[2] &^= 2
	}
}

// isTruncated reads the flag TC.
func isTruncated(text []byte) bool { return text[2]&2 != 0 }

// recall returns a kept answer, or nil.
func (k *kept) recall(key *asked, q *query) []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	a := k.asked[*key]
	if a == nil || !k.records.isCurrent(&a.from) {
		return nil
	}
	texts := a.whole
	if texts == nil {
		if texts = a.truncated[q.client.Addr()]; texts == nil {
			return nil
		}
	}
	return texts[q.turn%uint64(len(texts))]
}

// keep keeps an answer.
func (k *kept) keep(key *asked, q *query, from origin, text []byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	size, slots := len(text)+len(key.question.Name)+keptExtra, from.variants*slotSize
	if k.bytes+size+slots > keptBytes {
		clear(k.asked)
		k.bytes = 0
	}
	k.bytes += size // an answer that is replaced still counts, until all are dropped
	a := k.asked[*key]
	if a == nil || a.from.answer != from.answer {
		a = &answers{from: from, truncated: make(map[netip.Addr][][]byte)}
		k.asked[*key] = a
	}
	put := func(texts [][]byte) [][]byte {
		if len(texts) != from.variants {
			texts = make([][]byte, from.variants)
			k.bytes += slots
		}
		texts[q.turn%uint64(len(texts))] = slices.Clone(text) // the library packs into a larger buffer
		return texts
	}
	if client := q.client.Addr(); isTruncated(text) {
		a.truncated[client] = put(a.truncated[client])
	} else {
		a.whole = put(a.whole)
	}
}
