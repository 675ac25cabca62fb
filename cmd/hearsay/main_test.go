package main

import (
	"errors"
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
	"github.com/hearsay-gossip/hearsay/internal/lab/tempdir"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestMain(m *testing.M) {
	tempdir.UseDisk()
	testscript.Main(m, map[string]func(){"hearsay": main})
}

// Each script is named after the command that it is about.
func TestScripts(t *testing.T) {
	testsize.Slow(t)
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata/script",
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Setup: func(e *testscript.Env) error {
			e.Setenv("COLUMNS", "80")
			e.Setenv("SOCKET", ports.Socket(t))
			e.Values[agentsKey{}] = &agents{env: e, running: make(map[string]*launch.Process)}
			return nil
		},
		Condition: func(name string) (bool, error) {
			switch name {
			case "second-loopback":
				return ports.HasSecondLoopback(), nil
			case "small":
				return testsize.OnlySmall(), nil
			}
			return false, errors.New("unknown condition")
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"start":  cmdStart,
			"signal": cmdSignal,
			"await":  cmdAwait,
			"logged": cmdLogged, "streams": cmdStreams, "printed": cmdPrinted, "reported": cmdReported, "reached": cmdReached, "found": cmdFound, "reload": cmdReload,
			"http":  cmdHTTP,
			"write": cmdWrite,
			"code":  cmdCode,
		},
		UpdateScripts: os.Getenv("UPDATE_SCRIPTS") != "",
	})
}
