package main

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
)

// source is a value on the command line: the text itself, or standard input for a lone dash. After
// -- a dash stands for itself.
type source struct {
	text  string
	stdin bool
	given bool
}

// Decode implements kong.MapperValue.
func (s *source) Decode(c *kong.DecodeContext) error {
	text, err := c.Scan.PopValue("string")
	if err != nil {
		return err
	}
	s.text, s.stdin, s.given = plain(text.String()), text.String() == mark+"-", true
	return nil
}

// read returns the value, or the content of a file if one is named; most is one byte more than an
// agent takes, so that the agent refuses values that are too large.
//
// Consul's commands take @FILE for the content of a file. Here it is a value like any other, so it gets a warning.
func (s *source) read(t *terminal, file string, most int64) ([]byte, error) {
	if name, marked := strings.CutPrefix(s.text, "@"); marked && file == "" {
		if info, err := os.Stat(name); err == nil && !info.IsDir() {
			t.warnf("the value is the text %s; for the content of that file, write %s", s.text, cmdline.Join("--file", name))
		}
	}
	return s.content(t, file, most)
}

// content is [source.read] without that warning, for a command that has no --file.
func (s *source) content(t *terminal, file string, most int64) ([]byte, error) {
	var from io.Reader
	switch {
	case s.given && file != "":
		return nil, usagef("want a value or --file, not both")
	case s.stdin || file == "-":
		from = t.stdin
	case file == "":
		return []byte(s.text), nil
	default:
		f, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		from = f
	}
	value, err := io.ReadAll(io.LimitReader(from, most))
	if err != nil {
		return nil, fmt.Errorf("read value: %w", err)
	}
	return value, nil
}
