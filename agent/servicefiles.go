package agent

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/agent/definition"
	"github.com/hearsay-gossip/hearsay/internal/hang"
	"github.com/hearsay-gossip/hearsay/internal/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/sleep"
)

// filesEvery is how often the agent checks whether the files of services have changed.
const filesEvery = 2 * time.Second

// rewriteMax is how long a file may be empty, or a link without a target, before its services are removed. With
// "generator > file" that lasts as long as the generator runs, and a removal would end their maintenance mode.
const rewriteMax = time.Minute

// serviceFiles registers the services that the files of a directory define. While a file cannot be
// read, what it defined last stays.
type serviceFiles struct {
	dir  string // empty: there are no files
	own  *catalog.Own
	log  *slog.Logger
	tags atomic.Pointer[map[string][]string] // of the services by ID, for readers that must not wait for a file
	// invalid has the names of the files in which the last load has refused a definition; nil if it has refused none.
	invalid  atomic.Pointer[[]string]
	unlisted atomic.Bool // the directory could not be read at the last attempt

	mu       sync.Mutex
	read     map[string]serviceFile           // by path
	stamp    string                           // of all files, as they were read last
	services map[string]*catalog.Registration // as they were registered last, by ID
	checks   map[string]*catalog.Definition   // the same for checks outside of services
	held     map[string]bool                  // see chooseHeld; nil once the holds have ended
	awaited  map[string]bool                  // the IDs that checks of the files name, and that no service had at the last load
}

type serviceFile struct {
	sum  [sha256.Size]byte // of its content
	says *definition.File  // nil if it could never be read
}

// load reads the files and registers what they define. It removes services that came from a file
// and are in none any more. The error lists the mistakes in the files; what is right in them is
// registered all the same. What Consul would load is only logged.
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
	var errs []error
	var files []*definition.File
	var broken []string // names of files
	var unread []string // paths of those that have been broken all this run
	read := make(map[string]serviceFile, len(paths))
	for _, path := range paths {
		now, err := f.readFile(path)
		if err != nil {
			errs, broken = append(errs, err), append(broken, filepath.Base(path))
		}
		if now.says != nil {
			read[path], files = now, append(files, now.says)
		} else {
			unread = append(unread, path)
		}
	}
	set := definition.Merge(files)
	for _, w := range set.Replaced {
		f.warn(w)
	}
	var pending []string // a later poll decides about these
	for _, path := range f.rewriting() {
		if dangling := !slices.Contains(paths, path); f.read == nil || (restore && dangling) {
			pending, stamp = append(pending, path), "pending"
		}
	}
	unfit := unfitOf(files)
	undecided := slices.Concat(unread, pending)
	leaving := f.leaving(set, unfit, undecided)
	strays := slices.Concat(f.strayChecks(set, unfit, unread, leaving), f.savedStrays(set, undecided, leaving))
	unknown := cmp.Or(f.unknownChecks(unread), f.unknownOwner(set, strays))
	refused, errLeftOut := f.leaveOutUnchecked(set, strays, leaving)
	if unknown != nil {
		if f.read == nil {
			f.held = f.chooseHeld(set)
		}
		errs = append(errs, f.hold(set, unknown))
	}
	f.read, f.stamp, f.awaited = read, stamp, f.missingOwners(set)
	// A removal ends a maintenance mode for good, and a file that cannot be read may define anything.
	allRead := errors.Join(errs...) == nil
	removable := func(source string) bool {
		return source != "" && allRead && !slices.Contains(pending, source)
	}
	for _, l := range leaving {
		l.waits = l.waits || !allRead
	}
	err = errors.Join(append(errs, errLeftOut, f.offer(set, unfit, leaving, removable, restore))...)
	maps.Copy(f.awaited, f.missingOwners(set)) // adds those that were just removed

	if unknown == nil { // only now, since the real checks must be there first
		err = errors.Join(err, f.endHolds(pending, leaving))
	}
	for i := range set.Checks {
		id := set.Checks[i].ID
		refused[id] = refused[id] || f.checks[id] == nil
	}
	if err == nil && len(unfit) == 0 {
		f.invalid.Store(nil)
		return nil
	}
	for _, path := range paths {
		if read[path].defines(unfit, refused) {
			broken = append(broken, filepath.Base(path))
		}
	}
	slices.Sort(broken)
	f.invalid.Store(new(slices.Compact(broken)))
	return err
}

// defines reports whether a file has one of some services, or one of some checks outside of services.
func (s serviceFile) defines(services, checks map[string]bool) bool {
	if s.says == nil {
		return false
	}
	set := definition.Merge([]*definition.File{s.says})
	return len(s.says.Unfit) > 0 ||
		slices.ContainsFunc(set.Services, func(r catalog.Registration) bool { return services[r.Service.ID] }) ||
		slices.ContainsFunc(set.Checks, func(d catalog.Definition) bool { return checks[d.ID] })
}

// problem says why the services may differ from the files. It quotes no content, since all members get the text.
func (f *serviceFiles) problem() string {
	const namesMax = 5
	switch names := f.invalid.Load(); {
	case f.unlisted.Load():
		return "service-dir cannot be read"
	case names != nil:
		return strings.TrimSuffix("a definition in service-dir is not accepted: "+plaintext.Some(*names, namesMax), ": ")
	}
	return ""
}

func (f *serviceFiles) warnOfRefusal(err error) {
	f.log.Warn("some definitions of services were not accepted", "err", err)
}

func (f *serviceFiles) warn(problem error) {
	f.log.Warn("problem in a definition of services", "dir", f.dir, "warning", problem)
}

