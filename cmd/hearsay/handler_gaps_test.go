package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/tlsfiles"
)

func TestAfterAGapAReaderIsToldTheDifference(t *testing.T) {
	one := func(id, status string) life {
		return life{member: api.Member{ID: id, Name: id[:1]}, status: status}
	}
	flapping := one("f", memberJoin)
	flapping.member.Flapping = true
	moved := one("a", memberJoin)
	moved.member.Address = "there"
	tagged := moved
	tagged.tags = "db\trole=db"
	l := lives{}
	for _, step := range []struct {
		name     string
		list     []life
		complete bool
		want     string
	}{
		{"the first list", []life{one("a", memberJoin), one("b", memberJoin), one("c", memberJoin), one("d", memberFailed), flapping}, true, "join a, join b, join c"},
		{"an agent that loads", []life{one("a", memberJoin)}, false, ""},
		{"departures", []life{one("a", memberJoin), one("b", memberLeave), one("d", memberJoin)}, true, "leave b, failed c, join d"},
		{"a return and a move", []life{moved, one("b", memberJoin), one("d", memberJoin)}, true, "update a, join b"},
		{"a rebuilt host", []life{moved, one("b2", memberJoin), one("d", memberJoin)}, true, "join b"},
		{"new tags", []life{tagged, one("b2", memberJoin), one("d", memberFailed)}, true, "failed d, update a"},
	} {
		var told []string
		for _, e := range l.eventsTo(step.list, step.complete) {
			if l.isNews(&e) && !isReplaced(&e) {
				told = append(told, strings.TrimPrefix(serfKind(&e), "member-")+" "+e.Member.Name)
			}
		}
		if got := strings.Join(told, ", "); got != step.want {
			t.Errorf("%s: told %q, want %q", step.name, got, step.want)
		}
	}
	if l.isNews(&api.Event{Kind: "joined", Member: &moved.member}) || l.isNews(&api.Event{Kind: "died", Member: &api.Member{ID: "d"}}) {
		t.Error("an event is told that a list has told before")
	}
}

func TestEventsThatFindNoRoomAreAGap(t *testing.T) {
	w := waitingEvents{events: make(chan *api.Event, 2)}
	if err := w.fill(func(yield func(api.Event, error) bool) {
		for range 5 {
			yield(api.Event{Kind: "joined"}, nil)
		}
	}); err != nil {
		t.Fatal(err)
	}
	var kinds []string
	lost := 0
	for e, err := range w.all {
		if err != nil {
			t.Fatal(err)
		}
		kinds, lost = append(kinds, e.Kind), lost+e.Count
	}
	if got := strings.Join(kinds, " "); got != "lagged joined joined resync" || lost != 3 {
		t.Errorf("got %s, and %d lost", got, lost)
	}
}

func TestACommandSaysOnceWhyItWaitsAndEndsAtARefusedToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loading := &client.Error{Status: 500, Reason: api.ReasonNotReady, Message: "not loaded"}
		revoked := &client.Error{Status: 403, Reason: api.ReasonToken}
		results := []error{nil, io.ErrUnexpectedEOF, client.ErrUnavailable, loading, loading, nil, revoked}
		var stderr bytes.Buffer
		var last error
		for _, last = range follow(&terminal{ctx: t.Context(), stderr: &stderr}, new(patience), func(context.Context) iter.Seq2[int, error] {
			return func(yield func(int, error) bool) {
				for more := true; more; results = results[1:] {
					more = yield(0, results[0])
				}
			}
		}) {
		}
		want := "hearsay: the agent ended the stream; waiting until it is back\nhearsay: waiting for the agent: not loaded\nhearsay: the agent is back\n"
		if stderr.String() != want || !errors.Is(last, revoked) {
			t.Errorf("ended with %v, and printed\n%s", last, &stderr)
		}
	})
}

func TestACommandWaitsOutWhatKeepsItFromAnAgentThatItHasReached(t *testing.T) {
	for _, c := range []struct {
		err            error
		atFirst, later bool
	}{
		{&client.Error{Status: 429}, true, true},
		{&client.Error{Status: 404}, false, true}, // a proxy has dropped the route to an agent that restarts
		{&tlsfiles.HandshakeError{Cause: "expired"}, false, true},
		{&client.Error{Status: 401}, false, false},
		{&client.Error{Status: 404, Reason: api.ReasonNotFound}, false, false},
	} {
		var said strings.Builder
		out, p := &terminal{stderr: &said}, patience{reached: true}
		p.bears(out, client.ErrUnavailable, true)
		if p.bears(out, c.err, false) != c.later || strings.Contains(said.String(), c.err.Error()) != c.later {
			t.Errorf("%v: the command should wait: %t; it says %q", c.err, c.later, &said)
		}
		if new(patience).bears(out, c.err, true) != c.atFirst {
			t.Errorf("%v at the start: the command should wait: %t", c.err, c.atFirst)
		}
	}
}
