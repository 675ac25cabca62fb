package main

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// lastRelease returns the commit with which the table compares.
func lastRelease() (string, error) {
	all, err := output(exec.Command("tools/release"))
	return all[strings.LastIndex(all, "\n")+1:], err
}

// A revision is the table of a commit or of the working tree.
type revision struct {
	name  string
	table *table
}

// checkHistory checks that the table has the figures of the last release, and each change since they were recorded.
func (t *table) checkHistory() error {
	release, err := lastRelease()
	if err != nil {
		return err
	}
	if t.release != release {
		return fmt.Errorf("the table lacks the figures of release %s: run tools/costs record -long", release)
	}
	commits, err := git("log", "--first-parent", "--format=%h", release+"..", "--", cellsFile, figuresFile)
	if err != nil {
		return err
	}
	history := []revision{{"the working tree", t}}
	for commit := range strings.FieldsSeq(commits) {
		earlier, err := readTable(func(file string) ([]byte, error) {
			text, err := git("show", commit+":"+file)
			return []byte(text), err
		})
		if err != nil {
			return err
		}
		if earlier.release != release {
			break
		}
		history = append(history, revision{"commit " + commit, earlier})
	}
	return checkRevisions(history)
}

// checkRevisions returns an error if a revision loosens its predecessor without a reason, unless a later revision has
// reverted or explained the change. The newest revision comes first.
func checkRevisions(history []revision) error {
	for i, r := range history[:len(history)-1] {
		before := history[i+1].table
		found := r.table.loosened(before)
		for k := 0; k < i && len(found) > 0; k++ {
			still := history[k].table.loosened(before)
			found = slices.DeleteFunc(found, func(f key) bool { return !slices.Contains(still, f) })
		}
		if len(found) > 0 {
			return fmt.Errorf("%s loosens these rows of the table without a new reason beside them: %v", r.name, found)
		}
	}
	return nil
}

// loosened returns the rows in which t allows more than an earlier table, and gives no new reason for it.
func (t *table) loosened(earlier *table) (found []key) {
	if t.edition != earlier.edition {
		if isNew(t.reasons[editionRow], earlier.reasons[editionRow]) {
			return nil
		}
		return []key{{figure: editionRow}}
	}
	for _, name := range earlier.cells {
		if t.long[name] && !earlier.long[name] && !isNew(t.reasons[name], earlier.reasons[name]) {
			found = append(found, key{name, "long"})
		}
		for _, f := range figures {
			k := key{name, f.name}
			was, had := earlier.bounds[k]
			is, has := t.bounds[k]
			removed := !has || !slices.Contains(t.cells, name)
			raised := f.limit(is) > f.limit(was) && !isNew(is.reason, was.reason)
			if had && (removed || raised) {
				found = append(found, k)
			}
		}
	}
	return found
}

// isNew reports whether a row has a reason that it did not have before. An old reason explains no further rise.
func isNew(reason, before string) bool { return reason != "" && reason != before }
