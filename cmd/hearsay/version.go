package main

import (
	_ "embed"
	"runtime"
	"runtime/debug"
	"strings"
)

type versionCmd struct {
	JSON bool `name:"json" help:"Print JSON."`
}

// release is set by the linker: -ldflags "-X main.release=v1.2.3".
var release string

// next is the number of the release that this source leads to.
//
//go:embed version.txt
var next string

// version returns the release, else what the go command knows.
func version() string {
	if release != "" {
		return release
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		return numbered(info.Main.Version)
	}
	return numbered("")
}

// numbered gives a version the number of the next release if the go command has found no tag for it.
func numbered(version string) string {
	dev := "v" + strings.TrimSpace(next) + "-dev"
	if commit, untagged := strings.CutPrefix(version, "v0.0.0-"); untagged {
		return dev + ".0." + commit
	}
	if version == "" || version == "(devel)" {
		return dev
	}
	return version
}

func (c *versionCmd) Run(t *terminal) error {
	out := struct {
		Version  string `json:"version"`
		Revision string `json:"revision,omitempty"`
		Go       string `json:"go"`
		Platform string `json:"platform"`
	}{version(), revision(), runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH}
	if c.JSON {
		return printJSON(t.stdout, out)
	}
	return t.printf("hearsay %s (%s, %s)\n", out.Version, out.Go, out.Platform)
}

func revision() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				return s.Value
			}
		}
	}
	return ""
}
