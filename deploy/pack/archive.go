package pack

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"
)

// entry is a file in an archive, or a directory if its name ends with a slash.
type entry struct {
	name string
	mode os.FileMode
	user int // the owner, and the group
	data []byte
}

// archive writes the program for one platform with its licences: a zip for Windows, a tar for
// the others.
func archive(out string, p Program, docs documents) error {
	data, err := os.ReadFile(p.Path)
	if err != nil {
		return err
	}
	name := fmt.Sprintf("hearsay_%s_%s_%s", p.Version, p.OS, p.Arch)
	entries := []entry{
		{name + "/LICENSE", 0o644, 0, docs.licence},
		{name + "/NOTICES", 0o644, 0, docs.notices},
		{name + "/" + filepath.Base(p.Path), 0o755, 0, data},
	}
	if p.OS == "windows" {
		return create(out, name+".zip", func(w io.Writer) error { return writeZip(w, p.Time, entries) })
	}
	return create(out, name+".tar.gz", func(w io.Writer) error {
		compressed := gzip.NewWriter(w)
		if err := writeTar(compressed, p.Time, entries); err != nil {
			return err
		}
		return compressed.Close()
	})
}

func writeTar(w io.Writer, at time.Time, entries []entry) error {
	out := tar.NewWriter(w)
	for _, e := range entries {
		header := &tar.Header{Name: e.name, Mode: int64(e.mode), Size: int64(len(e.data)), Uid: e.user, Gid: e.user, ModTime: at, Format: tar.FormatUSTAR}
		if err := out.WriteHeader(header); err != nil {
			return err
		}
		if _, err := out.Write(e.data); err != nil {
			return err
		}
	}
	return out.Close()
}

func writeZip(w io.Writer, at time.Time, entries []entry) error {
	out := zip.NewWriter(w)
	for _, e := range entries {
		header := &zip.FileHeader{Name: e.name, Method: zip.Deflate, Modified: at.UTC()}
		header.SetMode(e.mode)
		file, err := out.CreateHeader(header)
		if err != nil {
			return err
		}
		if _, err := file.Write(e.data); err != nil {
			return err
		}
	}
	return out.Close()
}
