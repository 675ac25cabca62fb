package main

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/loopback"
)

// The program starts itself for each measurement. In a test, the program is the
// test binary.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "-child" {
		main()
		return
	}
	os.Exit(m.Run())
}

func TestBothSystemsJoin(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out, progress bytes.Buffer
	err := run(ctx, []string{"-quick", "-work", "join"}, &out, &progress)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, loopback.ErrUnsupported) {
		t.Skip("no network namespaces here: ", err)
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, &progress)
	}
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if len(lines) != 3 || strings.Count(lines[2], "of processor") != 2 || !strings.Contains(lines[2], "joins 1000 keys") {
		t.Errorf("the table is\n%s", &out)
	}
}

// A measurement cuts the loopback device, which must not be that of the machine.
func TestAChildRefusesTheNetworkOfTheMachine(t *testing.T) {
	err := runChild(t.Context(), `{"system":"dskit","job":{"work":"delete","nodes":2}}`, new(bytes.Buffer))
	if !errors.Is(err, loopback.ErrShared) && !errors.Is(err, loopback.ErrUnsupported) {
		t.Errorf("the child did not refuse the machine's network: %v", err)
	}
}

func TestCellsHaveMedians(t *testing.T) {
	results := []result{{Seconds: 9, Bytes: 2e6, Processor: .5}, {Seconds: 1, Bytes: 1.5e6, Processor: 7, Returned: true}, {Seconds: 2, Bytes: 10, Processor: .1}}
	for work, want := range map[string]string{
		workJoin:   "2.00 s, 1.5 MB, 0.50 s of processor",
		workIdle:   "1.5 MB/s, 500.0 ms/s of processor",
		workDelete: "readable for 0 s more; came back in 1 of 3",
	} {
		if got := (job{Work: work}).cell(results); got != want {
			t.Errorf("%s: %q, want %q", work, got, want)
		}
	}
}
