package main

import (
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

// seeds returns the seeds in the values of --join. A value may list several, but a command is the whole
// value, with its spaces and commas. So is Consul's "provider=…", which the node refuses with a hint.
func seeds(values []string) (all []string) {
	for value := range strings.SplitSeq(strings.Join(values, "\x00"), "\x00") { // the configuration file joins its list so, too
		value = plaintext.Trim(value)
		rest, prefixed := strings.CutPrefix(value, "exec:")
		words := plaintext.List(rest)
		isHost := len(words) > 0 && strings.Trim(words[0], "0123456789") == "" // named exec, with a port
		if prefixed && !isHost || strings.Contains(value, "provider=") {
			all = append(all, value)
		} else {
			all = append(all, plaintext.List(value)...)
		}
	}
	return all
}
