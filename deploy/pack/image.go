package pack

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// ImageUser is the user and the group of the agent in a container: not root, and the number
// that other images without a distribution use.
const ImageUser = 65532

// image writes one archive for all architectures of Linux: an OCI layout, with the file in
// which older versions of Docker look for images.
func image(out string, programs []Program, docs documents) (err error) {
	dir, err := os.MkdirTemp("", "hearsay-image-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	type loadable struct {
		Config   string
		RepoTags []string
		Layers   []string
	}
	var (
		version = strings.ReplaceAll(programs[0].Version, "+", "-") // which no tag may have
		index   = mutate.IndexMediaType(empty.Index, types.OCIImageIndex)
		legacy  []loadable
	)
	for _, p := range programs {
		if p.OS != "linux" {
			continue
		}
		img, err := imageOf(p, docs)
		if err != nil {
			return err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add: img, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: p.OS, Architecture: p.Arch}},
		})
		manifest, err := img.Manifest()
		if err != nil {
			return err
		}
		tag := "hearsay:" + version
		if p.Arch != "amd64" {
			tag += "-" + p.Arch // Docker would replace the image of the other architecture
		}
		entry := loadable{Config: blob(manifest.Config.Digest), RepoTags: []string{tag}}
		for _, l := range manifest.Layers {
			entry.Layers = append(entry.Layers, blob(l.Digest))
		}
		legacy = append(legacy, entry)
	}
	if legacy == nil {
		return nil
	}
	whole, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	err = whole.AppendIndex(index, layout.WithAnnotations(map[string]string{
		"org.opencontainers.image.ref.name": version, "io.containerd.image.name": "docker.io/library/hearsay:" + version,
	}))
	if err != nil {
		return err
	}
	list, err := json.Marshal(legacy)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "manifest.json"), list, 0o644); err != nil {
		return err
	}
	entries, err := entriesOf(dir)
	if err != nil {
		return err
	}
	return create(out, "hearsay_"+programs[0].Version+"_image.tar", func(w io.Writer) error {
		return writeTar(w, programs[0].Time, entries)
	})
}

func blob(digest v1.Hash) string { return "blobs/" + digest.Algorithm + "/" + digest.Hex }

// entriesOf reads the files of a folder, in order.
func entriesOf(dir string) (entries []entry, err error) {
	root := os.DirFS(dir)
	err = fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(root, name)
		entries = append(entries, entry{name, 0o644, 0, data})
		return err
	})
	return entries, err
}

// imageOf returns the image for one architecture: the program, its licences, and what its
// health checks need to trust a server.
func imageOf(p Program, docs documents) (v1.Image, error) {
	program, err := os.ReadFile(p.Path)
	if err != nil {
		return nil, err
	}
	var files bytes.Buffer
	err = writeTar(&files, p.Time, []entry{
		{"etc/", 0o755, 0, nil},
		{"etc/passwd", 0o644, 0, []byte("root:x:0:0:root:/:/sbin/nologin\nhearsay:x:65532:65532:hearsay:/var/lib/hearsay:/sbin/nologin\n")},
		{"etc/group", 0o644, 0, []byte("root:x:0:\nhearsay:x:65532:\n")},
		{"etc/ssl/", 0o755, 0, nil},
		{"etc/ssl/certs/", 0o755, 0, nil},
		{"etc/ssl/certs/ca-certificates.crt", 0o644, 0, authorities()},
		{"usr/", 0o755, 0, nil},
		{"usr/bin/", 0o755, 0, nil},
		{"usr/bin/hearsay", 0o755, 0, program},
		{"usr/share/", 0o755, 0, nil},
		{"usr/share/doc/", 0o755, 0, nil},
		{"usr/share/doc/hearsay/", 0o755, 0, nil},
		{"usr/share/doc/hearsay/LICENSE", 0o644, 0, docs.licence},
		{"usr/share/doc/hearsay/NOTICES", 0o644, 0, docs.notices},
		{"var/", 0o755, 0, nil},
		{"var/lib/", 0o755, 0, nil},
		{"var/lib/hearsay/", 0o700, ImageUser, nil}, // a new volume of Docker gets this owner
	})
	if err != nil {
		return nil, err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(files.Bytes())), nil
	}, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	base := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	base, err = mutate.ConfigFile(base, &v1.ConfigFile{
		OS: p.OS, Architecture: p.Arch, Created: v1.Time{Time: p.Time}, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			User: "65532:65532", Entrypoint: []string{"/usr/bin/hearsay"}, Cmd: []string{"agent"},
			Env:          []string{"PATH=/usr/bin", "HEARSAY_DATA=/var/lib/hearsay"},
			Volumes:      map[string]struct{}{"/var/lib/hearsay": {}},
			ExposedPorts: map[string]struct{}{"7946/tcp": {}, "7946/udp": {}},
			Labels: map[string]string{
				"org.opencontainers.image.title":    "hearsay",
				"org.opencontainers.image.source":   "https://github.com/hearsay-gossip/hearsay",
				"org.opencontainers.image.licenses": "Apache-2.0",
				"org.opencontainers.image.version":  p.Version,
			},
		},
	})
	if err != nil {
		return nil, err
	}
	return mutate.Append(base, mutate.Addendum{
		Layer: layer, History: v1.History{Created: v1.Time{Time: p.Time}, CreatedBy: "make packages"},
	})
}

// authorities returns the certificates that Mozilla trusts, of the version in go.mod.
func authorities() []byte {
	var out bytes.Buffer
	for root := range bundle.Roots() {
		if root.Constraint == nil { // a file cannot express one
			_ = pem.Encode(&out, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}) // a buffer takes all
		}
	}
	return out.Bytes()
}
