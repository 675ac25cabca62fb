package kubernetes

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const chartDir = "deploy/kubernetes/hearsay"

// documented returns the arguments of a Helm command in the manual, with the chart of a source tree.
func documented(t *testing.T, verb, tree string) []string {
	t.Helper()
	page, err := os.ReadFile("../../docs/" + verb + ".md")
	must(t, err)
	found := regexp.MustCompile("helm (" + verb + " hearsay [^`\n]*)").FindSubmatch(page)
	if found == nil {
		t.Fatalf("the manual has no helm %s", verb)
	}
	command := strings.Replace(string(found[1]), " --wait", "", 1) // no pod runs here
	return strings.Fields(strings.Replace(command, chartDir, filepath.Join(tree, chartDir), 1))
}

func wantRefusal(t testing.TB, err error, lost string) {
	t.Helper()
	if want := "would turn off: " + lost + ". "; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

// unpackRelease returns the source tree of a release. Without a commit, it unpacks the last release.
func unpackRelease(t *testing.T, commit ...string) string {
	t.Helper()
	tree := t.TempDir()
	if text, err := exec.CommandContext(t.Context(), "../../tools/release", append([]string{tree}, commit...)...).CombinedOutput(); err != nil {
		t.Fatalf("tools/release: %v\n%s", err, text)
	}
	return tree
}

func (s *apiServer) testDocumentedUpgrade(t *testing.T) {
	last := unpackRelease(t)
	must(t, s.helm(t, append(documented(t, "install", last), "--set=acl=enforce,tls.secret=own")...))
	wantRefusal(t, s.helm(t, "upgrade", "hearsay", "hearsay", "--set=image.tag=2"), "ACL enforcement, ACLs, TLS, access control for reads")
	must(t, s.helm(t, documented(t, "upgrade", "../..")...))
	r := s.stored(t, "hearsay")
	if r.agent.Image != "registry.example.org/hearsay:2" || r.env["HEARSAY_ACL"] != "enforce" || r.env["HEARSAY_TLS_CERT"] == "" {
		t.Errorf("after the upgrade %s runs with %v", r.agent.Image, r.env)
	}
}

func (s *apiServer) testProtections(t *testing.T) {
	for i, c := range []struct{ before, after, lost string }{
		{"acl=log", "image.tag=2", "ACLs"},
		{"settings.acl=Enforce", "acl=log", "ACL enforcement, access control for reads"},
		{"settings.require-token=true", "image.tag=2", "access control for reads"},
		{"tls.secret=own,tls.clientCA=true", "tls.secret=own", "client certificates"},
		{"tls.secret=own", "tls.secret=own,settings.http=:8500", "TLS"},
		{"kind=StatefulSet,tls.secret=own", "image.tag=2", "TLS"},
		{"fullnameOverride=guarded,acl=log", "fullnameOverride=guarded", "ACLs"},
		{"nameOverride=agents,kind=StatefulSet,tls.secret=own", "image.tag=2", "TLS"},
		{"etcd.urls=http://etcd:2379,etcd.prefixes=locks/", "image.tag=2", "locks in etcd"},
		{"acl=log,settings.require-token=true", "acl=enforce,tls.secret=own", ""},
	} {
		t.Run(c.before+" to "+c.after, func(t *testing.T) {
			name := fmt.Sprint("protected-", i)
			must(t, s.helm(t, "install", name, "hearsay", "--set="+c.before))
			upgrade := []string{"upgrade", name, "hearsay", "--set=" + c.after}
			if c.lost != "" {
				wantRefusal(t, s.helm(t, upgrade...), c.lost)
				upgrade = append(upgrade, "--set=allowWeakerSecurity=true")
			}
			must(t, s.helm(t, upgrade...))
		})
	}
}

func (s *apiServer) testOwner(t *testing.T) {
	must(t, s.helm(t, "install", "renamed", "hearsay", "--set=settings.data-owner=former.default"))
	upgrade := []string{"upgrade", "renamed", "hearsay", "--set=image.tag=2"}
	if err := s.helm(t, upgrade...); err == nil || !strings.Contains(err.Error(), "would drop settings.data-owner=former.default") {
		t.Errorf("got %v, want a refusal", err)
	}
	must(t, s.helm(t, append(upgrade, "--reset-then-reuse-values")...))
}
