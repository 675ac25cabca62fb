package ignored

import (
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func FuzzAWarningIsFitForAHeader(f *testing.F) {
	f.Add(`{"TTL": 1e300, "a\nb\u00e4": 1, "Policies": [{"dc": [1, {}]}], "ExpirationTime": {"wall": 1}}`)
	var many strings.Builder
	for i := range 200 {
		many.WriteString(`"` + strings.Repeat("x", i) + `": 1,`)
	}
	f.Add("{" + many.String() + `"y": 1}`)
	f.Fuzz(func(t *testing.T, body string) {
		var names Names
		for _, field := range Find[api.ACLToken]([]byte(body)) {
			field.Excludes("dc1")
			field.EndsBefore(time.Unix(1, 0), time.Unix(0, 0))
			names.Add(field.Path())
		}
		warning := names.Warning()
		if len(warning) > namesMax+50 || strings.ContainsFunc(warning, func(r rune) bool { return r < ' ' || r > '~' }) {
			t.Errorf("the warning is %q", warning)
		}
	})
}
