//go:build linux

package pack

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// patience bounds each wait, so that a missing event ends the test with a message.
const patience = time.Minute

// TestPackageThroughItsLife: an operator installs the package of the last release, starts a
// cluster, upgrades, removes the package and purges it.
func TestPackageThroughItsLife(t *testing.T) {
	root := debian(t)
	checkout := filepath.Join("..", "..")
	before, after := release(t, checkout), present(t, checkout)

	d := host{t: t, root: root}
	d.install(before)
	d.run("hearsay", "init", "--dir", "/etc/hearsay")
	// Free ports, since other agents may run on this machine.
	d.append("/etc/hearsay/hearsay.toml", "bind = \"127.0.0.1:0\"\nhttp = \"127.0.0.1:0\"\n")
	old := d.start()
	old.run("kv", "put", "config/mode", "dark")
	old.stop()

	d.install(after)
	service := d.start()
	if mode := service.run("kv", "get", "config/mode"); strings.TrimSpace(mode) != "dark" || service.id != old.id {
		t.Errorf("after the upgrade the value is %q, and node %s is %s; want %q and the same node", mode, old.id, service.id, "dark")
	}
	service.reload()
	service.stop()

	d.run("dpkg", "--no-triggers", "--remove", "hearsay")
	d.want("removed", map[string]bool{
		"/usr/bin/hearsay": false, "/usr/lib/systemd/system/hearsay.service": false,
		"/etc/hearsay/hearsay.toml": true, "/etc/hearsay/ring.key": true, "/var/lib/hearsay/node.key": true,
	})
	d.run("cp", "/etc/hearsay/ring.key", "/var/lib/hearsay/ring.key") // as a rotation does
	d.run("dpkg", "--no-triggers", "--purge", "hearsay")
	d.want("purged", map[string]bool{
		"/etc/hearsay/hearsay.toml": false, "/var/lib/hearsay": false, "/usr/share/doc/hearsay": false, "/etc/hearsay/ring.key": true,
		"/etc/hearsay/ring.key.rotated": true,
	})
}

// debian returns a folder that mirrors this machine's Debian. Changes to it stay in memory.
func debian(t *testing.T) string {
	t.Helper()
	if _, err := exec.LookPath("dpkg"); err != nil || os.Geteuid() != 0 {
		skip(t, "needs Debian and root")
	}
	if _, err := exec.LookPath("systemd-notify"); err != nil {
		skip(t, "needs systemd")
	}
	dir := t.TempDir()
	root, changes, work := filepath.Join(dir, "root"), filepath.Join(dir, "memory", "changes"), filepath.Join(dir, "memory", "work")
	must(t, os.Mkdir(root, 0o755), os.Mkdir(filepath.Dir(work), 0o755), syscall.Mount("hearsay", filepath.Dir(work), "tmpfs", 0, "mode=0755"))
	t.Cleanup(func() { must(t, syscall.Unmount(filepath.Dir(work), syscall.MNT_DETACH)) })
	must(t, os.Mkdir(changes, 0o755), os.Mkdir(work, 0o755))
	if err := syscall.Mount("hearsay", root, "overlay", 0, "lowerdir=/,upperdir="+changes+",workdir="+work); err != nil {
		skip(t, "needs overlay file systems: "+err.Error())
	}
	t.Cleanup(func() { must(t, syscall.Unmount(root, syscall.MNT_DETACH)) })
	return root
}

// skip skips a test that this machine cannot run. CI must run all.
func skip(t *testing.T, reason string) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatal(reason)
	}
	t.Skip(reason)
}

// present returns the package of this checkout.
func present(t *testing.T, checkout string) string {
	t.Helper()
	commit, err := CommitOf(t.Context(), checkout)
	must(t, err)
	return deb(t, checkout, commit)
}

// release returns a package with the program of the last release.
func release(t *testing.T, checkout string) string {
	t.Helper()
	source := t.TempDir()
	cmd := exec.CommandContext(t.Context(), filepath.Join(checkout, "tools", "release"), source)
	if text, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("tools/release: %v\n%s", err, text)
	}
	return deb(t, source, Commit{Version: "0.0.0-20260101000000-release", Time: time.Unix(1767225600, 0)})
}

