package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/hearsay-gossip/hearsay/internal/lab/costs/cell"
)

// drawnPerWorse drawn cells may have one that is worse.
const drawnPerWorse = 20

// tradedFactor is how far a cost may rise in drawn cells, if the table has accepted its rise.
const tradedFactor = 2

func (s *session) draw(seedText, countText, release string) error {
	seed, badSeed := strconv.ParseUint(seedText, 0, 64)
	count, badCount := strconv.ParseUint(countText, 10, 16)
	if badSeed != nil || badCount != nil || count == 0 {
		return errUsage
	}
	random := rand.New(rand.NewPCG(seed, 0))
	s.cells, s.drawn = nil, true
	for range count {
		s.cells = append(s.cells, cell.Draw(random))
	}
	kept := s.table
	s.table = newTable()
	err := s.measure(release, func(name string, runs []result) {
		s.table.enter(name, runs)
		s.table.dropUnearned(name)
	})
	if err != nil {
		return err
	}
	for k, e := range s.table.bounds {
		if kept.traded(k) || s.table.savedByBacklog(k) {
			s.table.bounds[k] = entry{tradedFactor * e.median, tradedFactor * e.high, e.reason}
		} else if countsFewProbes(k) {
			s.table.bounds[k] = entry{e.median, e.high * (wanProbes + 1) / wanProbes, e.reason}
		}
	}
	worse, err := s.judge(release)
	if err != nil {
		return err
	}
	fmt.Printf("%d of %d drawn cells are worse than on %s\n", len(worse), count, release)
	return tolerate(worse, len(s.cells))
}

// wanProbes is how many probes of the profile wan fit into the time of the load. The end of the start decides whether there is one more.
const wanProbes = 13

// countsFewProbes reports whether a figure consists of little more than those.
func countsFewProbes(k key) bool {
	c, err := cell.Parse(k.cell)
	return err == nil && c.Load == "idle" && c.Profile == "wan" && (k.figure == "datagrams" || k.figure == "kB")
}

// withStart adds to some costs of the load those of the start. The first handshake with a peer, its certificate, and
// the first save of a file are paid once. A wasteful start pays them early, and so makes the load look cheap.
func (p player) withStart() player {
	return func(name string, seed int) (result, error) {
		r, err := p(name, seed)
		for _, figure := range []string{"handshakes", "signatures", "fsyncs"} {
			if _, measured := r[figure]; measured {
				r[figure] += r["start-"+figure]
			}
		}
		return r, err
	}
}

// dropUnearned drops the record of refusals where a release has accepted more than it could send. Refusing too
// much still fails, since the other costs are divided by the share of accepted messages.
func (t *table) dropUnearned(name string) {
	if t.hasBacklog(name) {
		delete(t.bounds, key{name, "refused"})
	}
}

// savedByBacklog reports whether a record is low since messages waited for seconds, and so shared their datagrams
// and acks. Prompt delivery is worth that price.
func (t *table) savedByBacklog(k key) bool {
	return (k.figure == "datagrams" || k.figure == "kB") && t.hasBacklog(k.cell)
}

// hasBacklog reports whether most messages of a cell arrived after the deadline of their calls.
func (t *table) hasBacklog(name string) bool {
	return t.bounds[key{name, "p50-ms"}].median >= float64(cell.CallDeadline.Milliseconds())
}

// tolerate returns an error unless the worse ones among drawn cells are few, and only cost more.
func tolerate(worse []finding, drawn int) error {
	if slices.ContainsFunc(worse, func(f finding) bool { return f.wrong }) {
		return errors.New("a drawn cell has wrong results")
	}
	if len(worse)*drawnPerWorse > drawn {
		return fmt.Errorf("that is more than one in %d", drawnPerWorse)
	}
	return nil
}
