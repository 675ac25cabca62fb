package launch

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// CPU returns the CPU time of the process's running threads, without waking it. It is 0 on other systems than Linux.
func (p *Process) CPU() (sum time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", p.Pid())) // the pattern is valid
	for _, file := range threads {
		sum += time.Duration(numberIn(file, ""))
	}
	return sum
}

// Number returns the number behind a label in one of the process's files in /proc, such as "VmRSS:" in "status".
// It is 0 if the process is gone, and on other systems than Linux.
func (p *Process) Number(file, label string) int64 {
	return numberIn(fmt.Sprintf("/proc/%d/%s", p.Pid(), file), label)
}

func numberIn(file, label string) (n int64) {
	text, _ := os.ReadFile(file)
	_, rest, _ := strings.Cut(string(text), label)
	_, _ = fmt.Sscan(rest, &n)
	return n
}
