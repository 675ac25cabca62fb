package connections

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// After the handshake, each side sends one greeting:
//
//	dialer    8 epoch | 2 size | the name of the listener
//	acceptor  8 epoch | 1 status

// status is the acceptor's answer to a dial.
type status uint8

const (
	accepted status = iota
	notListening
	tooMany
	notListed
)

func (s status) err() error {
	switch s {
	case accepted:
		return nil
	case notListening:
		return ErrNotListening
	case tooMany:
		return fmt.Errorf("%w: the member's listener has reached a limit", ErrTooMany)
	case notListed:
		return fmt.Errorf("%w: it does not list this node as a live member", view.ErrRefused)
	}
	return fmt.Errorf("%w: status %d", seal.Malformed, s)
}

func writeRequest(w io.Writer, epoch uint64, name string) error {
	text := binary.BigEndian.AppendUint64(nil, epoch)
	text = binary.BigEndian.AppendUint16(text, uint16(len(name))) //nolint:gosec // at most nameMax
	_, err := w.Write(append(text, name...))
	return err
}

func readRequest(r io.Reader) (epoch uint64, name string, err error) {
	var head [10]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, "", err
	}
	size := binary.BigEndian.Uint16(head[8:])
	if size == 0 || size > nameMax {
		return 0, "", seal.Malformed
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(r, text); err != nil {
		return 0, "", err
	}
	return binary.BigEndian.Uint64(head[:]), string(text), nil
}

func writeAnswer(w io.Writer, epoch uint64, s status) error {
	_, err := w.Write(append(binary.BigEndian.AppendUint64(nil, epoch), byte(s)))
	return err
}

// readAnswer returns the acceptor's epoch, or its refusal as an error.
func readAnswer(r io.Reader) (epoch uint64, err error) {
	var text [9]byte
	if _, err := io.ReadFull(r, text[:]); err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint64(text[:]), status(text[8]).err()
}

const (
	// listedWait is how long a node waits until it lists the peer of a new connection. A member that has just joined or
	// restarted can be faster than the gossip about it.
	listedWait = 2 * time.Second
	// listedRetry is how often it looks meanwhile.
	listedRetry = 10 * time.Millisecond
)

// awaitListed returns a member once it is present in an epoch, or false after listedWait.
func (t *Table) awaitListed(ctx context.Context, id member.NodeID, epoch uint64) (view.Member, bool) {
	ctx, cancel := context.WithTimeout(ctx, listedWait)
	defer cancel()
	for {
		members := t.cfg.Members()
		if lists(members, id, epoch) {
			return members.LookupID(id)
		}
		if !sleep.For(ctx, listedRetry) {
			return view.Member{}, false
		}
	}
}
