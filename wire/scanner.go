package wire

// Trailers are messages that add to an earlier one in the same payload. That is how a message grows
// without a new format: a release that does not know a trailer skips it.
//
//	ping      roots, context
//	ack       context, unsure
//	join-ack  clock
//	digest    echo
//	entries   echo, unsure
//	vector    echo, unsure
//
// An echo must follow at once. Of each other type, the first that follows counts. A field is nil if its trailer is
// absent or malformed, except that a malformed [Unsure] counts as an empty one, since its sender may lack data.
type Trailers struct {
	Roots   *Roots
	Context *Context
	Unsure  *Unsure
	Clock   *Clock
	Echo    *Echo
}

// typeSet has one bit for each of some types.
type typeSet uint64

// has reports whether a type is in the set. A type from a later version is in none.
func (s typeSet) has(t Type) bool { return s&(1<<t) != 0 }

// trailersOf returns the types that may trail a message; see [Trailers].
func trailersOf(t Type) typeSet {
	switch t {
	case TypePing:
		return 1<<TypeRoots | 1<<TypeContext
	case TypeAck:
		return 1<<TypeContext | 1<<TypeUnsure
	case TypeJoinAck:
		return 1 << TypeClock
	case TypeDigest:
		return 1 << TypeEcho
	case TypeEntries, TypeVector:
		return 1<<TypeEcho | 1<<TypeUnsure
	}
	return 0
}

// Received is one message of a payload. What it points to is valid until its [Scanner] returns the next one.
type Received struct {
	Type Type
	Body []byte
	// Message and Trailers are set by [Scanner.Decode]. Message is nil if the type is unknown or the body malformed.
	Message Message
	Trailers
}

// Scanner reads the messages of a payload in order, and decodes none of them twice. A trailer is decoded together
// with the message that it adds to, and is returned again in its own turn. A Scanner reuses its messages, so that
// it allocates nothing once it has seen each type. The zero value is ready.
type Scanner struct {
	inbox Inbox
	rest  []byte
	ahead positions
}

// positions says which trailer of each type an inbox holds. A position is one more than the number of bytes that
// follow the trailer in its payload; 0: none.
type positions struct{ roots, context, unsure, clock, echo int }

// Begin begins a payload.
func (s *Scanner) Begin(payload []byte) { s.rest, s.ahead = payload, positions{} }

// More reports whether the payload has another message.
func (s *Scanner) More() bool { return len(s.rest) > 0 }

// Next takes the next message off the payload, without decoding it. The error is a [*DecodeError], and ends the payload.
func (s *Scanner) Next() (t Type, body []byte, err error) {
	t, body, s.rest, err = Next(s.rest)
	return t, body, err
}

// Decode decodes the message that Next has returned last, and its trailers. A malformed trailer is no error until
// its own turn.
func (s *Scanner) Decode(r *Received) error {
	m, err := s.decode(r.Type, r.Body, s.rest)
	if err != nil {
		return err
	}
	r.Message = m
	s.decodeTrailers(&r.Trailers, trailersOf(r.Type))
	return nil
}

// decodeTrailers decodes the first message of each of some types in the rest of the payload.
func (s *Scanner) decodeTrailers(into *Trailers, wanted typeSet) {
	for rest := s.rest; wanted != 0 && len(rest) > 0; {
		t, body, after, err := Next(rest)
		if err != nil {
			return
		}
		if wanted.has(t) {
			wanted &^= 1 << t
			s.decodeTrailer(into, t, body, after)
		}
		wanted &^= 1 << TypeEcho // it counts only if it follows at once
		rest = after
	}
}

func (s *Scanner) decodeTrailer(into *Trailers, t Type, body, after []byte) {
	m, err := s.decode(t, body, after)
	if err != nil {
		if t == TypeUnsure {
			into.Unsure = new(Unsure)
		}
		return
	}
	switch m := m.(type) {
	case *Roots:
		into.Roots = m
	case *Context:
		into.Context = m
	case *Unsure:
		into.Unsure = m
	case *Clock:
		into.Clock = m
	case *Echo:
		into.Echo = m
	}
}

// decode decodes a message, unless the inbox holds it already. after is what follows it in the payload.
func (s *Scanner) decode(t Type, body, after []byte) (Message, error) {
	held := s.aheadOf(t)
	if held == nil {
		return s.inbox.Decode(t, body)
	}
	if *held == len(after)+1 {
		return s.inbox.of(t), nil
	}
	*held = 0
	m, err := s.inbox.Decode(t, body)
	if err == nil {
		*held = len(after) + 1
	}
	return m, err
}

// aheadOf returns the field of Scanner.ahead for a type; nil if the type is no trailer.
func (s *Scanner) aheadOf(t Type) *int {
	switch t {
	case TypeRoots:
		return &s.ahead.roots
	case TypeContext:
		return &s.ahead.context
	case TypeUnsure:
		return &s.ahead.unsure
	case TypeClock:
		return &s.ahead.clock
	case TypeEcho:
		return &s.ahead.echo
	}
	return nil
}

// Clear lets go of the payload, and of the bytes that its messages refer to.
func (s *Scanner) Clear() {
	s.Begin(nil)
	s.inbox.Clear()
}
