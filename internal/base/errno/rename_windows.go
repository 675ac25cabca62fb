package errno

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// Rename is [os.Rename] that returns when the new name is durable. Windows cannot sync a directory afterwards.
func Rename(oldName, newName string) error {
	from, errFrom := windows.UTF16PtrFromString(oldName)
	to, errTo := windows.UTF16PtrFromString(newName)
	err := errors.Join(errFrom, errTo)
	if err == nil {
		err = windows.MoveFileEx(from, to, windows.MOVEFILE_REPLACE_EXISTING|windows.MOVEFILE_WRITE_THROUGH)
	}
	if err != nil {
		return &os.LinkError{Op: "rename", Old: oldName, New: newName, Err: err}
	}
	return nil
}
