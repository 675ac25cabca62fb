//go:build linux

package pack

import (
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// What the units use, by what systemd 239 of RHEL 8 makes of it. It ignores a directive that it does not know.
var (
	knownTo239 = strings.Fields(`After AssertPathExists CapabilityBoundingSet Description Documentation Environment ExecReload
		ExecStart ExecStartPost ExecStartPre ExecStopPost LimitNOFILE LockPersonality LogsDirectory LogsDirectoryMode
		MemoryDenyWriteExecute NoNewPrivileges OnCalendar Persistent PrivateDevices PrivateTmp ProtectControlGroups ProtectHome
		ProtectKernelModules ProtectKernelTunables ProtectSystem RemoveIPC Restart RestartForceExitStatus RestartPreventExitStatus
		RestartSec RestrictAddressFamilies RestrictNamespaces RestrictRealtime RuntimeDirectory StateDirectory StateDirectoryMode
		SyslogLevel SystemCallArchitectures SystemCallErrorNumber SystemCallFilter Type UMask User WantedBy Wants WatchdogSec`)
	// All but the first only harden the service.
	unknownTo239 = strings.Fields("LoadCredential ProtectClock ProtectHostname ProtectKernelLogs ProtectProc RestrictSUIDSGID")
)

func TestUnitsNeedNothingThatSystemd239Lacks(t *testing.T) {
	directive, variable := regexp.MustCompile(`(?m)^(\w+)=`), regexp.MustCompile(`\$\{?([A-Z_]+)`)
	for _, names := range [][]string{
		{"hearsay.service", "old-systemd-hearsay.conf"},
		{"hearsay-backup.service", "old-systemd-hearsay-backup.conf"},
		{"hearsay-backup.timer"},
	} {
		var unit string
		for _, name := range names {
			text, err := embedded.ReadFile("files/" + name)
			must(t, err)
			unit += string(text)
		}
		for _, found := range directive.FindAllStringSubmatch(unit, -1) {
			if !slices.Contains(knownTo239, found[1]) && !slices.Contains(unknownTo239, found[1]) {
				t.Errorf("%s: look up whether systemd 239 knows %s, and list it", names[0], found[0])
			}
		}
		for _, found := range variable.FindAllStringSubmatch(unit, -1) {
			set := regexp.MustCompile(`(?m)^Environment=(.* )?` + found[1] + "=")
			if found[1] != "MAINPID" && !set.MatchString(unit) {
				t.Errorf("%s: nothing sets %s with systemd 239", names[0], found[1])
			}
		}
	}
}

// The host has the systemd of this machine. A stand-in tells the package another version, and the test removes the
// directives that this version would ignore.
func TestThePackageStartsWithoutCredentials(t *testing.T) {
	t.Parallel()
	needSites(t)
	commit, err := CommitOf(t.Context(), checkout)
	must(t, err)
	program, err := Build(t.Context(), checkout, commit, t.TempDir(), "linux/"+runtime.GOARCH)
	must(t, err)
	docs, err := documentsOf(checkout, program, nil)
	must(t, err)
	out := t.TempDir()
	must(t, linuxPackage(out, "deb", program, docs))
	debs, err := filepath.Glob(filepath.Join(out, "*.deb"))
	must(t, err)

	h := newSite(t).boot("web-1")
	h.copy(debs[0], "hearsay.deb")
	const dropIns = "find /usr/lib/systemd/system -path '*/hearsay*.d*'"
	install := func(version string) string {
		return h.run(`printf '%s\n' '#!/bin/sh' '[ "$1" = --version ] || exec /usr/bin/systemctl "$@"' \
				'echo "systemd ` + version + ` (1-2.el8)"; echo +PAM +AUDIT' > /usr/local/bin/systemctl
			chmod 755 /usr/local/bin/systemctl
			dpkg -i hearsay.deb 2>&1`)
	}
	if said := install("237"); !strings.Contains(said, "systemd 239") {
		t.Errorf("the package does not say that systemd 237 is too old:\n%s", said)
	}

	install("239")
	h.run(`sed -i -E '/^(` + strings.Join(unknownTo239, "|") + `)=/d' /usr/lib/systemd/system/hearsay.service
		systemctl daemon-reload
		hearsay init --dir /etc/hearsay
		systemctl start hearsay
		hearsay info --ready --wait 2m
		systemctl reload hearsay
		systemctl start hearsay-backup
		ls /var/lib/hearsay-backups/*.json.gz`)
	if got := h.run("stat -c '%U %a' /etc/hearsay/ring.key /run/hearsay-credentials{,/ring.key} | xargs"); got != "root 600 root 755 hearsay 400\n" {
		t.Errorf("the key, the directory and the copy belong to %s", got)
	}
	h.run("systemctl stop hearsay; test ! -e /run/hearsay-credentials")

	// The system was upgraded. The agent starts before and after the next installation, which removes the drop-ins.
	install("239")
	h.run("systemctl start hearsay")
	install("247")
	h.run("hearsay info --ready --wait 2m")
	if left := h.run(dropIns); left != "" {
		t.Errorf("with systemd 247 there are %s", left)
	}

	install("246")
	if left := h.run("test -e /run/hearsay-credentials; dpkg --remove hearsay > /dev/null; " + dropIns); left != "" {
		t.Errorf("the package has left %s", left)
	}
}
