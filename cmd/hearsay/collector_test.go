package main

import (
	"os"
	"os/exec"
	"runtime"
	"runtime/metrics"
	"testing"
	"time"
)

func TestGarbageGetsRoomOnlyWhileCollectionsAreFrequent(t *testing.T) {
	percent := gcPercentMin
	for i, step := range []struct {
		after time.Duration
		live  uint64 // MiB
		want  int
	}{
		{time.Minute, 2, 50},
		{time.Millisecond, 2, 100},
		{300 * time.Millisecond, 2, 100},
		{0, 2, 200},
		{0, 2, 400},
		{0, 2, 400},
		{0, 8, 200},
		{time.Minute, 500, 20},
		{2 * time.Second, 500, 50},
		{0, 500, 50},
		{0, 2, 100},
		{2 * time.Second, 2, 50},
	} {
		if percent = nextPercent(percent, step.after, step.live<<20, step.live<<20); percent != step.want {
			t.Fatalf("collection %d: GOGC is %d, want %d", i, percent, step.want)
		}
	}
}

// So often collects an agent that only receives some thousand writes a second.
func TestFiveCollectionsASecondAreFrequent(t *testing.T) {
	if got := nextPercent(gcPercentMin, 200*time.Millisecond, 2<<20, 2<<20); got != 2*gcPercentMin {
		t.Errorf("GOGC is %d, want %d", got, 2*gcPercentMin)
	}
}

func TestALargeHeapGetsRoomWhileItGrows(t *testing.T) {
	for before, want := range map[uint64]int{40: gcPercentGrow, 48: gcPercentMin} {
		if got := nextPercent(gcPercentGrow, time.Second, before<<20, 50<<20); got != want {
			t.Errorf("from %d to 50 MiB: GOGC is %d, want %d", before, got, want)
		}
	}
}

func TestTheCollectionsOfAGrowingHeapAreNoSignOfLoad(t *testing.T) {
	if got := nextPercent(gcPercentGrow, time.Millisecond, 1<<20, 2<<20); got != gcPercentGrow {
		t.Errorf("GOGC is %d, want %d", got, gcPercentGrow)
	}
}

func TestTheRoomOfABurstIsTakenBackAtRest(t *testing.T) {
	for percent, want := range map[int]bool{gcPercentMax: true, gcPercentGrow: true, gcPercentMin: false, gcPercentRest: false} {
		if got := hasSpareRoom(percent, 8<<20); got != want {
			t.Errorf("GOGC %d: %v, want %v", percent, got, want)
		}
	}
}

func TestLargeValuesGetNoRoomInProportionToTheirSize(t *testing.T) {
	for _, c := range []struct {
		live, scanned uint64 // MiB
		want          int
	}{{0, 0, gcPercentMax}, {40, 1, 40}, {400, 1, gcPercentRest}, {400, 200, gcPercentGrow}} {
		if got := usefulPercent(c.live<<20, c.scanned<<20); got != c.want {
			t.Errorf("%+v: GOGC is at most %d", c, got)
		}
	}
}

// The pacing never ends, so it runs in a process of its own.
func TestFrequentCollectionsRaiseGOGC(t *testing.T) {
	if os.Getenv("PACE_COLLECTOR") == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=2m")
		cmd.Env = append(os.Environ(), "PACE_COLLECTOR=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	paceCollector(gcPercentMin)
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	for metrics.Read(percent); percent[0].Value.Uint64() <= 2*gcPercentMin; metrics.Read(percent) {
		runtime.GC()
	}
}
