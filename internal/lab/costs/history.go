package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

const (
	decisionsDir = "docs/internals/adr/"
	// tableDecision must give the reason for a new edition, and for a cell that becomes long.
	tableDecision = "adr-0034"
)

// A revision is the table of a commit or of the working tree, with the files that changed together with it.
type revision struct {
	name    string
	table   *table
	changed string
}

// decides reports whether the revision changes the decision record that a source names.
func (r revision) decides(source string) bool {
	number, found := strings.CutPrefix(source, "adr-")
	return found && strings.Contains(r.changed, decisionsDir+number+"-")
}

// checkHistory checks each change of the table since its edition began.
func (t *table) checkHistory() error {
	changed, err := git("status", "--porcelain", "--untracked-files=all", "--", decisionsDir)
	if err != nil {
		return err
	}
	history := []revision{{"the working tree", t, changed}}
	commits, err := git("log", "--first-parent", "--format=%h", "--", cellsFile, bestFile, worseFile)
	if err != nil {
		return err
	}
	for commit := range strings.FieldsSeq(commits) {
		earlier, err := readTable(func(file string) ([]byte, error) {
			text, err := git("show", commit+":"+file)
			return []byte(text), err
		})
		if err != nil {
			return err
		}
		changed, err := git("show", "--first-parent", "--format=", "--name-only", "--diff-filter=d", commit, "--", decisionsDir)
		if err != nil {
			return err
		}
		history = append(history, revision{"commit " + commit, earlier, changed})
		if earlier.edition != t.edition {
			break
		}
	}
	return checkRevisions(history)
}

// checkRevisions returns an error if a revision loosens the one before it without a decision, unless a later one has
// taken that back. The newest comes first.
func checkRevisions(history []revision) error {
	for i, r := range history[:len(history)-1] {
		before := history[i+1].table
		found := r.table.loosened(before, r.decides)
		for k := 0; k < i && len(found) > 0; k++ {
			still := history[k].table.loosened(before, func(string) bool { return false })
			found = slices.DeleteFunc(found, func(f key) bool { return !slices.Contains(still, f) })
		}
		if len(found) > 0 {
			return fmt.Errorf("%s loosens the table, and does not change the decision record for that: %v", r.name, found)
		}
	}
	return nil
}

// loosened returns where t allows more than an earlier table, without a decision record.
func (t *table) loosened(earlier *table, decided func(source string) bool) (found []key) {
	if t.edition != earlier.edition {
		if decided(tableDecision) {
			return nil
		}
		return []key{{figure: "edition"}}
	}
	played := map[string]bool{}
	for _, name := range t.cells {
		played[name] = true
	}
	for _, name := range earlier.cells {
		if t.long[name] && !earlier.long[name] && !decided(tableDecision) {
			found = append(found, key{name, "long"})
		}
		for _, f := range figures {
			k := key{name, f.name}
			looser := func(is entry, has bool, was entry) bool {
				return !has || !played[name] || (f.limit(is) > f.limit(was) && !decided(is.source))
			}
			bound, hasBound := t.bound(k)
			best, hasBest := t.best[k]
			if was, had := earlier.bound(k); had && looser(bound, hasBound, was) {
				found = append(found, k)
			} else if was, had := earlier.best[k]; had && looser(best, hasBest, was) {
				found = append(found, k)
			}
		}
	}
	return found
}

// isDecision reports whether a source such as "adr-0034" names a decision record.
func isDecision(source string) bool {
	number, found := strings.CutPrefix(source, "adr-")
	files, err := filepath.Glob(decisionsDir + number + "-*.md")
	return found && err == nil && len(files) == 1
}
