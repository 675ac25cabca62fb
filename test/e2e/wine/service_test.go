//go:build e2e && large && linux

package wine

import (
	"os"
	"strings"
	"testing"
)

// typed runs a line as if it was typed in cmd.exe.
func typed(t *testing.T, line string) {
	t.Helper()
	write(t, drive+"/typed.bat", line+"\r\n")
	run(t, wine, "cmd", "/C", `C:\typed.bat`)
}

func TestTheServiceOfTheManualStartsReloadsAndLeaves(t *testing.T) {
	home := drive + "/ProgramData/hearsay"
	const settings = "name = 'service'\nbind = '127.0.0.1:7946'\n"
	write(t, home+"/hearsay.toml", settings)
	run(t, linux, "init", "--dir", home)
	for _, line := range documented(t, "docs/install.md", "Windows, macOS and FreeBSD") {
		if !strings.Contains(line, "failureflag") { // Wine lacks it
			typed(t, line)
		}
	}
	await(t, `RUNNING`, wine, "sc", "query", "hearsay")
	await(t, `trace:eventlog.*"node service `, "cat", eventLog)
	run(t, linux, "kv", "put", "kept", "yes")
	_, err := os.Stat(home + "/data/crash.log")
	must(t, err)

	run(t, wine, "net", "stop", "hearsay")
	await(t, `STOPPED`, wine, "sc", "query", "hearsay")
	run(t, wine, "net", "start", "hearsay")
	await(t, `^yes$`, linux, "kv", "get", "kept")

	write(t, home+"/hearsay.toml", settings+"zone = 'needs-a-restart'\n")
	run(t, wine, `C:\my tools\tool.exe`, "paramchange", "hearsay")
	await(t, `warn:eventlog.*restart the agent to change zone`, "cat", eventLog)

	startLinux(t, "--secret", home, "--join=127.0.0.1:7946")
	await(t, `^service .*\balive\b`, linux, "members", linuxHTTP)
	run(t, wine, "net", "stop", "hearsay")
	await(t, `^service .*\bleft\b`, linux, "members", linuxHTTP)
	await(t, `STOPPED\s+WIN32_EXIT_CODE +: 0 `, wine, "sc", "query", "hearsay")
}

func TestAServiceSaysWhyItCannotStart(t *testing.T) {
	run(t, wine, "sc", "create", "wrong", "binPath=", `"C:\Program Files\hearsay\hearsay.exe" agent --no-such-flag`)
	t.Log(try(t, wine, "sc", "start", "wrong")) // it may return before the failure
	await(t, `err:eventlog.*unknown flag --no-such-flag`, "cat", eventLog)
	await(t, `SERVICE_EXIT_CODE +: 2 `, wine, "sc", "query", "wrong")
}
