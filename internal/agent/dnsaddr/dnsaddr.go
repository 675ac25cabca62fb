// Package dnsaddr reads the addresses of DNS recursors.
package dnsaddr

import (
	"errors"
	"net"
	"net/netip"
	"strings"
)

// Recursor returns "host:port" for a host name or an IP address, with or without a port. The default
// port is 53.
func Recursor(text string) (string, error) {
	host, port, err := net.SplitHostPort(text)
	if err == nil && port != "" {
		return text, nil
	}
	if err != nil {
		host = text
		if inner, ok := strings.CutPrefix(text, "["); ok && strings.HasSuffix(inner, "]") {
			host = inner[:len(inner)-1]
		}
	}
	if _, err := netip.ParseAddr(host); err != nil && (host == "" || strings.ContainsAny(host, ":[]/ ")) {
		return "", errors.New("want host or host:port")
	}
	return net.JoinHostPort(host, "53"), nil
}
