package gap

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestFullAgesNeverMakeABroadcastOlder(t *testing.T) {
	at := func(seq uint64) member.Time { return member.Time(seq) * member.Time(time.Second) }
	var a Ages
	for seq := range uint64(20) {
		a.Add(at(seq), seq)
	}
	for seq := range uint64(20) {
		if got := a.KnownSince(member.Never, seq); got < at(seq) || got > at(19) {
			t.Fatalf("number %d is known since %v", seq, got)
		}
	}
	a.Trim(2)
	if a.Oldest() != at(3) {
		t.Fatalf("the oldest time is %v", a.Oldest())
	}
}

func TestTheLatestSourcesAndTheFallbacksTakeTurns(t *testing.T) {
	var s Sources[rune]
	for _, peer := range "abcdec" {
		s.Add(Offer[rune]{From: peer})
	}
	s.Prefer('c')
	for _, want := range "cdezbc" {
		if got := s.Next([]Offer[rune]{{From: 'z'}}).From; got != want {
			t.Fatalf("it is the turn of %c, want %c", got, want)
		}
	}
}

func TestPullsShrinkAndSlowDownUntilAResponseArrives(t *testing.T) {
	var p Pulls
	for range 20 {
		p.Begin()
		p.OnSent(p.Limit())
	}
	if p.Limit() != pullMin || p.Patience(time.Millisecond, time.Second) != time.Second {
		t.Fatalf("without responses: %+v", p)
	}
	for i := range pullMin {
		if awaited, complete := p.OnArrival(); !awaited || complete != (i == pullMin-1) {
			t.Fatalf("arrival %d: %t, %t", i, awaited, complete)
		}
	}
	p.Begin()
	if p.Limit() != 2*pullMin || p.Patience(time.Millisecond, time.Second) != time.Millisecond {
		t.Fatalf("after a response: %+v", p)
	}
}
