package main

import (
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestTheStatusOfAMapMarksItsMembersAndSaysWhatToDo(t *testing.T) {
	m := api.MapStatus{
		Name: "carts\x1b", Summary: "37 of 256 shards are moving", Partial: true, Shards: 256, Keys: 500, Copies: 3, FewestCopies: 2, CallsPerSecond: 900, Lost: 4,
		Members: []api.MapMember{
			{Name: "a", Zone: "east", State: "serving", Reported: true, Busy: true, Keys: 500, Bytes: 1536, MaxBytes: 1024, CallsPerSecond: 900, Owned: 128, Moving: 37},
			{Name: "b", State: "silent"},
			{Name: "c", State: "dead"},
		},
		Problems: []api.MapProblem{{Code: api.ProblemMapFull, Severity: api.SeverityCritical, Members: []string{"a"}, Cause: "it is full", Remedy: "Delete keys."}},
	}
	var out strings.Builder
	if err := printMapStatus(&terminal{stdout: &out}, &m); err != nil {
		t.Fatal(err)
	}
	const want = `carts\x1b: 37 of 256 shards are moving; at least 500 keys, copies: 2 of 3, calls/s: 900; writes were lost in 4 of 256 shards
MEMBER  STATE    ZONE  KEYS  MEMORY   LIMIT  CALLS/S  OWNS  MOVING  NOTE
a       serving  east  500   1.5 KiB  1 KiB  900      128   37      full, busy
b       silent   -     -     -        -      -        -     -
c       dead     -     -     -        -      -        -     -
map-full (critical): on a, it is full
  Delete keys.
`
	if out.String() != want {
		t.Errorf("printed:\n%s", &out)
	}
}

func TestTheStatusOfACacheHasItsLoads(t *testing.T) {
	m := api.MapStatus{Cache: true, Shards: 256, Keys: 500, Copies: 1, CallsPerSecond: 900, Loads: 620, Bypasses: 120}
	const want = "; a cache of 500 keys, copies: 1, calls/s: 900, loads: 620 (120 bypassed the cache)"
	if got := mapFigures(&m); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheStatusOfAMapSaysWhyItsLimitIsLower(t *testing.T) {
	m := api.MapStatus{Name: "pages", Members: []api.MapMember{{Name: "a", LimitCause: "memory is short"}, {Name: "b"}, {Name: "c", LimitCause: "memory is short"}}}
	var out strings.Builder
	if err := printMapStatus(&terminal{stdout: &out}, &m); err != nil || !strings.HasSuffix(out.String(), "-\nlimit: on a, c, memory is short\n") {
		t.Errorf("%v; printed:\n%s", err, &out)
	}
}
