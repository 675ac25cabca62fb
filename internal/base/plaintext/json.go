package plaintext

import (
	"encoding/json"
	"errors"
	"io"
)

// EndsEarly reports whether a [json.Decoder] has failed because its text ended too early. The decoder has
// three errors for that. It returns the last one if the end was met in [json.Decoder.More].
func EndsEarly(err error) bool {
	syntax, ok := errors.AsType[*json.SyntaxError](err)
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || ok && syntax.Error() == "unexpected end of JSON input"
}
