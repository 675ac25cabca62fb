package install

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A recipe is a go command of the documentation that fetches one of our packages, with the
// "go mod" commands on the lines after it.
type recipe struct {
	page     string
	target   string // the package, without a version
	commands []string
}

var (
	// fetching matches such a command to the end of its line, or of its `code span`.
	fetching = regexp.MustCompile(`\bgo (?:get|install|run|mod edit) [^` + "`" + `]*?(` + regexp.QuoteMeta(root) + `[\w/-]*)[^` + "`" + `]*`)
	// following matches a line of a code block that goes on with the user's module.
	following = regexp.MustCompile(`^\s*(?:\$ )?(go mod .*)`)
)

// recipes returns the recipes of all committed pages. Of equal ones it returns the first.
func recipes(t *testing.T) (all []recipe) {
	t.Helper()
	for page := range strings.Lines(run(t, nil, repository, "git", "ls-tree", "-r", "--name-only", "HEAD")) {
		page = strings.TrimSpace(page)
		if !strings.HasSuffix(page, ".md") {
			continue
		}
		for _, r := range recipesOf(page, run(t, nil, repository, "git", "show", "HEAD:"+page)) {
			if !slices.ContainsFunc(all, func(other recipe) bool { return slices.Equal(other.commands, r.commands) }) {
				all = append(all, r)
			}
		}
	}
	return all
}

func recipesOf(page, text string) (found []recipe) {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		for _, match := range fetching.FindAllStringSubmatch(line, -1) {
			command, _, _ := strings.Cut(match[0], " #")
			r := recipe{page: page, target: match[1], commands: []string{strings.TrimSpace(command)}}
			for _, next := range lines[i+1:] {
				more := following.FindStringSubmatch(next)
				if more == nil {
					break
				}
				r.commands = append(r.commands, more[1])
			}
			found = append(found, r)
		}
	}
	return found
}

func TestRecipesAreFoundInBlocksAndInSentences(t *testing.T) {
	got := recipesOf("page", strings.Join([]string{
		"$ go install " + root + "/cmd/hearsay@latest   # the agent",
		"$ go run ./cmd/hearsay demo",
		"go mod edit -replace a.org/b=" + root + "/compat/b@main",
		"go mod tidy",
		"Run `go get a.org/b` or `go get " + root + "`, and then `go build`.",
	}, "\n"))
	want := []recipe{
		{"page", root + "/cmd/hearsay", []string{"go install " + root + "/cmd/hearsay@latest"}},
		{"page", root + "/compat/b", []string{"go mod edit -replace a.org/b=" + root + "/compat/b@main", "go mod tidy"}},
		{"page", root, []string{"go get " + root}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}
