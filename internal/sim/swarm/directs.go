package swarm

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
)

// directs makes nodes call Send, and checks what Send promises:
//
//	B1  a message is delivered unchanged, only to its receiver, and in the name of its sender
//	B2  a process delivers a message at most once
//	B5  a call ends at most once, and succeeds only after the receiver has delivered the message
//
// It follows from B5 that messages arrive in order if each is sent after the previous call has succeeded.
type directs struct {
	*play
	roster *roster

	calls []*directCall // each payload begins with its index here
}

// directCall is one call of Send.
type directCall struct {
	from, to int // slots
	size     int
	seq      uint64 // the sender's number for the message
	state    callState

	delivered    bool // by any process of the receiver
	deliveredNow bool // by its present process
}

type callState uint8

const (
	callWaiting callState = iota
	callSucceeded
	callFailed // or canceled, or its process has ended
)

// send calls Send. While faults last, every fourth call is canceled after sendTimeout.
func (d *directs) send(from, to, size int) *directCall {
	number := uint64(len(d.calls))
	call := &directCall{from: from, to: to, size: size}
	d.calls = append(d.calls, call)
	in := core.Send{To: d.c.ID(to), Topic: "d", Payload: payload(number, size)}
	d.c.Step(from, &in)
	call.seq = in.Seq
	switch {
	case in.Err != nil:
		call.state = callFailed
	case in.Arrived:
		d.succeed(call)
	case number%4 == 3:
		d.after(sendTimeout, func() { d.cancel(call) })
	}
	return call
}

func (d *directs) cancel(call *directCall) {
	if call.state == callWaiting && d.awake(call.from) {
		d.c.Step(call.from, &core.Withdraw{To: d.c.ID(call.to), Seq: call.seq})
		call.state = callFailed
	}
}

// stopping ends the calls of a process, and forgets what the process has delivered.
func (d *directs) stopping(slot int) {
	for _, call := range d.calls {
		if call.from == slot && call.state == callWaiting {
			call.state = callFailed
		}
		if call.to == slot {
			call.deliveredNow = false
		}
	}
}

func (d *directs) stepped(slot int, out *core.Output) {
	for i := range out.Events {
		switch e := &out.Events[i]; {
		case e.Kind == effect.MessageReceived && e.Direct:
			d.onDelivery(slot, e)
		case e.Kind == effect.SendEnded && e.Seq != 0:
			d.onEnd(slot, e)
		}
	}
}

func (d *directs) onDelivery(slot int, e *core.Event) {
	d.checker.Noted(check.B1)
	call := d.callOf(e.Value)
	if call == nil || call.to != slot || d.c.ID(call.from) != e.ID {
		d.checker.Fail(check.B1, slot, "it delivers a direct message that the sender did not send to it")
		return
	}
	d.checker.Noted(check.B2)
	if call.deliveredNow {
		d.fail(check.B2, call, "is delivered twice")
	}
	call.delivered = true
	call.deliveredNow = true
}

// callOf returns the call that sent a payload, or nil if there is no such call.
func (d *directs) callOf(got []byte) *directCall {
	if len(got) < 8 {
		return nil
	}
	number := binary.BigEndian.Uint64(got)
	if number >= uint64(len(d.calls)) || !bytes.Equal(got, payload(number, d.calls[number].size)) {
		return nil
	}
	return d.calls[number]
}

func (d *directs) onEnd(slot int, e *core.Event) {
	i := slices.IndexFunc(d.calls, func(call *directCall) bool {
		return call.from == slot && call.seq == e.Seq && call.state == callWaiting
	})
	switch {
	case i < 0:
		d.checker.Fail(check.B5, slot, "it reports the end of a Send that does not wait")
	case e.Done:
		d.succeed(d.calls[i])
	default:
		d.calls[i].state = callFailed
	}
}

func (d *directs) succeed(call *directCall) {
	call.state = callSucceeded
	d.checker.Noted(check.B5)
	if !call.delivered {
		d.fail(check.B5, call, "succeeds, but the message was not delivered")
	}
}

// firstWaiting returns the oldest call that waits at one of some slots, or nil if no call waits there.
func (d *directs) firstWaiting(slots []int) *directCall {
	for _, call := range d.calls {
		if call.state == callWaiting && slices.Contains(slots, call.from) {
			return call
		}
	}
	return nil
}

func (d *directs) fail(rule check.Invariant, call *directCall, what string) {
	d.checker.Fail(rule, call.from, "its Send of %d bytes to node %d %s", call.size, d.roster.nodes[call.to]+1, what)
}
