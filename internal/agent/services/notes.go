package services

import "time"

// Note is something that happened, for the log. The comment of its kind names its fields.
type Note struct {
	Kind                 NoteKind
	Node, Service, Check string // a service of this node by its ID, others by name
	Status               Status
	Text                 string
	Count                int
}

// NoteKind says what happened.
type NoteKind uint8

// The kinds of notes.
const (
	ServiceRegistered   NoteKind = iota + 1 // Service; Text is its name
	ServiceDeregistered                     // Service; Text is the cause
	CheckRegistered                         // Service, Check
	CheckDeregistered                       // Service, Check
	MaintenanceBegan                        // Service; Text is the reason
	MaintenanceEnded                        // Service
	NodeRegistered                          // Node, Service: of a node without an agent
	NodeDeregistered                        // Node, Service, Check: the same
	NotRestored                             // Service; Text is the cause

	StatusChanged   // Service, Check, Status, and Node if that has no agent; Text is the output
	LastResortBegan // Service, Count instances
	LastResortEnded // Service
	Unreadable      // Node; Text is the key and the cause
	NotPublished    // Text is the cause

	Suppressed // Count notes were left out
)

const (
	// noteBurst notes may come at once, and then one in each noteEvery: a host that starts 100
	// services logs all of them, and an application in a loop no more than 100 MB a day.
	noteBurst = 200
	noteEvery = 200 * time.Millisecond
	// suppressedEvery is how often the notes that were left out are counted in the log.
	suppressedEvery = 10 * time.Second
)

// notes bounds the rate of notes. Those before StatusChanged have a bound of their own, so that a
// flapping check cannot hide a deregistration.
type notes struct {
	paid       [2]time.Time // when the notes so far would have ended at the steady rate
	suppressed int
	timer      timer
}

// Note takes notes of the driver, so that the same bound holds for them.
func (s *step) Note(notes ...Note) {
	for _, n := range notes {
		s.note(n)
	}
}

// note adds a note to the output, unless there were too many lately.
func (s *step) note(n Note) {
	paid := &s.notes.paid[0]
	if n.Kind >= StatusChanged {
		paid = &s.notes.paid[1]
	}
	if paid.Before(s.now) {
		*paid = s.now
	}
	if paid.Sub(s.now) < noteBurst*noteEvery {
		*paid = paid.Add(noteEvery)
		s.out.Notes = append(s.out.Notes, n)
		return
	}
	if s.notes.suppressed++; s.notes.suppressed == 1 {
		s.notes.timer.fire = s.noteSuppressed
		s.timers.set(&s.notes.timer, s.now.Add(suppressedEvery))
	}
}

func (s *step) noteSuppressed() {
	s.out.Notes = append(s.out.Notes, Note{Kind: Suppressed, Count: s.notes.suppressed})
	s.notes.suppressed = 0
}

func statusNote(node, service, check string, s Status, output string) Note {
	return Note{Kind: StatusChanged, Node: node, Service: service, Check: check, Status: s, Text: cutOutput(firstLine(output), publishedMax)}
}
