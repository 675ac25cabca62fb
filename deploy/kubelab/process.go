//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
)

// patience bounds each wait. It is enough for a machine that is overloaded ten times.
const patience = 10 * time.Minute

func output(ctx context.Context, name string, args ...string) (string, error) {
	var complaints strings.Builder
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Stderr = &complaints
	text, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", cmd, err, text, &complaints)
	}
	return strings.TrimSpace(string(text)), nil
}

func run(ctx context.Context, name string, args ...string) error {
	_, err := output(ctx, name, args...)
	return err
}

// ip runs the program of that name for each line.
func ip(ctx context.Context, lines ...string) error {
	for _, line := range lines {
		if err := run(ctx, "ip", strings.Fields(line)...); err != nil {
			return err
		}
	}
	return nil
}

// await repeats a command until it succeeds.
func await(ctx context.Context, name string, args ...string) error {
	end := time.Now().Add(patience)
	for ticks := time.Tick(time.Second); ; <-ticks {
		if err := run(ctx, name, args...); err == nil || time.Now().After(end) {
			return err
		}
	}
}

// daemon starts a program that runs as long as the cluster.
func (l lab) daemon(name string, args ...string) error {
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	return l.supervise(host+"-"+name, exec.Command(name, args...))
}

// supervise starts a process. If that ends, this one ends with its last words, and so the whole cluster does.
func (l lab) supervise(name string, cmd *exec.Cmd) error {
	log, err := os.Create(l.path("log", name))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Dir, cmd.Stdout, cmd.Stderr = l.dir, log, log
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() {
		err := cmd.Wait()
		text, _ := os.ReadFile(log.Name()) // there is nobody else to tell
		fmt.Fprintf(os.Stderr, "%s\nkubelab: %s has ended: %v\n", text[max(0, len(text)-4096):], name, err)
		os.Exit(1)
	}()
	return nil
}

func (l lab) mkdirs(names ...string) (err error) {
	for _, name := range names {
		err = errors.Join(err, os.MkdirAll(l.path(name), 0o755))
	}
	return err
}

func write(path, format string, args ...any) error {
	return os.WriteFile(path, fmt.Appendf(nil, format, args...), 0o600)
}
