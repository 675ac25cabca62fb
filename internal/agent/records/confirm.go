package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
	"github.com/hearsay-gossip/hearsay/view"
)

const (
	// defaultDisks is on how many disks a write should be. It then survives a power cut of all hosts, of which one does not return.
	defaultDisks = 2
	// defaultLimit bounds a default wait. The machine ends it sooner, unless the own disk is the only one, and extremely slow.
	defaultLimit = 30 * time.Second
)

// Goal is what a request waits for. The zero value is the live members and two disks, or one disk if no other responds in time.
type Goal struct {
	// Terms have Copies as in a program, or NoSync for no wait at all.
	hearsay.Terms
	// Limit bounds the wait for Copies.
	Limit time.Duration
}

// Confirmation ends a request that writes keys or records. It turns the result of a [kv.Wait] into warnings and errors.
type Confirmation struct {
	// Facts begin the wait together with their write, which is faster. Requests that write many keys do not use them.
	Facts hearsay.Facts

	wait *kv.Wait // nil if the goal is no wait at all
}

// Expect returns the confirmation for a write to some facts, or to any others of their node.
func Expect(facts hearsay.Facts, goal Goal) Confirmation {
	var wait *kv.Wait
	switch {
	case goal.Copies != 0:
		wait = &kv.Wait{Copies: goal.Copies, Limit: max(goal.Limit, time.Nanosecond)}
	case !goal.NoSync:
		wait = &kv.Wait{Copies: defaultDisks, Lenient: true, Limit: defaultLimit}
	}
	return Confirmation{door.Inside.With(facts, kv.Options{Unsaved: true, Wait: wait}), wait}
}

// Confirm waits for the default goal; see [Confirmation.Wait].
func Confirm(ctx context.Context, node Node) (problems []string, err error) {
	_, problems, err = Expect(node.Facts(""), Goal{}).Wait(ctx, nil)
	return problems, err
}

// Wait waits for the goal, and returns the result with its warnings. These name only the members that mayName allows;
// a nil function allows all. Whatever the result, the writes are in effect.
//
// Only the default goal fails, with [view.ErrUnsaved], if members have disks and none has taken the writes. Its wait goes
// on when ctx ends, since a write may take the right for its own request. For other goals, see [kv.Result.Err].
func (c Confirmation) Wait(ctx context.Context, mayName func(string) bool) (r kv.Result, problems []string, err error) {
	const unseen = "some members may not have this change yet: "
	switch {
	case c.wait == nil:
		return r, nil, nil
	case c.wait.Lenient:
		r = c.wait.End(context.WithoutCancel(ctx))
		if r.Err != nil && r.Disks == 0 {
			return r, nil, unsavedError{r.Err}
		}
		if r.Err != nil {
			problems = append(problems, unseen+r.Err.Error())
		}
	default:
		r = c.wait.End(ctx)
	}
	if len(r.Lacking) > 0 {
		problems = append(problems, unseen+listOf(r.Lacking, mayName))
	}
	if problem := c.describeDisks(&r); problem != "" {
		problems = append(problems, problem)
	}
	return r, problems, nil
}

// describeDisks returns the warning about the disks of a result; empty if there is none.
func (c Confirmation) describeDisks(r *kv.Result) string {
	switch {
	case r.Idle, r.Stale:
		return ""
	case c.wait.Lenient && r.Disks == 1 && !r.Alone:
		return "this change is on only one disk so far"
	case c.wait.Lenient:
		return ""
	case errors.Is(r.Err, view.ErrUnsaved):
		return r.Err.Error()
	case r.Err != nil && r.Shown >= r.Wanted:
		return fmt.Sprintf("only %d of %d copies have reached a disk in time", r.Disks, r.Wanted)
	case r.Err == nil && r.Disks < r.Wanted:
		return fmt.Sprintf("only %d of %d copies are known to be on a disk: members have no data directory", r.Disks, r.Wanted)
	}
	return ""
}

// unsavedError is the [view.ErrUnsaved] of a write that is on no disk.
type unsavedError struct{ cause error }

// Error implements error.
func (e unsavedError) Error() string {
	return "the write is on no disk, but may still take effect: " + e.cause.Error()
}

// Unwrap returns [view.ErrUnsaved].
func (unsavedError) Unwrap() error { return view.ErrUnsaved }

// listOf names a few members, of those that mayName allows, and counts the others.
func listOf(members []string, mayName func(string) bool) string {
	const namesMax = 8
	var names []string
	for _, name := range members {
		if mayName == nil || mayName(name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	names = names[:min(len(names), namesMax)]
	switch more := len(members) - len(names); {
	case len(names) == 0:
		return fmt.Sprintf("%d that the token may not read", more)
	case more > 0:
		return fmt.Sprintf("%s and %d more", strings.Join(names, ", "), more)
	}
	return strings.Join(names, ", ")
}

// ParseCopies reads the terms of a [Goal]: a number of disks, "all", or "0" for no wait at all. An empty text is the default.
func ParseCopies(text string) (hearsay.Terms, error) {
	switch n, err := strconv.Atoi(text); {
	case text == "":
		return hearsay.Terms{}, nil
	case strings.EqualFold(text, "all"):
		return hearsay.Terms{Copies: -1}, nil
	case err != nil || n < 0:
		return hearsay.Terms{}, errors.New("want a number, or all")
	default:
		return hearsay.Terms{Copies: n, NoSync: n == 0}, nil
	}
}
