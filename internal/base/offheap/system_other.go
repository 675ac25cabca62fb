//go:build !linux && !darwin && !freebsd && !netbsd && !openbsd

package offheap

import "errors"

func mapMemory(int) ([]byte, error) { return nil, errors.ErrUnsupported }

func discard([]byte) {}
