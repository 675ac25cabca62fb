package check

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

const (
	// bodyMax is how much of an answer is read at most.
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
	var body excerpt
	_, _ = io.Copy(&body, io.LimitReader(answer.Body, bodyMax)) // the status decides, even if the body breaks off or never ends
	out := passing("HTTP %s %s: %s Output: %s", method, target, answer.Status, &body)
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
