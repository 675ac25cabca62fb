// Package diskspace says how much room a file system has.
package diskspace

// Space is the room of a file system, in bytes. It is zero if that is unknown, as it is on some network file systems.
type Space struct {
	Free  int64 // what a user other than root may still write
	Total int64
}

// Of returns the room in a directory.
func Of(dir string) Space {
	space, err := of(dir)
	if err != nil || space.Total <= 0 {
		return Space{}
	}
	return space
}
