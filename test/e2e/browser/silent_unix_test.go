//go:build unix

package browser

import (
	"encoding/json"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestThePageNamesAnotherAgentsProblemAndItsOwnSilence(t *testing.T) {
	t.Parallel() // it mostly waits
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
	const secret = "only-n1-knows-this-token"
	token := filepath.Join(dir, "token")
	if err := os.WriteFile(token, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	first := start("n1", "--acl", "enforce", "--token-file", token)
	const rules = `agent_prefix "" { policy = "read" } node_prefix "n" { policy = "read" }`
	const reader = "aaaaaaaa-2222-4333-8444-555555555555"
	first.put(t, "/v1/acl/policy?token="+secret, `{"Name": "p", "Rules": `+quote(rules)+`}`)
	first.put(t, "/v1/acl/token?token="+secret, `{"SecretID": "`+reader+`", "Policies": [{"Name": "p"}]}`)
	start("n2", "--join", first.gossip, "--acl", "enforce", "--acl-default-token-file", token)
	hidden := start("vault", "--join", first.gossip)
	var info struct{ Self struct{ ID string } }
	if err := json.Unmarshal([]byte(hidden.get(t, "/v1/hearsay/self")), &info); err != nil {
		t.Fatal(err)
	}

	p := open(t, first)
	p.enter("#token[open] input", reader)
	p.click("#token button")
	p.shows("n1 sees 3 live members")
	hidden.signal(t, syscall.SIGSTOP)
	first.signal(t, syscall.SIGSTOP)
	p.shows("The agent is not responding")
	first.signal(t, syscall.SIGCONT)
	p.shows("n1 sees 2 live members")
	p.shows("token-invalid: the default token is unknown")
	// The token may not read the member that is still silent.
	p.wait("a problem has the ID of the hidden member", `document.getElementById("notes").innerText.includes(`+quote(info.Self.ID[:8])+`)`)
	p.lacks("vault")
}
