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

// brokenLinks returns the links that lead to no file, directory or heading, as "page: link".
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
	slices.Sort(broken)
	return broken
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
	})
	if want := []string{"a.md: #other", "a.md: b.md", "d/b.md: b.md#comment"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// A page that the index does not name is found by nobody.
func TestIndexNamesEveryPage(t *testing.T) {
	files := wholeTree(t)
	index := files[slices.IndexFunc(files, func(f File) bool { return f.Path == "docs/README.md" })]
	unlisted := []string{"README.md", "simulator.md"} // the latter is a pointer for the help of older releases
	for _, f := range files {
		name, inDocs := strings.CutPrefix(f.Path, "docs/")
		if !inDocs || !f.page() || slices.Contains(unlisted, name) {
			continue
		}
		if !strings.Contains(string(index.Data), "]("+name) {
			t.Errorf("%s has no link to %s", index.Path, name)
		}
	}
}
