package memory

import (
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/hearsay-gossip/hearsay/internal/base/offheap"
)

func TestTheSoftLimitLeavesAReserveUnlessTheDataNeedsIt(t *testing.T) {
	for _, c := range []struct{ cgroup, maps, live, want int64 }{{100, 0, 40, 78}, {100, 0, 80, 95}, {10, 0, 0, 7}, {100, 50, 10, 28}, {100, 90, 10, 18}} {
		if got := softLimit(c.cgroup<<20, c.maps<<20, c.live<<20, 5<<20); got != c.want<<20 {
			t.Errorf("%+v MiB: got %d bytes", c, got)
		}
	}
	if got := softLimit(Unlimited, 1, 1, 1); got != Unlimited {
		t.Errorf("without a limit: got %d bytes", got)
	}
}

// The following never ends, so it runs in a process of its own.
func TestTheRuntimeFollowsTheCgroupAndTheHeap(t *testing.T) {
	if os.Getenv("FOLLOW_CGROUP") == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=2m")
		cmd.Env = append(os.Environ(), "FOLLOW_CGROUP=1")
		if out, err := cmd.CombinedOutput(); err != nil || strings.Count(string(out), "nearly used up") != 1 {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	const soft = 78 << 20
	FollowCgroup(fstest.MapFS{
		"proc/self/cgroup":    {Data: []byte("0::/")},
		"proc/self/mountinfo": {Data: []byte("42 36 0:38 / /cg rw - cgroup2 cgroup2 rw")},
		"cg/memory.max":       {Data: []byte("104857600")},
	}, slog.Default())
	if got := CacheSize(64 << 20); got != soft/8 {
		t.Errorf("a cache may take %d bytes", got)
	}
	data := make([]byte, soft)
	for debug.SetMemoryLimit(-1) <= soft || !IsShort() {
		runtime.GC()
	}
	runtime.KeepAlive(data)
	for debug.SetMemoryLimit(-1) != soft || IsShort() {
		runtime.GC()
	}

	var maps offheap.Buffer
	defer maps.Free()
	maps.Resize(30 << 20)
	for debug.SetMemoryLimit(-1) != soft-offheap.Bytes() {
		runtime.GC()
	}
	maps.Resize(soft)
	for !IsShort() {
		runtime.GC()
	}
}
