package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/agent/definition"
)

const (
	// filesEvery is how often the agent checks whether the files of services have changed.
	filesEvery = 2 * time.Second
	// fileMax bounds such a file in bytes.
	fileMax = 4 << 20
)

// serviceFiles registers the services that the files of a directory define. While a file cannot be
// read, what it defined last stays.
type serviceFiles struct {
	dir string // empty: there are no files
	own *catalog.Own
	log *slog.Logger

	mu    sync.Mutex
	read  map[string]serviceFile // by path
	stamp string                 // of all files, as they were read last
}

type serviceFile struct {
	content string
	says    definition.File
}

// load reads the files and registers what they define. It removes services that came from a file
// and are in none any more. The error lists all that is wrong with the files; what is right in them
// is registered all the same.
func (f *serviceFiles) load() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	paths, stamp, err := f.list()
	if err != nil {
		return err // the registered services stay unchanged
	}
	f.stamp = stamp
	var errs []error
	read := make(map[string]serviceFile, len(paths))
	for _, path := range paths {
		now, err := f.readFile(path)
		errs = append(errs, err)
		read[path] = now
	}
	errs = append(errs, f.offer(paths, read))
	f.read = read
	return errors.Join(errs...)
}

// list returns the files, ordered by name, and a text that changes when one of them does.
func (f *serviceFiles) list() (paths []string, stamp string, err error) {
	if f.dir == "" {
		return nil, "", nil
	}
	entries, err := os.ReadDir(f.dir)
	if err != nil {
		return nil, "", fmt.Errorf("service-dir: %w", err)
	}
	var stamps strings.Builder
	for _, e := range entries {
		path := filepath.Join(f.dir, e.Name())
		if ext := filepath.Ext(path); ext != ".json" && ext != ".hcl" || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		info, err := os.Stat(path) // follows symbolic links
		if err != nil || !info.Mode().IsRegular() {
			continue // it has just gone, or is a directory
		}
		fmt.Fprintln(&stamps, path, info.Size(), info.ModTime().UnixNano())
		paths = append(paths, path)
	}
	return paths, stamps.String(), nil
}

func (f *serviceFiles) readFile(path string) (serviceFile, error) {
	before := f.read[path]
	if info, err := os.Stat(path); err == nil && info.Size() > fileMax {
		return before, fmt.Errorf("%s has %d bytes, at most %d are read", path, info.Size(), fileMax)
	}
	content, err := os.ReadFile(path)
	if err != nil || string(content) == before.content && before.content != "" {
		return before, err
	}
	says, err := definition.Read(path, content)
	if err != nil {
		return before, inFile(path, err)
	}
	for _, w := range says.Warnings {
		f.log.Warn("problem in a definition of services", "file", path, "warning", w)
	}
	return serviceFile{string(content), says}, nil
}

// inFile puts the path before each line of an error.
func inFile(path string, err error) error {
	return errors.New(path + ": " + strings.ReplaceAll(err.Error(), "\n", "\n"+path+": "))
}

// offer registers what is new or changed in the files, and removes what is in none of them.
func (f *serviceFiles) offer(paths []string, read map[string]serviceFile) error {
	checks := make(map[string]string) // the file of each check, by ID
	return errors.Join(f.offerServices(paths, read, checks), f.offerChecks(paths, read, checks))
}

func (f *serviceFiles) offerServices(paths []string, read map[string]serviceFile, checks map[string]string) error {
	var errs []error
	services := make(map[string]string) // the file of each service, by ID
	offered := make(map[string]bool)    // the services that are registered now; others were deregistered, and are registered again
	for _, s := range f.own.OwnServices() {
		offered[s.ID] = true
	}
	for _, path := range paths {
		says := read[path].says
		for i, s := range says.Services {
			id := s.Service.ID
			if other, twice := services[id]; twice {
				errs = append(errs, at(path, says.ServiceError(i, twiceDefined("service", id, other))))
				continue
			}
			services[id] = path
			for _, d := range s.Checks {
				checks[d.ID] = path
			}
			if !offered[id] || !slices.ContainsFunc(f.read[path].says.Services, func(old catalog.Registration) bool { return reflect.DeepEqual(old, s) }) {
				errs = append(errs, at(path, says.ServiceError(i, f.own.Register(s, true))))
			}
		}
	}
	for _, s := range f.own.OwnServices() {
		if _, defined := services[s.ID]; s.Source != "" && !defined {
			errs = append(errs, f.own.Deregister(s.ID))
		}
	}
	return errors.Join(errs...)
}

func (f *serviceFiles) offerChecks(paths []string, read map[string]serviceFile, checks map[string]string) error {
	var errs []error
	offered := make(map[string]bool) // a service that was just registered again has lost checks that are defined outside of it
	for _, k := range f.own.OwnChecks() {
		offered[k.ID] = true
	}
	for _, path := range paths {
		says := read[path].says
		for i, d := range says.Checks {
			if other, twice := checks[d.ID]; twice {
				errs = append(errs, at(path, says.CheckError(i, twiceDefined("check", d.ID, other))))
				continue
			}
			checks[d.ID] = path
			if !offered[d.ID] || !slices.ContainsFunc(f.read[path].says.Checks, func(old catalog.Definition) bool { return reflect.DeepEqual(old, d) }) {
				errs = append(errs, at(path, says.CheckError(i, f.own.RegisterCheck(d))))
			}
		}
	}
	for _, k := range f.own.OwnChecks() {
		if _, defined := checks[k.ID]; k.Definition.Source != "" && !defined {
			errs = append(errs, f.own.DeregisterCheck(k.ID))
		}
	}
	return errors.Join(errs...)
}

func twiceDefined(what, id, path string) error {
	return fmt.Errorf("%s %q is already defined in %s; give it another id", what, id, path)
}

func at(path string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", path, err)
}

// follow loads the files again when they have changed. It first waits until they stay the same
// for a while, so that it does not read a file that is being written.
func (f *serviceFiles) follow(ctx context.Context) {
	ticker := time.NewTicker(filesEvery)
	defer ticker.Stop()
	before := ""
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		_, stamp, err := f.list()
		f.mu.Lock()
		changed := err == nil && stamp != f.stamp
		f.mu.Unlock()
		if changed && stamp == before {
			if err := f.load(); err != nil {
				f.log.Warn("some definitions of services were not accepted", "err", err)
			} else {
				f.log.Info("definitions of services reloaded", "dir", f.dir)
			}
		}
		before = stamp
	}
}