func deb(t *testing.T, checkout string, commit Commit) string {
	t.Helper()
	program, err := Build(t.Context(), checkout, commit, t.TempDir(), "linux/"+runtime.GOARCH)
	must(t, err)
	out := t.TempDir()
	must(t, linuxPackage(out, "deb", program, documents{}))
	found, err := filepath.Glob(filepath.Join(out, "*.deb"))
	must(t, err)
	return found[0]
}

// host is a Debian system in a folder.
type host struct {
	t    *testing.T
	root string
}

func (h host) path(name string) string { return filepath.Join(h.root, name) }

// run runs a command as root of the host and returns its output.
func (h host) run(args ...string) string {
	h.t.Helper()
	cmd := exec.CommandContext(h.t.Context(), "chroot", append([]string{h.root}, args...)...)
	cmd.Env = []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND=noninteractive"}
	text, err := cmd.CombinedOutput()
	if err != nil {
		h.t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, text)
	}
	return string(text)
}

func (h host) install(deb string) {
	h.t.Helper()
	data, err := os.ReadFile(deb)
	must(h.t, err, os.WriteFile(h.path("hearsay.deb"), data, 0o600))
	h.run("dpkg", "--no-triggers", "--install", "/hearsay.deb")
	must(h.t, os.Remove(h.path("hearsay.deb")))
}

func (h host) append(file, text string) {
	h.t.Helper()
	f, err := os.OpenFile(h.path(file), os.O_APPEND|os.O_WRONLY, 0)
	must(h.t, err)
	_, err = f.WriteString(text)
	must(h.t, err, f.Close())
}

// want checks which files exist.
func (h host) want(when string, files map[string]bool) {
	h.t.Helper()
	for name, want := range files {
		if _, err := os.Lstat(h.path(name)); (err == nil) != want {
			h.t.Errorf("%s: %s: there: %v, want %v", when, name, err == nil, want)
		}
	}
}

// service is the agent as its unit starts it.
type service struct {
	host
	cmd    *exec.Cmd
	log    strings.Builder
	notify *net.UnixConn // nil: the program does not know of systemd
	id     string
	http   string
}

var announced = regexp.MustCompile(`^node \S+  id (\S+)  gossip \S+  http (\S+) `)

// start does what systemd does with the settings of the unit that the test is about: user,
// state directory, credentials, command and notification.
func (h host) start() *service {
	h.t.Helper()
	s := &service{host: h}
	unit := h.unit()
	user, group := h.user(unit["User"])
	state := h.path("/var/lib/" + unit["StateDirectory"])
	mode, err := strconv.ParseUint(unit["StateDirectoryMode"], 8, 32)
	must(h.t, err, os.MkdirAll(state, os.FileMode(mode)), os.Chown(state, user, group))

	credentials := "/run/credentials/hearsay.service"
	id, source, _ := strings.Cut(unit["LoadCredential"], ":")
	secret, err := os.ReadFile(h.path(source))
	copied := h.path(credentials + "/" + id)
	must(h.t, err, os.RemoveAll(h.path(credentials)), os.MkdirAll(h.path(credentials), 0o755),
		os.WriteFile(copied, secret, 0o400), os.Chown(copied, user, group))

	command := strings.Fields(strings.ReplaceAll(unit["ExecStart"], "${CREDENTIALS_DIRECTORY}", credentials))
	s.cmd = exec.CommandContext(context.WithoutCancel(h.t.Context()), command[0], command[1:]...)
	s.cmd.Dir, s.cmd.Env, s.cmd.Stderr = "/", []string{"PATH=/usr/bin", "CREDENTIALS_DIRECTORY=" + credentials}, &s.log
	s.cmd.SysProcAttr = &syscall.SysProcAttr{
		Chroot: h.root, Credential: &syscall.Credential{Uid: uint32(user), Gid: uint32(group)}, Pdeathsig: syscall.SIGKILL,
	}
	if unit["Type"] != "notify" {
		h.t.Errorf("Type=%s, want notify", unit["Type"])
	}
	s.listen(user)
	output, err := s.cmd.StdoutPipe()
	must(h.t, err)
	runtime.LockOSThread() // the process is killed when the thread that started it ends
	must(h.t, s.cmd.Start())
	h.t.Cleanup(func() { _ = s.cmd.Process.Kill() }) // it may have ended
	line, err := bufio.NewReader(output).ReadString('\n')
	found := announced.FindStringSubmatch(line)
	if found == nil {
		_ = s.cmd.Wait() // the log shows how it ended
		h.t.Fatalf("%s: %q, %v\n%s", strings.Join(command, " "), line, err, s.log.String())
	}
	s.id, s.http = found[1], found[2]
	s.told("READY=1")
	return s
}

