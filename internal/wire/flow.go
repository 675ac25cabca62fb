package wire

import (
	"encoding/binary"
	"fmt"
)

// Flow controls a transfer: an answer that is so large that it is sent in batches, each after the
// one before it has arrived. Package internal/core/internal/flow has the rules.
//
//	subject (1) | stage (1) | batch (uvarint) | left (uvarint)
type Flow struct {
	Subject FlowSubject
	Stage   FlowStage
	Batch   uint64 // numbers the batches of the sender of the data
	// Left is how much follows this batch: writes of shared facts, or members. It is 0 for the last
	// batch, and in the answers.
	Left uint64
}

// FlowSubject says what a transfer carries. Transfers of different subjects do not wait for each
// other.
type FlowSubject uint8

// The subjects.
const (
	FlowMembers FlowSubject = iota // records and metadata
	FlowFacts
	flowSubjects
)

// FlowStage says what has become of a batch.
type FlowStage uint8

// The stages.
const (
	FlowComing FlowStage = iota // the batch is on its way
	FlowHeard                   // the answer to FlowComing
	FlowSent                    // behind the batch
	FlowTaken                   // the answer to FlowSent
	FlowHold                    // no batch is on its way, but more will follow; it is not answered
	FlowEnough                  // FlowTaken of a joiner that wants no more members from this contact
	flowStages
)

// Type implements [Message].
func (*Flow) Type() Type { return TypeFlow }

// AppendBody implements [Message].
func (m *Flow) AppendBody(b []byte) []byte {
	b = append(b, byte(m.Subject), byte(m.Stage))
	return binary.AppendUvarint(binary.AppendUvarint(b, m.Batch), m.Left)
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Flow) Decode(body []byte) error {
	r := reader{b: body}
	if m.Subject = FlowSubject(r.u8("flow subject")); m.Subject >= flowSubjects {
		r.fail("flow subject")
	}
	if m.Stage = FlowStage(r.u8("flow stage")); m.Stage >= flowStages {
		r.fail("flow stage")
	}
	if m.Stage == FlowEnough && m.Subject != FlowMembers {
		r.fail("flow stage")
	}
	m.Batch, m.Left = r.uvarint("flow batch"), r.uvarint("flow left")
	return r.done()
}

// Describe implements [Message].
func (m *Flow) Describe() string {
	text := fmt.Sprintf("flow %s batch %d %s",
		[...]string{"members", "facts"}[m.Subject], m.Batch, [...]string{"coming", "heard", "sent", "taken", "hold", "enough"}[m.Stage])
	return text + when(m.Left > 0, ", %d left", m.Left)
}
