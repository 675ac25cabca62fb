package gzipped

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestEmbeddersDoNotLinkTheCompressor(t *testing.T) {
	testsize.Slow(t)
	const control = "github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/gzipped"
	list := exec.CommandContext(t.Context(), "go", "list", "-f", "{{.ImportPath}} {{.Deps}}", control,
		".", "./internal/agent/catalog", "./client/...", "./discover", "./ring", "./rotation", "./seal", "./sim", "./internal/disk/snapshot", "./transport", "./typed", "./view")
	list.Dir, list.Stderr = "../../../../..", t.Output()
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		name, deps, _ := strings.Cut(line, " ")
		if links := strings.Contains(deps, "github.com/klauspost/"); links != (name == control) {
			t.Errorf("%s links the compressor: %t", name, links)
		}
	}
}
