// Package loopback measures programs in a network namespace of their own (Linux), whose
// loopback device counts every byte with all headers, and can be cut.
package loopback

import (
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
)

var (
	// ErrUnsupported is returned on systems other than Linux.
	ErrUnsupported = errors.New("needs the network namespaces of Linux")
	// ErrShared is returned in a network namespace that other programs use, since a measurement
	// would cut off the machine.
	ErrShared = errors.New("not in a network namespace of its own")
)

// Cost is the cost of some work.
type Cost struct {
	Bytes     uint64        // that crossed the device
	Processor time.Duration // of this process
}

// Measure runs a function and returns its cost.
func Measure(work func() error) (c Cost, err error) {
	before, err := costs()
	if err != nil {
		return c, err
	}
	if err := work(); err != nil {
		return c, err
	}
	after, err := costs()
	return Cost{after.Bytes - before.Bytes, after.Processor - before.Processor}, err
}

// costs returns what has been counted so far.
func costs() (c Cost, err error) {
	if c.Bytes, err = carried(); err != nil {
		return c, err
	}
	c.Processor, err = benchcluster.ProcessorTime()
	return c, err
}
