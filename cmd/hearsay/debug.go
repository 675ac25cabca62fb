package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type debugCmd struct {
	connection
	For    time.Duration `default:"5s" placeholder:"TIME" help:"How long to record the log and a profile (default 5s)."`
	Output string        `placeholder:"FILE" help:"File to write; - is standard output (default: a new file in this directory)."`
}

// Help is shown below the line of the command.
func (debugCmd) Help() string {
	return "Writes an archive (tar.gz) for a bug report: versions, members and the reasons for their state, metrics, profiles, the " +
		"findings of hearsay doctor, the recent log, and a detailed log of a few seconds. " +
		"It contains names and addresses of members, but no keys, tokens, metadata or values."
}

func (c *debugCmd) Run(t *terminal) error {
	if err := atLeast("for", c.For, time.Second); err != nil {
		return err
	}
	cl, err := c.client(t)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(t.ctx, c.For+c.Timeout)
	defer cancel()
	info, err := cl.Info(ctx) // without an agent there is nothing to report
	if err != nil {
		return late(err, c.Timeout)
	}
	b := newBundle(time.Now())
	b.json("agent.json", info)
	c.collect(ctx, cl, b)
	if t.ctx.Err() != nil {
		return errors.New("interrupted: no archive was written")
	}
	return c.write(t, b, "hearsay-debug-"+info.Self.Name+"-"+b.begun.Format("20060102-150405"))
}

// explainMax is how many members are explained. Suspect and dead ones come first.
const explainMax = 32

// collect asks the agent for all that a report needs.
func (c *debugCmd) collect(ctx context.Context, cl *client.Client, b *bundle) {
	b.json("command.json", map[string]string{"version": version(), "revision": revision(), "go": runtime.Version(), "platform": runtime.GOOS + "/" + runtime.GOARCH})
	get(b, "log-recent.txt", func() ([]byte, error) { return cl.RecentLog(ctx) })
	get(b, "metrics-begin.txt", func() ([]byte, error) { return cl.Metrics(ctx) })
	var both sync.WaitGroup
	both.Go(func() { get(b, "log.txt", func() ([]byte, error) { return logFor(ctx, cl, c.For) }) })
	both.Go(func() { get(b, "cpu.pprof", func() ([]byte, error) { return cl.Profile(ctx, "cpu", c.For) }) })
	both.Wait()
	get(b, "metrics-end.txt", func() ([]byte, error) { return cl.Metrics(ctx) })
	for _, name := range []string{"heap", "goroutine", "mutex", "block"} {
		get(b, name+".pprof", func() ([]byte, error) { return cl.Profile(ctx, name, 0) })
	}
	members := getJSON(b, "members.json", func() ([]api.Member, error) { return cl.Members(ctx) })
	getJSON(b, "stats.json", func() (api.Stats, error) { return cl.Stats(ctx) })
	getJSON(b, "lag.json", func() (api.Lag, error) { return cl.Lag(ctx) })
	getJSON(b, "reach.json", func() (api.Reachability, error) { return cl.Reachability(ctx) })
	explained := 0
	for _, doubted := range []bool{true, false} {
		for _, m := range members {
			odd := m.State != "alive" || m.Degraded != "" || m.Flapping || m.Conflict
			if odd == doubted && !m.Self && explained < explainMax {
				explained++
				getJSON(b, "explain/"+m.ID+".json", func() (api.Explanation, error) { return cl.Explain(ctx, m.ID) })
			}
		}
	}
	diagnose(ctx, cl, b) // last, so that the profile and the metrics do not show its trials
}

// diagnose adds the output of hearsay doctor, as text and as JSON.
func diagnose(ctx context.Context, cl *client.Client, b *bundle) {
	diagnosis, err := cl.Doctor(ctx)
	var text bytes.Buffer
	if err == nil {
		b.json("doctor.json", diagnosis)
		err = printDiagnosis(&text, &diagnosis)
	}
	b.add("doctor.txt", text.Bytes(), err)
}

// logFor returns all lines that the agent logs during a time, at level debug.
func logFor(ctx context.Context, cl *client.Client, during time.Duration) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, during)
	defer cancel()
	var text bytes.Buffer
	for line, err := range cl.Log(ctx, client.LogOptions{Level: "debug"}) {
		if ctx.Err() != nil {
			return text.Bytes(), nil
		}
		if err != nil {
			return text.Bytes(), err
		}
		text.WriteString(line + "\n")
	}
	return text.Bytes(), nil
}

// write writes the archive to a file, or to standard output.
func (c *debugCmd) write(t *terminal, b *bundle, name string) error {
	if c.Output == "-" {
		return b.write(t.stdout, name)
	}
	path := cmp.Or(c.Output, name+".tar.gz")
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(b.write(file, name), file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return t.printf("written: %s (%s)\n", path, counted(len(b.files), "file"))
}

// bundle holds the files of a report. One of them lists what could not be fetched.
type bundle struct {
	begun time.Time
	mu    sync.Mutex
	names []string
	files map[string][]byte
}

func newBundle(now time.Time) *bundle { return &bundle{begun: now, files: make(map[string][]byte)} }

const missingFile = "missing.txt"

func (b *bundle) add(name string, text []byte, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		b.put(missingFile, append(b.files[missingFile], fmt.Sprintf("%s: %s\n", name, strings.ReplaceAll(err.Error(), "\n", "; "))...))
	}
	if err == nil || len(text) > 0 {
		b.put(name, text)
	}
}

func (b *bundle) put(name string, text []byte) {
	if _, there := b.files[name]; !there {
		b.names = append(b.names, name)
	}
	b.files[name] = text
}

func (b *bundle) json(name string, value any) {
	text, err := json.MarshalIndent(value, "", "  ")
	b.add(name, text, err)
}

// get adds the answer to a request as a file.
func get(b *bundle, name string, request func() ([]byte, error)) {
	text, err := request()
	b.add(name, text, err)
}

// getJSON is get for an answer in JSON, which it returns.
func getJSON[T any](b *bundle, name string, request func() (T, error)) T {
	answer, err := request()
	if err != nil {
		b.add(name, nil, err)
		return answer
	}
	b.json(name, answer)
	return answer
}

// write writes the archive, with all files in one folder.
func (b *bundle) write(to io.Writer, folder string) error {
	packed := gzip.NewWriter(to)
	archive := tar.NewWriter(packed)
	for _, name := range b.names {
		text := b.files[name]
		header := &tar.Header{Name: folder + "/" + name, Mode: 0o600, Size: int64(len(text)), ModTime: b.begun, Format: tar.FormatPAX}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		if _, err := archive.Write(text); err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), packed.Close())
}
