//go:build e2e && large && linux

package wine

import (
	"encoding/json"
	"errors"
	"net"
	"os"
	"testing"
	"time"
)

func TestASeedCommandKeepsItsQuotes(t *testing.T) {
	startLinux(t, "--dev")
	start(t, wine, windows, "agent", "--dev", "--name=a", `--join=exec:"C:\my tools\tool.bat" "127.0.0.1:7948"`)
	await(t, `^a .*\balive\b`, linux, "members", linuxHTTP)
}

func TestAnswersAndHandlersKeepTheirQuotes(t *testing.T) {
	start(t, wine, windows, "agent", "--dev")
	run(t, linux, "info", "--ready", "--wait=2m")
	start(t, wine, windows, "answer", "topic", "--exec", `"C:\my tools\tool.exe" "a b" c`)
	await(t, `a b,c`, linux, "query", "topic")
	run(t, linux, "kv", "put", "key", "value")
	await(t, `^a b,c`, "cat", start(t, wine, windows, "kv", "watch", "key", "--exec", `"C:\my tools\tool.bat" "a b" c`))
}

type check map[string]any

// startChecks starts an agent that has these checks.
func startChecks(t *testing.T, checks ...check) {
	t.Helper()
	t.Chdir(t.TempDir())
	for _, c := range checks {
		c["interval"] = "5s"
	}
	text, err := json.Marshal(map[string]any{"checks": checks})
	must(t, err)
	write(t, "services/checks.json", string(text))
	start(t, wine, windows, "agent", "--dev", "--service-dir=services", "--check-commands")
}

func awaitCheck(t *testing.T, name, status, output string) {
	t.Helper()
	await(t, `"Name": ?"`+name+`",\s*"Status": ?"`+status+`"[^}]*"Output": ?"`+output, "curl", "--noproxy", "*", "127.0.0.1:8500/v1/agent/checks")
}

func TestChecksKeepTheirQuotes(t *testing.T) {
	startChecks(t,
		check{"name": "program", "args": []string{`C:\my tools\tool.exe`, "a b", "c"}},
		check{"name": "batch", "args": []string{`C:/my tools/tool.bat`, "a b", "c"}},
		check{"name": "line", "args": []string{"cmd", "/C", `"C:\my tools\tool.exe" "a b" c`}},
		check{"name": "words", "args": []string{"CMD.EXE", "/c", `C:\my tools\tool.exe`, "a b", "c"}},
		check{"name": "call", "args": []string{"cmd", "/C", `C:\my tools\tool.bat`, "a b", "c"}},
		check{"name": "missing", "args": []string{`C:\my tools\missing.bat`}},
	)
	for _, name := range []string{"program", "batch", "line", "words", "call"} {
		awaitCheck(t, name, "passing", "a b,c")
	}
	awaitCheck(t, "missing", "critical", `[^}]*missing.bat`)
}

func TestACheckThatTimesOutEndsItsChildren(t *testing.T) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	defer l.Close()
	startChecks(t, check{"name": "hangs", "args": []string{`C:\my tools\tool.bat`, "hold", l.Addr().String()}, "timeout": "4s"})
	must(t, l.SetDeadline(time.Now().Add(patience)))
	child, err := l.Accept()
	must(t, err)
	defer child.Close()
	awaitCheck(t, "hangs", "critical", "Killed after")
	must(t, child.SetDeadline(time.Now().Add(patience)))
	if _, err := child.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the child of the batch file still runs")
	}
}

// Wine 8 never reports a closed port. With a Wine that does, expect "critical" here.
func TestAUDPCheckDoesNotPassOnAClosedPort(t *testing.T) {
	port, err := net.ListenPacket("udp", "127.0.0.1:5300")
	must(t, err)
	defer port.Close()
	startChecks(t, check{"name": "udp", "udp": port.LocalAddr().String(), "timeout": "1s"})
	go func() {
		for {
			_, from, err := port.ReadFrom(make([]byte, 1))
			if err != nil {
				return
			}
			_, _ = port.WriteTo([]byte("here"), from) // a failure shows in the check
		}
	}()
	awaitCheck(t, "udp", "passing", "UDP .*answered")
	must(t, port.Close())
	awaitCheck(t, "udp", "warning", "UDP .*cannot tell")
}
