package servicedir

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// host is an agent without I/O: a catalog, its disk, and a directory.
type host struct {
	*testing.T
	m      *services.Machine
	now    time.Time
	disk   [][]byte
	files  map[string]string
	strict bool
}

func newHost(t *testing.T) *host {
	h := &host{T: t, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), files: make(map[string]string)}
	h.restart()
	return h
}

// restart is a crash and a start, up to the moment before the files are read.
func (h *host) restart() {
	var err error
	if h.m, err = services.New(h.now, services.Config{Saved: slices.Values(h.disk)}); err != nil {
		h.Fatal(err)
	}
	h.m.Drain()
	h.m.ExportChanges()
	h.disk = h.m.Export()
}

// did ends a step.
func (h *host) did(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
	if h.m.Drain().Save {
		h.disk = append(h.disk, h.m.ExportChanges()...)
	}
}

func (h *host) pass(d time.Duration) {
	h.now = h.now.Add(d)
	h.m.Advance(h.now)
	h.did(nil)
}

func (h *host) load() error {
	var files []File
	for _, path := range slices.Sorted(maps.Keys(h.files)) {
		f, _ := Parse(path, []byte(h.files[path]))
		files = append(files, f)
	}
	r := Apply(h.m, files, nil, h.strict)
	h.did(nil)
	return r.Err()
}

func (h *host) register(id string, checks ...services.Definition) {
	h.did(h.m.Register(services.Registration{Service: services.Service{Name: id}, Checks: checks}, true))
}

// catalog returns "ID:PORT[CHECK CHECK]" for each service.
func (h *host) catalog() (all []string) {
	for _, s := range h.m.OwnServices() {
		var ids []string
		_, checks, _ := h.m.OwnService(s.ID)
		for _, k := range checks {
			kind, _, _ := strings.Cut(k.ID, ":")
			ids = append(ids, kind)
		}
		all = append(all, fmt.Sprintf("%s:%d%v", s.ID, s.Port, ids))
	}
	return all
}

func (h *host) want(want string) {
	h.Helper()
	if got := strings.Join(h.catalog(), " "); got != want {
		h.Fatalf("the catalog is %q, want %q; files: %.500v", got, want, h.files)
	}
}

// edit writes a file, loads the directory, and compares the outcome.
func (h *host) edit(file, text string, valid bool, want string) {
	h.Helper()
	h.files[file] = text
	if err := h.load(); (err == nil) != valid {
		h.Fatalf("the load of %.200s returns %v", text, err)
	}
	h.want(want)
}
