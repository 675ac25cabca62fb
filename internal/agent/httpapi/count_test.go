package httpapi

import "testing"

func TestEndpointsAreLoggedWithoutWhatIsAskedFor(t *testing.T) {
	for path, want := range map[string]string{
		"":                              "",
		"/":                             "/",
		"/metrics":                      "/metrics",
		"/v1/kv/passwords/db":           "/v1/kv/",
		"/v1/hearsay/meta/secret/place": "/v1/hearsay/meta",
		"/v1/catalog/service/web":       "/v1/catalog/service",
		"/v1/agent/self":                "/v1/agent/self",
		"///":                           "///",
		"////":                          "///",
	} {
		if got := endpointOf(path); got != want {
			t.Errorf("%q is logged as %q, want %q", path, got, want)
		}
	}
}
