package client

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/base/tlsfiles"
)

// pingAfter is how long a connection of HTTP/2 may be silent before the client tests it. All calls
// share that connection, so all of them would hang if it broke unnoticed.
const pingAfter = 20 * time.Second

func (o Options) hasTLS() bool { return o.CAFile+o.ClientCert+o.ClientKey != "" }

// choose returns the address to use, of one or several.
func (o Options) choose(addrs string) string {
	all := plaintext.List(addrs)
	if len(all) == 0 {
		return addrs
	}
	if !o.hasTLS() {
		return all[0]
	}
	for _, addr := range all {
		if strings.HasPrefix(strings.ToLower(addr), "https://") {
			return addr
		}
	}
	if strings.Contains(all[0], "://") {
		return all[0]
	}
	return "https://" + all[0]
}

// httpClient returns what sends the requests.
func (o Options) httpClient(dial func(ctx context.Context, network, addr string) (net.Conn, error)) (*http.Client, error) {
	if o.HTTP != nil {
		if o.hasTLS() {
			return nil, errors.New("the options CAFile, ClientCert and ClientKey cannot be combined with HTTP: configure its transport instead")
		}
		return o.HTTP, nil
	}
	names := tlsfiles.Settings{CA: "ca-file", Cert: "client-cert"}
	files, err := tlsfiles.Open(tlsfiles.Config{
		CA:   tlsfiles.File{Setting: names.CA, Path: o.CAFile},
		Cert: tlsfiles.File{Setting: names.Cert, Path: o.ClientCert},
		Key:  tlsfiles.File{Setting: "client-key", Path: o.ClientKey},
	})
	if err != nil {
		return nil, err
	}
	dialer := &tlsfiles.Dialer{Dial: dial, Config: files.Client, Settings: names, Timeout: dialTimeout, ServerCert: o.AgentCert}
	return &http.Client{
		Transport: dialer.Transport(&http.Transport{
			IdleConnTimeout:       50 * time.Second, // many proxies close after a minute
			MaxIdleConnsPerHost:   64,               // concurrent calls of a map would otherwise use up the local ports
			ForceAttemptHTTP2:     true,
			HTTP2:                 &http.HTTP2Config{SendPingTimeout: pingAfter},
			ExpectContinueTimeout: time.Second,
		}, "h2", "http/1.1"),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, nil
}

const wantsTLSMessage = "the agent uses TLS on this port: its address must begin with https://"

// wantsTLS reports whether a response is what Go's server sends to a request in plaintext on a port
// for TLS. It reads from the body.
func wantsTLS(resp *http.Response) bool {
	if resp.StatusCode != http.StatusBadRequest || resp.TLS != nil {
		return false
	}
	text, _ := io.ReadAll(io.LimitReader(resp.Body, problemMax)) // the server may reset the connection after it
	return strings.Contains(string(text), "HTTPS server")
}
