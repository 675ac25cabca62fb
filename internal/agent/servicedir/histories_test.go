package servicedir

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// draft is a service as its author means it. It always has a check.
type draft struct {
	name, id, file string
	port           int
	checks         map[string]string // the file of each; "" means within the service
}

// author edits a directory at random, and makes typing errors.
type author struct {
	*rand.Rand
	drafts  map[string]*draft // by name
	appFile string            // has the check of the service "app", which registers itself
	serial  int
	// slips has the files that lack a brace, the checks with a wrong service_id, and the names of the services with a wrong port.
	slips map[string]bool
}

func (a *author) oneOf(all ...string) string { return all[a.IntN(len(all))] }

func (a *author) anyFile() string { return a.oneOf("a.hcl", "b.hcl", "checks.hcl", "z.hcl") }

func (a *author) edit() {
	a.serial++
	name, fresh, place := a.oneOf("api", "db", "web"), fmt.Sprint("c", a.serial), a.oneOf("", a.anyFile(), a.anyFile())
	d := a.drafts[name]
	if d == nil {
		d = &draft{name: name, id: name, file: a.anyFile(), checks: map[string]string{fresh: place}}
		a.drafts[name] = d
	}
	check := a.oneOf(slices.Sorted(maps.Keys(d.checks))...)
	edits := []func(){
		func() { delete(a.drafts, name) },
		func() { d.port = a.serial },
		func() { d.id = fmt.Sprint(name, "-", a.serial) },
		func() { d.file = a.anyFile() },
		func() { d.checks[fresh] = place },
		func() { d.checks[check] = place },
		func() { d.checks = map[string]string{check: d.checks[check]} },
		func() { d.checks = map[string]string{fresh: place} },
		func() { a.appFile = a.anyFile() },
	}
	edits[a.IntN(len(edits))]()
	if a.IntN(3) == 0 {
		a.slips[a.oneOf(d.file, a.anyFile(), check, fresh, name)] = true
	}
}

func (a *author) write(slips map[string]bool) map[string]string {
	files := map[string]string{a.appFile: `check { id = "up", service_id = "app", ttl = "1h" }` + "\n"}
	for _, name := range slices.Sorted(maps.Keys(a.drafts)) {
		d, inner := a.drafts[name], ""
		for _, id := range slices.Sorted(maps.Keys(d.checks)) {
			owner := d.id
			if slips[id] {
				owner += "x"
			}
			if file := d.checks[id]; file != "" {
				files[file] += fmt.Sprintf("check { id = %q, service_id = %q, ttl = \"1h\" }\n", id, owner)
			} else {
				inner += fmt.Sprintf("check { id = %q, ttl = \"1h\" }\n", id)
			}
		}
		port := d.port
		if slips[name] {
			port = 80800
		}
		files[d.file] += fmt.Sprintf("service { name = %q, id = %q, port = %d\n%s}\n", name, d.id, port, inner)
	}
	for file := range files {
		if slips[file] {
			files[file] += "{"
		}
	}
	return files
}

func (a *author) meant() []string {
	all := []string{"app:0[up]"}
	for _, d := range a.drafts {
		all = append(all, fmt.Sprintf("%s:%d%v", d.id, d.port, slices.Sorted(maps.Keys(d.checks))))
	}
	slices.Sort(all)
	return all
}

func TestNoHistoryOfFilesLeavesAServiceUnchecked(t *testing.T) {
	testsize.Medium(t)
	for seed := range uint64(testsize.Pick(15, 90, 900)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			a := &author{Rand: rand.New(rand.NewPCG(seed, 0)), drafts: make(map[string]*draft), slips: make(map[string]bool), appFile: "a.hcl"}
			h := newHost(t)
			h.strict = seed%3 == 2
			h.register("app")
			h.files = a.write(nil)
			h.did(h.load())
			for range 12 {
				a.step(h)
			}
		})
	}
}

// step makes some edits, lets the host read them, and checks the properties.
func (a *author) step(h *host) {
	if a.IntN(2) == 0 {
		clear(a.slips)
	}
	for range 1 + a.IntN(3) {
		a.edit()
	}
	before := h.catalog()
	h.files = a.write(a.slips)
	valid := maps.Equal(h.files, a.write(nil))
	deploying := a.IntN(4) == 0
	if deploying {
		h.did(h.m.Deregister("app"))
	}
	if a.IntN(3) == 0 {
		h.restart()
	}
	err := h.load()
	if deploying {
		h.register("app")
	}
	now := h.catalog()
	require := func(holds bool, property string) {
		if !holds {
			h.Fatalf("broken: %s\nbefore: %v\nnow:    %v\nthen:   %v\nfiles: %v\nerror: %v", property, before, now, h.catalog(), h.files, err)
		}
	}
	has := func(catalog []string, text string) bool { return strings.Contains(strings.Join(catalog, " "), text) }
	require((err == nil) == (valid && !deploying), "a load succeeds just if all definitions are in force")
	require(!valid || slices.Equal(now, a.meant()), "valid files give the same catalog after any history")
	require(!has(now, "[]"), "no service is without a check")
	for name := range a.drafts {
		require(has(now, name) || !has(before, name), "a mistake removes no service")
	}

	_ = h.load() // the error was checked above
	require(slices.Equal(h.catalog(), now), "a second reload changes nothing")
	if !valid && !h.strict {
		h.files["own.hcl"] = fmt.Sprintf(`service { name = "own", port = %d, check { id = "mine", ttl = "1h" } }`, a.serial)
		beside := &host{T: h.T, now: h.now, disk: h.disk, files: h.files}
		beside.restart()
		_ = beside.load()
		want := append(slices.Clone(now), fmt.Sprintf("own:%d[mine]", a.serial))
		require(slices.Equal(slices.Sorted(slices.Values(beside.catalog())), slices.Sorted(slices.Values(want))),
			"a restart changes nothing, and a valid file takes effect beside a mistake")
	}
}
