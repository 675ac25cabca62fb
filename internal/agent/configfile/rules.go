package configfile

import (
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/dnsaddr"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpaddr"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/agent/setting"
	"github.com/hearsay-gossip/hearsay/internal/base/duration"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/member"
)

// rules say what a value, or each element of a list, must be. A setting names its rule in the tag check.
var rules = map[string]func(string) error{
	"copies":         func(v string) error { _, err := records.ParseCopies(v); return err },
	"host-name":      hostName,
	"host-port":      hostPort,
	"http-addresses": httpAddrs,
	"map":            func(v string) error { _, err := maps.Parse(v); return err },
	"node-address":   func(v string) error { return node(hearsay.Config{Advertise: v}) },
	"node-name":      func(v string) error { return member.Name(v).Validate() },
	"not-negative":   notNegative,
	"positive":       positive,
	"recursor":       func(v string) error { _, err := dnsaddr.Recursor(v); return err },
	"seed":           func(v string) error { return node(hearsay.Config{Seeds: []string{v}}) },
	"zone":           func(v string) error { return node(hearsay.Config{Zone: v}) },
}

// ruleOf returns the rule of a setting; nil if it has none.
func ruleOf(s setting.Setting) func(string) error {
	if s.Check() == "enum" {
		return oneOf(s.Choices()...)
	}
	return rules[s.Check()]
}

// httpAddrs checks addresses of the HTTP interface: one or several, over TCP or in the file system.
func httpAddrs(v string) error {
	for _, addr := range plaintext.List(v) {
		if _, err := httpaddr.Parse(addr); err != nil {
			return err
		}
	}
	return nil
}

func hostPort(v string) error {
	if _, _, err := net.SplitHostPort(v); err != nil {
		return errors.New("want host:port")
	}
	return nil
}

// node checks one setting by the rules of the node.
func node(cfg hearsay.Config) error {
	cfg.Name, cfg.Insecure = "x", true
	return cfg.Validate()
}

func hostName(v string) error {
	if v == "" || strings.ContainsAny(v, ", /") {
		return errors.New("want a host name")
	}
	return nil
}

func oneOf(choices ...string) func(string) error {
	return func(v string) error {
		if !slices.ContainsFunc(choices, func(c string) bool { return strings.EqualFold(c, v) }) {
			return errors.New("want one of " + strings.Join(choices, ", "))
		}
		return nil
	}
}

func notNegative(v string) error {
	if d, err := duration.Parse(v); err != nil || d < 0 {
		return errors.New("want a duration such as 30s, or 0 for no limit")
	}
	return nil
}

func positive(v string) error {
	if d, err := duration.Parse(v); err != nil || d <= 0 {
		return errors.New("want a positive duration such as 5s")
	}
	return nil
}
