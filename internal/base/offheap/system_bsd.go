//go:build darwin || freebsd || netbsd || openbsd

package offheap

import "golang.org/x/sys/unix"

func mapMemory(size int) ([]byte, error) {
	return unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
}

// discard lets the system take the memory of some pages when it needs that. They stay mapped.
func discard(pages []byte) { _ = unix.Madvise(pages, unix.MADV_FREE) } // it fails if the program has locked its memory
