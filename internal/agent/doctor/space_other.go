//go:build !linux && !darwin && !freebsd

package doctor

func freeSpace(string) (bytes float64, known bool) { return 0, false }
