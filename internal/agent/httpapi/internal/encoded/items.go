package encoded

import (
	"bytes"
	"encoding/json"
	"hash/crc32"

	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/gzipped"
)

// Appender is a body or a part that encodes itself, without reflection.
type Appender interface {
	// AppendJSON appends the value to a text as compact JSON.
	AppendJSON(text []byte) []byte
}

// Items is a part of a list whose text can be reused.
//
// A change usually affects one item of a long list. The new body therefore shares the text of each part whose items
// are equal to those of the same part in the [Previous] body.
type Items interface {
	Appender
	// Equal reports whether other is known to have the same JSON.
	Equal(other Items) bool
}

// appendLine appends the same bytes that [JSON] returns for other values.
func appendLine(text []byte, value Appender, pretty bool) ([]byte, error) {
	if !pretty {
		return append(value.AppendJSON(text), '\n'), nil
	}
	out := bytes.NewBuffer(text)
	err := json.Indent(out, value.AppendJSON(nil), "", indent)
	return append(out.Bytes(), '\n'), err
}

// EndsPart reports whether a part ends after an item. partBytes includes the size of that item.
//
// If all parts had the same size, adding or removing an item would move the boundaries of all later parts, and none of
// them could be reused. Once a part is nearly full, the item's name therefore decides (content-defined chunking).
func EndsPart(partBytes, itemBytes int, name func() string) bool {
	const spread = PartBytes / 8
	switch {
	case partBytes <= PartBytes-spread:
		return false
	case partBytes >= PartBytes+2*spread:
		return true
	}
	return int(crc32.ChecksumIEEE([]byte(name()))%spread) < itemBytes
}

// Previous is an earlier response to the same query. The zero value means that there is none.
type Previous struct {
	Body  *Body
	Texts [][]byte // nil for a part that is no longer in memory
}

// textFor returns the text of a part of a new body, or nil if that part must be encoded.
func (p Previous) textFor(b *Body, i int) []byte {
	if i >= len(p.Texts) || p.Texts[i] == nil || !p.Body.sharesTexts() || !b.sharesTexts() {
		return nil
	}
	if p.Body.isLast(i) != b.isLast(i) { // only the last part closes the list
		return nil
	}
	now, was := b.items(i), p.Body.items(i)
	if now == nil || was == nil || !now.Equal(was) {
		return nil
	}
	return p.Texts[i]
}

// sharesTexts reports whether the parts of a body can be reused. A compressed part depends on the parts before it.
func (b *Body) sharesTexts() bool { return len(b.parts) > 1 && b.gzip.Level == gzipped.None }

// items returns a part if it implements [Items], and otherwise nil.
func (b *Body) items(i int) Items {
	items, _ := b.parts[i]().(Items)
	return items
}
