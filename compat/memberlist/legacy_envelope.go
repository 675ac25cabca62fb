package memberlist

import (
	"bytes"
	"compress/lzw"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"
)

// legacyEnvelope wraps and unwraps messages. The layers, from the outside in, are each optional:
//
//	label        244, length (1), label
//	encryption   version (1), nonce (12), AES-GCM; on a stream after 10 and a length (4)
//	checksum     12, CRC-32 (4); packets only
//	compression  9, a map with the algorithm and the bytes
//	compound     7, count (1), a length (2) for each part, the parts; packets only
//
// The caller adds and removes the label. Here it is only authenticated.
type legacyEnvelope struct {
	Label string
	// Keys have 16, 24 or 32 bytes. The first one encrypts; any of them decrypts.
	Keys [][]byte
	// AcceptPlaintext and SendPlaintext are for a cluster that changes to or from encryption.
	AcceptPlaintext, SendPlaintext bool
	Compress                       bool
	// Limit is the most bytes that a packet or stream may have, also after decompression.
	Limit int
	// BlockLimit, if set, is a lower limit for the encrypted block of a stream. That has to be read
	// before its sender is known to have a key.
	BlockLimit int
}

// Errors of unwrapping.
var (
	errLegacyKey       = errors.New("message is encrypted with a key that this node does not have")
	errLegacyPlaintext = errors.New("message is not encrypted, and this node has a key")
	errLegacyChecksum  = errors.New("checksum does not match")
)

const (
	// legacyPartOverhead is what a message costs in a compound packet beside its own bytes.
	legacyPartOverhead = 2
	// legacyCompoundOverhead is the type and the count of parts.
	legacyCompoundOverhead = 2
	// legacyCipherOverhead is the version, the nonce and the tag.
	legacyCipherOverhead = 1 + 12 + 16
	// legacyCompressMin spares pings and acks the compression, which does not make them shorter.
	legacyCompressMin = 256

	legacyAlgorithmLZW    = 0
	legacyAlgorithmSnappy = 1 // of Grafana's fork
)

func (e *legacyEnvelope) encrypts() bool { return len(e.Keys) > 0 && !e.SendPlaintext }

// Room returns how many bytes of parts fit into a packet of the given size.
func (e *legacyEnvelope) Room(size int) int {
	size -= legacyCompoundOverhead
	if e.Label != "" {
		size -= 2 + len(e.Label)
	}
	if e.encrypts() {
		size -= legacyCipherOverhead
	}
	return size
}

// Packets wraps encoded messages, in one packet unless they are too many or too long for a compound.
func (e *legacyEnvelope) Packets(parts [][]byte, checksum bool) (packets [][]byte) {
	for len(parts) > 0 {
		n := 0
		for n < min(len(parts), math.MaxUint8) && len(parts[n]) <= math.MaxUint16 {
			n++
		}
		b := parts[0]
		if n > 1 {
			b = legacyCompound(parts[:n])
		}
		parts = parts[max(n, 1):]
		b = e.compress(b)
		if checksum {
			b = append(binary.BigEndian.AppendUint32([]byte{byte(legacyTypeChecksum)}, crc32.ChecksumIEEE(b)), b...)
		}
		if e.encrypts() {
			b = e.encrypt(nil, b)
		}
		packets = append(packets, b)
	}
	return packets
}

func legacyCompound(parts [][]byte) []byte {
	b := []byte{byte(legacyTypeCompound), byte(len(parts))}
	for _, part := range parts {
		b = binary.BigEndian.AppendUint16(b, uint16(len(part)))
	}
	for _, part := range parts {
		b = append(b, part...)
	}
	return b
}

// Stream wraps the one message that a side sends on a stream.
func (e *legacyEnvelope) Stream(m *legacyMessage) []byte {
	b := e.compress(m.EncodeForStream())
	if !e.encrypts() {
		return b
	}
	return e.encrypt(binary.BigEndian.AppendUint32([]byte{byte(legacyTypeEncrypted)}, uint32(len(b)+legacyCipherOverhead)), b)
}

func (e *legacyEnvelope) compress(b []byte) []byte {
	if !e.Compress || len(b) < legacyCompressMin {
		return b
	}
	var packed bytes.Buffer
	w := lzw.NewWriter(&packed, lzw.LSB, 8)
	if _, err := w.Write(b); err != nil || w.Close() != nil {
		return b
	}
	small := legacyNewFields([]byte{byte(legacyTypeCompressed)}).number("Algo", legacyAlgorithmLZW).raw("Buf", packed.Bytes()).b
	if len(small) >= len(b) {
		return b
	}
	return small
}

// legacyAead returns the cipher of a key. It writes a random nonce before each ciphertext.
func legacyAead(key []byte) cipher.AEAD {
	block, err := aes.NewCipher(key)
	if err != nil {
		panic(err) // keyrings check the length
	}
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		panic(err) // it accepts AES
	}
	return gcm
}

// encrypt appends the encrypted bytes to a header, which it authenticates together with the label.
func (e *legacyEnvelope) encrypt(header, b []byte) []byte {
	return legacyAead(e.Keys[0]).Seal(append(header, 1), nil, b, slices.Concat(header, []byte(e.Label)))
}

