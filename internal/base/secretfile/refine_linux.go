package secretfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// refine adds what the mode does not show: whether the mount is read-only, and the
// access list of the file. With a list, the group bits of the mode are its mask, and
// the group's own are in the list (acl(5)).
func (a *access) refine(f *os.File) error {
	fd := int(f.Fd())
	var s unix.Statfs_t
	if err := unix.Fstatfs(fd, &s); err != nil {
		return fmt.Errorf("mount of %s: %w", f.Name(), err)
	}
	a.readOnly = s.Flags&unix.ST_RDONLY != 0
	list := make([]byte, aclMax)
	n, err := unix.Fgetxattr(fd, "system.posix_acl_access", list)
	switch {
	case errors.Is(err, unix.ENODATA), errors.Is(err, unix.ENOTSUP), errors.Is(err, unix.EPERM), errors.Is(err, unix.ENOSYS):
		return nil // there is none
	case err != nil:
		return fmt.Errorf("access list of %s: %w", f.Name(), err)
	}
	return a.apply(list[:n])
}

// The form of an access list in the attribute: a version, then a tag, permissions and
// an ID for each entry, all little endian (linux/posix_acl_xattr.h).
const (
	aclMax     = 4 + 8*512
	aclVersion = 2

	aclUser     = 0x02
	aclGroupObj = 0x04
	aclGroup    = 0x08
	aclMask     = 0x10
)

var errACL = errors.New("access list has an unknown format")

// apply takes an access list into account.
func (a *access) apply(list []byte) error {
	if len(list) < 4 || len(list)%8 != 4 || binary.LittleEndian.Uint32(list) != aclVersion {
		return errACL
	}
	mask, own := uint16(0o7), uint16(0)
	for e := list[4:]; len(e) > 0; e = e[8:] {
		if binary.LittleEndian.Uint16(e) == aclMask {
			mask = binary.LittleEndian.Uint16(e[2:])
		}
	}
	for e := list[4:]; len(e) > 0; e = e[8:] {
		tag, allowed, id := binary.LittleEndian.Uint16(e), binary.LittleEndian.Uint16(e[2:])&mask, int(binary.LittleEndian.Uint32(e[4:]))
		switch {
		case tag == aclGroupObj:
			own = allowed
		case allowed != 0 && (tag == aclUser || tag == aclGroup):
			a.acl = append(a.acl, entry{group: tag == aclGroup, id: id})
		}
	}
	a.mode = a.mode&^groupBits | fs.FileMode(own)<<3
	return nil
}
