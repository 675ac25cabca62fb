package facts

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// runs is a set of numbers from 1 on, as ascending runs with gaps between them. For example, the
// set of 1 to 7 and 9 is {After: 0, To: 7}, {After: 8, To: 9}.
type runs []wire.Run

// at returns the index of the first run that ends at seq or later.
func (s runs) at(seq uint64) int {
	i, _ := slices.BinarySearchFunc(s, seq, func(r wire.Run, seq uint64) int {
		if r.To < seq {
			return -1
		}
		return 1
	})
	return i
}

func (s runs) has(seq uint64) bool {
	i := s.at(seq)
	return i < len(s) && s[i].After < seq
}

// base returns the largest number up to which the set has no gap, 0 if it does not have 1.
func (s runs) base() uint64 {
	if len(s) > 0 && s[0].After == 0 {
		return s[0].To
	}
	return 0
}

// top returns the largest number of the set, 0 if it is empty.
func (s runs) top() uint64 {
	if len(s) == 0 {
		return 0
	}
	return s[len(s)-1].To
}

// admits reports whether the set can still be encoded after a run was added. It can have a base and
// [wire.RunsMax] runs above that. A run that extends another one can always be added.
func (s runs) admits(r wire.Run) bool {
	above := len(s)
	if s.base() > 0 {
		above--
	}
	i := s.at(r.After)
	return r.After == 0 || above < wire.RunsMax || i < len(s) && s[i].After <= r.To
}

// add puts a run into the set.
func (s *runs) add(r wire.Run) {
	all := *s
	first := all.at(r.After) // it may end where r begins
	last := first
	for ; last < len(all) && all[last].After <= r.To; last++ {
		r.After, r.To = min(r.After, all[last].After), max(r.To, all[last].To)
	}
	if last == first+1 {
		all[first] = r
		return
	}
	*s = slices.Replace(all, first, last, r)
}

// without appends to dst the numbers that are in s and not in t.
func (s runs) without(dst runs, t runs) runs {
	for _, r := range s {
		for i := t.at(r.After + 1); i < len(t) && t[i].After < r.To; i++ {
			if t[i].After > r.After {
				dst = append(dst, wire.Run{After: r.After, To: t[i].After})
			}
			r.After = t[i].To
		}
		if r.After < r.To {
			dst = append(dst, r)
		}
	}
	return dst
}

// both returns the numbers that are in both s and t.
func (s runs) both(t runs) runs { return s.without(nil, s.without(nil, t)) }

// encode returns the encoded runs. None may begin before after.
func (s runs) encode(after uint64) wire.Runs {
	var encoded []byte
	last := after
	for _, r := range s {
		encoded = wire.AppendRun(encoded, last, r)
		last = r.To
	}
	return wire.NewRuns(encoded, after)
}

// decodeRuns adds encoded runs to a set, and returns it.
func decodeRuns(s runs, l wire.Runs) runs {
	for r := (wire.Run{}); l.Next(&r); {
		s.add(r)
	}
	return s
}

// upTo returns the numbers that are not above one.
func (s runs) upTo(last uint64) runs { return s.without(nil, runs{{After: last, To: wire.SeqMax}}) }
