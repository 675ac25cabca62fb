package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/settle"
	"github.com/hearsay-gossip/hearsay/view"
)

// Confirmation ends a request that writes keys or records. It waits for all writes that the node has made by then,
// so a request that repeats one which has failed, and has nothing left to write, waits for that one.
type Confirmation struct {
	// Facts begin the wait together with their write, which is faster. Requests that write many keys do not use them.
	Facts hearsay.Facts

	goal settle.Goal
	wait settle.Wait
}

// Expect returns the confirmation for a write to some facts, or to any others of their node.
func Expect(facts hearsay.Facts, goal settle.Goal) Confirmation {
	c := Confirmation{Facts: facts, goal: goal}
	if goal.Copies != settle.None {
		c.Facts, c.wait = door.Inside.Settling(facts, goal)
	}
	return c
}

// Confirm waits for the default goal; see [Confirmation.Wait].
func Confirm(ctx context.Context, node Node) (problems []string, err error) {
	_, problems, err = Expect(node.Facts(""), settle.Goal{}).Wait(ctx, nil)
	return problems, err
}

// Wait waits for the goal, and returns the result with its warnings. These name only the members that mayName allows;
// a nil function allows all. Whatever the result, the writes are in effect.
//
// Only the default goal fails, with [view.ErrUnsaved], if members have disks and none has taken the writes. Its wait goes
// on when ctx ends, since a write may take the right for its own request. For other goals, see [settle.Result.Err].
func (c Confirmation) Wait(ctx context.Context, mayName func(string) bool) (r settle.Result, problems []string, err error) {
	const unseen = "some members may not have this change yet: "
	switch c.goal.Copies {
	case settle.None:
		return r, nil, nil
	case settle.Default:
		r = c.wait(context.WithoutCancel(ctx))
		if r.Err != nil && r.Disks == 0 {
			return r, nil, unsavedError{r.Err}
		}
		if r.Err != nil {
			problems = append(problems, unseen+r.Err.Error())
		}
	default:
		r = c.wait(ctx)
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
func (c Confirmation) describeDisks(r *settle.Result) string {
	switch {
	case r.Idle:
		return ""
	case c.goal.Copies == settle.Default && r.Disks == 1 && !r.Alone:
		return "this change is on only one disk so far"
	case c.goal.Copies == settle.Default:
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

// ParseCopies reads [settle.Goal.Copies]: a number of disks, "all", or "0" for no wait at all. An empty text is the default.
func ParseCopies(text string) (int, error) {
	switch n, err := strconv.Atoi(text); {
	case text == "":
		return settle.Default, nil
	case strings.EqualFold(text, "all"):
		return settle.All, nil
	case err != nil || n < 0:
		return 0, errors.New("want a number, or all")
	case n == 0:
		return settle.None, nil
	default:
		return n, nil
	}
}
