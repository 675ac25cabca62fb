package swarm

import (
	"fmt"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// decode returns the first message of a payload, and the rest. The message is nil if its type is not known.
func decode(payload []byte) (m wire.Message, rest []byte, err error) {
	t, body, rest, err := wire.Next(payload)
	if err != nil {
		return nil, nil, fmt.Errorf("malformed (%w)", err)
	}
	if m, err = new(wire.Inbox).Decode(t, body); err != nil {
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
