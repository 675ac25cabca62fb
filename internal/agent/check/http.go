package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

const (
	// bodyMax is how much of an answer is read at most. Its end is kept.
	bodyMax = 1 << 20
	// redirectsMax is how many redirects are followed where a definition or the agent asks for that.
	redirectsMax = 10
	// userAgent is that of Consul: servers admit checks by it, and keep them out of their logs.
	userAgent = "Consul Health Check"
)

// askHTTP passes if the status is 2xx, and warns if it is 429.
func (r *Runner) askHTTP(ctx context.Context, d *catalog.Definition) result {
	method := cmp.Or(strings.ToUpper(d.Method), http.MethodGet)
	req, err := http.NewRequestWithContext(ctx, method, d.HTTP, strings.NewReader(d.Body))
	if err != nil {
		return critical("HTTP %s: %v", method, withoutURL(err))
	}
	target := plaintext.PublicURL(d.HTTP) // the output goes to all members
	req.Header.Set("User-Agent", userAgent)
	req.Header.Set("Accept", "text/plain, text/*, */*")
	for name, values := range d.Header {
		req.Header[http.CanonicalHeaderKey(name)] = values
	}
	req.Host = req.Header.Get("Host") // empty: that of the URL
	client := http.Client{Transport: r.tlsDialer(d).Transport(&http.Transport{DisableKeepAlives: true})}
	follows := (r.cfg.Redirects || d.FollowRedirects) && !d.DisableRedirects
	client.CheckRedirect = func(_ *http.Request, before []*http.Request) error {
		if !follows || len(before) > redirectsMax {
			return http.ErrUseLastResponse
		}
		return nil
	}
	answer, err := client.Do(req)
	if err != nil {
		return critical("HTTP %s %s: %v", method, target, plainly(withoutURL(err)))
	}
	defer answer.Body.Close()
	var body tail
	_, _ = io.Copy(&body, io.LimitReader(answer.Body, bodyMax)) // the status decides, even if the body breaks off or never ends
	head := fmt.Sprintf("HTTP %s %s: %s Output: ", method, target, answer.Status)
	out := passing("%s%s", head, body.last(catalog.OutputMax-len(head)))
	switch {
	case answer.StatusCode == http.StatusTooManyRequests:
		out.status = catalog.Warning
	case answer.StatusCode/100 != 2:
		out.status = catalog.Critical
	}
	return out
}

// withoutURL returns the cause of an error that repeats a URL, which may hold a secret.
func withoutURL(err error) error {
	if failed, is := errors.AsType[*url.Error](err); is {
		return failed.Err
	}
	return err
}

// tail keeps the end of what is written to it, up to what the catalogue keeps.
type tail struct{ kept []byte }

// Write implements [io.Writer].
func (t *tail) Write(p []byte) (int, error) {
	t.kept = append(t.kept, p[max(0, len(p)-catalog.OutputMax):]...)
	if more := len(t.kept) - catalog.OutputMax; more > 0 {
		t.kept = append(t.kept[:0], t.kept[more:]...)
	}
	return len(p), nil
}

// last returns the end of what was kept, as text.
func (t *tail) last(most int) string {
	return strings.ToValidUTF8(string(t.kept[max(0, len(t.kept)-max(0, most)):]), "\uFFFD")
}

// String returns what was kept, as text.
func (t *tail) String() string { return t.last(len(t.kept)) }
