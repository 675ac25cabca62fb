package problem

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/frontend/fault"
)

// shared returns the kind of a problem that embedded nodes have too. Package fault must have the code.
func shared(code api.ProblemCode) Kind {
	k := &fault.Kinds[slices.IndexFunc(fault.Kinds, func(k fault.Kind) bool { return k.Code == string(code) })]
	rule := func(s *Sight) finding {
		f := k.Find(&fault.Sight{DiskFailure: s.DiskFailure, CompactionFailure: s.CompactionFailure, DiskBusy: s.Busy.Disk, Maps: s.Maps})
		return finding{f.Cause, f.Since}
	}
	return Kind{Code: code, Severity: k.Severity, patience: k.Patience, rule: rule}
}

// MapDown returns the cause of [api.ProblemMapDown] for a map and the names of its members.
func MapDown(name string, members []string) string {
	return fmt.Sprintf("no member of the map %q is running; missing: %s", name, listed(members))
}

func mapDown(s *Sight) finding { return finding{cause: strings.Join(s.MapsDown, "; ")} }

func mapNotHeld(s *Sight) finding { return finding{cause: strings.Join(s.MapsNotHeld, "; ")} }
