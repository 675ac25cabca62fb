package main

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/base/atomicfile"
	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
)

const (
	undoPrefix, undoSuffix = "hearsay-undo-", ".json.gz"
	// undoKept is how long such files stay, as long as the packages keep backups.
	undoKept = 30 * 24 * time.Hour
	// undoRoom is what the earlier ones may take together, so that a job which restores each minute fills no disk.
	// undoLeast of them may take more: after a restore that was interrupted and repeated, the first file counts.
	undoRoom, undoLeast = 256 << 20, 2
)

// undoName matches the names that the command gives those files, and none that a user is likely to choose.
var undoName = regexp.MustCompile(`^` + undoPrefix + `\d{8}T\d{6}Z-\w{8}` + regexp.QuoteMeta(undoSuffix) + `$`)

// refusedUnchanged are the reasons that an agent gives only before a restore writes anything.
var refusedUnchanged = []api.Reason{
	api.ReasonACLOff, api.ReasonBadJSON, api.ReasonBadRequest, api.ReasonBodyLimit, api.ReasonPermission,
	api.ReasonRemoteWrite, api.ReasonStale, api.ReasonToken,
}

// undo is the backup that a restore takes first.
type undo struct {
	path    string // absolute; empty if none was saved
	err     error  // why not
	cluster string // whose state it is; empty if that is not known
	shown   bool   // the path was printed before the restore
}

// saveUndo saves the present state. It fails only if the restore must not go on: if there is no place
// for the file, it goes on without one.
func (c *kvRestoreCmd) saveUndo(t *terminal) (u undo, err error) {
	if c.DryRun || c.NoUndo {
		return u, nil
	}
	for path := range c.allUndoPaths(t) {
		if u.err = c.saveState(t, path); u.err == nil {
			u = undo{path: path, shown: c.preview(t) || isTerminal(t.stderr)}
			u.cluster, _ = c.clusterOf(t) // the token may lack that right
			if u.shown {                  // now, since the command may be killed
				fmt.Fprintf(t.stderr, "hearsay: the present state is saved in %s\n", escape(path))
			}
			return u, nil
		}
		if _, isLocal := errors.AsType[*os.PathError](u.err); !isLocal { // another place will not help
			break
		}
	}
	switch {
	case errors.Is(u.err, client.ErrUnavailable), t.ctx.Err() != nil:
		return u, u.err
	case c.UndoFile != "":
		return u, fmt.Errorf("cannot save the present state: %w; nothing was changed", u.err)
	}
	return u, nil
}

// preview makes a dry run if it can, so as to warn early. It reports false if the restore will change nothing. Such a
// restore is silent in a script.
func (c *kvRestoreCmd) preview(t *terminal) (mayChange bool) {
	name := strings.TrimPrefix(c.File.text, "@")
	if info, err := os.Lstat(name); c.File.stdin || err != nil || !info.Mode().IsRegular() { // it may be readable only once
		return true
	}
	file, err := os.Open(name)
	if err != nil {
		return true
	}
	defer file.Close()
	r, err := c.send(quietly(t), file, true)
	warnOfOrigin(t, &r)
	return !isUnchanged(&r, err)
}

// isUnchanged reports whether the result of a restore shows that it has changed nothing.
func isUnchanged(r *api.RestoreReport, err error) bool {
	if err != nil {
		return slices.Contains(refusedUnchanged, client.ReasonOf(err))
	}
	return r.Created+r.Changed+r.Deleted+r.RecordsChanged == 0
}

// undoPaths returns where the file may go, the best place first.
func (c *kvRestoreCmd) undoPaths() (paths []string) {
	if c.UndoFile != "" {
		path, _ := filepath.Abs(c.UndoFile)
		return []string{cmp.Or(path, c.UndoFile)}
	}
	name := newUndoName()
	for _, dir := range []string{stateDir(), os.TempDir()} {
		if absolute, err := filepath.Abs(dir); dir != "" && err == nil {
			paths = append(paths, filepath.Join(absolute, name))
		}
	}
	return paths
}

func newUndoName() string {
	return undoPrefix + time.Now().UTC().Format("20060102T150405Z-") + strings.ToLower(rand.Text()[:8]) + undoSuffix
}

// allUndoPaths adds the last resort to undoPaths. Its directory is made only if it is needed.
func (c *kvRestoreCmd) allUndoPaths(t *terminal) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, path := range c.undoPaths() {
			if !yield(path) || c.UndoFile != "" {
				return
			}
		}
		if dir := c.dataUndoDir(t); dir != "" {
			yield(filepath.Join(dir, newUndoName()))
		}
	}
}

// dataUndoDir returns a directory below the agent's data, which is all that a container may be able to write to;
// empty if there is none. Several clusters may share that data directory.
func (c *kvRestoreCmd) dataUndoDir(t *terminal) string {
	data := dataDir(os.Getenv("HEARSAY_DATA"))
	if data == "" {
		return ""
	}
	cluster, _ := c.clusterOf(t) // the token may lack that right
	dir, err := filepath.Abs(filepath.Join(data, "undo", url.QueryEscape(cluster)))
	if err != nil || rootIntrudes(dir) || os.MkdirAll(dir, 0o700) != nil {
		return ""
	}
	return dir
}

