package ui

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// shared are the files of the dashboard that the explorer uses.
var shared = []string{"dom.js", "format.js", "icon.svg", "style.css"}

// WriteExplorer writes the explorer, which needs no agent, to a folder that any web server can
// serve. It makes the folder if there is none. If one of its files is there already, it writes
// nothing and returns [fs.ErrExist].
func WriteExplorer(dir string) error {
	names, err := fs.Glob(files, "static/sim/*")
	if err != nil {
		return err
	}
	for _, name := range shared {
		names = append(names, path.Join("static", name))
	}
	for _, name := range names {
		to := target(dir, name)
		if _, err := os.Lstat(to); !errors.Is(err, fs.ErrNotExist) {
			return errors.Join(err, &fs.PathError{Op: "write", Path: to, Err: fs.ErrExist})
		}
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	for _, name := range names {
		text, err := files.ReadFile(name)
		if err != nil {
			return err
		}
		if err := os.WriteFile(target(dir, name), alone(text), 0o666); err != nil {
			return err
		}
	}
	return nil
}

// target returns where an embedded file goes. All are in one folder there.
func target(dir, name string) string { return filepath.Join(dir, path.Base(name)) }

// alone returns a file as it has to be without the dashboard.
func alone(text []byte) []byte {
	if before, rest, ok := bytes.Cut(text, []byte(`<nav aria-label="Pages">`)); ok {
		_, after, _ := bytes.Cut(rest, []byte("</nav>\n"))
		text = append(bytes.Clone(before), after...)
	}
	return bytes.ReplaceAll(text, []byte(`"../`), []byte(`"./`))
}