// unfitOf returns the IDs of the services whose definitions exceed a limit.
func unfitOf(files []*definition.File) map[string]bool {
	unfit := make(map[string]bool)
	for _, file := range files {
		for _, u := range file.Unfit {
			unfit[u.ID] = true
		}
	}
	return unfit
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
	return paths, stamps.String(), nil
}

func (f *serviceFiles) readFile(path string) (serviceFile, error) {
	before := f.read[path]
	content, err := definition.Content(path)
	sum := sha256.Sum256(content)
	if err != nil || sum == before.sum {
		return before, err
	}
	says, err := definition.Read(path, content)
	if err != nil {
		return before, inFile(path, err)
	}
	for _, w := range says.Warnings {
		f.log.Warn("problem in a definition of services", "file", path, "warning", w)
	}
	says.Settings = nil // they may hold secrets
	return serviceFile{sum, &says}, nil
}

// inFile puts the path before each line of an error.
func inFile(path string, err error) error {
	return errors.New(path + ": " + strings.ReplaceAll(err.Error(), "\n", "\n"+path+": "))
}

// offer registers what is new or changed in the files, and then removes what is in none of them. In
// this order a service is never without its checks. A service that is unfit stays as it was, and so do
// one that waits and the checks of a file that is not removable.
func (f *serviceFiles) offer(set *definition.Set, unfit map[string]bool, leaving map[string]*leaver, removable func(source string) bool, restore bool) error {
	owners, exists := ownersOf(set), f.existing(set)
	var errs []error
	present := make(map[string]bool) // checks; one that was deregistered over HTTP is registered again
	for _, k := range f.own.OwnChecks() {
		if owner, defined := owners[k.ID]; defined && owner != k.ServiceID && exists[owner] {
			errs = append(errs, f.own.DeregisterCheck(k.ID)) // its ID has moved to another service
			if l := leaving[k.ServiceID]; l != nil {
				l.waits = false
			}
		} else {
			present[k.ID] = true
		}
	}
	f.offerServices(set, present, unfit, restore)
	errs = append(errs, f.offerChecks(set, present, unfit))
	for _, s := range f.own.OwnServices() {
		if l := leaving[s.ID]; l != nil && !l.waits && s.Source != "" {
			errs = append(errs, f.own.Deregister(s.ID))
		}
	}
	for _, k := range f.own.OwnChecks() {
		_, defined := owners[k.ID]
		unchanged := unfit[k.ServiceID] || leaving[k.ServiceID] != nil
		stays := defined || unchanged || isHold(&k.Definition) // endHolds removes those
		if removable(k.Definition.Source) && !stays {
			errs = append(errs, f.own.DeregisterCheck(k.ID))
		}
	}
	return errors.Join(errs...)
}

// existing returns the IDs to which a check can belong: the services of the files and of the agent, and the empty one for the node.
func (f *serviceFiles) existing(set *definition.Set) map[string]bool {
	ids := map[string]bool{"": true}
	for i := range set.Services {
		ids[set.Services[i].Service.ID] = true
	}
	for _, s := range f.own.OwnServices() {
		ids[s.ID] = true
	}
	return ids
}

// ownersOf returns the ID of the service of each check.
func ownersOf(set *definition.Set) map[string]string {
	owners := make(map[string]string)
	note := func(checks []catalog.Definition) {
		for i := range checks {
			owners[checks[i].ID] = checks[i].ServiceID
		}
	}
	for i := range set.Services {
		note(set.Services[i].Checks)
	}
	note(set.Checks)
	return owners
}

// offerServices adds the services that the catalog has no room for to unfit.
func (f *serviceFiles) offerServices(set *definition.Set, present, unfit map[string]bool, restore bool) {
	offered := make(map[string]bool)
	for _, s := range f.own.OwnServices() {
		offered[s.ID] = s.Source != ""
	}
	tags := make(map[string][]string, len(set.Services))
	now := make(map[string]*catalog.Registration, len(set.Services))
	for i := range set.Services {
		s := &set.Services[i]
		id := s.Service.ID
		fromFile, registered := offered[id]
		whole := fromFile && !slices.ContainsFunc(s.Checks, func(d catalog.Definition) bool { return !present[d.ID] })
		if !whole && (registered || restore) || !reflect.DeepEqual(f.services[id], s) {
			if err := f.own.Register(*s, false); err != nil {
				f.warn(set.ServiceError(id, fmt.Errorf("%w; this definition has no effect", err)))
				unfit[id] = true
				continue
			}
		}
		now[id], tags[id] = s, append([]string{}, s.Service.Tags...)
	}
	if f.services = now; f.dir != "" {
		f.tags.Store(&tags)
	}
}

func (f *serviceFiles) offerChecks(set *definition.Set, present, unfit map[string]bool) error {
	var errs []error
	now := make(map[string]*catalog.Definition, len(set.Checks))
	for i := range set.Checks {
		d := &set.Checks[i]
		if !present[d.ID] || !reflect.DeepEqual(f.checks[d.ID], d) {
			err := f.own.RegisterCheck(*d)
			if errors.Is(err, catalog.ErrUnknownService) && (unfit[d.ServiceID] || f.services[d.ServiceID] != nil) {
				continue // its service has the warning, or was deregistered
			}
			if err != nil {
				errs = append(errs, set.CheckError(d.ID, err))
				continue
			}
		}
		now[d.ID] = d
	}
	f.checks = now
	return errors.Join(errs...)
}

// rewriting returns the files of services and checks that are still in the directory, but have no content.
func (f *serviceFiles) rewriting() (paths []string) {
	for _, s := range f.own.OwnServices() {
		if f.isBlank(s.Source) {
			paths = append(paths, s.Source)
		}
	}
	for _, k := range f.own.OwnChecks() {
		if f.isBlank(k.Definition.Source) {
			paths = append(paths, k.Definition.Source)
		}
	}
	return paths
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
