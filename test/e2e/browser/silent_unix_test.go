//go:build unix

package browser

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestThePageNamesAnotherAgentsProblemAndItsOwnSilence(t *testing.T) {
	dir, binary := t.TempDir(), program(t)
	run(t, dir, binary, "init", "--dir", "secret")
	start := func(name string, more ...string) *agent {
		a := &agent{name: name, args: append([]string{
			binary, "agent", "--name", name, "--secret", filepath.Join(dir, "secret"), "--data", "off", "--dns", "off",
			"--bind", "127.0.0.1:0", "--http", "127.0.0.1:0",
		}, more...)}
		a.start(t)
		return a
	}
	token := filepath.Join(dir, "token")
	if err := os.WriteFile(token, []byte("nobody-has-made-this-token"), 0o600); err != nil {
		t.Fatal(err)
	}
	first := start("n1")
	start("n2", "--join", first.gossip, "--acl", "enforce", "--acl-default-token-file", token)
	p := open(t, first)
	p.shows("n1 sees 2 live members")
	signal := func(s syscall.Signal) {
		if err := first.Signal(s); err != nil {
			t.Fatal(err)
		}
	}
	signal(syscall.SIGSTOP)
	p.shows("The agent is not responding")
	signal(syscall.SIGCONT)
	p.shows("n1 sees 2 live members")
	p.shows("token-invalid: the default token is unknown")
}
