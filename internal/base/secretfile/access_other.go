//go:build !unix

package secretfile

import (
	"io/fs"
	"os"
)

// accessOf returns nil. These systems have access lists, which the operator has to set. The mode
// that Go reports only shows whether a file is read-only.
func accessOf(*os.File, fs.FileInfo) (*access, error) { return nil, nil } //nolint:nilnil // nothing to tell from

func ownerOf(fs.FileInfo) (user, group int, known bool) { return 0, 0, false }
