// Package api checks that programs written for any release still compile, and
// still understand the JSON they get: it compares the exported packages of today with
// those of each release.
package api

import (
	"fmt"
	"go/types"
	"os"
	"os/exec"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

const module = "github.com/hearsay-gossip/hearsay"

// corrections are the incompatible changes that are allowed, with the reason: what was
// there could not be used, or did something wrong.
var corrections = map[string]string{
	"hearsay/client: (*Client).Meta: changed from func(context.Context) ([]github.com/hearsay-gossip/hearsay/client/api.Fact, error) to func(context.Context) ([]github.com/hearsay-gossip/hearsay/client/api.MetaEntry, error)":                   sameType,
	"hearsay/client: (*Client).MetaOf: changed from func(context.Context, string) ([]github.com/hearsay-gossip/hearsay/client/api.Fact, error) to func(context.Context, string) ([]github.com/hearsay-gossip/hearsay/client/api.MetaEntry, error)": sameType,

	"hearsay/view: Machine.EachShared: changed from func(string, func(*github.com/hearsay-gossip/hearsay/core/shared.Entry) bool) to func(string, func(*github.com/hearsay-gossip/hearsay/core/facts.Entry) bool)": sameType,
	"hearsay/view: Machine.Shared: changed from func(string) *github.com/hearsay-gossip/hearsay/core/shared.Entry to func(string) *github.com/hearsay-gossip/hearsay/core/facts.Entry":                             sameType,
	"hearsay/sim/check: Replica.Counts: changed from func(github.com/hearsay-gossip/hearsay/core/shared.Life) bool to func(github.com/hearsay-gossip/hearsay/core/facts.Member) bool":                              sameType,
	"hearsay/sim/check: Replica.Lookup: changed from func(string) *github.com/hearsay-gossip/hearsay/core/shared.Entry to func(string) *github.com/hearsay-gossip/hearsay/core/facts.Entry":                        sameType,
	"hearsay/sim/check: Replica.Self: changed from func() github.com/hearsay-gossip/hearsay/core/shared.Life to func() github.com/hearsay-gossip/hearsay/core/facts.Member":                                        sameType,

	"hearsay/view: Lens.Load: changed from func(github.com/hearsay-gossip/hearsay/member.Time, *github.com/hearsay-gossip/hearsay/internal/loading.Machine, bool, []string, func(github.com/hearsay-gossip/hearsay/core.Input)) github.com/hearsay-gossip/hearsay/internal/loading.Decision to func(github.com/hearsay-gossip/hearsay/member.Time, *github.com/hearsay-gossip/hearsay/core/catchup.Machine, bool, []string, func(github.com/hearsay-gossip/hearsay/core.Input)) github.com/hearsay-gossip/hearsay/core/catchup.Decision": "the types were internal, so no program could name them",
}

// sameType is the reason for reported changes that leave the type the same.
const sameType = "the old name is an alias of the new one"

// promised reports whether users may rely on a package. What is below core and wire
// may change at any time, but for the types that other packages show. The packages below test
// export nothing, and were apitest and e2e up to release 0.8.
func promised(path string) bool {
	for _, part := range []string{"/internal", "/examples", "/cmd", "/core", "/wire", "/test", "/apitest", "/e2e"} {
		if rest, ok := strings.CutPrefix(path, module+part); ok && (rest == "" || rest[0] == '/') {
			return false
		}
	}
	return !strings.Contains(path, "/internal/")
}

func TestProgramsOfEveryReleaseCompile(t *testing.T) {
	names, err := exec.CommandContext(t.Context(), "../release").Output()
	if err != nil {
		t.Fatal(err)
	}
	present, found := load(t, "../.."), make(map[string]bool)
	releases := strings.Fields(string(names))
	for i, name := range releases {
		source := t.TempDir()
		if out, err := exec.CommandContext(t.Context(), "../release", source, name).CombinedOutput(); err != nil {
			if os.Getenv("CI") != "true" {
				t.Skipf("%s", out)
			}
			t.Fatalf("%v: %s", err, out)
		}
		compare(t, load(t, source), present, func(path, message string) {
			change := strings.TrimPrefix(path, "github.com/hearsay-gossip/") + ": " + message
			found[change] = true
			// Earlier releases added methods to AnyNode, as its comment allows. It must gain no more, because a
			// generated mock would no longer compile.
			grown := i < len(releases)-1 && strings.HasPrefix(change, "hearsay: AnyNode.") && strings.HasSuffix(change, ": added")
			if corrections[change] == "" && !grown {
				t.Errorf("since %s: %s", name, change)
			}
		})
	}
	for change := range corrections {
		if !found[change] {
			t.Errorf("corrections[%q] matches no change", change)
		}
	}
}

// compare calls breaks for each incompatible change between two versions of the packages.
func compare(t *testing.T, released, present map[string]*types.Package, breaks func(path, message string)) {
	t.Helper()
	shown, moved := shownTypes(released), movedTypes(released, present)
	compared := 0
	for path, old := range released {
		if !promised(path) && shown[path] == nil || old.Name() == "main" {
			continue
		}
		compared++
		now := present[path]
		if now == nil {
			breaks(path, "package removed")
			continue
		}
		for _, change := range apidiff.Changes(old, now).Changes {
			if !change.Compatible && (promised(path) || shown[path][subject(change.Message)]) && !moved.explain(change.Message) {
				breaks(path, change.Message)
			}
		}
		for _, message := range moved.changes(old) {
			breaks(path, message)
		}
		for _, message := range fieldsLost(old, now) {
			breaks(path, message)
		}
	}
	if compared < 20 {
		t.Errorf("compared %d packages only", compared)
	}
}

// load returns the packages of a source tree by path.
func load(t *testing.T, dir string) map[string]*types.Package {
	t.Helper()
	loaded, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedTypes, Dir: dir, Context: t.Context(),
		// shares the build cache with the other tests of this module
		Env: append(os.Environ(), "GOFLAGS=-trimpath", "GOWORK=off"),
	}, "./...")
	if err != nil {
		t.Fatal(err)
	}
	all := make(map[string]*types.Package)
	for _, p := range loaded {
		for _, e := range p.Errors {
			t.Fatalf("%s: %v", p.PkgPath, e)
		}
		all[p.PkgPath] = p.Types
	}
	return all
}

