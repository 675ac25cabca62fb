package services

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestTagsKeepTheirLineBreaks(t *testing.T) {
	r := newRig(t, "a", "b")
	a, b, tags := r.agents[0], r.agents[1], []string{"v1\n", "x"}
	a.do(func(m *Machine) error {
		return m.Register(Registration{Service: Service{Name: "web", Tags: tags}}, true)
	})
	a.crash(time.Second)
	r.pass(time.Second)
	if got := b.Service("web").Instances[0].Service.Tags; !slices.Equal(got, tags) {
		t.Errorf("after a restart, another agent has the tags %q", got)
	}

	// Release 0.4 saves them in two forms.
	const exact, plain = `["v1\n","x"]`, `["v1 ","x"]`
	former := func(record []byte) []byte {
		text := strings.Replace(strings.Replace(string(record), `,"exactTags":`+exact, "", 1), exact, plain, 1)
		return []byte(strings.Replace(text, `"service":`, `"exactTags":`+exact+`,"service":`, 1))
	}
	if a.disk[1] = former(a.disk[1]); !strings.Contains(string(a.disk[1]), plain) {
		t.Fatalf("the saved record is %s", a.disk[1])
	}
	a.crash(time.Second)
	r.pass(time.Second)
	if got := b.Service("web").Instances[0].Service.Tags; !slices.Equal(got, tags) {
		t.Errorf("saved in two forms: %q", got)
	}
}

func TestOverriddenTagsLastUntilTheirFileChanges(t *testing.T) {
	a := newRig(t, "a").agents[0]
	load := func(tags ...string) {
		a.do(func(m *Machine) error {
			return m.Register(Registration{Service: Service{Name: "db", Tags: tags, EnableTagOverride: true}, Source: "db.hcl"}, true)
		})
	}
	want := func(when string, tags ...string) {
		t.Helper()
		if got := a.Service("db").Instances[0].Service.Tags; !slices.Equal(got, tags) {
			t.Errorf("%s: the tags are %q, want %q", when, got, tags)
		}
	}
	load()
	request := TagOverride{a.Service("db").Instances[0].Service.Changed, []string{"primary"}}
	a.do(func(m *Machine) error { return m.OverrideTags("db", request) })
	a.crash(time.Second)
	load()
	want("after a restart", "primary")
	load("new")
	want("after a change of the file", "new")
	a.do(func(m *Machine) error { return m.OverrideTags("db", request) })
	want("after the same request", "new")
}

func TestSpellingsAreOneServiceButSeveralNodes(t *testing.T) {
	r := newRig(t, "Host", "host")
	a, b := r.agents[0], r.agents[1]
	a.register("Web-1")
	b.register("web-2")
	r.pass(time.Second)
	a.want("at first", "WEB", "Web-1=passing web-2=passing")
	for name, want := range map[string]string{"Host": "Host", "host": "host", "HOST": "Host"} {
		if got := b.NodeNamed(name).Name; got != want {
			t.Errorf("%s finds %s, want %s", name, got, want)
		}
	}
	if got := a.Changed(0, nil); !slices.Equal(got, []string{"Web", "web"}) {
		t.Errorf("a new watcher learns of %q", got)
	}
	r.change(b, held)
	a.want("beside a passing instance of another spelling", "web", "Web-1=passing")
}
