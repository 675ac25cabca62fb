package definition

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

// List returns the files of a directory that hold definitions, in the order in which they apply.
// Their names end in .json or .hcl, and do not begin with a dot.
func List(dir string) (paths []string, infos []fs.FileInfo, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if ext := filepath.Ext(path); ext != ".json" && ext != ".hcl" || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		switch info, err := os.Stat(path); { // follows symbolic links
		case err == nil && info.Mode().IsRegular():
			paths, infos = append(paths, path), append(infos, info)
		case err != nil && !errors.Is(err, fs.ErrNotExist): // it is not removed, and reading it will fail
			if info, err = e.Info(); err != nil {
				return nil, nil, err
			}
			paths, infos = append(paths, path), append(infos, info)
		}
	}
	return paths, infos, err
}

// Content returns the bytes of a file for [Read]. Of a file above [FileMax] it returns enough for
// Read to refuse it.
func Content(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, FileMax+1))
}

// Set is what several files define together. No two services have the same ID, nor two checks.
type Set struct {
	Services []catalog.Registration // with the checks that are defined within them
	Checks   []catalog.Definition   // the others
	// Replaced has a warning for each definition that a later one with the same ID replaces.
	Replaced []error
	// StandIns has a critical check for each service that has an unknown key, and no check in any of the files.
	// They are not among Checks, because the service may have a check from elsewhere.
	StandIns []catalog.Definition

	services, checks map[string]place // by ID
}

// place is a position in a file.
type place struct {
	source string
	position
}

func (p place) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", p.source, errorAt(p.position, err))
}

// ServiceError adds the file, line and column of a service to an error about it. It returns nil for nil.
func (s *Set) ServiceError(id string, err error) error { return s.services[id].wrap(err) }

// CheckError does the same for a check.
func (s *Set) CheckError(id string, err error) error { return s.checks[id].wrap(err) }

// Merge combines files as Consul does. It takes the services of all files first, and then their
// other checks. Of two definitions with one ID the later one counts. A service that is defined twice
// has the checks of both definitions.
func Merge(files []*File) *Set {
	s := &Set{services: make(map[string]place), checks: make(map[string]place)}
	index := make(map[string]int) // in s.Services
	last := make(map[string]*catalog.Definition)
	var inner, outer []*catalog.Definition
	add := func(to *[]*catalog.Definition, d *catalog.Definition, at position) {
		s.define(s.checks, "check", d.ID, place{d.Source, at})
		last[d.ID], *to = d, append(*to, d)
	}
	for _, f := range files {
		for i, r := range f.Services {
			id := r.Service.ID
			if _, twice := index[id]; !twice {
				index[id], s.Services = len(s.Services), append(s.Services, catalog.Registration{})
			}
			s.define(s.services, "service", id, place{r.Source, f.servicesAt[i]})
			s.Services[index[id]] = catalog.Registration{Service: r.Service, Source: r.Source}
			for n := range r.Checks {
				add(&inner, &r.Checks[n], f.innerAt[i][n])
			}
		}
	}
	for _, f := range files {
		for i := range f.Checks {
			add(&outer, &f.Checks[i], f.checksAt[i])
		}
	}
	replaced := func(d *catalog.Definition) bool { return last[d.ID] != d }
	for _, d := range slices.DeleteFunc(inner, replaced) {
		r := &s.Services[index[d.ServiceID]]
		r.Checks = append(r.Checks, *d)
	}
	for _, d := range slices.DeleteFunc(outer, replaced) {
		s.Checks = append(s.Checks, *d)
	}
	checked := make(map[string]bool) // by the ID of the service
	for _, d := range last {
		checked[d.ServiceID] = true
	}
	for _, f := range files {
		for _, d := range f.standIns {
			if !checked[d.ServiceID] {
				checked[d.ServiceID] = true
				s.StandIns = append(s.StandIns, d)
			}
		}
	}
	return s
}

// StandInWarning returns the warning about one of [Set.StandIns], with its file, line and column.
func StandInWarning(d *catalog.Definition) string {
	return d.Source + ": " + d.Problem + "; the service is critical until you correct or remove the key"
}

func (s *Set) define(places map[string]place, what, id string, at place) {
	if earlier, twice := places[id]; twice && len(s.Replaced) < reportedMax {
		s.Replaced = append(s.Replaced, earlier.wrap(fmt.Errorf(
			"%s %q is replaced by the one in %s, line %d; to keep both, give each an id of its own", what, id, at.source, at.line)))
	}
	places[id] = at
}
