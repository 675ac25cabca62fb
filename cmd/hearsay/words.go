package main

import (
	"errors"

	"github.com/hearsay-gossip/hearsay/internal/base/argv"
)

// splitWords is [argv.Split] for the value of a flag.
func splitWords(command string) ([]string, error) {
	words, err := argv.Split(command)
	if c, is := errors.AsType[argv.ShellSyntax](err); is {
		return nil, usagef(`command %q runs without a shell: put %q in quotes, or write: sh -c '…'`, command, rune(c))
	}
	if err != nil {
		return nil, usagef("command %q: %w", command, err)
	}
	return words, nil
}
