package swarm

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/wire"
)

// decoder is a message of any type.
type decoder interface {
	wire.Message
	Decode(body []byte) error
}

// prototypes has a message of each type.
var prototypes = []decoder{
	new(wire.Ping), new(wire.Ack), new(wire.PingReq), new(wire.Nack), new(wire.Record), new(wire.Accuse),
	new(wire.MetaWrite), new(wire.Advert), new(wire.Delta), new(wire.State), new(wire.Digest), new(wire.Entries),
	new(wire.Want), new(wire.Join), new(wire.JoinAck), new(wire.Referral), new(wire.Leave), new(wire.LeaveAck),
	new(wire.Relay), new(wire.RelayAck), new(wire.Report), new(wire.Heard), new(wire.Pull), new(wire.Answer),
	new(wire.Direct), new(wire.HeardRoot), new(wire.Refusal), new(wire.Flow), new(wire.Late), new(wire.Opinion),
	new(wire.Coordinate), new(wire.Observed), new(wire.Rejection), new(wire.Clock),
	new(wire.FactWrite), new(wire.Roots), new(wire.Vector), new(wire.Range),
	new(wire.Detour), new(wire.Fragment), new(wire.FragmentAck), new(wire.Padding), new(wire.Echo), new(wire.Published),
	new(wire.Unsure), new(wire.Context),
	new(wire.Gist), new(wire.SketchWant), new(wire.Sketch), new(wire.Dots), new(wire.Round), new(wire.WriteBroadcasts),
	new(wire.SliceHashes),
}

// decode returns the first message of a payload, and the rest. The message is nil if its type is not known.
func decode(payload []byte) (m decoder, rest []byte, err error) {
	t, body, rest, err := wire.Next(payload)
	if err != nil {
		return nil, nil, fmt.Errorf("malformed (%w)", err)
	}
	at := slices.IndexFunc(prototypes, func(m decoder) bool { return m.Type() == t })
	if at < 0 {
		return nil, rest, nil
	}
	m = reflect.New(reflect.TypeOf(prototypes[at]).Elem()).Interface().(decoder)
	if err := m.Decode(body); err != nil {
		return nil, nil, fmt.Errorf("malformed %v (%w)", t, err)
	}
	return m, rest, nil
}

// malformed returns the offset of the first message of a payload that cannot be decoded, and false
// if there is none.
func malformed(payload []byte) (at int, found bool) {
	for at < len(payload) {
		_, rest, err := decode(payload[at:])
		if err != nil {
			return at, true
		}
		at = len(payload) - len(rest)
	}
	return 0, false
}

// Describe returns one line for the messages in a payload.
func Describe(payload []byte) string {
	var lines []string
	for len(payload) > 0 {
		m, rest, err := decode(payload)
		switch {
		case err != nil:
			lines = append(lines, err.Error())
		case m == nil:
			lines = append(lines, wire.Type(payload[0]).String())
		default:
			lines = append(lines, m.Describe())
		}
		payload = rest
	}
	return strings.Join(lines, "; ")
}
