package memlimit

import (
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
		"no cgroups":            {nil, None},
		"a container":           {host("0::/", mountV2, "cg/memory.max=100,cg/memory.high=max"), 100},
		"a slice":               {host("0::/a/b", mountV2, "cg/a/memory.max=50,cg/a/b/memory.max=100,cg/c/memory.max=1"), 50},
		"MemoryHigh":            {host("0::/a:b", mountV2, "cg/a:b/memory.max=100,cg/a:b/memory.high=80"), 80},
		"no limit":              {host("0::/", mountV2, "cg/memory.max=max"), None},
		"outside the namespace": {host("0::/../a", mountV2, "cg/memory.max=100"), None},
		"a space":               {host("0::/", `1 1 0:1 / /c\040g rw - cgroup2 none rw`, "c g/memory.max=100"), 100},
		"both versions":         {host("5:cpu:/\n4:memory:/docker/1f\n0::/", mountV1+mountV2, "mem/memory.limit_in_bytes=100"), 100},
		"no limit in version 1": {host("4:memory:/docker/1f", mountV1, "mem/memory.limit_in_bytes=9223372036854771712"), None},
		"an invisible parent":   {host("4:memory:/docker/1f", mountV1, "mem/memory.limit_in_bytes=100,mem/memory.stat=cache 1\nhierarchical_memory_limit 70\nrss 2"), 70},
		"no limit in a parent":  {host("4:memory:/docker/1f", mountV1, "mem/memory.stat=hierarchical_memory_limit 9223372036854771712"), None},
		"another container":     {host("4:memory:/docker/1f2", mountV1, "mem/memory.limit_in_bytes=100"), None},
		"nonsense":              {host("0\n0::/", "1 - cgroup2\n"+mountV2, "cg/memory.max=-1,cg/memory.high="), None},
	} {
		if got := FindCgroup(c.root).Limit(); got != c.want {
			t.Errorf("%s: the limit is %d, want %d", name, got, c.want)
		}
	}
}