// shownTypes returns the types of core and wire that promised packages name by an
// alias or have in a field, by package and name.
func shownTypes(all map[string]*types.Package) map[string]map[string]bool {
	shown := make(map[string]map[string]bool)
	show := func(t types.Type) {
		if named, ok := types.Unalias(t).(*types.Named); ok && named.Obj().Pkg() != nil && !promised(named.Obj().Pkg().Path()) {
			path := named.Obj().Pkg().Path()
			if shown[path] == nil {
				shown[path] = make(map[string]bool)
			}
			shown[path][named.Obj().Name()] = true
		}
	}
	for path, p := range all {
		if !promised(path) {
			continue
		}
		for _, name := range p.Scope().Names() {
			object, ok := p.Scope().Lookup(name).(*types.TypeName)
			if !ok || !object.Exported() {
				continue
			}
			if object.IsAlias() {
				show(object.Type())
			}
			if s, ok := object.Type().Underlying().(*types.Struct); ok {
				for field := range s.Fields() {
					if field.Exported() {
						show(field.Type())
					}
				}
			}
		}
	}
	return shown
}

var firstName = regexp.MustCompile(`\w+`)

// subject returns the name at which a message of apidiff begins, as in
// "(*Config).Validate: removed".
func subject(message string) string { return firstName.FindString(message) }

// fieldsLost says which fields of exported structs have another name in JSON, or may
// be left out where they were not. apidiff knows the names in Go alone.
func fieldsLost(old, now *types.Package) []string {
	var lost []string
	for _, name := range old.Scope().Names() {
		was, is := structOf(old, name), structOf(now, name)
		if was == nil || is == nil {
			continue
		}
		tags := make(map[string]string)
		for i := range is.NumFields() {
			tags[is.Field(i).Name()] = reflect.StructTag(is.Tag(i)).Get("json")
		}
		for i := range was.NumFields() {
			field, tag := was.Field(i).Name(), reflect.StructTag(was.Tag(i)).Get("json")
			if now, ok := tags[field]; ok && now != tag && now != strings.TrimSuffix(tag, ",omitempty") {
				lost = append(lost, fmt.Sprintf("%s.%s: JSON changed from %q to %q", name, field, tag, now))
			}
		}
	}
	return lost
}

func structOf(p *types.Package, name string) *types.Struct {
	object, ok := p.Scope().Lookup(name).(*types.TypeName)
	if !ok || !object.Exported() {
		return nil
	}
	s, _ := object.Type().Underlying().(*types.Struct)
	return s
}
