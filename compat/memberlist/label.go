package memberlist

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
)

// A label travels in front of a packet or stream, for transports that add and remove it
// themselves:
//
//	+------+--------+-----------------+
//	| 0xf4 | length | label           |
//	| 1    | 1      | 1 to 255        |
//	+------+--------+-----------------+

// LabelMaxSize is the longest label, in bytes.
const LabelMaxSize = 255

const labelMagic = 0xf4

var errLabelCut = errors.New("label: header ends too early")

// AddLabelHeaderToPacket returns a packet with a label in front. Without a label it
// returns buf.
func AddLabelHeaderToPacket(buf []byte, label string) ([]byte, error) {
	switch {
	case label == "":
		return buf, nil
	case len(label) > LabelMaxSize:
		return buf, fmt.Errorf("label: %d bytes, limit %d", len(label), LabelMaxSize)
	}
	return slices.Concat([]byte{labelMagic, byte(len(label))}, []byte(label), buf), nil
}

// RemoveLabelHeaderFromPacket returns what follows the label of a packet, and the label, if
// there is one.
func RemoveLabelHeaderFromPacket(buf []byte) (newBuf []byte, label string, err error) {
	if len(buf) == 0 || buf[0] != labelMagic {
		return buf, "", nil
	}
	if label, err = readLabel(bytes.NewReader(buf)); err != nil {
		return nil, "", err
	}
	return buf[2+len(label):], label, nil
}

// readLabel reads a header that is known to begin with the magic byte.
func readLabel(r io.Reader) (string, error) {
	var head [2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return "", labelCut(err)
	}
	if head[1] == 0 {
		return "", errors.New("label: header without a label")
	}
	label := make([]byte, head[1])
	_, err := io.ReadFull(r, label)
	return string(label), labelCut(err)
}

// AddLabelHeaderToStream writes a label to a stream that nothing was written to yet.
// Without a label it does nothing.
func AddLabelHeaderToStream(conn net.Conn, label string) error {
	header, err := AddLabelHeaderToPacket(nil, label)
	if err != nil || header == nil {
		return err
	}
	_, err = conn.Write(header)
	return err
}

// RemoveLabelHeaderFromStream reads the label of a stream, if it has one, and returns a
// connection that reads what follows. After an error the caller closes conn.
func RemoveLabelHeaderFromStream(conn net.Conn) (net.Conn, string, error) {
	r := bufio.NewReader(conn)
	first, err := r.Peek(1)
	if errors.Is(err, io.EOF) {
		return conn, "", nil // an empty stream has no label
	}
	label := ""
	if err == nil && first[0] == labelMagic {
		label, err = readLabel(r)
	}
	if err != nil {
		return nil, "", err
	}
	return &readConn{Conn: conn, r: r}, label, nil
}

func labelCut(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return errLabelCut
	}
	return err
}

// readConn is a connection that is read through a buffer.
type readConn struct {
	net.Conn
	r io.Reader
}

func (c *readConn) Read(b []byte) (int, error) { return c.r.Read(b) }
