//go:build linux

package main

import (
	"compress/gzip"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/hearsay-gossip/hearsay/deploy/pack"
)

const (
	registry = "registry.example.org/"
	platform = "linux/" + runtime.GOARCH
)

// makeImages fills the directory images, which stands in for a registry.
func (l lab) makeImages(ctx context.Context, dist string) error {
	checkout, err := output(ctx, "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return err
	}
	if dist == "" {
		dist = l.path("dist")
		if err := pack.Release(ctx, checkout, dist, []string{platform}); err != nil {
			return err
		}
	}
	if err := l.push(dist, "1", "2"); err != nil {
		return err
	}
	const unpack = `tar -xzf "$0"/*_linux_$1.tar.gz -C "$2" --transform 's,.*/,,' --no-anchored hearsay`
	if err := run(ctx, "sh", "-c", unpack, dist, runtime.GOARCH, l.path("bin")); err != nil {
		return err
	}
	list, err := output(ctx, filepath.Join(checkout, "tools/release"))
	if err != nil {
		return err
	}
	releases := strings.Fields(list)
	commit := releases[len(releases)-1]
	tree := "releases/" + commit
	if err := l.cached(tree, []string{platform}, func(dir string) error { return packRelease(ctx, checkout, commit, dir) }); err != nil {
		return err
	}
	if err := l.push(l.path(tree, "dist"), commit); err != nil {
		return err
	}
	return l.makeToolImages(ctx, checkout)
}

// packRelease unpacks the source of a release, and packs its program.
func packRelease(ctx context.Context, checkout, commit, dir string) error {
	if err := run(ctx, filepath.Join(checkout, "tools/release"), dir, commit); err != nil {
		return err
	}
	version, err := os.ReadFile(filepath.Join(dir, "cmd/hearsay/version.txt"))
	if err != nil {
		return err
	}
	program, err := pack.Build(ctx, dir, pack.Commit{Version: strings.TrimSpace(string(version)), Time: time.Now()}, dir, platform)
	if err != nil {
		return err
	}
	return pack.Pack(ctx, dir, filepath.Join(dir, "dist"), []pack.Program{program})
}

// push offers the image in dist, unchanged, to the nodes. A file beside it has its own name, and those that it gets.
func (l lab) push(dist string, tags ...string) error {
	dist, err := filepath.Abs(dist)
	if err != nil {
		return err
	}
	archives, _ := filepath.Glob(filepath.Join(dist, "hearsay_*_image.tar")) // a bad pattern finds none
	if len(archives) != 1 {
		return fmt.Errorf("%s has %d images, want one", dist, len(archives))
	}
	version := strings.Split(filepath.Base(archives[0]), "_")[1]
	names := "docker.io/library/hearsay:" + strings.ReplaceAll(version, "+", "-")
	for _, tag := range tags {
		names += " " + registry + "hearsay:" + tag
	}
	link := l.path("images", tags[0]+".tar")
	if err := os.Symlink(archives[0], link); err != nil {
		return err
	}
	return write(link+".names", "%s", names)
}

// toolFiles writes tools.tar, in the lab $0 and with the checkout $1.
const toolFiles = `cd "$0"; mkdir -p tools/bin tools/usr/bin tools/www; mkdir -m 1777 tools/tmp
	cp "$(find debian/ -type f -path '*/bin/busybox')" tools/bin/
	for applet in $(tools/bin/busybox --list | grep -vx busybox); do ln -s busybox "tools/bin/$applet"; done
	cp --dereference --parents /usr/bin/curl $(ldd /usr/bin/curl | grep -o '/[^ ]*') tools/
	CGO_ENABLED=0 go -C "$1/deploy" build -o "$0/tools/usr/bin/" ./kubelab/testdata/discover
	CGO_ENABLED=0 go -C "$1" build -o "$0/tools/usr/bin/" ./examples/carts
	echo hello > tools/www/web-health
	tar -cf tools.tar -C tools .`

// makeToolImages makes the images of applications, and the one that holds the namespaces of each pod.
func (l lab) makeToolImages(ctx context.Context, checkout string) error {
	if err := run(ctx, "sh", "-ec", toolFiles, l.dir, checkout); err != nil {
		return err
	}
	layer, err := tarball.LayerFromFile(l.path("tools.tar"), tarball.WithCompressionLevel(gzip.NoCompression))
	if err != nil {
		return err
	}
	const serve = "trap exit TERM; httpd -f -p 8080 -h /www & wait"
	images := make(map[name.Tag]v1.Image)
	shell := func(script string) v1.Config { return v1.Config{Cmd: []string{"sh", "-c", script}} }
	carts := v1.Config{Entrypoint: []string{"carts"}}
	for image, config := range map[string]v1.Config{
		"web:1": shell(serve), "tools:1": shell(serve), "pause:1": shell("exec sleep 365d"), "carts:1": carts, "carts:2": carts,
	} {
		config.Env = []string{"PATH=/usr/bin:/bin"}
		tag, err := name.NewTag(registry + image)
		if err != nil {
			return err
		}
		base, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
			OS: "linux", Architecture: runtime.GOARCH, RootFS: v1.RootFS{Type: "layers"},
			Config: config,
		})
		if err != nil {
			return err
		}
		if images[tag], err = mutate.AppendLayers(base, layer); err != nil {
			return err
		}
	}
	return tarball.MultiWriteToFile(l.path("images", "tools.tar"), images)
}

// pull gives all images to this node's containerd.
func (l lab) pull(ctx context.Context) error {
	archives, err := filepath.Glob(l.path("images", "*.tar"))
	for _, archive := range archives {
		if err := run(ctx, "ctr", "--namespace=k8s.io", "images", "import", archive); err != nil {
			return err
		}
		if names, err := os.ReadFile(archive + ".names"); err == nil {
			if err := run(ctx, "ctr", strings.Fields("--namespace=k8s.io images tag "+string(names))...); err != nil {
				return err
			}
		}
	}
	return err
}
