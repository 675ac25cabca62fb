package definition

import "testing"

func TestARequestGetsOneWarningForAnUnknownKeyWithAValue(t *testing.T) {
	for field, want := range map[string]int{
		`"Chek": {"TTL": "1h"}`: 1, `"Cheks": [{"TTL": "1h"}]`: 1, `"Check": {"TLL": "1h"}`: 1,
		`"Check": {"TTL": "1h", "Novel": 1}`: 1, `"Check": {"TTL": "", "Novel": null}`: 0, `"Check": {}`: 0, `"Novel": 1`: 1,
		`"Check": {"_comment": "none yet"}`: 0,
	} {
		if _, warnings, err := Service([]byte(`{"Name": "web", ` + field + `}`)); err != nil || len(warnings) != want {
			t.Errorf("%s: %v, %v", field, warnings, err)
		}
	}
}

func TestAStrictReaderRefusesARequestThatHidesACheck(t *testing.T) {
	for field, refused := range map[string]bool{
		`"Chek": {"TTL": "1h"}`: true, `"HealthChecks": [{"TCP": ":1", "Interval": "1s"}]`: true, `"Novel": {"A": 1}`: false, `"Chek": null`: false,
	} {
		_, _, ofService := inside{}.ServiceReader(true)([]byte(`{"Name": "web", ` + field + `}`))
		_, _, ofNode := inside{}.NodeReader(true)([]byte(`{"Node": "n", ` + field + `}`))
		if (ofService != nil) != refused || (ofNode != nil) != refused {
			t.Errorf("%s: %v; %v", field, ofService, ofNode)
		}
	}
}
