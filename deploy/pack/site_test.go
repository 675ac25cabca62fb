//go:build linux

package pack

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

const (
	// patience bounds each wait, so that a missing event ends the test with a message.
	patience = 3 * time.Minute
	// period is the time between two checks of a condition.
	period = 200 * time.Millisecond
)

// names are the machines of a site, in the order of their addresses.
var names = []string{"web-1", "web-2", "web-3", "web-4", "web-5", "web-6", "web-7", "monitor", "desk"}

// site is a network of Debian hosts with systemd, and the desk from which an operator reaches them.
type site struct {
	t      *testing.T
	lab    *netlab.Lab
	cgroup string
	hosts  map[string]*host // those that are on
	desk   *host
}

// host is a machine that was started by testdata/boot.
type host struct {
	t       *testing.T
	name    string
	net     *netlab.Host
	process *exec.Cmd // ends the host if it ends
	init    string    // the ID of its first process
	cgroup  string
}

// needSites skips the test unless this machine can run a site.
func needSites(t *testing.T) {
	t.Helper()
	for _, program := range []string{"dpkg", "systemctl", "unshare", "nsenter", "setpriv", "useradd", "mkfs.ext4", "curl", "dig", "prometheus"} {
		if _, err := exec.LookPath(program); err != nil {
			skip(t, "needs "+program+"; .ci/run runbooks installs it")
		}
	}
	if err := netlab.Supported(); err != nil {
		skip(t, err.Error())
	}
}

func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{t: t, cgroup: newCgroup(t), hosts: make(map[string]*host)}
	var err error
	s.lab, err = netlab.New(t, len(names))
	must(t, err)
	t.Cleanup(func() {
		for _, name := range names {
			if h := s.hosts[name]; h != nil && t.Failed() && h != s.desk {
				log, _ := h.try("journalctl --no-pager --lines 25 --output cat") // only a help for the reader
				t.Logf("journal of %s:\n%s", name, log)
			}
			s.powerOff(name)
		}
	})
	// The desk shares the process IDs of the test, since ssh enters hosts by theirs.
	s.desk = s.launch("desk", nil, "sleep", "infinity")
	s.desk.run("mkdir /run/hosts; touch session")
	s.desk.copy(filepath.Join("testdata", "ssh"), "/usr/local/bin/ssh")
	s.desk.copy(filepath.Join("testdata", "scp"), "/usr/local/bin/scp")
	return s
}

// boot starts an empty host.
func (s *site) boot(name string) *host {
	s.t.Helper()
	h := s.launch(name, []string{"--pid"}, "/lib/systemd/systemd", "--unit=multi-user.target")
	await(s.t, name+" has booted", func() error {
		if stat, _ := os.ReadFile(fmt.Sprint("/proc/", h.process.Process.Pid, "/stat")); bytes.Contains(stat, []byte(") Z ")) {
			s.t.Fatalf("systemd cannot boot on this machine: %v\n%s", h.process.Wait(), h.process.Stderr)
		}
		_, err := h.try("systemctl is-active multi-user.target")
		return err
	})
	s.desk.run("echo " + h.init + " > /run/hosts/" + name)
	return h
}

func (s *site) launch(name string, namespaces []string, command ...string) *host {
	s.t.Helper()
	h := &host{t: s.t, name: name, net: s.lab.Host(slices.Index(names, name)), cgroup: filepath.Join(s.cgroup, name)}
	must(s.t, os.Mkdir(h.cgroup, 0o755))
	cgroup, err := os.Open(h.cgroup)
	must(s.t, err)
	defer cgroup.Close()
	etcHosts := "127.0.0.1 localhost"
	for i, name := range names {
		etcHosts += fmt.Sprintf("\n%s %s", netlab.Addr(i), name)
	}
	args := slices.Concat(namespaces, []string{"--mount", "--uts", "--ipc", "--cgroup", "--kill-child", "sh", filepath.Join("testdata", "boot"), s.t.TempDir(), name}, command)
	h.process = h.net.Command(context.WithoutCancel(s.t.Context()), "unshare", args...)
	h.process.Env = []string{path, "HOSTS=" + etcHosts}
	h.process.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(cgroup.Fd()), Pdeathsig: syscall.SIGKILL}
	var complaints bytes.Buffer
	h.process.Stderr = &complaints
	output, err := h.process.StdoutPipe()
	must(s.t, err)
	must(s.t, h.process.Start())
	line, err := bufio.NewReader(output).ReadString('\n')
	if err != nil {
		err = h.process.Wait()
		s.t.Fatalf("boot %s: %v\n%s", name, err, &complaints)
	}
	h.init = strings.TrimSpace(line)
	s.hosts[name] = h
	return h
}

