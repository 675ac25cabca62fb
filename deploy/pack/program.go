package pack

import (
	"context"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// Platforms are the platforms for which a release is made.
var Platforms = []string{
	"darwin/amd64", "darwin/arm64", "freebsd/amd64", "freebsd/arm64",
	"linux/amd64", "linux/arm64", "windows/amd64", "windows/arm64",
}

// PlatformsIn returns those of [Platforms] that a list names, or all for an empty list.
func PlatformsIn(list string) ([]string, error) {
	named := strings.Fields(strings.ReplaceAll(list, ",", " "))
	for _, name := range named {
		if !slices.Contains(Platforms, name) {
			return nil, fmt.Errorf("platform %q: want some of %s", name, strings.Join(Platforms, ", "))
		}
	}
	return slices.DeleteFunc(slices.Clone(Platforms), func(p string) bool { return len(named) > 0 && !slices.Contains(named, p) }), nil
}

// Commit is what is packed.
type Commit struct {
	Version string // 1.2.3, or for one without a tag 1.2.3-dev.0.20261220101010-58a7e58216f7
	Time    time.Time
}

// CommitOf returns the commit that a checkout has, with a version that sorts before the release
// that it leads to. Changes that are not committed show as "+dirty".
func CommitOf(ctx context.Context, checkout string) (Commit, error) {
	git := func(args ...string) (string, error) {
		text, err := exec.CommandContext(ctx, "git", append([]string{"-C", checkout}, args...)...).Output()
		if err != nil {
			return "", fmt.Errorf("git %s: %w", strings.Join(args, " "), err)
		}
		return strings.TrimSpace(string(text)), nil
	}
	line, err := git("log", "-1", "--format=%H %ct")
	if err != nil {
		return Commit{}, err
	}
	var hash string
	var seconds int64
	if _, err := fmt.Sscan(line, &hash, &seconds); err != nil {
		return Commit{}, err
	}
	at := time.Unix(seconds, 0).UTC()
	tags, err := git("tag", "--merged", "HEAD", "--sort=-version:refname", "--list", "v[0-9]*")
	if err != nil {
		return Commit{}, err
	}
	newest, _, _ := strings.Cut(tags, "\n")
	next, err := os.ReadFile(filepath.Join(checkout, "cmd", "hearsay", "version.txt"))
	if err != nil {
		return Commit{}, err
	}
	base := "v" + strings.TrimSpace(string(next)) + "-dev"
	if semver.Compare(newest, base) > 0 {
		base = newest
	}
	version := module.PseudoVersion(semver.Major(base), base, at, hash[:12])
	if newest != "" {
		if tagged, err := git("rev-list", "-1", newest); err != nil {
			return Commit{}, err
		} else if tagged == hash {
			version = newest
		}
	}
	changes, err := git("status", "--porcelain")
	if changes != "" {
		version += "+dirty"
	}
	return Commit{strings.TrimPrefix(version, "v"), at}, err
}

// Program is hearsay, built for one platform.
type Program struct {
	Commit
	Path     string // of the file
	OS, Arch string // as Go calls them
	Go       string
	Modules  []*debug.Module // that it consists of, without hearsay itself
}

// Build builds the program of a checkout for one platform, into a folder.
func Build(ctx context.Context, checkout string, commit Commit, dir, platform string) (Program, error) {
	p := Program{Commit: commit}
	p.OS, p.Arch, _ = strings.Cut(platform, "/")
	name := "hearsay"
	if p.OS == "windows" {
		name += ".exe"
	}
	var err error
	if p.Path, err = filepath.Abs(filepath.Join(dir, name)); err != nil {
		return p, err
	}
	// The commit and the version of Go decide the bytes, and nothing else does: neither the
	// folder of the checkout nor the settings of the user.
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-buildvcs=false",
		"-ldflags=-s -w -X main.release=v"+commit.Version, "-o", p.Path, "./cmd/hearsay")
	cmd.Dir = checkout
	cmd.Env = append(neutral(os.Environ()), "CGO_ENABLED=0", "GOWORK=off", "GOOS="+p.OS, "GOARCH="+p.Arch)
	if text, err := cmd.CombinedOutput(); err != nil {
		return p, fmt.Errorf("build for %s: %w\n%s", platform, err, text)
	}
	info, err := buildinfo.ReadFile(p.Path)
	if err != nil {
		return p, err
	}
	p.Go, p.Modules = info.GoVersion, info.Deps
	return p, nil
}

// neutral removes the variables that change what the compiler makes.
func neutral(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		switch name {
		case "GOFLAGS", "GOEXPERIMENT", "GOFIPS140", "GOAMD64", "GOARM64", "GODEBUG":
			return true
		}
		return false
	})
}
