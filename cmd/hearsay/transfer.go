package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/command/migrate"
	"github.com/hearsay-gossip/hearsay/internal/command/spool"
)

type kvExportCmd struct {
	connection
	Partial     bool   `help:"Accept an incomplete export: one from a stale agent, or one without the keys that your token may not read or that are in etcd."`
	WithoutEtcd bool   `env:"HEARSAY_WITHOUT_ETCD" help:"Accept an export that lacks only the keys in etcd."`
	Start       string `arg:"" optional:"" help:"Include only keys with this prefix (default: all keys)."`
}

// Help is shown below the line of the command.
func (kvExportCmd) Help() string {
	return "Prints a point-in-time snapshot of all keys and values, one key per line, in the JSON format of Consul's \"kv export\". " +
		"The export omits counters, sets, registers and external nodes; use \"kv backup\" to include them."
}

func (c *kvExportCmd) Run(t *terminal) error {
	if err := straySlash(t, &c.connection, c.Start, false); err != nil {
		return err
	}
	err := spool.Output(t.ctx, t.stdout, func(out io.Writer) error {
		return c.transfer(t, func(ctx context.Context, cl *client.Client, p *progress) error {
			return cl.ExportWithout(ctx, c.Start, client.Omissions{Any: c.Partial, Etcd: c.WithoutEtcd}, &pacedOutput{out, p})
		})
	})
	if err != nil {
		return err
	}
	if left := mergedNames(t, &c.connection, c.Start, false); left != "" {
		t.warn("the export leaves out " + left + `; use "hearsay kv backup"`)
	}
	return nil
}

type kvImportCmd struct {
	connection
	Prefix string `placeholder:"PREFIX" help:"Add this prefix to the imported keys."`
	JSON   bool   `name:"json" help:"Print JSON."`
	Data   source `arg:"" help:"The JSON itself, @FILE, or - for standard input."`
}

// Help is shown below the line of the command.
func (kvImportCmd) Help() string {
	return "Reads the output of hearsay's or Consul's \"kv export\". Keys that are not in the export are left unchanged. " +
		"If an import is interrupted, run it again. Values with a TTL keep their original expiry time, and values with a lease are skipped. " +
		"If a key is longer than 512 bytes or a value is larger than 512 KiB, the command reports that entry, imports the rest, and exits with code 1."
}

func (c *kvImportCmd) Run(t *terminal) error {
	data, err := c.open(t)
	if err != nil {
		return err
	}
	defer data.Close()
	input, err := spool.Input(t.ctx, data)
	if err != nil {
		return fmt.Errorf("read data: %w", err)
	}
	defer input.Close()
	var mu sync.Mutex // the request may go on reading after an early response
	var left []migrate.LeftOut
	var sieve *migrate.Sieve
	var report api.ImportReport
	err = c.transfer(t, func(ctx context.Context, cl *client.Client, p *progress) (err error) {
		sieve, err = migrate.NewSieve(&pacedInput{input, p}, c.Prefix, func(l migrate.LeftOut) {
			mu.Lock()
			defer mu.Unlock()
			left = append(left, l)
		})
		if err == nil {
			report, err = cl.Import(ctx, c.Prefix, sieve)
		}
		return err
	})
	mu.Lock()
	defer mu.Unlock()
	for _, l := range left {
		fmt.Fprintf(t.stderr, "hearsay: left out: %s: %s\nhearsay: that entry is in line %d\n", escape(l.Key), l.Reason, l.Line)
	}
	if err != nil {
		return err
	}
	if report.Problem != "" {
		t.warn(report.Problem)
	}
	if err := c.print(t, &report, left); err != nil {
		return err
	}
	if err = sieve.Err(); err != nil {
		err = fmt.Errorf("%w; stopped at line %d", err, sieve.ErrLine())
	}
	if len(left) > 0 {
		return errors.Join(err, fmt.Errorf("%s could not be stored", counted(len(left), "key")))
	}
	return err
}

func (c *kvImportCmd) print(t *terminal, report *api.ImportReport, left []migrate.LeftOut) error {
	if c.JSON {
		return printJSON(t.stdout, struct {
			*api.ImportReport
			LeftOut []migrate.LeftOut `json:"left_out,omitempty"`
		}{report, left})
	}
	return t.println("imported: " + imported(report))
}

// open returns what is to be imported.
func (c *kvImportCmd) open(t *terminal) (io.ReadCloser, error) {
	if file, named := strings.CutPrefix(c.Data.text, "@"); named {
		return os.Open(file)
	}
	if c.Data.stdin {
		return io.NopCloser(t.stdin), nil
	}
	switch begin := plaintext.Trim(c.Data.text); {
	case begin == "":
		return nil, usagef("nothing to import: want a list in JSON, @FILE, or - for standard input")
	case !strings.HasPrefix(begin, "[") && !strings.HasPrefix(begin, "{"):
		return nil, usagef("%q is not a list in JSON; if it is the name of a file, write @%s", c.Data.text, c.Data.text)
	}
	return io.NopCloser(strings.NewReader(c.Data.text)), nil
}

// imported says what became of the entries.
func imported(r *api.ImportReport) string {
	text := counted(r.Written, "key")
	for _, rest := range []struct {
		count int
		what  string
	}{{r.Unchanged, "unchanged"}, {r.Expired, "expired"}, {r.Leased, "leased and left out"}, {r.Reserved, "of external nodes and left out"}} {
		if rest.count > 0 {
			text += fmt.Sprintf(", %d %s", rest.count, rest.what)
		}
	}
	return text
}

// progress limits how long an agent may take for the next part of the data, not for all of it.
type progress struct {
	limit time.Duration
	sent  atomic.Int64 // bytes of input

	mu    sync.Mutex
	timer *time.Timer
}

// transfer is [connection.do] for a request whose --timeout is that of a [progress].
func (c *connection) transfer(t *terminal, call func(context.Context, *client.Client, *progress) error) error {
	cl, err := c.client(t)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(t.ctx)
	defer stop(nil)
	p := &progress{limit: c.Timeout, timer: time.AfterFunc(c.Timeout, func() { stop(context.DeadlineExceeded) })}
	defer p.timer.Stop()
	err = call(ctx, cl, p)
	if err != nil && errors.Is(context.Cause(ctx), context.DeadlineExceeded) && !errors.Is(err, client.ErrUnavailable) {
		return fmt.Errorf("%w: no data was transferred for %v (--timeout)", errLate, p.limit)
	}
	return err
}

// pause stops the clock while the command waits for its own input or output, and not for the
// agent.
func (p *progress) pause() (resume func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.timer.Stop()
	return func() { p.timer.Reset(p.limit) }
}

// renew gives the agent the whole limit again, unless the clock is stopped.
func (p *progress) renew() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.timer.Stop() {
		p.timer.Reset(p.limit)
	}
}

type pacedInput struct {
	io.Reader
	*progress
}

// Read implements io.Reader.
func (i *pacedInput) Read(into []byte) (int, error) {
	defer i.pause()()
	n, err := i.Reader.Read(into)
	i.sent.Add(int64(n))
	return n, err
}

type pacedOutput struct {
	io.Writer
	*progress
}

// Write implements io.Writer.
func (o *pacedOutput) Write(b []byte) (int, error) {
	defer o.pause()()
	return o.Writer.Write(b)
}
