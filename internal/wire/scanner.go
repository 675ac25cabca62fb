package wire

// Trailers are messages that add to an earlier one in the same payload. That is how a message grows
// without a new format: a release that does not know a trailer skips it.
//
//	ping      roots, context
//	ack       context, unsure
//	join      context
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

// trailersOf returns the types that may trail a message; see [Trailers]. The slice must not be changed.
func trailersOf(t Type) []Type {
	if t >= typeEnd {
		return nil
	}
	return trailerTypes[t]
}

var trailerTypes = [typeEnd][]Type{
	TypePing:    {TypeRoots, TypeContext},
	TypeAck:     {TypeContext, TypeUnsure},
	TypeJoin:    {TypeContext},
	TypeJoinAck: {TypeClock},
	TypeDigest:  {TypeEcho},
	TypeEntries: {TypeEcho, TypeUnsure},
	TypeVector:  {TypeEcho, TypeUnsure},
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
	ahead lookaheads
}

// lookaheads has what a scanner knows of each type of trailer.
type lookaheads struct{ roots, context, unsure, clock, echo lookahead }

// lookahead is what a scanner knows of one type of trailer. A position is one more than the number of bytes of the
// payload that are left; 0: none.
type lookahead struct {
	held int // the position after the trailer that the inbox holds
	// searched is up to where no later trailer has this type. So each byte is searched once, however many messages look for one.
	searched int
}

// Begin begins a payload.
func (s *Scanner) Begin(payload []byte) { s.rest, s.ahead = payload, lookaheads{} }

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
	for _, t := range trailersOf(r.Type) {
		if body, after, found := s.find(t); found {
			s.decodeTrailer(&r.Trailers, t, body, after)
		}
	}
	return nil
}

// find returns the body of the first trailer of a type in the rest of the payload, and what follows it.
func (s *Scanner) find(wanted Type) (body, after []byte, found bool) {
	rest, ahead := s.rest, s.aheadOf(wanted)
	if left := ahead.searched - 1; left >= 0 && left < len(rest) {
		rest = rest[len(rest)-left:]
	}
	for len(rest) > 0 {
		t, body, after, err := Next(rest)
		switch {
		case err != nil:
			return nil, nil, false
		case t == wanted:
			return body, after, true
		case wanted == TypeEcho: // it counts only if it follows at once
			return nil, nil, false
		}
		rest, ahead.searched = after, len(after)+1
	}
	return nil, nil, false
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
	ahead := s.aheadOf(t)
	if ahead == nil {
		return s.inbox.Decode(t, body)
	}
	if ahead.held == len(after)+1 {
		return s.inbox.of(t), nil
	}
	ahead.held = 0
	m, err := s.inbox.Decode(t, body)
	if err == nil {
		ahead.held = len(after) + 1
	}
	return m, err
}

// aheadOf returns the field of Scanner.ahead for a type; nil if the type is no trailer.
func (s *Scanner) aheadOf(t Type) *lookahead {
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
