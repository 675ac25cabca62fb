package agent

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// serviceDir returns an agent's configuration with a directory of definitions, and a function that
// writes a file there; without content it removes it.
func serviceDir(t *testing.T) (Config, func(name, content string)) {
	t.Helper()
	cfg := config("a", secret(t))
	cfg.ServiceDir = t.TempDir()
	return cfg, func(name, content string) {
		t.Helper()
		path := filepath.Join(cfg.ServiceDir, name)
		err := os.Remove(path)
		if content != "" {
			err = os.WriteFile(path, []byte(content), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func idsOf(a *Agent) string {
	var ids []string
	for _, s := range a.Catalog().OwnServices() {
		ids = append(ids, s.ID)
	}
	for _, k := range a.Catalog().OwnChecks() {
		ids = append(ids, k.ID+"="+string(k.Status))
	}
	return strings.Join(ids, " ")
}

func TestServicesFollowTheirFiles(t *testing.T) {
	cfg, write := serviceDir(t)
	write("web.hcl", `service { name = "web", port = 80, check { ttl = "1h", status = "passing" } }`)
	write("notes.txt", `not for us`)
	a := start(t, cfg)
	if ids := idsOf(a); ids != "web service:web=passing" {
		t.Fatalf("the files define %s", ids)
	}
	if err := a.Catalog().Register(catalog.Registration{Service: catalog.Service{Name: "api"}}, false); err != nil {
		t.Fatal(err)
	}
	if err := a.Catalog().Report("service:web", catalog.Warning, "slow"); err != nil {
		t.Fatal(err)
	}
	write("web.hcl", `service { name = "web", port = 81, check { ttl = "1h", status = "passing" } }`)
	write("db.json", `{"services": [{"name": "db"}], "check": {"name": "disk", "ttl": "1h"}}`)
	if err := a.files.load(); err != nil {
		t.Fatal(err)
	}
	if ids := idsOf(a); ids != "api db web disk=critical service:web=warning" {
		t.Errorf("then %s", ids)
	}
	write("web.hcl", `service { name = "web", port = eighty }`)
	write("db.json", "")
	if err := a.files.load(); err == nil || !strings.Contains(err.Error(), "web.hcl: line 1, column") {
		t.Errorf("a broken file: %v", err)
	}
	if ids := idsOf(a); ids != "api db web disk=critical service:web=warning" { // db may have moved to the broken file
		t.Errorf("with a broken file, and one removed: %s", ids)
	}
	write("web.hcl", "")
	if err := a.files.load(); err != nil {
		t.Fatal(err)
	}
	if ids := idsOf(a); ids != "api" {
		t.Errorf("without files: %s", ids)
	}
}

// A check may be defined in another file than its service. It stays as long as its file defines it.
func TestADeregisteredServiceStaysGoneWhenAnotherFileChanges(t *testing.T) {
	cfg, write := serviceDir(t)
	write("web.json", `{"service": {"name": "web"}, "check": {"id": "up", "name": "up", "service_id": "web", "ttl": "1h"}}`)
	a := start(t, cfg)
	for _, step := range []struct {
		file, content string
		reload        bool
		want          string
	}{
		{"db.json", `{"service": {"name": "db"}}`, false, "db"},
		{"db.json", `{"service": {"name": "db"}}`, true, "db web up=critical"},
		{"web.json", `{"service": {"name": "web", "port": 1}, "check": {"id": "up", "name": "up", "service_id": "web", "ttl": "1h"}}`, false, "db web up=critical"},
	} {
		if err := a.Catalog().Deregister("web"); err != nil && !errors.Is(err, catalog.ErrUnknownService) {
			t.Fatal(err)
		}
		write(step.file, step.content)
		if err := a.files.update(step.reload); err != nil || idsOf(a) != step.want {
			t.Errorf("after %s, reload %t: %s, %v; want %s", step.file, step.reload, idsOf(a), err, step.want)
		}
	}
}

func TestChecksForServicesOfOtherFiles(t *testing.T) {
	cfg, write := serviceDir(t)
	write("web.hcl", `service { name = "web", check { ttl = "1h" } }`)
	write("more.hcl", `check { name = "more", service_id = "web", ttl = "1h" }`)
	a := start(t, cfg)
	for _, step := range []struct{ more, port, want string }{
		{`check { name = "more", service_id = "web", ttl = "1h" }`, "80", "web more=critical service:web=critical"},
		{`check { name = "other", service_id = "web", ttl = "1h" }`, "80", "web other=critical service:web=critical"},
		{``, "81", "web service:web=critical"},
	} {
		write("more.hcl", step.more)
		write("web.hcl", `service { name = "web", port = `+step.port+`, check { ttl = "1h" } }`)
		if err := a.files.load(); err != nil {
			t.Fatal(err)
		}
		if ids := idsOf(a); ids != step.want {
			t.Errorf("there are %s, want %s", ids, step.want)
		}
	}
}

func TestAChangeOfFilesKeepsWhatItCan(t *testing.T) {
	cfg, write := serviceDir(t)
	write("more.hcl", `check { name = "more", service_id = "web", ttl = "1h" }`)
	write("web.hcl", `service { name = "web", check { id = "up", ttl = "1h" } }`)
	a := start(t, cfg)
	if err := a.Catalog().Report("more", catalog.Passing, ""); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ what, text, want string }{
		{"another port", `service { name = "web", port = 81, check { id = "up", ttl = "1h" } }`, "web more=passing up=critical"},
		{"a port that is too high", `service { name = "web", port = 80800 }`, "web more=passing up=critical"},
		{"a check that moves", `services = [{ name = "api", check { id = "up", ttl = "1h", status = "warning" } }, { name = "web" }]`, "api web more=passing up=warning"},
	} {
		write("web.hcl", step.text)
		if err := a.files.load(); (err != nil) != strings.Contains(step.text, "80800") || idsOf(a) != step.want {
			t.Errorf("%s: %s, %v; want %s", step.what, idsOf(a), err, step.want)
		}
	}
}

func TestRegistrationsSurviveARestart(t *testing.T) {
	cfg, write := serviceDir(t)
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	write("web.hcl", `service { name = "web", check { ttl = "1h" } }`)
	a := start(t, cfg)
	c := a.Catalog()
	api := catalog.Registration{Service: catalog.Service{Name: "api"}, Checks: []catalog.Definition{{TTL: 1 << 42}}}
	for _, err := range []error{
		c.Register(api, false), c.Report("service:web", catalog.Passing, "fine"), c.Report("service:api", catalog.Warning, "slow"),
		c.Maintain("web", true, "repair"),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	before := c.Service("web").Index
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	a = start(t, cfg)
	if ids := idsOf(a); ids != "api web _service_maintenance:web=critical service:api=warning service:web=passing" {
		t.Errorf("after a restart: %s", ids)
	}
	if after := a.Catalog().Service("web").Index; after <= before {
		t.Errorf("index %d after %d", after, before)
	}
	if err := a.Close(); err != nil {
		t.Fatal(err)
	}
	cfg.ServiceDir = ""
	if ids := idsOf(start(t, cfg)); ids != "api service:api=warning" {
		t.Errorf("without the directory: %s", ids)
	}
}

func TestBrokenDefinitionsAreNamedAtTheStart(t *testing.T) {
	cfg, write := serviceDir(t)
	write("a.hcl", `service { port = 80 }`)
	write("b.hcl", "service { name = \"api\" }\ncheck { name = \"x\", ttl = \"1s\", service_id = \"none\" }")
	write("c.hcl", `service { name = "web" }`)
	write("d.hcl", `service { name = "db", port = 80800 }`)
	a := start(t, cfg)
	if cause := a.sight().FilesFailure; idsOf(a) != "api web _unread_file:api=critical _unread_file:web=critical" || !strings.HasSuffix(cause, ": a.hcl, b.hcl, d.hcl") {
		t.Errorf("the services are %q, and the problem is %q", idsOf(a), cause)
	}
	err := a.Reload(Reload{})
	for _, want := range []string{`a.hcl: line 1, column 9: a service needs a name`, `b.hcl: line 2, column 7: no such service on this node: "none"`} {
		if !errors.Is(err, ErrConfig) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	cfg.CheckNetworks = []string{"10.0.0.0/40"}
	if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), "check-networks") {
		t.Errorf("an invalid network gives the wrong error: %v", err)
	}
}

func TestAFileThatIsBeingRewrittenKeepsItsServices(t *testing.T) {
	for name, begin := range map[string]func(string) error{
		"empty":                 func(path string) error { return os.Truncate(path, 0) },
		"dangling":              os.Remove,
		"dangling at the start": os.Remove,
		"dangling at a reload":  os.Remove,
	} {
		cfg, write := serviceDir(t)
		write("target", `service { name = "web" }`+"\n"+`check { name = "disk" ttl = "1h" }`)
		if err := os.Symlink("target", filepath.Join(cfg.ServiceDir, "web.hcl")); err != nil {
			t.Fatal(err)
		}
		cfg.DataDir = t.TempDir()
		a := start(t, cfg)
		if err := begin(filepath.Join(cfg.ServiceDir, "target")); err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(name, "start") {
			if err := a.Close(); err != nil {
				t.Fatal(err)
			}
			a = start(t, cfg)
		}
		if strings.HasSuffix(name, "reload") {
			if err := a.files.load(); err != nil {
				t.Fatal(err)
			}
		}
		var last polled
		for passed := filesEvery; passed <= rewriteMax; passed += filesEvery {
			a.files.poll(time.Time{}.Add(passed), &last)
			if want := map[bool]string{true: "web disk=critical"}[passed < rewriteMax]; idsOf(a) != want {
				t.Fatalf("%s for %v: the services are %q", name, passed, idsOf(a))
			}
		}
	}
}

func TestNothingIsRemovedWhileAFileHasAMistake(t *testing.T) {
	cfg, write := serviceDir(t)
	write("web.hcl", `service { name = "web" }`)
	write("renamed.hcl", "# nothing yet")
	a := start(t, cfg)
	write("renamed.hcl", `service { name = "web" `)
	if err := os.Remove(filepath.Join(cfg.ServiceDir, "web.hcl")); err != nil {
		t.Fatal(err)
	}
	starting := &serviceFiles{dir: a.files.dir, own: a.files.own, log: a.files.log}
	for _, files := range []*serviceFiles{&a.files, starting} {
		if err := files.load(); err == nil || idsOf(a) != "web" {
			t.Errorf("the services are %q, and the error is %v", idsOf(a), err)
		}
	}
	write("renamed.hcl", `service { name = "other" }`)
	if err := a.files.load(); err != nil || idsOf(a) != "other" {
		t.Errorf("at last the services are %q, and the error is %v", idsOf(a), err)
	}
}

func TestAFileThatCannotBeExaminedIsNotRemoved(t *testing.T) {
	cfg, write := serviceDir(t)
	write("web.hcl", `service { name = "web" }`)
	a := start(t, cfg)
	loop := filepath.Join(cfg.ServiceDir, "loop") // permissions would not stop root
	if err := errors.Join(os.Symlink("web.hcl", loop), os.Rename(loop, filepath.Join(cfg.ServiceDir, "web.hcl"))); err != nil {
		t.Fatal(err)
	}
	if err := a.files.load(); err == nil || idsOf(a) != "web" {
		t.Errorf("the services are %q, and the error is %v", idsOf(a), err)
	}
}

func TestAFileWithTheSameSizeAndTimeIsNoticed(t *testing.T) {
	cfg, write := serviceDir(t)
	replace := func(name string) {
		write("next", `service { name = "`+name+`" }`)
		next := filepath.Join(cfg.ServiceDir, "next")
		if err := errors.Join(os.Chtimes(next, time.Unix(1, 0), time.Unix(1, 0)), os.Rename(next, next+".hcl")); err != nil {
			t.Fatal(err)
		}
	}
	replace("one")
	a := start(t, cfg)
	replace("two")
	var last polled
	for range 2 {
		a.files.poll(time.Now(), &last)
	}
	if ids := idsOf(a); ids != "two" {
		t.Errorf("the services are %q", ids)
	}
}

func TestABrokenFileIsAProblemUntilItIsCorrected(t *testing.T) {
	cfg, write := serviceDir(t)
	a := start(t, cfg)
	for _, port := range []string{"80", "eighty", "81"} {
		write("web.hcl", `service { name = "web", port = `+port+` }`)
		err := a.files.load()
		if got := a.sight().FilesFailure; (got != "") != (port == "eighty") {
			t.Errorf("port %s: error %v, problem %q", port, err, got)
		}
	}
}

// passingOf returns those of the agent's services that have only passing checks, as does their node.
func passingOf(a *Agent) string {
	failing := make(map[string]bool)
	for _, k := range a.Catalog().OwnChecks() {
		failing[k.ServiceID] = failing[k.ServiceID] || k.Status != catalog.Passing
	}
	var ids []string
	for _, s := range a.Catalog().OwnServices() {
		if !failing[s.ID] && !failing[""] {
			ids = append(ids, s.ID)
		}
	}
	return strings.Join(ids, " ")
}

func TestAStartOffersNoNewServiceWhoseChecksAreUnknown(t *testing.T) {
	testsize.Slow(t)
	const (
		db     = `service { name = "db" }`
		broken = `check { name = "up", service_id = "web", ttl = "1h", status = "passing" `
	)
	for name, c := range map[string]struct {
		earlier       map[string]string // the files of an earlier run
		mended        string
		during, after string
	}{
		"the first start":        {nil, broken + "}", "", "api web"},
		"the file is removed":    {nil, "", "", "api web"},
		"a saved service":        {map[string]string{"db.hcl": db}, broken + "}", "db", "api db web"},
		"the file was read once": {map[string]string{"up.hcl": db}, broken + "}", "db", "api web"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, write := serviceDir(t)
			cfg.DataDir = t.TempDir()
			for file, content := range c.earlier {
				write(file, content)
			}
			a := start(t, cfg)
			for range 2 {
				if err := a.Close(); err != nil {
					t.Fatal(err)
				}
				write("web.hcl", `service { name = "web" }`)
				write("up.hcl", broken)
				a = start(t, cfg)
				if err := a.Catalog().Register(catalog.Registration{Service: catalog.Service{Name: "api"}}, false); err != nil {
					t.Fatal(err)
				}
				if got := passingOf(a); got != c.during {
					t.Errorf("%q pass, want %q: %s", got, c.during, idsOf(a))
				}
			}
			if err := a.files.load(); err == nil || passingOf(a) != c.during {
				t.Errorf("after a reload: %s, %v", idsOf(a), err)
			}
			write("up.hcl", c.mended)
			var last polled
			for range 2 {
				a.files.poll(time.Now(), &last)
			}
			if got := passingOf(a); got != c.after {
				t.Errorf("at last %q pass, want %q: %s", got, c.after, idsOf(a))
			}
		})
	}
}

func TestAServiceDoesNotPassWithoutACheckThatGivesItsNameForItsID(t *testing.T) {
	cfg, write := serviceDir(t)
	cfg.LenientChecks = true // or no new service would pass
	write("db.hcl", `service { name = "db", id = "db1" }`)
	write("web.hcl", `service { name = "web", check { ttl = "1h", status = "passing" } }`)
	write("up.hcl", `check { name = "up", service_id = "db", ttl = "1h" }`)
	a := start(t, cfg)
	if got := passingOf(a); got != "web" {
		t.Errorf("at the start %q pass", got)
	}
	for _, id := range []string{"db1", "db"} {
		write("up.hcl", `check { name = "up", service_id = "`+id+`", ttl = "1h" }`)
		err := a.files.load()
		if got := passingOf(a); got != "web" || (err == nil) != (id == "db1") {
			t.Errorf("with a critical check of %s, %q pass: %v", id, got, err)
		}
	}
}

func TestAStartOffersNoNewServiceBesideACheckOfAnUnknownService(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	checkOf := func(id string) string {
		return `check { name = "up", service_id = "` + id + `", ttl = "1h", status = "passing" }`
	}
	const db = `service { name = "db" }`
	for name, c := range map[string]struct {
		earlier       map[string]string // the files of an earlier run, which stay
		during, after string
	}{
		"the first start":             {nil, "", "web"},
		"a saved service":             {map[string]string{"db.hcl": db}, "db", "db web"},
		"the earlier check stays":     {map[string]string{"db.hcl": db, "up.hcl": checkOf("db")}, "db", "db web"},
		"its service exceeds a limit": {map[string]string{"x.hcl": `service { name = "wbe", port = 80800 }`}, "web", "web"},
		"its service is unreadable":   {map[string]string{"x.hcl": `service { name = "wbe" `}, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, write := serviceDir(t)
			cfg.DataDir = t.TempDir()
			for file, content := range c.earlier {
				write(file, content)
			}
			a := start(t, cfg)
			for range 2 {
				if err := a.Close(); err != nil {
					t.Fatal(err)
				}
				write("web.hcl", `service { name = "web" }`)
				write("up.hcl", checkOf("wbe"))
				a = start(t, cfg)
				if got := passingOf(a); got != c.during {
					t.Errorf("%q pass, want %q: %s", got, c.during, idsOf(a))
				}
			}
			if err := a.files.load(); passingOf(a) != c.during {
				t.Errorf("after a reload: %s, %v", idsOf(a), err)
			}
			write("up.hcl", checkOf("web"))
			if err := a.files.load(); passingOf(a) != c.after {
				t.Errorf("after the correction: %s, %v", idsOf(a), err)
			}
		})
	}
}

func TestARunningAgentTakesNoNewServiceFromAFileWithACheckOfAnUnknownService(t *testing.T) {
	for lenient, want := range map[bool]string{false: "", true: "db"} {
		cfg, write := serviceDir(t)
		cfg.LenientChecks = lenient
		a := start(t, cfg)
		write("db.hcl", `service { name = "db", check { ttl = "1h", status = "passing" } }`)
		write("web.json", `{"service": {"name": "web"}, "check": {"name": "up", "service_id": "wbe", "ttl": "1h"}}`)
		if err := a.files.load(); err == nil || passingOf(a) != want {
			t.Errorf("lenient %t: %s, %v", lenient, idsOf(a), err)
		}
	}
}

func TestAServiceKeepsItsIDUntilItsCheckFollows(t *testing.T) {
	checkOf := func(id string) string { return `check { name = "up", service_id = "` + id + `", ttl = "1h" }` }
	for name, c := range map[string]struct{ id, newName, owner string }{
		"it gets an ID":          {"db", "db", "db"},
		"it gets another ID":     {"db1", "db", "db1"},
		"it gets another name":   {"db", "sql", "db"},
		"the check has its name": {"db1", "db", "db"},
		"the check has a typo":   {"db1", "db", "bd2"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg, write := serviceDir(t)
			cfg.DataDir = t.TempDir()
			write("db.hcl", `service { name = "db", id = "`+c.id+`" }`)
			write("up.hcl", checkOf(c.id))
			a, want := start(t, cfg), c.id+" up=critical"
			write("db.hcl", `service { name = "`+c.newName+`", id = "db2" }`)
			write("up.hcl", checkOf(c.owner))
			if err := a.files.load(); err == nil || idsOf(a) != want {
				t.Errorf("after a reload: %s, %v", idsOf(a), err)
			}
			stop(t, a)
			a = start(t, cfg)
			if cause := a.files.problem(); idsOf(a) != want || !strings.HasSuffix(cause, ": up.hcl") {
				t.Errorf("after a restart: %s, with the problem %q", idsOf(a), cause)
			}
			write("up.hcl", checkOf("db2"))
			if err := a.files.load(); err != nil || idsOf(a) != "db2 up=critical" {
				t.Errorf("after the correction: %s, %v", idsOf(a), err)
			}
		})
	}
}

func TestACheckOfAFileStartsWhenItsServiceIsRegistered(t *testing.T) {
	cfg, write := serviceDir(t)
	write("up.hcl", `check { name = "up", service_id = "db", ttl = "1h", status = "passing" }`)
	a := start(t, cfg)
	if checks := a.Catalog().OwnChecks(); len(checks) != 0 || a.files.problem() == "" {
		t.Errorf("the checks at the start: %+v", checks)
	}
	if err := a.Catalog().Register(catalog.Registration{Service: catalog.Service{Name: "db"}}, false); err != nil {
		t.Fatal(err)
	}
	var last polled
	for range 2 {
		a.files.poll(time.Now(), &last)
	}
	if cause := a.files.problem(); idsOf(a) != "db up=passing" || cause != "" {
		t.Errorf("%s, with the problem %q", idsOf(a), cause)
	}
}
