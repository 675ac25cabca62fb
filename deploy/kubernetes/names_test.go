package kubernetes

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// release07 is the last release whose chart had neither name overrides nor a schema.
const release07 = "154827e"

// All charts of a release share one namespace for their templates.
func TestTemplateNamesHaveThePrefixOfTheChart(t *testing.T) {
	files, err := filepath.Glob("hearsay/templates/*")
	must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		for _, found := range regexp.MustCompile(`define "(.*?)"`).FindAllStringSubmatch(string(text), -1) {
			if !strings.HasPrefix(found[1], "hearsay.") {
				t.Errorf("%s defines %q", file, found[1])
			}
		}
	}
}

func TestOverridesRenameEverythingExceptSelectorsAndDataOwner(t *testing.T) {
	long := strings.Repeat("n", 51)
	for _, kind := range []string{"DaemonSet", "StatefulSet"} {
		plain, err := helm(t, "template", "shop", "hearsay", "--set=kind="+kind)
		must(t, err)
		for values, name := range map[string]string{
			"nameOverride=agents": "shop-agents",
			"nameOverride=2":      "shop-2",
			"nameOverride=shop":   "shop",
			"nameOverride=agents,fullnameOverride=discovery": "discovery",
			"fullnameOverride=" + long + "-cut":              long,
		} {
			got, err := helm(t, "template", "shop", "hearsay", "--set=kind="+kind+","+values)
			must(t, err)
			alias := regexp.MustCompile(`.*RELEASE_SERVICE, value: "` + name + `\..*\n`)
			if want := kind == "DaemonSet" && name != "shop"; alias.MatchString(got) != want {
				t.Errorf("%s with %s: want RELEASE_SERVICE: %v", kind, values, want)
			}
			got = alias.ReplaceAllString(got, "")
			const selector, owner = "instance: shop", "shop.$(RELEASE_NAMESPACE)"
			if want := strings.NewReplacer(selector, selector, owner, owner, "shop", name).Replace(plain); got != want {
				t.Errorf("%s with %s:\n%s\nwant:\n%s", kind, values, got, want)
			}
		}
	}
}

func (s *apiServer) manifest(t *testing.T, release string) string {
	t.Helper()
	text, err := s.helmOutput(t, "get", "manifest", release)
	must(t, err)
	return text
}

func (s *apiServer) testInstalledNames(t *testing.T) {
	for _, c := range []struct {
		release, before, after, name string
		deleteService                bool
	}{
		{"added", "kind=StatefulSet", "kind=StatefulSet,nameOverride=new", "added", false},
		{"changed", "fullnameOverride=old", "fullnameOverride=added", "old", false}, // the name of another release
		{"dropped", "kind=StatefulSet,nameOverride=old", "kind=StatefulSet", "dropped-old", false},
		{"damaged", "nameOverride=old", "nameOverride=new", "damaged-old", true},
	} {
		must(t, s.helm(t, "install", c.release, "hearsay", "--set=acl=log,"+c.before))
		before := s.manifest(t, c.release)
		if c.deleteService {
			must(t, s.request(t, http.MethodDelete, "/api/v1/namespaces/default/services/"+c.name+"-members", nil))
		}
		wantRefusal(t, s.helm(t, "upgrade", c.release, "hearsay", "--set="+c.after), "ACLs")
		notes, err := s.helmOutput(t, "upgrade", c.release, "hearsay", "--set=acl=log,"+c.after)
		must(t, err)
		if want := `keep the name "` + c.name + `"`; !strings.Contains(notes, want) {
			t.Errorf("the notes lack %s:\n%s", want, notes)
		}
		if after := s.manifest(t, c.release); after != before {
			t.Errorf("the release %s has become:\n%s\nwant:\n%s", c.release, after, before)
		}
	}
}

func (s *apiServer) testIgnoredOverrides(t *testing.T) {
	old := filepath.Join(unpackRelease(t, release07), chartDir)
	must(t, s.helm(t, "install", "ignored", old, "--set=kind=StatefulSet,fullnameOverride=Not/A.Name,acls=enforce"))
	for _, reuse := range []string{"--reuse-values", "--reset-then-reuse-values"} {
		if r := s.apply(t, "ignored", "", reuse); r.service.Name != "ignored" || r.env["HEARSAY_JOIN"] != "ignored-members" {
			t.Errorf("after %s the Service is %q, and the agents have %v", reuse, r.service.Name, r.env)
		}
	}
}

// parentTemplate has Services with the default names of the hearsay chart, and a template with a common name.
const parentTemplate = `{{- define "labels" }}{app.kubernetes.io/name: shop, app.kubernetes.io/instance: shop}{{ end }}
{{- range list "shop" "shop-members" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ . }}
  labels: {{ include "labels" $ }}
  annotations: {agents: "{{ with $.Subcharts.hearsay }}{{ include "hearsay.fullname" . }}{{ end }}"}
spec: {clusterIP: None}
{{- end }}
`

// parentChart returns the directory of a chart that contains the hearsay chart.
func parentChart(t *testing.T, dependencies string) string {
	t.Helper()
	dir := t.TempDir()
	must(t,
		os.CopyFS(filepath.Join(dir, "charts/hearsay"), os.DirFS("hearsay")),
		os.WriteFile(filepath.Join(dir, "Chart.yaml"), []byte("apiVersion: v2\nname: shop\nversion: 1.0.0\ndependencies: "+dependencies), 0o600),
		os.Mkdir(filepath.Join(dir, "templates"), 0o700),
		os.WriteFile(filepath.Join(dir, "templates/services.yaml"), []byte(parentTemplate), 0o600),
	)
	return dir
}

func (s *apiServer) testDependency(t *testing.T) {
	parent := parentChart(t, `[{name: hearsay, version: "*", condition: hearsay.enabled}]`)
	must(t, s.helm(t, "install", "shop", parent, "--set=hearsay.enabled=false"))
	values := s.write(t, "values.yaml", excerpt(t, "kubernetes.md", "(?s)```yaml\n(hearsay:.*?)```"))
	notes, err := s.helmOutput(t, "upgrade", "shop", parent, "--values", values, "--render-subchart-notes",
		"--set=global.region=eu,hearsay.enabled=true,hearsay.acl=log,hearsay.acls=enforce")
	must(t, err)
	if !strings.Contains(notes, "unknown values: acls\n") || strings.Count(notes, "WARNING") != 1 {
		t.Errorf("want only a warning about acls:\n%s", notes)
	}
	if labels := s.stored(t, "shop-hearsay").service.Labels; labels["app.kubernetes.io/name"] != "hearsay" {
		t.Errorf("the agents' Service has the labels %v", labels)
	}
	if text := s.manifest(t, "shop"); !strings.Contains(text, `agents: "shop-hearsay"`) {
		t.Errorf("the parent does not get the name of the agents' Service:\n%s", text)
	}
	wantRefusal(t, s.helm(t, "upgrade", "shop", parent, "--reset-values"), "ACLs")
}

func TestParentCanIncludeTheChartOnlyOnce(t *testing.T) {
	parent := parentChart(t, `[{name: hearsay, version: "*", alias: a}, {name: hearsay, version: "*", alias: b, condition: b.enabled}]`)
	args := []string{"template", "shop", parent, "--set=a.nameOverride=a,b.nameOverride=b"}
	if _, err := helm(t, args...); err == nil || !strings.Contains(err.Error(), "only once") {
		t.Errorf("got %v, want a refusal", err)
	}
	_, err := helm(t, append(args, "--set=b.enabled=false")...)
	must(t, err)
}
