// Package validate checks files of service definitions for "hearsay validate".
package validate

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/agent/definition"
)

// Result is what some files define.
type Result struct {
	Services, Checks int
	Warnings         []string // each with its file and line
}

// Definitions reads files, and those in directories, as one agent would. The error has a line for
// each mistake. commands says whether checks may run commands.
func Definitions(paths []string, commands bool) (Result, error) {
	var r Result
	var errs []error
	var files []*definition.File
	for _, path := range paths {
		inside := []string{path}
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			inside, _, err = definition.List(path)
			errs = append(errs, err)
		}
		for _, path := range inside {
			file, err := r.read(path)
			if errs = append(errs, err); err == nil {
				files = append(files, file)
			}
		}
	}
	if err := errors.Join(errs...); err != nil {
		return r, err // what these files define would be missed below
	}
	err := r.combine(files, commands)
	return r, err
}

func (r *Result) read(path string) (*definition.File, error) {
	content, err := definition.Content(path)
	if err != nil {
		return nil, err
	}
	file, err := definition.Read(path, content)
	for _, w := range file.Warnings {
		r.Warnings = append(r.Warnings, path+": "+w.String())
	}
	if err != nil {
		return nil, errors.New(path + ": " + strings.ReplaceAll(err.Error(), "\n", "\n"+path+": "))
	}
	return &file, nil
}

// combine checks what the files say about each other.
func (r *Result) combine(files []*definition.File, commands bool) error {
	set := definition.Merge(files)
	for _, w := range set.Replaced {
		r.Warnings = append(r.Warnings, w.Error())
	}
	known := map[string]bool{"": true} // services, and the node
	for _, file := range files {
		for _, u := range file.Unfit {
			known[u.ID] = true
		}
	}
	checks := slices.Clone(set.Checks)
	for i := range set.Services {
		known[set.Services[i].Service.ID], checks = true, append(checks, set.Services[i].Checks...)
	}
	var errs []error
	for i := range checks {
		d := &checks[i]
		if !known[d.ServiceID] {
			errs = append(errs, set.CheckError(d.ID, fmt.Errorf("check %q is for the service %q, which no file defines", d.ID, d.ServiceID)))
		}
		if len(d.Args) > 0 && d.Kind() == catalog.KindCommand && !commands {
			problem := fmt.Errorf("check %q runs a command, and stays critical without check-commands", d.ID)
			r.Warnings = append(r.Warnings, set.CheckError(d.ID, problem).Error())
		}
	}
	r.Services, r.Checks = len(set.Services), len(checks)
	return errors.Join(errs...)
}
