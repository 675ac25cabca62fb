package agent

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// fileEdit says what becomes of the service NAME1 and of the check outside of it. A digit is the end of the ID
// that each then has or names; no service has 9.
type fileEdit struct{ service, check string }

var noEdit = fileEdit{"1", "1"}

func allFileEdits() []fileEdit {
	all := []fileEdit{{"deleted", "deleted"}}
	for _, service := range []string{"1", "2", "deleted", "broken"} {
		for _, check := range []string{"1", "2", "9", "broken"} {
			all = append(all, fileEdit{service, check})
		}
	}
	return all
}

func (e fileEdit) breaks() bool { return e.service == "broken" || e.check == "broken" }

// fileLayout has the files of a service and of its check.
type fileLayout struct{ service, check string }

func (l fileLayout) texts(edits map[string]fileEdit) map[string]string {
	texts := make(map[string]string)
	for _, name := range []string{"db", "web"} {
		add := func(file, edit, text string) {
			fill := strings.NewReplacer("NAME", name, "#", edit).Replace
			switch edit {
			case "deleted":
				text = ""
			case "broken":
				text += "{"
			}
			texts[fill(file)+".hcl"] += fill(text)
		}
		add(l.service, edits[name].service, `service { name = "NAME", id = "NAME#", check { ttl = "1h", status = "passing" } }`+"\n")
		add(l.check, edits[name].check, `check { name = "NAME-up", service_id = "NAME#", ttl = "1h" }`+"\n")
	}
	return texts
}

func isHold(d *catalog.Definition) bool { return strings.HasPrefix(d.ID, "_unread_file") }

// judge returns what is wrong with the instances of a service after its edit.
func (l fileLayout) judge(own *catalog.Own, name string, edit, other fileEdit) error {
	got := ""
	for _, end := range []string{"1", "2"} {
		if _, checks, found := own.OwnService(name + end); found {
			got += end
			if len(slices.DeleteFunc(checks, func(k catalog.OwnCheck) bool { return isHold(&k.Definition) })) != 2 {
				return fmt.Errorf("%s lacks a check", name+end)
			}
		}
	}
	sharesFile := !strings.Contains(l.service, "NAME")
	mayWait := sharesFile && (other.service != other.check || other.breaks())
	want := "1"
	switch {
	case edit == fileEdit{"2", "2"}:
		want = "2"
	case edit.service == "deleted":
		maySucceed := sharesFile && other.service == "2" && edit.check != "deleted"
		want, mayWait = "", edit.breaks() || other.breaks() || maySucceed
	}
	if got == want || (mayWait && got == "1") {
		return nil
	}
	return fmt.Errorf("%s has the instances %q, want %q", name, got, want)
}

func TestNoEditOfTwoServicesLeavesOneWithoutItsChecks(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	cfg, write := serviceDir(t)
	dir := cfg.ServiceDir
	cfg.ServiceDir, cfg.Logger = "", slog.New(slog.DiscardHandler)
	a := start(t, cfg)
	own := a.files.own
	started := func() *serviceFiles { return &serviceFiles{dir: dir, own: own, log: cfg.Logger} }
	try := func(l fileLayout, db, web fileEdit, restart bool) {
		files := started()
		for step, edits := range []map[string]fileEdit{{"db": noEdit, "web": noEdit}, {"db": db, "web": web}} {
			for file, text := range l.texts(edits) {
				write(file, text)
			}
			for range step + 1 { // a second load must not forget what the first has known
				if restart {
					files = started()
				}
				refusal := files.load()
				if err := errors.Join(l.judge(own, "db", edits["db"], edits["web"]), l.judge(own, "web", edits["web"], edits["db"])); err != nil {
					t.Errorf("files %v, edits %v, restart %t: %v: %s (%v)", l, edits, restart, err, idsOf(a), refusal)
					break
				}
			}
		}
	}
	edits := allFileEdits()
	for _, l := range []fileLayout{{"NAME", "NAME-up"}, {"NAME", "NAME"}, {"services", "checks"}, {"all", "all"}} {
		if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)); err != nil {
			t.Fatal(err)
		}
		for i, db := range edits {
			for _, web := range edits[i:] {
				try(l, db, web, false)
				try(l, db, web, true)
			}
		}
	}
}

func TestACheckStartsAgainWhenItsServiceMovesFromAFileToHTTP(t *testing.T) {
	cfg, write := serviceDir(t)
	write("db.hcl", `service { name = "db" }`)
	write("up.hcl", `check { name = "up", service_id = "db", ttl = "1h" }`)
	a := start(t, cfg)
	write("db.hcl", "")
	if err := a.files.load(); err == nil || idsOf(a) != "" {
		t.Fatalf("with a check that has no service: %s, %v", idsOf(a), err)
	}
	must(t, a.Catalog().Register(catalog.Registration{Service: catalog.Service{Name: "db"}}, false))
	if ids := idsOf(a); ids != "db up=critical" {
		t.Errorf("there are %s", ids)
	}
}

func TestACheckOutlivesARewriteOfItsFileWhileItsServiceIsAway(t *testing.T) {
	cfg, write := serviceDir(t)
	write("up.hcl", `check { name = "up", service_id = "db", ttl = "1h" }`)
	a := start(t, cfg)
	must(t, os.Truncate(filepath.Join(cfg.ServiceDir, "up.hcl"), 0))
	pollTwice(a)
	must(t, a.Catalog().Register(catalog.Registration{Service: catalog.Service{Name: "db"}}, false))
	if ids := idsOf(a); ids != "db up=critical" {
		t.Errorf("there are %s", ids)
	}
}
