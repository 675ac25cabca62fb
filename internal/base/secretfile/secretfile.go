// Package secretfile tells whether other users of this host can read a secret.
//
// A file of mode 0600 is the ordinary case. Platforms mount secrets in other ways:
// Kubernetes gives a volume with fsGroup to a group that the process is in and sets modes
// 0440 and 0660, systemd adds an access list for the service's user, and Docker mounts
// files that all users can read, in a container without other users. All of these are
// accepted.
package secretfile

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
)

// access holds the permissions of a file, and the user and groups of this process.
type access struct {
	mode     fs.FileMode
	owner    int
	group    int  // that the mode's group bits are for
	readOnly bool // the mount
	acl      []entry

	user   int   // effective, of this process
	groups []int // of this process
}

// entry is one line of a POSIX access list that names a user or a group.
type entry struct {
	group bool
	id    int
}

// Bits of a mode.
const (
	anyWrites = 0o003 // write or execute permission for all users; nobody needs to execute a secret
	anyReads  = 0o004
	groupBits = 0o070
)

// exposed says how others can read or change the file, and what to do about it; "" if they
// cannot.
func (a *access) exposed() string {
	fix := "chmod 600"
	if a.owner != a.user && slices.Contains(a.groups, a.group) {
		fix = keepGroup // this process reads it as a member of that
	}
	mode := a.mode.Perm()
	switch toAll := a.exposedToAll(fix); {
	case a.readOnly, toAll != "":
		return toAll
	case mode&groupBits != 0 && !slices.Contains(a.groups, a.group):
		return fmt.Sprintf("mode %04o opens it to group %d, to which this process does not belong"+
			" (chmod 600, or run the process with that group)", mode, a.group)
	}
	for _, e := range a.acl {
		if e.group && !slices.Contains(a.groups, e.id) {
			return fmt.Sprintf("its access list, besides mode %04o, names group %d, to which this process does not belong (setfacl -b)", mode, e.id)
		}
		if !e.group && e.id != a.user && e.id != 0 {
			return fmt.Sprintf("its access list, besides mode %04o, names user %d, but this process runs as another user (setfacl -b)", mode, e.id)
		}
	}
	return ""
}

// keepGroup is the command that closes a file to all but its owner and group.
const keepGroup = "chmod o="

// exposedToAll says how every user of this host can read or change the file, and that the
// command fix helps; "" if they cannot.
func (a *access) exposedToAll(fix string) string {
	mode := a.mode.Perm()
	switch {
	case a.readOnly:
		return "" // mounted for this service by its platform, with modes that are not its choice
	case mode&anyWrites != 0:
		return fmt.Sprintf("mode %04o lets every user of this host change it (%s)", mode, fix)
	case mode&anyReads != 0:
		return fmt.Sprintf("mode %04o lets every user of this host read it (%s, or mount it read-only)", mode, fix)
	}
	return ""
}

// Exposed says how somebody outside this service can read or change an open file, and what
// to do about it; "" if that is not possible. On systems without file modes, such as
// Windows, it always returns "".
func Exposed(f *os.File) (string, error) {
	return ask(f, (*access).exposed)
}

// ExposedToAll is [Exposed] for a secret of another service, which this process uses to talk to
// it: the file may be open to users and groups that were chosen for that service.
func ExposedToAll(f *os.File) (string, error) {
	return ask(f, func(a *access) string { return a.exposedToAll(keepGroup) })
}

func ask(f *os.File, exposed func(*access) string) (string, error) {
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	a, err := accessOf(f, info)
	if a == nil || err != nil {
		return "", err
	}
	return exposed(a), nil
}

// Denied adds to an error of opening a file: if this process may not read it, the owner of
// the file and the user of the process.
func Denied(path string, err error) error {
	if !os.IsPermission(err) {
		return err
	}
	info, statErr := os.Stat(path)
	if statErr != nil {
		return err
	}
	owner, group, known := ownerOf(info)
	if !known {
		return err
	}
	return fmt.Errorf("%w: it belongs to user %d and group %d with mode %04o, and this process is user %d in groups %v"+
		" (in Kubernetes, set fsGroup)", err, owner, group, info.Mode().Perm(), os.Geteuid(), groups())
}

// groups returns the groups that this process is in.
func groups() []int {
	all, err := os.Getgroups()
	if err != nil {
		all = nil // the effective one remains
	}
	if own := os.Getegid(); !slices.Contains(all, own) {
		all = append(all, own)
	}
	return all
}
