package drawn

import (
	"cmp"
	"slices"
	"testing"
)

const (
	// firstRuns is how often each program is played today: once with each size of delays.
	firstRuns = 3
	// proof is how many wrong runs show that today's code is worse than a release without any.
	proof = 24
)

// player plays a job on one version of the code.
type player func(job) []mistake

// suspect is a read that was wrong today, and right in all runs of the release.
type suspect struct {
	mistake
	wrong, runs int
}

// compare plays a program until no suspect is left, one is proven, or it was played runsMax times. It returns
// the suspects, beginning with the one that was wrong most often.
func compare(p program, today, release player, runsMax int) []suspect {
	var suspects []suspect
	j := job{Program: p, End: firstRuns}
	for {
		for _, m := range today(j) {
			known := slices.IndexFunc(suspects, func(s suspect) bool { return s.Read == m.Read })
			switch {
			case known >= 0:
				suspects[known].wrong++
			case j.First == 0:
				suspects = append(suspects, suspect{mistake: m, wrong: 1})
			}
		}
		suspects = excuse(suspects, release, j)
		slices.SortStableFunc(suspects, func(a, b suspect) int { return cmp.Compare(b.wrong, a.wrong) })
		last := 0
		for i := range suspects {
			suspects[i].runs = j.End
			last = max(last, suspects[i].Read.Step)
		}
		if len(suspects) == 0 || suspects[0].wrong >= proof || j.End >= runsMax {
			return suspects
		}
		j.Program.Steps = p.Steps[:last+1]
		j.First, j.End = j.End, min(2*j.End, runsMax)
	}
}

// excuse removes the suspects that the release gets wrong, too. It plays only the runs that are needed for that.
func excuse(suspects []suspect, release player, j job) []suspect {
	for run := j.First; run < j.End && len(suspects) > 0; run++ {
		for _, m := range release(job{Program: j.Program, First: run, End: run + 1}) {
			suspects = slices.DeleteFunc(suspects, func(s suspect) bool { return s.Read == m.Read })
		}
	}
	return suspects
}

func TestOnlyAReadThatAReleaseAlwaysGetsRightIsProven(t *testing.T) {
	wrongIn := func(first, every int) player {
		return func(j job) (mistakes []mistake) {
			for run := max(first, j.First); run < j.End; run++ {
				if (run-first)%every == 0 {
					mistakes = append(mistakes, mistake{})
				}
			}
			return mistakes
		}
	}
	always, never := wrongIn(0, 1), wrongIn(1000, 1)
	for name, c := range map[string]struct {
		today, release    player
		suspected, proven bool
	}{
		"mended":               {never, always, false, false},
		"never right":          {always, always, false, false},
		"broken":               {always, never, true, true},
		"broken in some runs":  {wrongIn(1, 4), never, true, true},
		"the same race":        {wrongIn(0, 40), wrongIn(39, 40), false, false},
		"too seldom to decide": {wrongIn(0, 40), never, true, false},
	} {
		found := compare(draw(1), c.today, c.release, 100)
		suspected := len(found) > 0
		if proven := suspected && found[0].wrong >= proof; suspected != c.suspected || proven != c.proven {
			t.Errorf("%s: found %+v", name, found)
		}
	}
}
