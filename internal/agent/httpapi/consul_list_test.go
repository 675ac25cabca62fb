package httpapi

import (
	"net/url"
	"runtime"
	"testing"
	"weak"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/encoded"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/shapes"
)

// evenAndOdd returns checks whose names say which of the two their position is.
func evenAndOdd(count int) []api.HealthCheck {
	checks := make([]api.HealthCheck, count)
	for i := range checks {
		checks[i].Name = []string{"even", "odd"}[i%2]
	}
	return checks
}

// formOf returns a form that calls convert both to filter and to encode.
func formOf(convert func(*api.HealthCheck) api.HealthCheck) *shapes.Form[api.HealthCheck, api.HealthCheck] {
	return &shapes.Form[api.HealthCheck, api.HealthCheck]{
		Convert: convert,
		Append:  func(text []byte, k *api.HealthCheck) []byte { return append(text, jsonOf(convert(k))...) },
		Name:    func(k *api.HealthCheck) string { return k.Name },
	}
}

func askFor(t *testing.T, expression string) *ask {
	t.Helper()
	f, err := filterIn(url.Values{"filter": {expression}})
	check(t, err)
	return &ask{filter: f}
}

func TestAShortAnswerDoesNotKeepTheListThatItWasChosenFrom(t *testing.T) {
	for name, c := range map[string]struct {
		ask    *ask
		length int
	}{
		"by a filter":                {askFor(t, `Name == "odd"`), 8 * shapes.PartItems},
		"by a deletion in the array": {new(ask), 2 * shapes.PartItems},
	} {
		checks := evenAndOdd(8 * shapes.PartItems)
		array := weak.Make(&checks[0])
		res, err := listResult(c.ask, checks[:c.length], formOf(func(k *api.HealthCheck) api.HealthCheck { return *k }), 1, 0)
		check(t, err)
		runtime.GC()
		if array.Value() != nil {
			t.Errorf("%s: the whole list is still in memory", name)
		}
		runtime.KeepAlive(res)
	}
}

func TestAFilterLooksAtEachItemOnce(t *testing.T) {
	const count = 4 * shapes.PartItems
	shaped := make(map[string]int)
	res, err := listResult(askFor(t, `Name == "odd"`), evenAndOdd(count), formOf(func(k *api.HealthCheck) api.HealthCheck {
		shaped[k.Name]++
		return *k
	}), 1, 0)
	check(t, err)
	_, _, err = encoded.New(res.parts, encoded.Previous{}, encoded.Options{})
	check(t, err)
	if shaped["even"] != count/2 {
		t.Errorf("%d items that do not match were converted %d times", count/2, shaped["even"])
	}
}
