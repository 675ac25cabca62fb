package agent

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/definition"
	"github.com/hearsay-gossip/hearsay/internal/agent/servicedir"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// filesEvery is how often the agent checks whether the files of services have changed.
const filesEvery = 2 * time.Second

// rewriteMax is how long a file may be empty, or a link without a target, before its services are removed. With
// "generator > file" that lasts as long as the generator runs.
const rewriteMax = time.Minute

// serviceFiles reads the files of a directory, and hands them to [servicedir.Apply] when they change.
type serviceFiles struct {
	dir    string // empty: there are no files
	strict bool   // see [Config.LenientChecks]
	own    *catalog.Own
	log    *slog.Logger
	tags   atomic.Pointer[map[string][]string] // of the services by ID, for readers that must not wait for a file
	// invalid has the names of the files in which the last load has refused a definition.
	invalid  atomic.Pointer[[]string]
	unlisted atomic.Bool // the directory could not be read at the last attempt

	mu      sync.Mutex
	read    map[string]serviceFile // by path; nil before the first load
	stamp   string                 // of all files, as they were read last
	applied servicedir.Applied     // see [servicedir.Result]
	awaited []string               // the same
}

type serviceFile struct {
	servicedir.File
	sum [sha256.Size]byte // of its content
}

// load reads the files and registers what they define. It removes services that came from a file
// and are in none any more. The error lists the mistakes in the files; what is right in them is
// registered all the same.
func (f *serviceFiles) load() error { return f.update(true) }

// update is load. Unless restore is set, a service that was deregistered stays so while its definition is
// the same: a change of another file must not send clients to it again.
func (f *serviceFiles) update(restore bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	paths, stamp, err := f.list()
	if f.unlisted.Store(err != nil); err != nil {
		f.stamp = "unlisted"
		return err // the registered services stay unchanged
	}
	var files []servicedir.File
	// Only polls wait for a blank file. A start leaves it to them, and so does a reload unless the file is there.
	for _, path := range f.rewriting() {
		if dangling := !slices.Contains(paths, path); f.read == nil || (restore && dangling) {
			files = append(files, servicedir.File{Path: path})
			stamp = "pending"
		}
	}
	read := make(map[string]serviceFile, len(paths))
	for _, path := range paths {
		read[path] = f.readFile(path)
		files = append(files, read[path].File)
	}
	isReload := restore && f.read != nil // neither a poll nor the start
	f.read, f.stamp = read, stamp
	if restore {
		f.applied = nil
	}
	var result servicedir.Result
	services.Enter(f.own, func(m *services.Machine) {
		result = servicedir.Apply(m, files, f.applied, f.strict)
		if isReload {
			servicedir.EndMaintenance(m, files)
		}
	})
	f.applied, f.awaited = result.Applied, result.Awaited
	if f.dir != "" {
		f.report(&result)
	}
	return result.Err()
}

// report logs the warnings of a load, and keeps what other goroutines ask about it.
func (f *serviceFiles) report(r *servicedir.Result) {
	for _, w := range r.Set.Replaced {
		f.warn(w.Error())
	}
	for i := range r.StandIns {
		f.warn(definition.StandInWarning(&r.StandIns[i]))
	}
	for _, w := range servicedir.Skipped(f.dir) {
		f.warn(w)
	}
	tags := make(map[string][]string, len(r.Applied))
	for id, defined := range r.Applied {
		tags[id] = append([]string{}, defined.Service.Tags...)
	}
	for id, d := range r.ByID { // adds the last definitions of broken files
		if _, _, registered := f.own.OwnService(id); registered && d.Service != nil {
			tags[id] = append([]string{}, d.Service.Tags...)
		}
	}
	f.tags.Store(&tags)
	var names []string
	for _, m := range r.Mistakes {
		names = append(names, filepath.Base(m.Path))
	}
	slices.Sort(names)
	f.invalid.Store(new(slices.Compact(names)))
}

// problem says why the services may differ from the files. It quotes no content, since all members get the text.
func (f *serviceFiles) problem() string {
	const namesMax = 5
	switch names := f.invalid.Load(); {
	case f.unlisted.Load():
		return "service-dir cannot be read"
	case names != nil && len(*names) > 0:
		return "a definition in service-dir is not accepted: " + plaintext.Some(*names, namesMax)
	}
	return ""
}