func (e *legacyEnvelope) decrypt(header, b []byte) ([]byte, error) {
	if len(b) < legacyCipherOverhead || b[0] > 1 {
		return nil, errLegacyPlaintext
	}
	for _, key := range e.Keys {
		plain, err := legacyAead(key).Open(nil, nil, b[1:], slices.Concat(header, []byte(e.Label)))
		switch n := len(plain); {
		case err != nil:
		case b[0] == 1:
			return plain, nil
		case n == 0 || int(plain[n-1]) > n: // version 0 pads as PKCS #7 does
			return nil, fmt.Errorf("%w: wrong padding", errLegacyMalformed)
		default:
			return plain[:n-int(plain[n-1])], nil
		}
	}
	return nil, errLegacyKey
}

// OpenPacket returns the messages of a packet. After an error it returns those before the damage.
func (e *legacyEnvelope) OpenPacket(b []byte) ([]*legacyMessage, error) {
	if len(e.Keys) > 0 {
		if plain, err := e.decrypt(nil, b); err == nil {
			b = plain
		} else if !e.AcceptPlaintext {
			return nil, err
		}
	}
	u := legacyUnpacker{left: e.Limit}
	err := u.unpack(b, 0)
	return u.messages, err
}

// legacyUnpacker takes the layers of a packet apart.
type legacyUnpacker struct {
	left     int // bytes that decompression may still produce
	messages []*legacyMessage
}

// legacyMessagesMax bounds the messages of one packet. A compound has 255 at most, and memberlist does
// not nest them.
const legacyMessagesMax = 1 << 12

func (u *legacyUnpacker) unpack(b []byte, depth int) error {
	switch {
	case len(b) == 0:
		return fmt.Errorf("%w: empty", errLegacyMalformed)
	case depth > legacyDepthMax || len(u.messages) >= legacyMessagesMax:
		return fmt.Errorf("%w: too many layers or parts", errLegacyLimit)
	}
	t, body := legacyType(b[0]), b[1:]
	d := legacyDecoder{from: bytes.NewReader(body), left: len(body)}
	switch t {
	case legacyTypeChecksum:
		if len(body) < 4 || binary.BigEndian.Uint32(body) != crc32.ChecksumIEEE(body[4:]) {
			return errLegacyChecksum
		}
		return u.unpack(body[4:], depth+1)
	case legacyTypeCompressed:
		inner, err := d.decompress(u.left)
		if err != nil {
			return err
		}
		u.left -= len(inner)
		return u.unpack(inner, depth+1)
	case legacyTypeCompound:
		return u.unpackParts(body, depth+1)
	case legacyTypeUser:
		u.messages = append(u.messages, &legacyMessage{Type: t, Payload: bytes.Clone(body)})
	case legacyTypePushPull, legacyTypeError:
		return fmt.Errorf("%w: type %d in a packet", errLegacyMalformed, t)
	default:
		if m := d.message(t); d.err == nil {
			u.messages = append(u.messages, m)
		}
	}
	return d.err
}

func (u *legacyUnpacker) unpackParts(b []byte, depth int) error {
	if len(b) == 0 || len(b) < 1+2*int(b[0]) {
		return fmt.Errorf("%w: compound ends in its header", errLegacyMalformed)
	}
	end := 1 + 2*int(b[0])
	for sizes, rest := b[1:end], b[end:]; len(sizes) > 0; sizes = sizes[2:] {
		size := int(binary.BigEndian.Uint16(sizes))
		if size > len(rest) {
			return fmt.Errorf("%w: compound ends in a part", errLegacyMalformed)
		}
		if err := u.unpack(rest[:size], depth); err != nil {
			return err
		}
		rest = rest[size:]
	}
	return nil
}

// ReadStream reads the one message that the other side sends on a stream.
func (e *legacyEnvelope) ReadStream(from legacySource) (*legacyMessage, error) {
	d := &legacyDecoder{from: from, left: e.Limit}
	t := legacyType(d.fixed(1))
	enter := func(inner []byte, err error) {
		d = &legacyDecoder{from: bytes.NewReader(inner), left: len(inner), err: err}
		t = legacyType(d.fixed(1))
	}
	if t == legacyTypeEncrypted {
		size := d.fixed(4)
		if e.BlockLimit > 0 {
			d.left = min(d.left, e.BlockLimit)
		}
		if block := d.take(size); d.err == nil {
			enter(e.decrypt(binary.BigEndian.AppendUint32([]byte{byte(t)}, uint32(size)), block))
		}
	} else if len(e.Keys) > 0 && !e.AcceptPlaintext {
		d.fail(errLegacyPlaintext)
	}
	if t == legacyTypeCompressed {
		enter(d.decompress(e.Limit))
	}
	if m := d.message(t); d.err == nil {
		return m, nil
	}
	return nil, d.err
}

// decompress reads the layer of compression, and returns up to limit bytes that were in it.
func (d *legacyDecoder) decompress(limit int) ([]byte, error) {
	var algorithm uint64
	var packed []byte
	d.entries(func(key string) bool {
		switch key {
		case "Algo":
			algorithm = d.number(math.MaxUint8)
		case "Buf":
			packed = d.raw(math.MaxUint32)
		default:
			return false
		}
		return true
	})
	switch {
	case d.err != nil:
		return nil, d.err
	case algorithm == legacyAlgorithmSnappy:
		return legacyUnsnap(packed, limit)
	case algorithm != legacyAlgorithmLZW:
		return nil, fmt.Errorf("%w: unknown compression %d", errLegacyMalformed, algorithm)
	}
	b, err := io.ReadAll(io.LimitReader(lzw.NewReader(bytes.NewReader(packed), lzw.LSB, 8), int64(limit)+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", errLegacyMalformed, err)
	case len(b) > limit:
		return nil, fmt.Errorf("%w: more than %d bytes after decompression", errLegacyLimit, limit)
	}
	return b, nil
}
