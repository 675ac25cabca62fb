package plaintext_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

func TestEveryPrefixOfJSONEndsEarly(t *testing.T) {
	read := func(text string) error {
		d := json.NewDecoder(strings.NewReader(text))
		_, err := d.Token()
		for err == nil && d.More() {
			err = d.Decode(new(any))
		}
		if err == nil {
			_, err = d.Token()
		}
		return err
	}
	const text = `[{"a": "b", "c": [1, true]} , null, "d" ]`
	for end := range len(text) {
		if err := read(text[:end]); !plaintext.EndsEarly(err) {
			t.Errorf("%s does not end early: %v", text[:end], err)
		}
	}
	for _, other := range []string{text, `[1 2]`, `[1,]`, `[{"a"}`, `[x`} {
		if err := read(other); plaintext.EndsEarly(err) {
			t.Errorf("%s ends early: %v", other, err)
		}
	}
}
