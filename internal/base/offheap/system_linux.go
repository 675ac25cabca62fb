package offheap

import "golang.org/x/sys/unix"

func mapMemory(size int) ([]byte, error) {
	memory, err := unix.Mmap(-1, 0, size, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err == nil {
		// A huge page would keep 2 MiB for a single page in use. The call fails on a kernel that has none.
		_ = unix.Madvise(memory, unix.MADV_NOHUGEPAGE)
	}
	return memory, err
}

// discard gives the memory of some pages back to the system. They stay mapped.
func discard(pages []byte) { _ = unix.Madvise(pages, unix.MADV_DONTNEED) } // it fails if the program has locked its memory
