package memlimit

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// hierarchy is a version of cgroups; see cgroups(7). A host may have both. The limit is read without a library,
// because every program that imports hearsay would inherit the dependency.
type hierarchy struct {
	filesystem string
	controller string // version 2 names none
	limits     []string
}

// statistics is a file with a name and a number in each line. The other files contain only a limit.
const statistics = "memory.stat"

var hierarchies = []hierarchy{
	// The statistics include the limits of ancestors that a container cannot see, such as the limit of an ECS task.
	{filesystem: "cgroup", controller: "memory", limits: []string{"memory.limit_in_bytes", statistics}},
	// Above memory.high a process is not killed, but throttled.
	{filesystem: "cgroup2", limits: []string{"memory.max", "memory.high"}},
}

// limitMax is above all real limits. Version 1 shows the largest multiple of a page where there is none.
const limitMax = 1 << 60

// Cgroup is the control group of this process.
type Cgroup struct {
	root  fs.FS
	files []string // that may have a memory limit: those of the group, and of its visible ancestors
}

// FindCgroup returns the group of this process. root is the root of the file system.
func FindCgroup(root fs.FS) Cgroup {
	var files []string
	groups, mounts := read(root, "/proc/self/cgroup"), read(root, "/proc/self/mountinfo")
	for _, h := range hierarchies {
		for _, dir := range h.directories(groups, mounts) {
			for _, name := range h.limits {
				files = append(files, path.Join(dir, name))
			}
		}
	}
	return Cgroup{root, files}
}

// Limit reads the lowest limit of the group and its ancestors, in bytes. It can change while the process runs.
func (c Cgroup) Limit() int64 {
	lowest := None
	for _, name := range c.files {
		text := read(c.root, name)
		if path.Base(name) == statistics {
			_, text, _ = strings.Cut(text, "hierarchical_memory_limit ")
			text, _, _ = strings.Cut(text, "\n")
		}
		limit, err := strconv.ParseInt(text, 10, 64) // fails for "max"
		if err == nil && limit > 0 && limit < limitMax {
			lowest = min(lowest, limit)
		}
	}
	return lowest
}

func read(root fs.FS, name string) string {
	text, _ := fs.ReadFile(root, strings.TrimPrefix(name, "/")) // what cannot be read sets no limit
	return strings.TrimSpace(string(text))
}

// directories returns those of the process's cgroup and its ancestors.
func (h hierarchy) directories(groups, mounts string) (dirs []string) {
	group, found := h.group(groups)
	if !found {
		return nil
	}
	for line := range strings.SplitSeq(mounts, "\n") {
		top, at, found := h.mount(line)
		below, visible := strings.CutPrefix(group+"/", strings.TrimSuffix(top, "/")+"/")
		if !found || !visible || strings.HasPrefix(below, "../") {
			continue
		}
		dirs = append(dirs, at)
		for name := range strings.FieldsFuncSeq(below, func(c rune) bool { return c == '/' }) {
			at = path.Join(at, name)
			dirs = append(dirs, at)
		}
	}
	return dirs
}

// group finds the process's cgroup in lines such as "4:memory:/system.slice/hearsay.service".
func (h hierarchy) group(lines string) (name string, found bool) {
	for line := range strings.SplitSeq(lines, "\n") {
		fields := strings.SplitN(line, ":", 3)
		if len(fields) == 3 && h.isAmong(fields[1]) {
			return fields[2], true
		}
	}
	return "", false
}

var mountEscapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

// mount returns which cgroup of the hierarchy is mounted where, by a line such as
// "40 36 0:36 /docker/1f /sys/fs/cgroup/memory rw shared:9 - cgroup cgroup rw,memory".
func (h hierarchy) mount(line string) (group, at string, found bool) {
	before, after, _ := strings.Cut(line, " - ")
	place, kind := strings.Split(before, " "), strings.Split(after, " ")
	if len(place) < 5 || len(kind) < 3 || kind[0] != h.filesystem {
		return "", "", false
	}
	return mountEscapes.Replace(place[3]), mountEscapes.Replace(place[4]), h.controller == "" || h.isAmong(kind[2])
}

func (h hierarchy) isAmong(list string) bool {
	return slices.Contains(strings.Split(list, ","), h.controller)
}
