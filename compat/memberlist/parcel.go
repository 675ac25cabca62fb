package memberlist

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// All that goes over streams, whatever its size, travels as parcels of up to parcelSize
// bytes. Each is acknowledged before the next is sent.
//
//	+------+-------+--------+---------+---------+------+
//	| kind | flags | id     | total   | offset  | data |
//	| 1    | 1     | 8      | 1 to 10 | 1 to 10 | ...  |
//	+------+-------+--------+---------+---------+------+
type parcel struct {
	kind   parcelKind
	flags  byte
	id     uint64 // of the payload, chosen at random
	total  uint64 // size of the whole payload, uncompressed
	offset uint64 // of this part in it
	data   []byte
}

// parcelSize is large enough that a stream of 1 Gbit/s with a round trip of 1 ms waits for
// acknowledgements only a tenth of the time.
const parcelSize = 1 << 20

// compressMin is the least size at which compression is worth its time.
const compressMin = 1 << 10

type parcelKind byte

const (
	kindMessage parcelKind = iota + 1 // for Delegate.NotifyMsg
	kindAsk                           // a state, in exchange for another
	kindAnswer                        // the state that is given in return
	kindRefusal                       // a text, in the place of an answer
)

// flagCompressed says that the data is compressed. The lowest bit of the flags is not used.
const flagCompressed = 1 << 1

var errParcel = errors.New("parcel: damaged")

func (p *parcel) encode() []byte {
	b := make([]byte, 0, 32+len(p.data))
	b = append(b, byte(p.kind), p.flags)
	b = binary.BigEndian.AppendUint64(b, p.id)
	b = binary.AppendUvarint(b, p.total)
	b = binary.AppendUvarint(b, p.offset)
	return append(b, p.data...)
}

func decodeParcel(b []byte) (*parcel, error) {
	if len(b) < 10 {
		return nil, errParcel
	}
	p := &parcel{kind: parcelKind(b[0]), flags: b[1], id: binary.BigEndian.Uint64(b[2:])}
	b = b[10:]
	for _, field := range []*uint64{&p.total, &p.offset} {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			return nil, errParcel
		}
		*field, b = v, b[n:]
	}
	p.data = b
	if p.flags&flagCompressed != 0 {
		var err error
		if p.data, err = decompress(b); err != nil {
			return nil, err
		}
		p.flags &^= flagCompressed
	}
	if uint64(len(p.data)) > p.total || p.offset > p.total-uint64(len(p.data)) || len(p.data) > parcelSize {
		return nil, errParcel
	}
	return p, nil
}

// split returns the parcels of a payload one by one. An empty payload is sent as one empty parcel.
func split(kind parcelKind, id uint64, payload []byte, squeeze bool) func(yield func([]byte) bool) {
	return func(yield func([]byte) bool) {
		for offset := 0; offset == 0 || offset < len(payload); offset += parcelSize {
			p := parcel{
				kind: kind, id: id, total: uint64(len(payload)), offset: uint64(offset),
				data: payload[offset:min(offset+parcelSize, len(payload))],
			}
			if small := compress(p.data, squeeze); small != nil {
				p.data, p.flags = small, p.flags|flagCompressed
			}
			if !yield(p.encode()) {
				return
			}
		}
	}
}

// compress returns data in fewer bytes, or nil if it is not worth it.
func compress(data []byte, wanted bool) []byte {
	if !wanted || len(data) < compressMin {
		return nil
	}
	var b bytes.Buffer
	w, err := flate.NewWriter(&b, flate.BestSpeed)
	if err != nil {
		return nil
	}
	if _, err := w.Write(data); err != nil || w.Close() != nil || b.Len() > len(data)*9/10 {
		return nil
	}
	return b.Bytes()
}

func decompress(data []byte) ([]byte, error) {
	all, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(data)), parcelSize+1))
	if err != nil {
		return nil, fmt.Errorf("parcel: %w", err)
	}
	return all, nil
}
