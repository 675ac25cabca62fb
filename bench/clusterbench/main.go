// Command clusterbench measures clusters of real nodes on loopback sockets,
// library against library: how long until everybody knows everybody, how many
// live nodes are called dead, and what an idle node costs.
//
// Each measurement runs in a process of its own, and libraries take turns, so
// that whatever else the machine does is shared fairly. Standard output gets a
// table of medians or, with -json, every result; standard error gets progress.
//
//	go run ./clusterbench -library memberlist -nodes 8,32 -runs 3
package main

import (
	"context"
	"encoding/json"
	"io"
	"runtime"

	"github.com/hearsay-gossip/hearsay/bench/internal/command"
	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
)

// library is one that can be measured. Each registers itself from the file
// that adapts it.
type library struct {
	module string                                        // path of its Go module, for the version
	open   func(benchcluster.Setup) benchcluster.Cluster // a cluster not yet started
}

// libraries by the name that -library takes. Filled by init functions only.
var libraries = make(map[string]library)

func main() { command.Main(run) }

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return command.Run("clusterbench", args, stderr, parse, func(p plan) error {
		if p.child {
			return runChild(ctx, p, stdout)
		}
		return runTurns(ctx, p, stdout, stderr)
	})
}

// runChild makes the one measurement this process is for.
func runChild(ctx context.Context, p plan, stdout io.Writer) error {
	l := libraries[p.libraries[0]]
	o := p.options
	o.Nodes = p.nodes[0]
	if err := benchcluster.RaiseFiles(o.Nodes); err != nil {
		return err
	}
	r, err := benchcluster.Run(ctx, l.open(p.setup), o)
	if err != nil {
		return err
	}
	r.Library = p.libraries[0]
	r.Version = runtime.Version()
	if l.module != "" {
		r.Version = benchcluster.Version(l.module)
	}
	r.Sealed, r.Metadata, r.StaggerSeconds = p.setup.Sealed, p.setup.Metadata, p.setup.Stagger.Seconds()
	return json.NewEncoder(stdout).Encode(r)
}

// report is what -json prints.
type report struct {
	Go      string                 `json:"go"`
	OS      string                 `json:"os"`
	Arch    string                 `json:"arch"`
	CPUs    int                    `json:"cpus"` // that one process may use at once
	Results []benchcluster.Result  `json:"results"`
	Medians []benchcluster.Summary `json:"medians"`
}

func newReport(results []benchcluster.Result) report {
	return report{
		Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH, CPUs: runtime.GOMAXPROCS(0),
		Results: results, Medians: benchcluster.Summarize(results),
	}
}
