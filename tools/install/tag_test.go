package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestUsersCanInstallWhatMakeTagHasTagged(t *testing.T) {
	dir := clone(t)
	env := append(environmentOf(t, dir), "GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@example.com",
		"GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@example.com")
	run(t, env, dir, "git", "reset", "--quiet", "--hard")
	number, err := os.ReadFile(filepath.Join(dir, "cmd", "hearsay", "version.txt"))
	if err != nil {
		t.Fatal(err)
	}
	version := "v" + strings.TrimSpace(string(number)) + "-rc.999" // which no real release has
	run(t, env, dir, "make", "tag", "VERSION="+version)
	for _, refused := range []string{version, "v0.0.1", ""} {
		cmd := exec.CommandContext(t.Context(), "make", "tag", "VERSION="+refused)
		cmd.Dir, cmd.Env = dir, env
		if out, err := cmd.CombinedOutput(); err == nil {
			t.Errorf("%q is accepted: %s", refused, out)
		}
	}
	for _, m := range userModules(t) {
		u := newUser(t, env)
		u.run("go", "mod", "init", "example.com/app")
		u.run("go", "get", m.path+"@"+version)
		if got := strings.TrimSpace(u.run("go", "list", "-m", root)); got != root+" "+version {
			t.Errorf("%s at %s brings %s", m.path, version, got)
		}
	}
}
