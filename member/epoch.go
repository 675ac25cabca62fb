package member

import "time"

const (
	// EpochMax is the last epoch that a node may be in. Metadata numbers its generations within
	// an epoch, which leaves 40 bits for the epoch. They last until the year 2106.
	EpochMax Epoch = 1<<40 - 1
	// EpochCredible is the last epoch that a node takes from a clock, or from what others say of
	// its earlier epochs. A later one is certainly wrong, and would leave no room for the epochs
	// after it.
	EpochCredible = EpochMax - 1<<32
	// EpochResolution is the unit of time in which epochs are counted, about 4 ms. Two starts get
	// different epochs from the clock only if they are that far apart.
	EpochResolution = time.Second / 256

	// epochStep bounds the random step from one epoch to the next if the clock is wrong. Two
	// copies of a disk then choose the same epoch in one of epochStep starts. A device whose
	// clock never works can start 18 million times.
	epochStep = 1 << 16
)

// NextEpoch returns the epoch of a node that starts now. last is the latest epoch that the node
// remembers, or 0. wall is the wall clock in nanoseconds since 1970. random is any number that
// other nodes are unlikely to have.
//
// An epoch is the time at which it began, in 1/256 s. So it is larger than those of all
// earlier starts, even if a restored disk has forgotten them. If the clock is not ahead of last,
// it is wrong, and the epoch is last plus a random step. The result can be above [EpochMax] only
// if last was close to it.
func NextEpoch(last Epoch, wall int64, random uint64) Epoch {
	clock := Epoch(max(wall, 0) / int64(EpochResolution))
	if clock > last && clock <= EpochCredible {
		return clock
	}
	return last + 1 + Epoch(random%epochStep)
}
