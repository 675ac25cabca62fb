package maps

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"time"

	"github.com/hearsay-gossip/hearsay/shard"
)

// AppendLine appends the line of an entry in a listing, which is an [api.MapEntry] in JSON. Package json would take more time
// for the line than the map takes to read the key. The line of an entry that is not found says that its key was removed.
func AppendLine(line []byte, e *shard.Entry[[]byte], keysOnly bool) []byte {
	line = appendBytes(append(line, `{"key":`...), e.Key)
	if !e.Found {
		return append(line, `,"removed":true}`+"\n"...)
	}
	if !keysOnly {
		line = appendBytes(append(line, `,"value":`...), e.Value)
	}
	if !e.Expires.IsZero() {
		line = append(line, `,"expires":"`...)
		line = append(e.Expires.UTC().AppendFormat(line, time.RFC3339Nano), '"')
	}
	if e.Version != "" { // a version needs no escapes
		line = append(line, `,"etag":"\"`...)
		line = append(append(line, e.Version...), `\""`...)
	}
	return append(line, "}\n"...)
}

// appendBytes appends the JSON of an [api.Bytes].
func appendBytes[T string | []byte](line []byte, content T) []byte {
	begin := len(line)
	line, err := jsontext.AppendQuote(line, content)
	if err != nil { // the content is not UTF-8
		line = append(line[:begin], `{"base64":"`...)
		return append(base64.StdEncoding.AppendEncode(line, []byte(content)), `"}`...)
	}
	// Some readers, such as Python's splitlines, would end a line at U+2028 and U+2029.
	const separatorsBegin = "\xe2\x80"
	if quoted := line[begin:]; bytes.Contains(quoted, []byte(separatorsBegin)) {
		quoted = bytes.ReplaceAll(quoted, []byte("\u2028"), []byte(`\u2028`))
		quoted = bytes.ReplaceAll(quoted, []byte("\u2029"), []byte(`\u2029`))
		return append(line[:begin], quoted...)
	}
	return line
}
