//go:build !linux && !darwin && !freebsd && !windows

package diskspace

func of(string) (Space, error) { return Space{}, nil }
