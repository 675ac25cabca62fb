package stores

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/sim/swarm"
)

// Plan says everything about a run. Nodes are numbered from 1.
type Plan struct {
	Seed  swarm.Seed `json:"seed"`
	Cause string     `json:"cause,omitempty"` // of a regression: why it failed, in a sentence
	Nodes int        `json:"nodes"`
	// Payload is the most bytes in a datagram.
	Payload int `json:"payload"`
	// What happens to datagrams, in percent.
	Loss  int `json:"loss,omitempty"`
	Twice int `json:"twice,omitempty"`
	Late  int `json:"late,omitempty"`
	// Delay is how late the late ones may be; the others take up to 50 ms.
	Delay swarm.Duration `json:"delay,omitempty"`
	// Offline is how long nothing must be heard of a member until it is forgotten.
	Offline swarm.Duration `json:"offline"`
	// Graves is how many forgotten deletions a node remembers. If it is 0, the other rules are
	// tested alone. Then a node that has lost its memory writes nothing until it has heard from one
	// that has not.
	Graves int `json:"graves,omitempty"`
	// Records is how many records of replaced writes a node keeps for members that may not have
	// seen those writes. 0 means a limit that no run reaches. If it is 1 and Graves is set, each death also looks
	// ten minutes older, so that a short run reaches the time after which too many tombstones no longer wait for a dead member.
	Records int `json:"records,omitempty"`
	// Together says that writes of one step leave in one packet, as those of a node do; otherwise
	// each has a packet of its own, which may get lost.
	Together bool `json:"together,omitempty"`
	// Epochs is how many ended epochs a writer leaves open; 0 means more than any run has. A write of a
	// closed epoch may be lost, so losses are not reported if it is set.
	Epochs int `json:"epochs,omitempty"`
	// Short says that Offline is so short that both sides of a cut forget each other.
	Short   bool           `json:"short,omitempty"`
	Horizon swarm.Duration `json:"horizon"` // when all faults end
	Acts    []Act          `json:"acts"`
}

// Act is something that an application does, or that happens to its node.
type Act struct {
	At   swarm.Duration `json:"at"`
	Do   Deed           `json:"do"`
	Node int            `json:"node,omitempty"`
	Key  string         `json:"key,omitempty"`
	// Text is the element of a set.
	Text string         `json:"text,omitempty"`
	Len  int            `json:"len,omitempty"` // of a value
	TTL  swarm.Duration `json:"ttl,omitempty"` // of a value; 0: for ever
	// Lease makes a value end with its writer.
	Lease bool           `json:"lease,omitempty"`
	Side  []int          `json:"side,omitempty"` // of a cut: these from all others
	For   swarm.Duration `json:"for,omitempty"`  // of a cut or crash
	Skew  swarm.Duration `json:"skew,omitempty"` // how far ahead a wall clock is from then on
}

// Deed is a kind of act.
type Deed string

// The deeds.
const (
	Put    Deed = "put"
	Delete Deed = "delete"
	Count  Deed = "count"  // in a counter
	Add    Deed = "add"    // to a set
	Remove Deed = "remove" // from a set
	Assign Deed = "assign" // to a register
	Cut    Deed = "cut"    // a partition
	Skew   Deed = "skew"   // a wall clock is set
	Save   Deed = "save"   // to disk
	Crash  Deed = "crash"  // back in a new epoch, with what was saved last
	Wipe   Deed = "wipe"   // back in a new epoch, with nothing else
	// Restore starts the node again in the epoch that it was in, with what was saved last,
	// as from a backup while the clock is wrong.
	Restore Deed = "restore"
)

var deeds = []Deed{Put, Delete, Count, Add, Remove, Assign, Cut, Skew, Save, Crash, Wipe, Restore}

// ErrPlan is wrapped by every error about a plan.
var ErrPlan = errors.New("plan")

// Parse reads a plan, and checks that it can be played.
func Parse(text []byte) (*Plan, error) {
	p := new(Plan)
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(p); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrPlan, err)
	}
	if p.Nodes < 1 || p.Nodes > nodesMax {
		return nil, fmt.Errorf("%w: %d nodes, want 1 to %d", ErrPlan, p.Nodes, nodesMax)
	}
	for i, a := range p.Acts {
		if !slices.Contains(deeds, a.Do) || a.Do != Cut && (a.Node < 1 || a.Node > p.Nodes) {
			return nil, fmt.Errorf("%w: act %d: no %q at node %d", ErrPlan, i+1, a.Do, a.Node)
		}
	}
	return p, nil
}

// nodesMax is how many nodes one byte of an identity can distinguish.
const nodesMax = 255

// Encode returns the text of a plan, as Parse reads it.
func (p *Plan) Encode() []byte {
	text, err := json.MarshalIndent(p, "", " ")
	if err != nil {
		panic(err) // numbers and strings always encode
	}
	return append(text, '\n')
}
