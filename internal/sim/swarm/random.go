package swarm

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
	"math/rand/v2"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/draw"
)

// dice is a random generator. Each pair of random seed and purpose has its own.
type dice struct{ *rand.Rand }

func newDice(seed Seed, purpose string) dice {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64([]byte("swarm "+purpose+" "), uint64(seed)))
	return dice{rand.New(rand.NewPCG(binary.BigEndian.Uint64(sum[:]), binary.BigEndian.Uint64(sum[8:])))}
}

func (d dice) below(n int) int { return draw.Below(d.Rand, n) }

// percent returns true with a probability of p percent.
func (d dice) percent(p int) bool { return d.below(100) < p }

// share returns a random share between two, in steps of a hundredth of a percent.
func (d dice) share(from, to float64) float64 {
	const parts = 10_000
	return (from*parts + float64(d.below(int((to-from)*parts)+1))) / parts
}

// between returns a random duration in [from, to]. Above a second it is rounded to milliseconds.
func (d dice) between(from, to time.Duration) Duration {
	v := from + draw.Within(d.Rand, to-from+1)
	if v > time.Second {
		v = v.Round(time.Millisecond)
	}
	return Duration(v)
}

// scale returns a random duration between two, whose logarithm is evenly distributed.
func (d dice) scale(from, to time.Duration) Duration {
	steps := bits.Len64(uint64(to / from))
	low := from << d.below(max(steps, 1))
	return d.between(min(low, to), min(2*low, to))
}

// some returns count distinct nodes out of 1 to n, ascending.
func (d dice) some(count, n int) []int {
	var chosen []int
	for i := 1; i <= n && count > 0; i++ {
		if d.below(n-i+1) < count {
			chosen = append(chosen, i)
			count--
		}
	}
	return chosen
}

// luck has the random bits that decide what one fault does to one packet.
type luck struct{ state uint64 }

func luckOf(seed Seed, fault, link int, packet uint32) luck {
	return luck{draw.Mix(draw.Mix(draw.Mix(uint64(seed)+uint64(fault)*0x9e3779b97f4a7c15)^uint64(link)) ^ uint64(packet))}
}

func (l *luck) next() uint64 {
	l.state += 0x9e3779b97f4a7c15
	return draw.Mix(l.state)
}

func (l *luck) below(n uint64) uint64 {
	hi, _ := bits.Mul64(l.next(), n)
	return hi
}

// hits returns true with the probability share.
func (l *luck) hits(share float64) bool {
	return share > 0 && l.below(1_000_000) < uint64(share*1_000_000+0.5)
}

func (l *luck) within(d Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	return time.Duration(l.below(uint64(d)))
}

// exponential returns a duration that is nearly exponentially distributed, computed with integers.
// It is a number of half-lives, each of which follows with probability 1/2, and a uniform part of
// one more. A half-life is the mean times ln 2.
func (l *luck) exponential(mean Duration) time.Duration {
	half := mean * 693 / 1000
	return time.Duration(bits.TrailingZeros64(l.next()|1<<40))*time.Duration(half) + l.within(half)
}
