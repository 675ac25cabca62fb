package main

import (
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay/internal/plaintext"
)

// foreignVariable matches NAME=VALUE of variables that are not meant as settings. Handlers of
// messages and queries get the first kind. Kubernetes sets the others for each service whose name
// begins with hearsay.
var foreignVariable = regexp.MustCompile(`^HEARSAY_(EVENT|QUERY)[_=]` +
	`|^\w+_SERVICE_(HOST=|PORT[_=])|^\w+_PORT(=(tcp|udp|sctp)://|_\d+_(TCP|UDP|SCTP))`)

// unknownVariables returns the environment variables that look like settings and are none, sorted.
func unknownVariables(n *kong.Node) []string {
	known := map[string]bool{"HEARSAY_TOKEN": true}
	for nodes := []*kong.Node{n}; len(nodes) > 0; nodes = append(nodes[1:], nodes[0].Children...) {
		for _, f := range nodes[0].Flags {
			for _, name := range f.Envs {
				known[name] = true
			}
		}
	}
	var unknown []string
	for _, v := range os.Environ() {
		name, _, _ := strings.Cut(v, "=")
		if strings.HasPrefix(name, "HEARSAY_") && !known[name] && !foreignVariable.MatchString(v) {
			unknown = append(unknown, name)
		}
	}
	slices.Sort(unknown)
	return unknown
}

// tidyVariables trims our environment variables. Values from env files often have spaces or Windows
// line ends around them. It unsets empty variables, since scripts and container files use an empty
// value to mean "not set".
func tidyVariables() error {
	for _, v := range os.Environ() {
		name, value, _ := strings.Cut(v, "=")
		if !strings.HasPrefix(name, "HEARSAY_") {
			continue
		}
		set := func() error { return os.Setenv(name, plaintext.Trim(value)) }
		if plaintext.Trim(value) == "" {
			set = func() error { return os.Unsetenv(name) }
		}
		if err := set(); err != nil {
			return err
		}
	}
	return nil
}
