package request

import (
	"errors"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/frontend/outgoing"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// These tests give a table the events that a cluster rarely produces. Packages sim and test/api cover whole nodes.

var (
	listed   = member.NodeID{1} // by the rig's machine
	unlisted = member.NodeID{2}
)

const listedEpoch = 5

// rig is a table with one reader for each topic. Its messages stay on their way until the test ends them.
type rig struct {
	*Table
	now       core.Time
	sent      []wire.Call // the sequence number of a message is its index plus 1
	withdrawn []uint64
	requests  uint64
}

// noKeys accepts all signatures.
type noKeys struct{}

func (noKeys) Verify(member.NodeID, *[wire.PublicKeySize]byte, []byte, *[wire.SignatureSize]byte) bool {
	return true
}

func (noKeys) Sign([]byte) (signature [wire.SignatureSize]byte) { return signature }

// machineIn returns a machine that lists its member in an epoch.
func machineIn(t *testing.T, epoch member.Epoch) *core.Machine {
	machine, err := core.New(0, core.Config{
		ID: listed, Name: "listed", Epoch: epoch, Addrs: []netip.AddrPort{netip.MustParseAddrPort("10.0.0.1:1")},
		Timing: core.LAN(), Keys: noKeys{}, Rand: rand.New(rand.NewPCG(1, 1)),
	})
	if err != nil {
		t.Fatal(err)
	}
	return machine
}

func newRig(t *testing.T) *rig {
	r := new(rig)
	r.Table = NewTable(Config{
		Self: listed, Machine: machineIn(t, listedEpoch), Queue: &outgoing.Queue{Step: r.step}, BytesMax: 1 << 20,
		Now:      func() core.Time { return r.now },
		Question: func(e *core.Event) view.Question { return view.Question{Topic: e.Key, Payload: e.Value} },
		Offer:    func(view.Question) (taken, full int) { return 1, 0 },
		OnShed:   func() {},
	})
	return r
}

func (r *rig) step(in core.Input) {
	switch in := in.(type) {
	case *core.Send:
		r.sent = append(r.sent, in.Call)
		in.Seq = uint64(len(r.sent))
	case *core.Withdraw:
		r.withdrawn = append(r.withdrawn, in.Seq)
	}
}

func (r *rig) note(e core.Event) {
	r.Note(&e)
	r.Flush()
}

func (r *rig) receive(from member.NodeID, epoch member.Epoch) ID {
	r.requests++
	id := ID{from, epoch, wire.DirectSeq + r.requests}
	r.note(core.Event{Kind: effect.RequestReceived, ID: from, Epoch: epoch, Seq: id.Seq, Key: "job", Elapsed: time.Minute})
	return id
}

func (r *rig) requireReplies(t *testing.T, want ...wire.CallKind) {
	t.Helper()
	var got []wire.CallKind
	for _, call := range r.sent {
		got = append(got, call.Kind)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the replies have the kinds %v, want %v", got, want)
	}
}

func TestOnlyTheMemberThatWasAskedCanReply(t *testing.T) {
	r, got := newRig(t), ""
	r.Start(NewCall(listed, "job", nil, time.Minute, func(answer []byte, _ error) { got += string(answer) }))
	for _, from := range []member.NodeID{unlisted, listed} {
		r.note(core.Event{Kind: effect.ReplyReceived, ID: from, Seq: wire.DirectSeq + 1, Count: int(wire.CallAnswered), Value: from[:1]})
	}
	if got != string(listed[:1]) {
		t.Errorf("the answer is %q", got)
	}
}

// The earlier process may have run a handler, so the caller must not be told that a retry is safe.
func TestARequestToAnEarlierProcessFailsAsGone(t *testing.T) {
	server := newRig(t)
	server.note(core.Event{Kind: effect.RequestReceived, ID: unlisted, Seq: wire.DirectSeq + 1, Key: "job", Elapsed: time.Minute, Done: true})
	if len(server.sent) != 1 {
		t.Fatalf("the replies are %v", server.sent)
	}
	caller := newRig(t)
	var result error
	caller.Start(NewCall(listed, "job", nil, time.Minute, func(_ []byte, err error) { result = err }))
	caller.note(core.Event{Kind: effect.ReplyReceived, ID: listed, Seq: wire.DirectSeq + 1, Count: int(server.sent[0].Kind)})
	if !errors.Is(result, view.ErrGone) {
		t.Errorf("got %v", result)
	}
}

// A member that Config.Admit rejects is forgotten at once, without a death.
func TestAForgottenMemberIsNotSaidToHaveRestarted(t *testing.T) {
	r := newRig(t)
	var result error
	r.Start(NewCall(unlisted, "job", nil, time.Minute, func(_ []byte, err error) { result = err }))
	r.note(core.Event{Kind: effect.MemberForgotten, ID: unlisted})
	if !errors.Is(result, view.ErrGone) || errors.Is(result, errRestarted) {
		t.Errorf("got %v", result)
	}
}

func TestARequestOutlastsARefutationOfItsMember(t *testing.T) {
	r := newRig(t)
	r.Start(NewCall(listed, "job", nil, time.Minute, func(_ []byte, err error) { t.Errorf("the call has ended with %v", err) }))
	r.note(core.Event{Kind: effect.MemberRefuted, ID: listed})
}

func TestOnlyRepliesToAnEarlierProcessAreGivenUp(t *testing.T) {
	r := newRig(t)
	_ = r.Answer(r.receive(listed, listedEpoch), nil)
	_ = r.Answer(r.receive(unlisted, listedEpoch-1), nil)
	late := r.receive(listed, listedEpoch)
	r.note(core.Event{Kind: effect.MemberRefuted, ID: listed})
	if len(r.withdrawn) > 0 {
		t.Errorf("nobody has restarted, but the messages %v were withdrawn", r.withdrawn)
	}

	r.Machine = machineIn(t, listedEpoch+1)
	r.note(core.Event{Kind: effect.MemberUpdated, ID: listed})
	if !slices.Equal(r.withdrawn, []uint64{1}) {
		t.Errorf("the messages %v were withdrawn after a restart", r.withdrawn)
	}
	_ = r.Answer(late, nil)
	r.requireReplies(t, wire.CallAnswered, wire.CallAnswered)
}

func TestOnlyARefusedAnswerIsFollowedByAnotherReply(t *testing.T) {
	for name, c := range map[string]struct {
		end  core.Event // of each message
		want []wire.CallKind
	}{
		"delivered": {core.Event{Done: true}, []wire.CallKind{wire.CallAnswered}},
		"gone":      {core.Event{}, []wire.CallKind{wire.CallAnswered}},
		"refused":   {core.Event{Reason: "refused"}, []wire.CallKind{wire.CallAnswered, wire.CallFailed}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			_ = r.Answer(r.receive(listed, listedEpoch), nil)
			for range 3 {
				c.end.Seq++
				r.Queue.Ended(&c.end)
				r.Flush()
			}
			r.requireReplies(t, c.want...)
		})
	}
}

