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
)

type debugCmd struct {
	connection
	For    time.Duration `default:"5s" placeholder:"TIME" help:"How long to record the log and a profile (default 5s)."`
	Output string        `placeholder:"FILE" help:"File to write, or - for standard output (default: a new file in the current directory)."`
}

// Help is shown below the line of the command.
func (debugCmd) Help() string {
	return "Writes a tar.gz archive to attach to a bug report. " +
		"The archive contains version information, the member list with the reason for each member's state, metrics, profiles, the findings of hearsay doctor, the recent log, and a few seconds of debug logging. " +
		"It includes the names and addresses of members, but no keys, tokens, metadata or values."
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
	b := &bundle{begun: time.Now(), files: make(map[string][]byte)}
	b.json("agent.json")(info, nil)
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
	b.json("command.json")(map[string]string{"version": version(), "revision": revision(), "go": runtime.Version(), "platform": runtime.GOOS + "/" + runtime.GOARCH}, nil)
	b.text("log-recent.txt")(cl.RecentLog(ctx))
	b.text("metrics-begin.txt")(cl.Metrics(ctx))
	var both sync.WaitGroup
	both.Go(func() { b.text("log.txt")(logFor(ctx, cl, c.For)) })
	both.Go(func() { b.text("cpu.pprof")(cl.Profile(ctx, "cpu", c.For)) })
	both.Wait()
	b.text("metrics-end.txt")(cl.Metrics(ctx))
	for _, name := range []string{"heap", "goroutine", "mutex", "block"} {
		b.text(name + ".pprof")(cl.Profile(ctx, name, 0))
	}
	members, err := cl.Members(ctx)
	b.json("members.json")(members, err)
	b.json("stats.json")(cl.Stats(ctx))
	b.json("lag.json")(cl.Lag(ctx))
	b.json("maps.json")(cl.MapStatuses(ctx))
	b.json("reach.json")(cl.Reachability(ctx))
	explained := 0
	for _, doubted := range []bool{true, false} {
		for _, m := range members {
			odd := m.State != "alive" || m.Degraded != "" || m.Flapping || m.Conflict
			if odd == doubted && !m.Self && explained < explainMax {
				explained++
				b.json("explain/" + m.ID + ".json")(cl.Explain(ctx, m.ID))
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
		b.json("doctor.json")(diagnosis, nil)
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
			break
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
		return fmt.Errorf("%w; --output names another file, or - for standard output", err)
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

// text returns a function that adds the result of a request as a file.
func (b *bundle) text(name string) func([]byte, error) {
	return func(text []byte, err error) { b.add(name, text, err) }
}

// json is text for a result that is written as JSON.
func (b *bundle) json(name string) func(any, error) {
	return func(value any, err error) {
		var text []byte
		if err == nil {
			text, err = json.MarshalIndent(value, "", "  ")
		}
		b.add(name, text, err)
	}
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
