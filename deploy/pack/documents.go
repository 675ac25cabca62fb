package pack

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// documents are the texts that go with every program.
type documents struct {
	licence           []byte // of hearsay
	notices           []byte // of the modules in it
	changelog         []byte
	alerts, dashboard []byte // for Prometheus and Grafana
}

func documentsOf(checkout string, p Program, modules []dependency) (documents, error) {
	var errs []error
	read := func(name string) []byte {
		text, err := os.ReadFile(filepath.Join(checkout, name))
		errs = append(errs, err)
		return text
	}
	d := documents{
		licence: read("LICENSE"), notices: notices(p, modules), changelog: read("CHANGELOG.md"),
		alerts: read("deploy/monitoring/alerts.yml"), dashboard: read("deploy/monitoring/dashboard.json"),
	}
	return d, errors.Join(errs...)
}

// notices prints the licences of all modules. A text that several have stands there once.
func notices(p Program, modules []dependency) []byte {
	var out strings.Builder
	fmt.Fprintf(&out, "hearsay contains the standard library of Go (%s), under the licence of golang.org/x/sys below,\n"+
		"and these modules, under the licences that follow.\n\n", p.Go)
	users := make(map[string][]string)
	var texts []string
	for _, m := range modules {
		fmt.Fprintf(&out, "  %s %s: %s\n", m.path, m.version, strings.Join(m.licences, ", "))
		for _, text := range m.texts {
			if users[text] == nil {
				texts = append(texts, text)
			}
			users[text] = append(users[text], m.path)
		}
	}
	for _, text := range texts {
		fmt.Fprintf(&out, "\n%s\n%s\n\n%s\n", strings.Repeat("-", 80), strings.Join(users[text], "\n"), text)
	}
	return []byte(out.String())
}