func TestAMemberIsBusyWithTooManyOpenRequests(t *testing.T) {
	r := newRig(t)
	for range openMax + 1 {
		r.receive(listed, listedEpoch)
	}
	r.requireReplies(t, wire.CallBusy)
}

func TestAMemberIsBusyWithTooManyUndeliveredReplies(t *testing.T) {
	r, answer := newRig(t), make([]byte, backlogMax/128)
	for range 128 + 1 {
		_ = r.Answer(r.receive(listed, listedEpoch), answer)
	}
	r.requireReplies(t, append(slices.Repeat([]wire.CallKind{wire.CallAnswered}, 128), wire.CallBusy)...)
}

func TestACancellationThatOvertakesItsRequestKeepsItFromRunning(t *testing.T) {
	r, offered := newRig(t), 0
	r.Offer = func(view.Question) (taken, full int) { offered++; return 1, 0 }
	r.note(core.Event{Kind: effect.ReplyReceived, ID: listed, Epoch: listedEpoch, Seq: wire.DirectSeq + 1, Count: int(wire.CallCanceled)})
	r.receive(listed, listedEpoch)
	r.now = r.Deadline()
	if r.Flush(); offered > 0 || r.Len() > 0 {
		t.Errorf("the request was offered %d times, and %d entries remain", offered, r.Len())
	}
}

func TestACancellationStopsTheReply(t *testing.T) {
	r := newRig(t)
	id := r.receive(listed, listedEpoch)
	_ = r.Answer(id, nil)
	r.note(core.Event{Kind: effect.ReplyReceived, ID: id.Asker, Epoch: id.Epoch, Seq: id.Seq, Count: int(wire.CallCanceled)})
	if !slices.Equal(r.withdrawn, []uint64{1}) || r.Len() > 0 {
		t.Errorf("the messages %v were withdrawn, and %d entries remain", r.withdrawn, r.Len())
	}
}

func TestACancellationIsSentUntilTheDeadlineOfItsCall(t *testing.T) {
	r := newRig(t)
	call := NewCall(listed, "job", nil, time.Minute, nil)
	r.Start(call)
	r.Cancel(call)
	r.requireReplies(t, wire.CallRequest, wire.CallCanceled)

	r.now = r.now.Add(2 * time.Minute) // nobody has acknowledged the cancellation
	r.Flush()
	if r.Len()+r.Queue.Len() > 0 {
		t.Errorf("%d entries and %d messages remain", r.Len(), r.Queue.Len())
	}
}

func TestARequestWaitsForAHandlerForAsLongAsTheNodeSyncs(t *testing.T) {
	r := newRig(t)
	r.Offer = func(view.Question) (taken, full int) { return 0, 0 }
	r.Machine.Step(0, &core.Seeds{Lookup: catchup.Unresolved})
	r.Machine.Step(0, &core.CatchUp{Saved: catchup.Presumed(false)})
	r.Begin()
	r.receive(listed, listedEpoch)
	for len(r.sent) == 0 {
		r.now = r.Deadline()
		r.Flush()
	}
	r.requireReplies(t, wire.CallUnhandled)
	if waited := r.now.Sub(0); waited != time.Minute-refusalLead {
		t.Errorf("the request was refused after %v", waited)
	}
}

func TestTooManyRequestsDoNotWaitForAStartingNode(t *testing.T) {
	r := newRig(t)
	r.Offer = func(view.Question) (taken, full int) { return 0, 0 }
	r.Begin()
	for range WaitingMax + 1 {
		r.receive(listed, listedEpoch)
	}
	r.requireReplies(t, wire.CallBusy)
}
