//go:build e2e && large && linux

package wine

import (
	"net"
	"os"
	"strings"
	"testing"
)

func TestTheClusterOfTheREADMEWorksBesideALinuxMember(t *testing.T) {
	t.Chdir(t.TempDir())
	var messages string
	for _, line := range documented(t, "README.md", "A cluster of agents") {
		line, isCommand := strings.CutPrefix(line, "$ ")
		if !isCommand { // it is output
			continue
		}
		line, _, _ = strings.Cut(line, "#")
		line, inBackground := strings.CutSuffix(strings.TrimSpace(line), "&")
		words := strings.Fields(line)
		underWine := append([]string{wine, windows}, words[1:]...)
		switch {
		case words[0] == "sleep":
			must(t, os.Chmod("secret/ring.key", 0o600))
			startLinux(t, "--secret=secret", "--join=127.0.0.1:7946")
			await(t, `(?s)(\balive\b.*){3}`, linux, "members")
			run(t, linux, "info", "--ready", "--wait=2m", linuxHTTP)
			messages = start(t, linux, "message", "watch", "deploy", linuxHTTP)
			await(t, `^hearsay_http_streams_open 1`, "curl", "--noproxy", "*", "127.0.0.1:8502/metrics")
		case words[0] == "dig":
			await(t, `1 1 8080 `, words...)
		case inBackground:
			await(t, `^node `, "cat", start(t, underWine...))
		default:
			run(t, underWine...)
		}
	}
	await(t, `^dark$`, linux, "kv", "get", "config/mode", linuxHTTP)
	await(t, `^web\b`, linux, "services", linuxHTTP)
	await(t, `\bv2\b`, "cat", messages)
	run(t, linux, "kv", "put", "config/mode", "light", linuxHTTP)
	await(t, `^light$`, wine, windows, "kv", "get", "config/mode", "--http=127.0.0.1:8501")
}

func TestTheDemoFindsAFreePort(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:8510")
	must(t, err)
	defer taken.Close()
	page := await(t, `http://127.0.0.1:\d+/ui/`, "cat", start(t, wine, windows, "demo"))
	await(t, `<html`, "curl", "--noproxy", "*", page)
}
