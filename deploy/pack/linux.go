package pack

import (
	"bytes"
	"compress/gzip"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"text/template"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // makes deb known to nfpm
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm" // makes rpm known to nfpm
)

//go:embed files
var embedded embed.FS

const (
	maintainer  = "hearsay maintainers <hearsay-gossip@users.noreply.github.com>"
	description = `gossip agent: members, services and shared facts of a cluster
One agent runs on each host. The agents know which hosts are there, and share
services, their health, and configuration, without central servers. They answer
the HTTP and DNS requests of Consul's clients.`
)

// linuxPackage writes the package of one format and architecture.
func linuxPackage(out, format string, p Program, docs documents) (err error) {
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "hearsay-package-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()
	s := staging{dir: work, program: p}
	s.addFile("/usr/bin/hearsay", 0o755, p.Path)
	s.addEmbedded("/usr/lib/systemd/system/hearsay.service", files.TypeFile)
	s.addEmbedded("/usr/lib/systemd/system/hearsay-backup.service", files.TypeFile)
	s.addEmbedded("/usr/lib/systemd/system/hearsay-backup.timer", files.TypeFile)
	s.addEmbedded("/etc/hearsay/hearsay.toml", files.TypeConfigNoReplace)
	s.addEmbedded("/usr/share/hearsay/check-commands.conf", files.TypeFile)
	s.addEmbedded("/usr/share/hearsay/old-systemd-hearsay.conf", files.TypeFile)
	s.addEmbedded("/usr/share/hearsay/old-systemd-hearsay-backup.conf", files.TypeFile)
	s.add("/usr/share/hearsay/alerts.yml", docs.alerts)
	s.add("/usr/share/hearsay/dashboard.json", docs.dashboard)
	s.addCompressed("/usr/share/man/man1/hearsay.1.gz", s.template("hearsay.1"))
	s.addCompressed("/usr/share/doc/hearsay/changelog.gz", docs.changelog)
	s.add("/usr/share/doc/hearsay/copyright", docs.copyright())
	info := &nfpm.Info{
		Name: "hearsay", Arch: p.Arch, Platform: "linux", Section: "net", Priority: "optional",
		Maintainer: maintainer, Description: description, License: "Apache-2.0",
		Homepage: "https://github.com/hearsay-gossip/hearsay", MTime: p.Time,
	}
	info.Version, info.Prerelease, info.VersionMetadata = versionParts(p.Version)
	info.Scripts = nfpm.Scripts{
		PostInstall: s.script("postinstall.sh"), PreRemove: s.script("preremove.sh"), PostRemove: s.script("postremove.sh"),
	}
	info.RPM = nfpm.RPM{BuildHost: "localhost", Group: "System Environment/Daemons", Compression: "zstd"}
	if format == "deb" {
		s.add("/usr/share/lintian/overrides/hearsay", s.read("hearsay.lintian"))
		info.Depends = []string{"passwd"}
		info.Changelog = s.changelog()
	} else {
		info.Depends = []string{"shadow-utils"}
		info.RPM.Summary, info.Description, _ = strings.Cut(description, "\n")
		s.add("/usr/share/licenses/hearsay/LICENSE", docs.licence)
	}
	if s.err != nil {
		return s.err
	}
	info.Contents = s.contents
	info = nfpm.WithDefaults(info)
	if err := nfpm.PrepareForPackager(info, format); err != nil {
		return err
	}
	return create(out, packager.ConventionalFileName(info), func(w io.Writer) error { return packager.Package(info, w) })
}

// versionParts splits a version as packages know it. What stands before a release, such as
// the time of a commit, sorts before it.
func versionParts(version string) (release, before, metadata string) {
	version, metadata, _ = strings.Cut(version, "+")
	release, before, _ = strings.Cut(version, "-")
	return release, strings.ReplaceAll(before, "-", "."), metadata
}

// copyright returns the file that Debian asks for.
func (d documents) copyright() []byte {
	return fmt.Appendf(nil, "hearsay is free software under the Apache License, Version 2.0; on Debian systems it is in\n"+
		"/usr/share/common-licenses/Apache-2.0. Its source is at https://github.com/hearsay-gossip/hearsay\n\n"+
		"Copyright: the authors of hearsay\n\n%s", d.notices)
}

// staging collects the contents of a package; nfpm reads them from files.
type staging struct {
	dir      string
	program  Program
	contents files.Contents
	err      error
}

func (s *staging) addFile(to string, mode fs.FileMode, source string) {
	s.contents = append(s.contents, &files.Content{
		Source: source, Destination: to,
		FileInfo: &files.ContentFileInfo{Owner: "root", Group: "root", Mode: mode, MTime: s.program.Time},
	})
}

func (s *staging) add(to string, data []byte) { s.addFile(to, 0o644, s.write(filepath.Base(to), data)) }

func (s *staging) addCompressed(to string, data []byte) {
	var compressed bytes.Buffer
	w, err := gzip.NewWriterLevel(&compressed, gzip.BestCompression)
	if err != nil {
		s.err = errors.Join(s.err, err)
		return
	}
	_, err = w.Write(data)
	s.err = errors.Join(s.err, err, w.Close())
	s.add(to, compressed.Bytes())
}

func (s *staging) addEmbedded(to, kind string) {
	s.add(to, s.read(filepath.Base(to)))
	s.contents[len(s.contents)-1].Type = kind
}

func (s *staging) read(name string) []byte {
	data, err := embedded.ReadFile("files/" + name)
	s.err = errors.Join(s.err, err)
	return data
}

func (s *staging) write(name string, data []byte) string {
	path := filepath.Join(s.dir, name)
	s.err = errors.Join(s.err, os.WriteFile(path, data, 0o644))
	return path
}

func (s *staging) script(name string) string { return s.write(name, s.read(name)) }

// template fills a file with the program: its version and the date.
func (s *staging) template(name string) []byte {
	t, err := template.New(name).Parse(string(s.read(name)))
	if err != nil {
		s.err = errors.Join(s.err, err)
		return nil
	}
	var out bytes.Buffer
	s.err = errors.Join(s.err, t.Execute(&out, s.program))
	return out.Bytes()
}

// changelog returns the path of Debian's changelog, which tells of packages.
func (s *staging) changelog() string {
	return s.write("changelog.yaml", fmt.Appendf(nil,
		"- semver: %s\n  date: %s\n  packager: %s\n  deb:\n    urgency: medium\n    distributions: [stable]\n"+
			"  changes:\n    - note: \"See /usr/share/doc/hearsay/changelog.gz.\"\n",
		s.program.Version, s.program.Time.Format("2006-01-02T15:04:05Z07:00"), maintainer))
}
