// Package validate checks files of service definitions for "hearsay validate".
package validate

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/definition"
	"github.com/hearsay-gossip/hearsay/internal/agent/servicedir"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// Result is what some files define.
type Result struct {
	Services, Checks int
	Warnings         []string // each with its file and line
	// Notes name the files that are not read. They may belong to other programs, so they are no Warnings.
	Notes []string
}

// Definitions reads files, and those in directories, as one agent would. The error has a line for
// each mistake. commands says whether checks may run commands.
func Definitions(paths []string, commands bool) (Result, error) {
	var r Result
	var errs []error
	var files []servicedir.File
	for _, path := range paths {
		inside := []string{path}
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			inside, _, err = definition.List(path)
			errs = append(errs, err)
			r.Notes = append(r.Notes, servicedir.Skipped(path)...)
		}
		for _, path := range inside {
			files = append(files, r.read(path))
		}
	}
	empty, err := services.New(time.Now(), services.Config{})
	if err != nil {
		return r, err
	}
	plan := servicedir.Apply(empty, files, nil, false)
	allRead := errors.Join(errs...) == nil && !slices.ContainsFunc(files, func(f servicedir.File) bool { return f.Err != nil })
	for _, m := range plan.Mistakes {
		switch d := m.Stray; {
		case d == nil:
			errs = append(errs, m.Err)
		case allRead: // or else its service may be in a broken file
			errs = append(errs, plan.Set.CheckError(d.ID, fmt.Errorf("check %q is for the service %q, which no file defines", d.ID, d.ServiceID)))
		}
	}
	r.describe(plan.Set, commands)
	return r, errors.Join(errs...)
}

func (r *Result) read(path string) servicedir.File {
	content, err := definition.Content(path)
	if err != nil {
		return servicedir.File{Path: path, Err: err}
	}
	file, warnings := servicedir.Parse(path, content)
	for _, w := range warnings {
		r.Warnings = append(r.Warnings, path+": "+w.String())
	}
	return file
}

// describe counts what the files define together, and adds the warnings about it.
func (r *Result) describe(set *definition.Set, commands bool) {
	for _, w := range set.Replaced {
		r.Warnings = append(r.Warnings, w.Error())
	}
	for i := range set.StandIns {
		r.Warnings = append(r.Warnings, definition.StandInWarning(&set.StandIns[i]))
	}
	checks := slices.Clone(set.Checks)
	for i := range set.Services {
		checks = append(checks, set.Services[i].Checks...)
	}
	for i := range checks {
		if d := &checks[i]; len(d.Args) > 0 && d.Kind() == catalog.KindCommand && !commands {
			problem := fmt.Errorf("check %q runs a command, and stays critical without check-commands", d.ID)
			r.Warnings = append(r.Warnings, set.CheckError(d.ID, problem).Error())
		}
	}
	r.Services, r.Checks = len(set.Services), len(checks)
}
