package records

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// saveWait bounds the wait for a disk that hangs.
const saveWait = 10 * time.Second

// Confirm waits until the writes that a node has made so far are on its disk, by save, and have [Spread]. It returns
// what is missing of that; the writes are in effect all the same. It goes on when ctx ends, since a write may take
// the right for its own request.
func Confirm(ctx context.Context, node Node, save func(context.Context) error, mayName func(string) bool) (problems []string) {
	ctx = context.WithoutCancel(ctx)
	saving, cancel := context.WithTimeout(ctx, saveWait)
	defer cancel()
	if err := save(saving); err != nil {
		problems = append(problems, err.Error())
	}
	return append(problems, Spread(ctx, node, mayName)...)
}

// Spread waits until the members that are alive show the writes that a node has made so far, keys and records alike;
// see [view.Facts.Confirm]. If some may not, it returns a warning with those of their names that mayName allows.
// A nil function allows all.
func Spread(ctx context.Context, node Node, mayName func(string) bool) (problems []string) {
	const (
		warning  = "some members may not have this change yet"
		namesMax = 8
		// hangs is longer than any wait of a node that runs.
		hangs = 15 * time.Second
	)
	ctx, cancel := context.WithTimeout(ctx, hangs)
	defer cancel()
	lacking, err := node.Facts("").Confirm(ctx)
	if err != nil {
		return []string{warning + ": " + err.Error()}
	}
	if len(lacking) == 0 {
		return nil
	}
	var names []string
	for i := range lacking {
		if mayName == nil || mayName(lacking[i].Name) {
			names = append(names, lacking[i].Name)
		}
	}
	slices.Sort(names)
	names = names[:min(len(names), namesMax)]
	switch more := len(lacking) - len(names); {
	case len(names) == 0:
		return []string{fmt.Sprintf("%s: %d that the token may not read", warning, more)}
	case more > 0:
		return []string{fmt.Sprintf("%s: %s and %d more", warning, strings.Join(names, ", "), more)}
	}
	return []string{warning + ": " + strings.Join(names, ", ")}
}

// ParseCopies reads how many members must have a write: a number above 0, or "all", which is -1. An empty text is 0.
func ParseCopies(text string) (int, error) {
	switch n, err := strconv.Atoi(text); {
	case text == "":
		return 0, nil
	case strings.EqualFold(text, "all"):
		return -1, nil
	case err == nil && n > 0:
		return n, nil
	}
	return 0, errors.New("want a number above 0, or all")
}
