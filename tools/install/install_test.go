// Package install runs the commands by which users install hearsay. It takes them from the
// documentation word for word, and fetches the modules from a git URL. It sees what is committed,
// and needs nothing from outside but the dependencies of the modules.
package install

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	root       = "github.com/hearsay-gossip/hearsay"
	repository = "../.."
)

// uses has, for each package that the documentation tells users to fetch, what such a user does
// before and after the documented commands.
var uses = map[string]func(u user, commands []string){
	root:                            user.embedsANode,
	root + "/cmd/hearsay":           user.installsTheAgent,
	root + "/compat/memberlist":     user.replacesMemberlist,
	root + "/discover/grpcdiscover": user.resolvesForGRPC,
	root + "/discover/hearsay-xds":  user.installsXDS,
}

func TestUsersCanInstall(t *testing.T) {
	env := environmentOf(t, clone(t))
	documented := make(map[string]bool)
	for _, r := range recipes(t) {
		documented[r.target] = true
		t.Run(r.page+" "+path.Base(r.target), func(t *testing.T) {
			use, known := uses[r.target]
			if !known {
				t.Fatalf("%q fetches %s, which is not in uses", r.commands, r.target)
			}
			use(newUser(t, env), r.commands)
		})
	}
	for target := range uses {
		if !documented[target] {
			t.Errorf("no page says how to fetch %s", target)
		}
	}
	for _, m := range userModules(t) {
		if !documented[m.path] {
			t.Run(m.dir, func(t *testing.T) { newUser(t, env).run("go", "install", m.path+"/...@latest") })
		}
	}
}

func (u user) embedsANode(commands []string) {
	u.writes("library")
	u.types(commands)
	u.builds("primary\n")
	for line := range strings.Lines(u.run("go", "version", "-m", "app")) {
		f := strings.Fields(line)
		if f[0] == "dep" && f[1] != root && !strings.HasPrefix(f[1], "golang.org/x/") {
			u.t.Errorf("a program that embeds a node is built with %s, too", f[1])
		}
	}
}

func (u user) installsTheAgent(commands []string) {
	u.types(commands)
	hearsay := filepath.Join(u.dir, "hearsay")
	if out := u.run(hearsay, "version"); !regexp.MustCompile(`^hearsay v\d+\.\d+\.\d+`).MatchString(out) {
		u.t.Errorf("hearsay version: %q", out)
	}
	if out := u.run(hearsay, "demo", "--story"); !strings.Contains(out, "The whole story took") {
		u.t.Errorf("the demo ends with\n%s", out[max(0, len(out)-500):])
	}
}

func (u user) replacesMemberlist(commands []string) {
	u.writes("memberlist")
	u.run("go", "get", "github.com/hashicorp/memberlist@v0.7.0")
	u.types(commands)
	u.builds("members: 1 replaced: true\n")
	u.run("go", "mod", "vendor")
}

func (u user) resolvesForGRPC(commands []string) {
	u.writes("grpc")
	u.types(commands)
	u.builds("hearsay\n")
}

func (u user) installsXDS(commands []string) {
	u.types(commands)
	u.run(filepath.Join(u.dir, "hearsay-xds"), "--help")
}

// environmentOf returns that of a machine with an empty module cache, on which the repository's URL leads
// to a clone.
func environmentOf(t *testing.T, dir string) (env []string) {
	t.Helper()
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "HEARSAY_") {
			env = append(env, v)
		}
	}
	for name, value := range map[string]string{
		"GOPATH": t.TempDir(), "GOMODCACHE": "", "GOWORK": "off",
		// -trimpath lets the build cache serve the next run, whose folders differ
		"GOFLAGS": "-modcacherw -trimpath",
		// What the machine has downloaded before comes from there, the rest from its proxy.
		"GOPROXY":            "file://" + goEnv(t, "GOMODCACHE") + "/cache/download," + goEnv(t, "GOPROXY"),
		"GOPRIVATE":          root, // fetched from git, not from a proxy
		"GIT_CONFIG_COUNT":   "1",
		"GIT_CONFIG_KEY_0":   "url.file://" + dir + ".insteadOf",
		"GIT_CONFIG_VALUE_0": "https://" + root,
	} {
		env = append(env, name+"="+value)
	}
	return env
}

// clone returns a clone of the repository whose branch main is the present commit.
func clone(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "hearsay")
	head := strings.TrimSpace(run(t, nil, repository, "git", "rev-parse", "HEAD"))
	run(t, nil, ".", "git", "clone", "--quiet", "--no-checkout", "file://"+absolute(t, repository), dir)
	run(t, nil, dir, "git", "update-ref", "refs/heads/main", head)
	run(t, nil, dir, "git", "symbolic-ref", "HEAD", "refs/heads/main")
	return dir
}

// user works in an empty folder, into which go install puts programs, too.
type user struct {
	t   *testing.T
	dir string
	env []string
}

func newUser(t *testing.T, env []string) user {
	dir := t.TempDir()
	return user{t: t, dir: dir, env: append(slices.Clone(env), "GOBIN="+dir)}
}

func (u user) run(name string, args ...string) string {
	u.t.Helper()
	return run(u.t, u.env, u.dir, name, args...)
}

// types gives command lines to a shell.
func (u user) types(commands []string) {
	u.t.Helper()
	for _, command := range commands {
		u.t.Log(command)
		u.run("sh", "-c", command)
	}
}

// writes begins a module with a program of testdata.
func (u user) writes(program string) {
	u.t.Helper()
	if err := os.CopyFS(u.dir, os.DirFS(filepath.Join("testdata", program))); err != nil {
		u.t.Fatal(err)
	}
	u.run("go", "mod", "init", "example.com/app")
}

// builds builds the user's program, and checks what it prints.
func (u user) builds(want string) {
	u.t.Helper()
	u.run("go", "build")
	if out := u.run("./app"); out != want {
		u.t.Errorf("the program prints %q, want %q", out, want)
	}
}

func goEnv(t *testing.T, name string) string {
	t.Helper()
	return strings.TrimSpace(run(t, nil, ".", "go", "env", name))
}

func absolute(t *testing.T, dir string) string {
	t.Helper()
	dir, err := filepath.Abs(dir)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// run runs a program to its end and returns what it printed.
func run(t *testing.T, env []string, dir, name string, args ...string) string {
	t.Helper()
	var complaints bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, env, &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(fmt.Errorf("%s %s: %w\n%s%s", name, strings.Join(args, " "), err, out, complaints.Bytes()))
	}
	return string(out)
}
