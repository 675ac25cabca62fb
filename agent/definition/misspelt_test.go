package definition

import "testing"

func TestARequestIsWarnedOfAKeyThatHidesACheck(t *testing.T) {
	for field, want := range map[string]int{
		`"Chek": {"TTL": "1h"}`: 1, `"Cheks": [{"TTL": "1h"}]`: 1, `"Check": {"TLL": "1h"}`: 1,
		`"Check": {"TTL": "1h", "Novel": 1}`: 0, `"Check": {"TTL": "", "Novel": null}`: 0, `"Check": {}`: 0, `"Novel": 1`: 0,
	} {
		if _, warnings, err := Service([]byte(`{"Name": "web", ` + field + `}`)); err != nil || len(warnings) != want {
			t.Errorf("%s: %v, %v", field, warnings, err)
		}
	}
}
