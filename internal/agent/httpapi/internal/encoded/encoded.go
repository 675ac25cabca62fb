// Package encoded turns the body of an HTTP response into bytes part by part, so that a long one is never
// in memory as a whole.
package encoded

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strconv"
	"sync"

	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/gzipped"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/pace"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/turnstile"
)

// PartBytes is about the size of the parts in which a long list is converted, encoded and kept. All checks of a large
// cluster take 100 MB in either form. After one allocation of that size, every goroutine that allocates must help the
// garbage collector; and the copy of such a buffer cannot be interrupted.
const PartBytes = turnstile.PartBytes

// Parts make a body: one value, or lists that are joined. A part may be called again at any time, and must
// then return the same.
type Parts []func() any

// Whole returns the parts of a body that is not divided.
func Whole(body any) Parts { return Parts{func() any { return body }} }

// Raw is a body that is not JSON.
type Raw string

// indent is one level of indentation in pretty JSON.
const indent = "    "

// JSON returns a body as a line of JSON, or as several if pretty is set.
func JSON(body any, pretty bool) (text []byte, err error) {
	if pretty {
		text, err = json.MarshalIndent(body, "", indent)
	} else {
		text, err = json.Marshal(body)
	}
	return append(text, '\n'), err
}

// Options say how a body is encoded.
type Options struct {
	Pretty      bool
	Gzip        gzipped.Level
	Bytes       int                  // about how long the body is; 0 if the parts are of similar size
	StreamAbove int                  // the size before compression above which it is streamed; 0: never
	Turn        *turnstile.Turnstile // is passed between two parts; may be nil
	// IsKept, if set, reports whether all parts of a longer body would be kept anyway. Then it is not streamed, since
	// chunks cost each reader half as much CPU time again.
	IsKept func(size int) bool
}

func (o *Options) streams(size int) bool {
	return o.StreamAbove > 0 && size > o.StreamAbove && (o.IsKept == nil || !o.IsKept(size))
}

// Body is a body as it goes to readers. Calls of Part must not overlap; the other methods only read.
type Body struct {
	opts  Options
	parts Parts
	gzip  gzipped.Stream
	size  int // -1 if it is streamed
	plain int
}

// New takes over the parts of a body, and returns their texts. Of a body that is streamed it encodes only the
// beginning: the other texts are nil, and come from [Body.Part].
func New(parts Parts, previous Previous, opts Options) (_ *Body, texts [][]byte, err error) {
	b := &Body{opts: opts, parts: parts, gzip: gzipped.Stream{Level: opts.Gzip}}
	texts = make([][]byte, len(parts))
	for i := range texts {
		if i > 0 {
			opts.Turn.Pass()
			if total := b.estimate(i); opts.streams(total) {
				b.size, b.plain = -1, total
				break
			}
		}
		text := previous.textFor(b, i)
		plainSize := len(text)
		if text == nil {
			text, plainSize, err = b.encode(i, nil)
			if err != nil {
				return nil, nil, err
			}
		}
		texts[i] = text
		b.plain += plainSize
		b.size += len(text)
	}
	texts = b.joinIfShort(texts)
	if !b.sharesTexts() {
		b.parts[0] = nil // so a short answer does not keep its snapshot alive
	}
	return b, texts, nil
}

// estimate returns about how long the body is before compression, once some parts are encoded.
func (b *Body) estimate(parts int) int {
	if b.opts.Bytes > 0 {
		return max(b.opts.Bytes, b.plain)
	}
	return b.plain / parts * len(b.parts)
}

// joinIfShort makes one part of an answer that compression has made too short for turns.
func (b *Body) joinIfShort(texts [][]byte) [][]byte {
	if b.plain > pace.GatherMax && !b.IsStreamed() && b.size <= pace.GatherMax {
		texts, b.parts = [][]byte{bytes.Join(texts, nil)}, Whole(nil)
		b.gzip = gzipped.Stream{Level: b.gzip.Level} // no part is made again
	}
	return texts
}

// Size returns how many bytes are sent; -1 if the body is streamed.
func (b *Body) Size() int { return b.size }

// PlainSize returns the size before compression. It is an estimate if the body is streamed.
func (b *Body) PlainSize() int { return b.plain }

// IsStreamed reports whether parts are encoded only when a reader comes to them.
func (b *Body) IsStreamed() bool { return b.size < 0 }

// Part returns a part as it is sent. Only [New] returns the first. The result may use the memory of spare, which may be nil.
func (b *Body) Part(i int, spare []byte) ([]byte, error) {
	text, _, err := b.encode(i, spare)
	return text, err
}

// buffers hold a part while it is encoded, so that only its final form is allocated.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// encode is like [Body.Part], but also returns the size of the part before compression.
func (b *Body) encode(i int, spare []byte) (_ []byte, plainSize int, err error) {
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	text, inBuffer, err := b.plainPart(i, buffer)
	if err != nil {
		return nil, 0, err
	}
	if len(b.parts) == 1 && b.gzip.Level != gzipped.None && !ShouldCompress(text) {
		b.gzip.Level = gzipped.None
	}
	switch {
	case b.gzip.Level != gzipped.None:
		return b.compressPart(i, text), len(text), nil
	case inBuffer:
		return append(spare[:0], text...), len(text), nil
	}
	return text, len(text), nil
}

func (b *Body) isLast(i int) bool { return i == len(b.parts)-1 }

func (b *Body) compressPart(i int, text []byte) []byte {
	last := b.isLast(i)
	if mayHaveCredentials(text) { // the headers may have been sent, so it is too late to do without gzip
		return b.gzip.SecretPart(i, text, last)
	}
	return b.gzip.Part(i, text, last)
}

// plainPart returns a part before compression, and whether its text is in the buffer.
func (b *Body) plainPart(i int, buffer *[]byte) (text []byte, inBuffer bool, err error) {
	switch body := b.parts[i]().(type) {
	case Raw:
		return []byte(body), false, nil
	case Appender:
		*buffer, err = appendLine((*buffer)[:0], body, b.opts.Pretty)
		text, inBuffer = *buffer, true
	default:
		text, err = JSON(body, b.opts.Pretty)
	}
	if i > 0 {
		text[0] = ','
	}
	if !b.isLast(i) {
		text = bytes.TrimSpace(bytes.TrimSuffix(text, []byte("]\n")))
	}
	return text, inBuffer, err
}

// Describe sets the headers that say how the body is encoded.
func (b *Body) Describe(h http.Header) {
	if b.gzip.Level != gzipped.None {
		MarkCompressed(h)
	}
	if !b.IsStreamed() {
		h["Content-Length"] = []string{strconv.Itoa(b.size)}
	}
}
