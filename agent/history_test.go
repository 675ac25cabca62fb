package agent

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestDoctorKnowsAnEndedProblemAlsoAfterARestart(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(t.TempDir(), "data")
	a := start(t, cfg)
	must(t, os.Rename(cfg.DataDir, cfg.DataDir+".away"))
	if err := a.disk.state.Flush(t.Context()); err == nil || len(a.endedProblems()) > 0 {
		t.Fatalf("without the directory: %v, ended: %+v", err, a.endedProblems())
	}
	must(t, os.Rename(cfg.DataDir+".away", cfg.DataDir))
	must(t, a.disk.state.Flush(t.Context()), a.disk.facts.Flush(t.Context()), a.disk.services.Flush(t.Context()))
	for range 2 {
		d, err := clientOf(t, a).Doctor(t.Context())
		isDisk := func(p api.EndedProblem) bool {
			return p.Node == "a" && p.Code == api.ProblemDiskFailing && !p.Until.Before(p.Since)
		}
		if err != nil || !slices.ContainsFunc(d.Ended, isDisk) {
			t.Fatalf("%+v, %v", d, err)
		}
		stop(t, a)
		a = start(t, cfg)
	}
}
