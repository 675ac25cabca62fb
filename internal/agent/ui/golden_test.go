package ui

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/sim/epidemic"
)

var rewrite = flag.Bool("rewrite", false, "rewrite the runs that the explorer has to repeat")

// golden is a run of package epidemic with its theoretical values. A test in test/e2e/browser checks
// that the explorer computes the same.
type golden struct {
	Settings settings `json:"settings"`
	// Know is the number of nodes that know the rumor after each round.
	Know []int `json:"know"`
	// Copies counts the messages that carry the rumor, and Asked the requests for it.
	Copies int `json:"copies"`
	Asked  int `json:"asked"`
	// Sent has the messages of each round in small clusters: "0>3+" was news, "0>3!" did not arrive.
	Sent   []string `json:"sent,omitempty"`
	Theory theory   `json:"theory"`
}

type settings struct {
	Nodes    int               `json:"nodes"`
	Fanout   int               `json:"fanout"`
	Protocol epidemic.Protocol `json:"protocol"`
	Loss     float64           `json:"loss"`
	Dead     float64           `json:"dead"`
	Seed     uint64            `json:"seed"`
}

type theory struct {
	Exact    bool      `json:"exact"`
	Informed []float64 `json:"informed"`
	// Rounds and Copies are null where theory does not give them.
	Rounds *float64 `json:"rounds"`
	Copies *float64 `json:"copies"`
}

func TestGoldenRunsAreThoseOfEpidemic(t *testing.T) {
	const file = "testdata/runs.json"
	var lines []string
	for _, s := range goldenSettings() {
		line, err := json.Marshal(goldenRun(t, s))
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, string(line))
	}
	runs := []byte("[\n" + strings.Join(lines, ",\n") + "\n]\n")
	if *rewrite {
		if err := os.WriteFile(file, runs, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(runs, want) {
		t.Errorf("the runs of package epidemic differ from %s: change the explorer in static/sim to match, and rewrite the file with -rewrite", file)
	}
}

func goldenSettings() []settings {
	all := []settings{
		{Nodes: 2, Fanout: 1},
		{Nodes: 7, Fanout: 6, Seed: 1 << 40},
		{Nodes: 128, Fanout: 32, Protocol: epidemic.PushPull, Seed: 8},
		{Nodes: 10_000, Fanout: 2, Seed: 9},
		{Nodes: 20, Fanout: 2, Dead: .95},
	}
	for _, p := range epidemic.Protocols() {
		all = append(all,
			settings{Nodes: 7, Fanout: 1, Protocol: p, Seed: 1},
			settings{Nodes: 26, Fanout: 2, Protocol: p, Loss: .1, Dead: .1, Seed: 2},
			settings{Nodes: 1000, Fanout: 3, Protocol: p, Loss: .05, Dead: .2, Seed: 3})
	}
	return all
}

func goldenRun(t *testing.T, s settings) golden {
	t.Helper()
	cfg := epidemic.Config{
		Nodes: s.Nodes, Fanout: s.Fanout, Protocol: s.Protocol, Loss: s.Loss, Dead: s.Dead, Seed: s.Seed, Trials: 1, Updates: 1,
	}
	run, err := epidemic.Run(t.Context(), cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	live, expected := float64(cfg.Live()), epidemic.Predict(cfg)
	whole := func(perNode float64) int { return int(math.Round(perNode * live)) }
	g := golden{
		Settings: s, Copies: whole(run.CopiesPerNode()), Asked: whole(run.RequestsPerNode()),
		Theory: theory{Exact: expected.Exact, Informed: rounded(expected.Informed), Rounds: known(expected.Rounds), Copies: known(expected.Copies)},
	}
	for _, share := range run.Informed() {
		g.Know = append(g.Know, whole(share))
	}
	if s.Nodes > epidemic.StoryMaxNodes {
		return g
	}
	story, err := epidemic.Tell(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	for _, chapter := range story {
		g.Sent = append(g.Sent, written(chapter.Sent))
	}
	return g
}

func written(sent []epidemic.Contact) string {
	var words []string
	for _, c := range sent {
		mark := ""
		switch {
		case c.Lost:
			mark = "!"
		case c.Fresh != 0:
			mark = "+"
		}
		words = append(words, fmt.Sprintf("%d>%d%s", c.From, c.To, mark))
	}
	return strings.Join(words, " ")
}

// rounded drops the last digits, which may differ between processors.
func rounded(values []float64) []float64 {
	short := make([]float64, len(values))
	for i, v := range values {
		short[i] = *known(v)
	}
	return short
}

func known(v float64) *float64 {
	if math.IsNaN(v) {
		return nil
	}
	v = math.Round(v*1e6) / 1e6
	return &v
}
