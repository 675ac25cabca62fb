package tidy

import (
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func wholeTree(t *testing.T) []File {
	t.Helper()
	files, err := Tree(filepath.Join("..", "..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func (f File) page() bool { return path.Ext(f.Path) == ".md" }

var (
	codeBlock    = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan     = regexp.MustCompile("`[^`\n]*`")
	heading      = regexp.MustCompile(`(?m)^#+ (.*)`)
	notInAnchor  = regexp.MustCompile(`[^\pL\pN_ -]`)
	relativeLink = regexp.MustCompile(`\]\(([^):\s]+)\)`)
)

// pathOfPage matches a page's path from the root, unless it is part of a URL or of another path.
var pathOfPage = regexp.MustCompile(`(?m)(?:^|[^\w/.-])(?:\.\.?/)*(docs/[\w/-]+\.md(?:#[\w-]+)?)`)

// mayNameOldPages reports whether a file records a release, or has the planted links of this test.
func (f File) mayNameOldPages() bool {
	return strings.Contains(f.Path, "testdata/release/") || f.Path == "internal/lab/tidy/manual_test.go"
}

// brokenLinks returns the links that lead to no file, directory or heading, as "file: link". Besides the links of
// pages, it checks the paths of pages in all text, such as comments and error messages.
func brokenLinks(files []File) (broken []string) {
	targets := map[string]bool{".": true}
	prose := make(map[string]string)
	for _, f := range files {
		for name := f.Path; name != "."; name = path.Dir(name) {
			targets[name] = true
		}
		if !f.page() {
			continue
		}
		prose[f.Path] = codeBlock.ReplaceAllString(string(f.Data), "")
		for _, h := range heading.FindAllStringSubmatch(prose[f.Path], -1) {
			anchor := notInAnchor.ReplaceAllString(strings.ToLower(strings.TrimSpace(h[1])), "")
			targets[f.Path+"#"+strings.ReplaceAll(anchor, " ", "-")] = true
		}
	}
	for page, text := range prose {
		for _, link := range relativeLink.FindAllStringSubmatch(codeSpan.ReplaceAllString(text, ""), -1) {
			target := path.Join(path.Dir(page), link[1])
			if strings.HasPrefix(link[1], "#") {
				target = page + link[1]
			}
			if !targets[target] {
				broken = append(broken, page+": "+link[1])
			}
		}
	}
	for _, f := range files {
		if !f.text() || !f.has("docs/") || f.mayNameOldPages() {
			continue
		}
		for _, match := range pathOfPage.FindAllSubmatch(f.Data, -1) {
			if !targets[string(match[1])] {
				broken = append(broken, f.Path+": "+string(match[1]))
			}
		}
	}
	slices.Sort(broken)
	return slices.Compact(broken)
}

func TestLinksOfTheManualLeadSomewhere(t *testing.T) {
	for _, link := range brokenLinks(wholeTree(t)) {
		t.Errorf("broken link in %s", link)
	}
}

func TestPlantedBrokenLinksAreReported(t *testing.T) {
	got := brokenLinks([]File{
		{"a.md", []byte("# What `dc` means\n[ok](#what-dc-means) [ok](d) [ok](https://example.org) `f[T](x)` [no](#other) [no](b.md)\n")},
		{"d/b.md", []byte("```\n# comment\n```\n[ok](../a.md#what-dc-means) [no](b.md#comment)\n")},
		{"docs/c.md", []byte("# Title\nSee `docs/gone.md`.\n")},
		{"e.go", []byte("// See docs/c.md#title, https://example.org/docs/x.md and docs/c.md#other.\nconst page = \"../docs/gone.md\"\n")},
		{"testdata/release/f.txt", []byte("docs/gone.md\n")},
	})
	want := []string{"a.md: #other", "a.md: b.md", "d/b.md: b.md#comment", "docs/c.md: docs/gone.md", "e.go: docs/c.md#other", "e.go: docs/gone.md"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The index is the last table of README.md. A page that it does not name is found by nobody.
func TestIndexNamesEveryPage(t *testing.T) {
	files := wholeTree(t)
	readme := files[slices.IndexFunc(files, func(f File) bool { return f.Path == "README.md" })]
	tables := regexp.MustCompile(`(?m)(?:^\|.*\n)+`).FindAllString(string(readme.Data), -1)
	if len(tables) == 0 {
		t.Fatal("README.md has no table")
	}
	for _, f := range files {
		if f.page() && strings.HasPrefix(f.Path, "docs/") && !strings.Contains(tables[len(tables)-1], "]("+f.Path) {
			t.Errorf("the last table of README.md has no link to %s", f.Path)
		}
	}
}
