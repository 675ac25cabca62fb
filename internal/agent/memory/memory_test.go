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
)

const (
	mountV2 = "42 36 0:38 / /cg rw shared:9 - cgroup2 cgroup2 rw\n"
	mountV1 = "37 36 0:33 / /cpu rw - cgroup cgroup rw,cpu\n40 36 0:36 /docker/1f /mem rw - cgroup cgroup rw,memory\n"
)

// host returns a file system. files are pairs of name=text, separated by commas.
func host(groups, mounts, files string) fstest.MapFS {
	root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(groups)}, "proc/self/mountinfo": {Data: []byte(mounts)}}
	for file := range strings.SplitSeq(files, ",") {
		name, text, _ := strings.Cut(file, "=")
		root[name] = &fstest.MapFile{Data: []byte(text + "\n")}
	}
	return root
}

func TestTheLowestLimitAboveTheProcessCounts(t *testing.T) {
	for name, c := range map[string]struct {
		root fstest.MapFS
		want int64
	}{
		"no cgroups":            {nil, Unlimited},
		"a container":           {host("0::/", mountV2, "cg/memory.max=100,cg/memory.high=max"), 100},
		"a slice":               {host("0::/a/b", mountV2, "cg/a/memory.max=50,cg/a/b/memory.max=100,cg/c/memory.max=1"), 50},
		"MemoryHigh":            {host("0::/a:b", mountV2, "cg/a:b/memory.max=100,cg/a:b/memory.high=80"), 80},
		"no limit":              {host("0::/", mountV2, "cg/memory.max=max"), Unlimited},
		"outside the namespace": {host("0::/../a", mountV2, "cg/memory.max=100"), Unlimited},
		"a space":               {host("0::/", `1 1 0:1 / /c\040g rw - cgroup2 none rw`, "c g/memory.max=100"), 100},
		"both versions":         {host("5:cpu:/\n4:memory:/docker/1f\n0::/", mountV1+mountV2, "mem/memory.limit_in_bytes=100"), 100},
		"no limit in version 1": {host("4:memory:/docker/1f", mountV1, "mem/memory.limit_in_bytes=9223372036854771712"), Unlimited},
		"an invisible parent":   {host("4:memory:/docker/1f", mountV1, "mem/memory.limit_in_bytes=100,mem/memory.stat=cache 1\nhierarchical_memory_limit 70\nrss 2"), 70},
		"no limit in a parent":  {host("4:memory:/docker/1f", mountV1, "mem/memory.stat=hierarchical_memory_limit 9223372036854771712"), Unlimited},
		"another container":     {host("4:memory:/docker/1f2", mountV1, "mem/memory.limit_in_bytes=100"), Unlimited},
		"nonsense":              {host("0\n0::/", "1 - cgroup2\n"+mountV2, "cg/memory.max=-1,cg/memory.high="), Unlimited},
	} {
		if got := lowestLimit(c.root, limitFiles(c.root)); got != c.want {
			t.Errorf("%s: the limit is %d, want %d", name, got, c.want)
		}
	}
}

func TestTheSoftLimitLeavesAReserveUnlessTheDataNeedsIt(t *testing.T) {
	for _, c := range []struct{ cgroup, live, want int64 }{{100, 40, 78}, {100, 80, 95}, {10, 0, 7}} {
		if got := softLimit(c.cgroup<<20, c.live<<20, 5<<20); got != c.want<<20 {
			t.Errorf("%+v MiB: got %d bytes", c, got)
		}
	}
	if got := softLimit(Unlimited, 1, 1); got != Unlimited {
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
	FollowCgroup(host("0::/", mountV2, "cg/memory.max=104857600"), slog.Default())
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
}
