package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"syscall"

	"golang.org/x/term"

	"github.com/hearsay-gossip/hearsay/internal/command/demo"
)

type demoCmd struct {
	Nodes int    `default:"${demo_nodes}" placeholder:"N" help:"How many nodes to run: ${demo_nodes_min} to ${demo_nodes_max} (default: ${demo_nodes})."`
	HTTP  string `name:"http" placeholder:"HOST:PORT" help:"Loopback address on which to serve the demo's web page (default: 127.0.0.1:8510, or another port if 8510 is in use)."`
	Story bool   `help:"Run a scripted demo of about ten seconds, which needs no terminal, instead of the interactive demo."`
	JSON  bool   `name:"json" help:"Print only the measurements of the scripted demo, as JSON."`
}

// demoVars fill in the help of demoCmd.
var demoVars = map[string]string{
	"demo_nodes":     strconv.Itoa(demo.NodesDefault),
	"demo_nodes_min": strconv.Itoa(demo.NodesMin),
	"demo_nodes_max": strconv.Itoa(demo.NodesMax),
}

// Run shows a cluster of nodes of this process. Nothing leaves the machine.
func (c *demoCmd) Run(t *terminal) error {
	ctx, stop := signal.NotifyContext(t.ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := c.show(ctx, t)
	switch {
	case errors.Is(err, demo.ErrNodes):
		return usagef("%w", err)
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("demo: interrupted%w", silent{err})
	}
	return err
}

func (c *demoCmd) show(ctx context.Context, t *terminal) error {
	if !c.Story && !c.JSON {
		return demo.Live(ctx, demo.Options{Nodes: c.Nodes, HTTP: c.HTTP, Version: version()}, t.stdin, t.stdout)
	}
	w := t.stdout
	if c.JSON {
		w = io.Discard
	}
	report, err := demo.Story(ctx, c.Nodes, w, colourful(w))
	if err != nil || !c.JSON {
		return err
	}
	return printJSON(t.stdout, &report)
}

// colourful reports whether colours may be sent to w: a terminal, unless the
// user asks for none (no-color.org).
func colourful(w io.Writer) bool {
	return os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" && isTerminal(w)
}

func isTerminal(w io.Writer) bool {
	file, isFile := w.(*os.File)
	return isFile && term.IsTerminal(int(file.Fd()))
}
