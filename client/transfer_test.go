package client

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestADownloadThatAProxyHasCutShortFails(t *testing.T) {
	const whole = `[{"key":"a\"}]"},{"key":"[{\\"}]`
	bodies := make(chan string, 2)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, <-bodies)
	}))
	defer proxy.Close()
	c, err := New(proxy.URL, Options{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range len(whole) + 1 {
		body, want := whole[:i], io.ErrUnexpectedEOF
		if body == whole {
			want = nil
		}
		bodies <- body
		bodies <- body
		var got strings.Builder
		for _, err := range []error{c.Export(t.Context(), "", &got), c.Backup(t.Context(), &got)} {
			if !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", body, err, want)
			}
		}
		if got.String() != body+body {
			t.Errorf("%s: the two have written %s", body, &got)
		}
	}
}
