// Package httpaddr reads the addresses on which an agent serves HTTP.
package httpaddr

import (
	"errors"
	"net"
	"strings"
)

// The schemes of addresses. One without a scheme has HTTP.
const (
	HTTP  = "http://"
	HTTPS = "https://"
	Unix  = "unix://"
)

// Addr is one address.
type Addr struct {
	Scheme string
	Place  string // "host:port", or with Unix a path
}

var errForm = errors.New("want host:port, https://host:port or unix:///path")

// Parse reads an address. If the error is not nil, the result has only the scheme.
func Parse(text string) (Addr, error) {
	a := Addr{HTTP, text}
	if scheme, place, found := strings.Cut(text, "://"); found {
		a = Addr{strings.ToLower(scheme) + "://", place}
	}
	switch a.Scheme {
	case Unix:
		if a.Place != "" {
			return a, nil
		}
	case HTTP, HTTPS:
		a.Place = strings.TrimSuffix(a.Place, "/")
		if _, _, err := net.SplitHostPort(a.Place); err == nil && !strings.Contains(a.Place, "/") {
			return a, nil
		}
	}
	return Addr{Scheme: a.Scheme}, errForm
}