func (f *serviceFiles) warnOfRefusal(err error) {
	f.log.Warn("some definitions of services were not accepted", "err", err)
}

func (f *serviceFiles) warn(problem string) {
	f.log.Warn("problem in a definition of services", "dir", f.dir, "warning", problem)
}

// list returns the files, ordered by name, and a text that changes when one of them does.
func (f *serviceFiles) list() (paths []string, stamp string, err error) {
	if f.dir == "" {
		return nil, "", nil
	}
	paths, infos, err := definition.List(f.dir)
	if err != nil {
		return nil, "", fmt.Errorf("service-dir: %w", err)
	}
	var stamps strings.Builder
	for i, info := range infos {
		fmt.Fprintln(&stamps, paths[i], info.Size(), info.ModTime().UnixNano(), identityOf(info))
	}
	fmt.Fprintln(&stamps, servicedir.Skipped(f.dir))
	return paths, stamps.String(), nil
}

func (f *serviceFiles) readFile(path string) serviceFile {
	content, err := definition.Content(path)
	if err != nil {
		return serviceFile{File: servicedir.File{Path: path, Err: err}}
	}
	sum := sha256.Sum256(content)
	if before := f.read[path]; sum == before.sum {
		return before
	}
	file, warnings := servicedir.Parse(path, content)
	for _, w := range warnings {
		f.log.Warn("problem in a definition of services", "file", path, "warning", w)
	}
	return serviceFile{file, sum}
}

// ownerHasCome reports whether a service that a check has lacked is there now, which ends that mistake.
func (f *serviceFiles) ownerHasCome() bool {
	return slices.ContainsFunc(f.awaited, func(id string) bool {
		s, _, found := f.own.OwnService(id)
		return found && s.Source == ""
	})
}

// rewriting returns the files of services and checks that are still in the directory, but have no content.
func (f *serviceFiles) rewriting() (paths []string) {
	var declared services.Declared // it also has the checks that wait for their service
	services.Enter(f.own, func(m *services.Machine) { declared = m.Declared() })
	for _, d := range declared.ByID {
		paths = append(paths, d.Source)
		for i := range d.Checks {
			paths = append(paths, d.Checks[i].Source)
		}
	}
	slices.Sort(paths)
	return slices.DeleteFunc(slices.Compact(paths), func(path string) bool { return !f.isBlank(path) })
}

func (f *serviceFiles) isBlank(path string) bool {
	if _, err := os.Lstat(path); err != nil || f.dir == "" {
		return false
	}
	info, err := os.Stat(path)
	return errors.Is(err, os.ErrNotExist) || (err == nil && info.Size() == 0)
}

// follow polls the files until ctx ends.
func (f *serviceFiles) follow(ctx context.Context, watch *hang.Watch) {
	last := polled{whole: time.Now()}
	sleep.Every(ctx, filesEvery, func() {
		defer watch.Begin("read " + f.dir)()
		f.poll(time.Now(), &last)
	})
}

// polled is what one poll leaves for the next.
type polled struct {
	stamp string
	whole time.Time // when no file was being rewritten
}

// poll loads the files again if they have changed, or if a check's service has been registered. It first waits until they
// stay the same for a while, so that it does not read a file that is being written.
func (f *serviceFiles) poll(now time.Time, last *polled) {
	_, stamp, err := f.list()
	if before := f.unlisted.Swap(err != nil); err != nil && !before {
		f.warnOfRefusal(err)
	}
	f.mu.Lock()
	changed := err == nil && (stamp != f.stamp || f.ownerHasCome())
	rewriting := changed && len(f.rewriting()) > 0
	f.mu.Unlock()
	steady := stamp == last.stamp
	last.stamp = stamp
	if !rewriting {
		last.whole = now
	} else if now.Sub(last.whole) < rewriteMax {
		return
	}
	if !changed || !steady {
		return
	}
	if err := f.update(false); err != nil {
		f.warnOfRefusal(err)
	} else {
		f.log.Info("definitions of services reloaded", "dir", f.dir)
	}
}
