//go:build linux

package pack

import "regexp"

// badReboot starts the agent of a host whose disk is full, and one of whose service files is broken. A host of
// a site loses its disk with its power, so stopping the unit stands in for the reboot; that empties /run/hearsay, too.
func (j *journey) badReboot(h *host) {
	j.restarting(func() {
		h.run(`systemctl stop hearsay
			truncate -s -64K /var/lib/filler; echo 'service {' > /etc/hearsay/services/broken.hcl
			! cat /dev/zero >> /var/lib/filler
			systemctl start hearsay; hearsay info --ready --wait 2m`)
	}, h.name)
	j.until("ssh root@" + h.name + " dig +short -p 8600 @127.0.0.1 web.service.consul | grep .")
	j.until("short=$(hearsay members --short); grep '^" + h.name + " .*disk-failing' <<< $short && grep '^" + h.name + " .*broken.hcl' <<< $short")
}

var wayBack = regexp.MustCompile(`to go back to it: (hearsay kv restore .*)`)

// undoRestore restores the backup once more, and goes back by the command that the restore prints.
func (j *journey) undoRestore() {
	said := j.enter("hearsay kv put web/newer 1; hearsay kv restore $backup 2>&1; if hearsay kv get web/newer; then exit 1; fi")
	command := wayBack.FindStringSubmatch(said)
	if command == nil {
		j.t.Fatalf("the restore does not say how to undo it:\n%s", said)
	}
	j.enter(command[1] + "; hearsay kv get web/newer; hearsay kv delete web/newer")
}
