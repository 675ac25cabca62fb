package seal

import (
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/base/errno"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/base/secretfile"
)

// Errors of key files.
var (
	// ErrKeyFile: the contents of a key file are not what we wrote.
	ErrKeyFile = errors.New("damaged key file")
	// ErrKeyFileMode: a key file can be read or written by others than this service.
	ErrKeyFileMode = errors.New("key file is open to others")
)

// keyFileMax bounds what is read from a key file. A ring of 128 keys takes
// 10 KiB, and a rotation needs three.
const keyFileMax = 64 << 10

// readKeyFile returns the path and contents of a key file that nobody outside this
// service can read; see package secretfile.
func readKeyFile(dir, name string) (path string, text []byte, err error) {
	path = filepath.Join(dir, name)
	file, err := os.Open(path)
	if err != nil {
		return path, nil, secretfile.Denied(path, err)
	}
	defer file.Close() // read only: nothing to lose
	// Use the open file, not its path: another file could be put at the path in the meantime.
	info, err := file.Stat()
	if err != nil {
		return path, nil, err
	}
	if !info.Mode().IsRegular() {
		return path, nil, fmt.Errorf("%s: %w: not a regular file", path, ErrKeyFile)
	}
	exposed, err := secretfile.Exposed(file)
	if err != nil {
		return path, nil, err
	}
	if exposed != "" {
		return path, nil, fmt.Errorf("%s: %w: %s", path, ErrKeyFileMode, exposed)
	}
	text, err = io.ReadAll(io.LimitReader(file, keyFileMax+1))
	if err != nil {
		return path, nil, err
	}
	if len(text) > keyFileMax {
		return path, nil, fmt.Errorf("%s: %w: over %d bytes", path, ErrKeyFile, keyFileMax)
	}
	return path, text, nil
}

// loadKeyFile reads and decodes a key file. what names its contents in errors.
func loadKeyFile[T any](what, dir, name string, decode func([]byte) (*T, error)) (*T, error) {
	path, text, err := readKeyFile(dir, name)
	if err != nil {
		return nil, fmt.Errorf("load %s: %w", what, err)
	}
	key, err := decode(text)
	if err != nil {
		return nil, fmt.Errorf("load %s: %s: %w", what, path, err)
	}
	return key, nil
}

// writeKeyFile creates a key file atomically: even after a power cut it is complete or absent. It
// never replaces a file.
func writeKeyFile(dir, name string, text []byte) error {
	path := filepath.Join(dir, name)
	if _, err := os.Lstat(path); err == nil {
		return &fs.PathError{Op: "create", Path: path, Err: fs.ErrExist}
	}
	return install(dir, name, text, publish)
}

// replaceKeyFile is like writeKeyFile, but replaces an existing file. After a power cut the file is
// either the old or the new one.
func replaceKeyFile(dir, name string, text []byte) error {
	return install(dir, name, text, os.Rename)
}

// install writes a draft beside the file, syncs it, gives it its name by move,
// and syncs the directory.
func install(dir, name string, text []byte, move func(draft, path string) error) error {
	// CreateTemp opens with mode 0600.
	draft, err := os.CreateTemp(dir, "."+name+"-*")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(draft.Name()) }() // needed after a link or an error; a no-op after a rename
	exposed, err := secretfile.Exposed(draft)
	if exposed != "" { // no later start would read the file
		err = fmt.Errorf("%s: %w: this file system does not keep modes, and shows a new file as open to others; "+
			"use another directory, or mount it with a mode such as file_mode=0600", dir, ErrKeyFileMode)
	}
	if err == nil {
		_, err = draft.Write(text)
	}
	if err = errors.Join(err, draft.Sync(), draft.Close()); err != nil {
		return err
	}
	if err := move(draft.Name(), filepath.Join(dir, name)); err != nil {
		return err
	}
	return errno.SyncDir(dir)
}

// publish gives a finished draft its name. [os.Link] fails if the file exists already. File
// systems without hard links need a rename, which does not notice a file that another process
// creates at the same moment.
func publish(draft, path string) error {
	err := os.Link(draft, path)
	if err == nil || errors.Is(err, fs.ErrExist) {
		return err
	}
	if _, statErr := os.Lstat(path); statErr == nil {
		return &fs.PathError{Op: "create", Path: path, Err: fs.ErrExist}
	}
	return errno.Rename(draft, path)
}

// keyText reads the text of a key file word by word. It ignores what copying through a
// shell, an editor or a chat changes: spaces, line breaks within a key, upper case. Each
// key has its checksum beside it.
type keyText struct {
	rest  []byte // lower case, without white space
	lines []int  // the line of each byte of rest, then the last line once more
	line  int    // where the word read last began
}

func newKeyText(text []byte) (*keyText, error) {
	decoded, err := plaintext.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKeyFile, err)
	}
	t := &keyText{line: 1}
	t.rest, t.lines = plaintext.Compact(strings.ToLower(decoded))
	last := 1
	if n := len(t.lines); n > 0 {
		last = t.lines[n-1]
	}
	t.lines = append(t.lines, last)
	return t, nil
}

// word reads the given word, and reports whether it was next.
func (t *keyText) word(word string) bool {
	t.line = t.lines[0]
	plain := strings.ReplaceAll(word, " ", "")
	if !strings.HasPrefix(string(t.rest), plain) {
		return false
	}
	t.skip(len(plain))
	return true
}

// digits fills dst from as many hexadecimal digits as it needs.
func (t *keyText) digits(dst []byte) bool {
	n := hex.EncodedLen(len(dst))
	if len(t.rest) < n {
		return false
	}
	if _, err := hex.Decode(dst, t.rest[:n]); err != nil {
		return false
	}
	t.skip(n)
	return true
}

func (t *keyText) skip(n int) { t.rest, t.lines = t.rest[n:], t.lines[n:] }

// fault returns an error about the word that was read last.
func (t *keyText) fault(format string, args ...any) error {
	return fmt.Errorf("%w: line %d: %w", ErrKeyFile, t.line, fmt.Errorf(format, args...))
}
