package wire

import (
	"reflect"
	"slices"
	"testing"
)

func encodeAll(messages ...Message) (b []byte) {
	for _, m := range messages {
		b = Append(b, m)
	}
	return b
}

// scanNext decodes the next message of a scanner.
func scanNext(t *testing.T, s *Scanner) (r Received) {
	t.Helper()
	var err error
	r.Type, r.Body, err = s.Next()
	if err == nil {
		err = s.Decode(&r)
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestAMessageComesWithItsTrailers(t *testing.T) {
	roots, context, clock, echo := &Roots{Context: 1, Content: 2}, &Context{Root: 3}, &Clock{Millis: 4}, &Echo{Value: 5}
	want, other := &Vector{Want: true}, &Nack{}
	for name, c := range map[string]struct {
		payload []byte
		want    Trailers
	}{
		"none":             {encodeAll(&Ping{}), Trailers{}},
		"ping":             {encodeAll(&Ping{}, context, other, roots, clock), Trailers{Roots: roots, Context: context}},
		"ack":              {encodeAll(&Ack{}, context, &Unsure{}, roots), Trailers{Context: context, Unsure: &Unsure{}}},
		"join-ack":         {encodeAll(&JoinAck{Status: JoinAccepted}, clock, roots), Trailers{Clock: clock}},
		"the first counts": {encodeAll(&Ping{}, roots, &Roots{Context: 9}), Trailers{Roots: roots}},
		"echo":             {encodeAll(want, echo, &Unsure{}), Trailers{Echo: echo, Unsure: &Unsure{}}},
		"echo of another":  {encodeAll(want, want, echo), Trailers{}},
		"unknown type":     {slices.Concat(encodeAll(&Ping{}), []byte{200, 0}, encodeAll(roots)), Trailers{Roots: roots}},
		"malformed":        {AppendBody(encodeAll(&Ping{}), TypeRoots, "x"), Trailers{}},
		"malformed unsure": {AppendBody(encodeAll(&Ack{}), TypeUnsure, "x"), Trailers{Unsure: &Unsure{}}},
		"cut short":        {append(encodeAll(&Ping{}, roots), byte(TypeContext), 9), Trailers{Roots: roots}},
	} {
		var s Scanner
		s.Begin(c.payload)
		if got := scanNext(t, &s).Trailers; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

func TestATrailerIsDecodedOnceAndHasItsOwnTurn(t *testing.T) {
	var s Scanner
	s.Begin(encodeAll(&Ping{}, &Roots{Context: 1}, &Roots{Context: 2}))
	scanNext(t, &s).Roots.Content = 7 // decoding it again would undo this
	for _, want := range []Roots{{Context: 1, Content: 7}, {Context: 2}} {
		if got := scanNext(t, &s).Message.(*Roots); *got != want {
			t.Errorf("%+v, want %+v", *got, want)
		}
	}
	s.Begin(encodeAll(&Roots{Context: 3})) // at the position of the last one
	if got := scanNext(t, &s).Message.(*Roots); got.Context != 3 || s.More() {
		t.Errorf("the next payload has %+v", *got)
	}
}

func TestAMalformedTrailerFailsInItsOwnTurn(t *testing.T) {
	var s Scanner
	s.Begin(AppendBody(encodeAll(&Ping{}), TypeRoots, "x"))
	scanNext(t, &s)
	var r Received
	r.Type, r.Body, _ = s.Next()
	if err := s.Decode(&r); err == nil || r.Message != nil {
		t.Errorf("decoded %v, %v", r.Message, err)
	}
}

// Otherwise a frame of a megabyte would keep a node busy for minutes.
func TestTheSearchForATrailerGoesOnWhereItEnded(t *testing.T) {
	unsure := encodeAll(new(Unsure))
	var s Scanner
	s.Begin(append(encodeAll(new(Ack), new(Ack), new(Ack)), unsure...))
	for i := range 3 {
		if r := scanNext(t, &s); r.Unsure == nil || r.Context != nil {
			t.Errorf("ack %d has the trailers %+v", i, r.Trailers)
		}
		if s.ahead.unsure.searched != len(unsure)+1 || s.ahead.context.searched != 1 {
			t.Errorf("after ack %d: %+v", i, s.ahead)
		}
	}
}