// stateDir returns this user's directory for the state of hearsay; empty if there is none.
func stateDir() string {
	base := os.Getenv("XDG_STATE_HOME")
	if base == "" {
		home, _ := os.UserHomeDir()
		if _, err := os.Stat(home); err != nil {
			return ""
		}
		base = filepath.Join(home, ".local", "state")
	}
	dir := filepath.Join(base, "hearsay")
	if rootIntrudes(dir) || os.MkdirAll(dir, 0o700) != nil {
		return ""
	}
	return dir
}

// rootIntrudes reports whether the user is root, and the part of a path that exists is another user's, as after
// "sudo -E". That user could not write to the directories that root would make there.
func rootIntrudes(path string) bool {
	info, err := os.Stat(path)
	if err != nil {
		parent := filepath.Dir(path)
		return parent != path && rootIntrudes(parent)
	}
	return os.Geteuid() == 0 && isOtherUsers(info)
}

// removeOldUndos removes the files of this user's earlier restores beside the latest one, if they are older than
// [undoKept] or exceed [undoRoom].
func removeOldUndos(latest string) {
	dir := filepath.Dir(latest)
	files, _ := os.ReadDir(dir) // what is missed goes the next time
	var earlier []os.FileInfo
	for _, f := range files {
		if !undoName.MatchString(f.Name()) || f.Name() == filepath.Base(latest) {
			continue
		}
		if info, err := f.Info(); err == nil && !isOtherUsers(info) {
			earlier = append(earlier, info)
		}
	}
	slices.SortFunc(earlier, func(a, b os.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	var size int64
	for i, info := range earlier {
		size += info.Size()
		fits := size <= undoRoom || i < undoLeast
		if !fits || time.Since(info.ModTime()) > undoKept {
			_ = os.Remove(filepath.Join(dir, info.Name()))
		}
	}
}

// saveState writes a backup of all that the token may read, which includes all that it may restore.
func (c *kvRestoreCmd) saveState(t *terminal, path string) error {
	saving := kvBackupCmd{localConnection: localConnection{connection: c.connection}, Partial: true, File: path}
	if _, err := os.Lstat(path); err == nil { // a repeated restore must not replace the state from before the first
		return fmt.Errorf("%s exists already", path)
	}
	return atomicfile.Write(path, func(draft *os.File) error {
		_, err := saving.save(quietly(t), draft)
		return err
	})
}

// finishUndo says how the restore can be undone, or removes the file if nothing was changed. It returns the
// path of the file that undoes the restore, if there is one.
func (c *kvRestoreCmd) finishUndo(t *terminal, u undo, r *api.RestoreReport, err error) (path string) {
	unchanged := isUnchanged(r, err)
	switch {
	case u.path == "" && u.err != nil && err == nil && !unchanged:
		t.warnf("the restore cannot be undone, since the state before it was not saved: %v", u.err)
	case u.path == "":
	case unchanged && (c.UndoFile == "" || err != nil):
		if os.Remove(u.path) == nil && u.shown { // otherwise it does no harm
			fmt.Fprintln(t.stderr, "hearsay: that file is removed, since nothing was changed")
		}
	default:
		path = u.path
		c.printUndo(t, u, r)
	}
	if err == nil && u.path != "" && c.UndoFile == "" { // not earlier, since the backup may be one of these files
		removeOldUndos(u.path)
	}
	return path
}

// printUndo prints the command that reverses this restore, and what it needs that cannot be printed, such as a token.
// With --cluster, that command fails against another cluster.
func (c *kvRestoreCmd) printUndo(t *terminal, u undo, r *api.RestoreReport) {
	revokes := func(change api.RestoreChange) bool {
		return change.Action == "create" && strings.HasPrefix(string(change.Key), records.ACL.Name+"/"+acl.RevokedKey)
	}
	at := c.fixedTarget()
	var flags []string
	if u.cluster != "" {
		flags = append(flags, "--cluster", u.cluster)
	}
	switch {
	case c.Prefix != nil:
		flags = append(flags, "--prefix", *c.Prefix)
	case c.KeysOnly:
		flags = append(flags, "--keys-only")
	case slices.ContainsFunc(r.Records, revokes):
		flags = append(flags, "--unrevoke")
	}
	command := at.Command(slices.Concat([]string{"kv", "restore", cmdline.Here}, flags, []string{u.path})...)
	notice := "the state before is saved; "
	if u.shown {
		notice = ""
	}
	fmt.Fprintf(t.stderr, "hearsay: %sto go back to it: %s\n", notice, command)
	if slices.Contains(at.Flags(), cmdline.Pipe) {
		fmt.Fprintln(t.stderr, "hearsay: in place of PIPE, repeat what you have given to that flag, such as <(...)")
	}
	if c.TokenFile == "" && os.Getenv("HEARSAY_TOKEN") != "" {
		fmt.Fprintln(t.stderr, "hearsay: that command needs HEARSAY_TOKEN, too")
	}
	if os.Getenv("HEARSAY_TLS_CERT") != "" {
		fmt.Fprintln(t.stderr, "hearsay: that command needs HEARSAY_TLS_CERT, too")
	}
}

// clusterOf returns the ID of the agent's cluster.
func (c *kvRestoreCmd) clusterOf(t *terminal) (string, error) {
	info, err := ask(quietly(t), &c.connection, method((*client.Client).Info))
	return info.Cluster, err
}

// quietly returns a terminal for the requests before a restore, which has the same warnings.
func quietly(t *terminal) *terminal {
	return &terminal{ctx: t.ctx, stdout: io.Discard, stderr: io.Discard}
}
