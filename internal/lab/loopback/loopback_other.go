//go:build !linux

package loopback

import "os/exec"

// Isolate does nothing here.
func Isolate(*exec.Cmd) {}

// Open returns [ErrUnsupported].
func Open() error { return ErrUnsupported }

// Up returns [ErrUnsupported].
func Up(bool) error { return ErrUnsupported }

func carried() (uint64, error) { return 0, ErrUnsupported }