// unit reads the settings of the installed unit. The values of a repeated name are on lines of their own.
func (h host) unit() map[string]string {
	h.t.Helper()
	text, err := os.ReadFile(h.path("/usr/lib/systemd/system/hearsay.service"))
	must(h.t, err)
	unit := make(map[string]string)
	for line := range strings.Lines(string(text)) {
		if name, value, found := strings.Cut(strings.TrimSpace(line), "="); found && !strings.HasPrefix(name, "#") {
			unit[name] = strings.TrimSpace(unit[name] + "\n" + value)
		}
	}
	if _, err := os.Stat(h.path(unit["AssertPathExists"])); err != nil {
		h.t.Fatalf("the unit does not start: %v", err)
	}
	return unit
}

// user returns the user and group IDs of a user of the host.
func (h host) user(name string) (user, group int) {
	h.t.Helper()
	fields := strings.Split(h.run("getent", "passwd", name), ":")
	if _, err := fmt.Sscan(fields[2]+" "+fields[3], &user, &group); err != nil || user == 0 {
		h.t.Fatalf("user %s: %v: %v", name, fields, err)
	}
	return user, group
}

const notifySocket = "/run/notify"

// listen opens the socket on which systemd receives notifications.
func (s *service) listen(user int) {
	s.t.Helper()
	path := s.path(notifySocket)
	if err := os.Remove(path); !errors.Is(err, os.ErrNotExist) {
		must(s.t, err)
	}
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	must(s.t, err, os.Chown(path, user, -1), conn.SetReadDeadline(time.Now().Add(patience)))
	s.t.Cleanup(func() { conn.Close() })
	s.notify = conn
	s.cmd.Env = append(s.cmd.Env, "NOTIFY_SOCKET="+notifySocket)
}

// told waits until the agent sends systemd the wanted notification.
func (s *service) told(want string) {
	s.t.Helper()
	message := make([]byte, 1024)
	n, err := s.notify.Read(message)
	if err != nil || !strings.HasPrefix(string(message[:n]), want) {
		s.t.Errorf("systemd is told %q, %v; want %s", message[:n], err, want)
	}
}

// run runs a command of hearsay on the host.
func (s *service) run(args ...string) string {
	s.t.Helper()
	return s.host.run(append([]string{"hearsay"}, append(args, "--http", s.http)...)...)
}

// reload runs the unit's commands on a host without /bin/kill, such as a minimal Debian. systemd must know of the
// reload before they end, or it would not wait for the agent.
func (s *service) reload() {
	s.t.Helper()
	must(s.t, os.RemoveAll(s.path("/bin/kill")), os.RemoveAll(s.path("/usr/bin/kill")))
	unit := s.unit()
	announce, signal, _ := strings.Cut(unit["ExecReload"], "\n")
	if unit["NotifyAccess"] != "exec" {
		s.t.Errorf("NotifyAccess=%s: systemd would ignore %s", unit["NotifyAccess"], announce)
	}
	// Without --no-block it would wait until this test has read the message.
	s.host.run("sh", "-c", "NOTIFY_SOCKET="+notifySocket+" "+strings.TrimPrefix(announce, "-")+" --no-block")
	s.told("RELOADING=1")
	s.host.run("sh", "-c", strings.ReplaceAll(signal, "${MAINPID}", strconv.Itoa(s.cmd.Process.Pid)))
	s.told("RELOADING=1")
	s.told("READY=1")
}

// stop ends the agent as systemd does.
func (s *service) stop() {
	s.t.Helper()
	must(s.t, s.cmd.Process.Signal(syscall.SIGTERM))
	s.told("STOPPING=1")
	if err := s.cmd.Wait(); err != nil {
		s.t.Errorf("the agent ends with %v\n%s", err, s.log.String())
	}
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