// powerOff kills all processes of a host, if it is on. Its disk is lost.
func (s *site) powerOff(name string) {
	s.t.Helper()
	h := s.hosts[name]
	if h == nil {
		return
	}
	delete(s.hosts, name)
	_ = h.process.Process.Kill() // a host that could not boot has ended already
	_ = h.process.Wait()
	await(s.t, name+" is off", func() error { return removeCgroup(h.cgroup) })
}

// enter runs commands in the operator's shell, which keeps its functions, variables and umask, and returns their output.
func (s *site) enter(commands string) string {
	s.t.Helper()
	return s.desk.run("set -a; . ./session\n" + commands + "\n{ declare -f; export -p; umask -p; } > session")
}

// until repeats commands in the operator's shell until they succeed.
func (s *site) until(commands string) {
	s.t.Helper()
	await(s.t, commands, func() error {
		_, err := s.desk.try(". ./session\n" + commands)
		return err
	})
}

const path = "PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// run runs commands as root of the host, and returns their standard output. Each must succeed.
func (h *host) run(commands string) string {
	h.t.Helper()
	output, err := h.try(commands)
	must(h.t, err)
	return output
}

func (h *host) try(commands string) (string, error) { return h.feed(commands, nil) }

func (h *host) feed(commands string, input io.Reader) (string, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(h.t.Context()), inTime(h.t, 3*patience))
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "--target", h.init, "--all", "bash", "-euo", "pipefail", "-c", "cd\n"+commands)
	var stdout, stderr bytes.Buffer
	cmd.Env, cmd.WaitDelay = []string{path, "HOME=/root", "HEARSAY_TIMEOUT=" + patience.String()}, inTime(h.t, patience)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = input, &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return stdout.String(), fmt.Errorf("on %s:\n%s\n%w\n%s%s", h.name, commands, err, &stdout, &stderr)
	}
	return stdout.String(), nil
}

// copy puts a file of this machine on the host.
func (h *host) copy(from, to string) {
	h.t.Helper()
	f, err := os.Open(from)
	must(h.t, err)
	defer f.Close()
	info, err := f.Stat()
	must(h.t, err)
	_, err = h.feed(fmt.Sprintf("install -m %o /dev/stdin %s", info.Mode().Perm(), to), f)
	must(h.t, err)
}

// newCgroup returns a new control group below that of the test, since systemd needs one to manage. It
// first removes those that killed tests have left.
func newCgroup(t *testing.T) string {
	t.Helper()
	mounts, errMounts := os.ReadFile("/proc/self/mounts")
	groups, errGroups := os.ReadFile("/proc/self/cgroup")
	must(t, errMounts, errGroups)
	mount, own := regexp.MustCompile(`(\S+) cgroup2 rw`).FindSubmatch(mounts), regexp.MustCompile(`(?m)^0::(.*)`).FindSubmatch(groups)
	if mount == nil || own == nil {
		skip(t, "needs control groups of version 2")
	}
	prefix := filepath.Join(string(mount[1]), string(own[1]), "hearsay-test-")
	others, err := filepath.Glob(prefix + "*")
	must(t, err)
	for _, dir := range others {
		owner, _, _ := strings.Cut(strings.TrimPrefix(dir, prefix), "-")
		if _, err := os.Stat("/proc/" + owner); err != nil {
			t.Logf("removed %s: %v", dir, removeCgroup(dir))
		}
	}
	dir := fmt.Sprint(prefix, os.Getpid(), "-", filepath.Base(t.Name()))
	if err := os.Mkdir(dir, 0o755); err != nil {
		skip(t, "needs a control group of its own: "+err.Error())
	}
	t.Cleanup(func() { await(t, "the control group is gone", func() error { return removeCgroup(dir) }) })
	return dir
}

// removeCgroup fails while the group or one below it has a process.
func removeCgroup(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() }) {
		err = errors.Join(err, removeCgroup(filepath.Join(dir, entry.Name())))
	}
	return errors.Join(err, os.Remove(dir))
}

// await repeats check until it succeeds.
func await(t *testing.T, what string, check func() error) {
	t.Helper()
	if err := launch.Await(context.Background(), inTime(t, patience), period, check); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// inTime shortens a wait that would end near the timeout of go test, which runs no cleanups.
func inTime(t *testing.T, wait time.Duration) time.Duration {
	const cleanup, least = time.Minute, 2 * time.Second
	if deadline, ok := t.Deadline(); ok {
		return min(wait, max(time.Until(deadline)-cleanup, least))
	}
	return wait
}

// skip skips a test that this machine cannot run. CI must run all.
func skip(t *testing.T, reason string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatal(reason)
	}
	t.Skip(reason)
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
