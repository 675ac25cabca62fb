//go:build linux

package pack

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

const checkout = "../.."

var agents = names[:7]

// journey is the life of one cluster.
type journey struct {
	*site
	*traffic
	page     []block // what is left of it
	packages packages
}

// TestRunbooks runs the manual's commands word for word. The hosts have systemd, the package and
// Prometheus; only ssh and scp are stand-ins. Between two blocks of a page, the test waits as a reader
// would, makes faults, and checks what the page promises.
func TestRunbooks(t *testing.T) {
	t.Parallel()
	needSites(t)
	packages := buildPackages(t)
	for page, run := range map[string]func(*journey){"production": (*journey).production, "tokens": (*journey).securing} {
		t.Run(page, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			j := &journey{site: s, traffic: newTraffic(s), page: blocksOf(t, page+".md"), packages: packages}
			j.desk.copy(packages.program, "/usr/bin/hearsay")
			run(j)
			if len(j.page) > 0 {
				t.Errorf("blocks were not run: %q", j.page)
			}
			if j.calls.Load() == 0 {
				t.Error("the clients have made no call")
			}
		})
	}
}

// production runs that page, and then the other runbooks on the same cluster.
func (j *journey) production() {
	stopClients := func() {}
	for _, step := range []struct {
		name string
		run  func()
	}{
		{"create", j.create},
		{"services", j.services},
		{"company", j.company},
		{"clients", func() { stopClients = j.start(agents) }},
		{"monitor", j.monitor},
		{"backups", j.backups},
		{"grow and rotate", j.growAndRotate},
		{"rebuild", j.rebuild},
		{"upgrade", j.upgrade},
		{"restore", j.restore},
		{"undo a restore", j.undoRestore},

		{"diagnose", j.diagnose},
		{"reload", j.reload},
		{"export", j.export},
		{"last agent", j.lastAgent},
		{"firewall", j.firewall},
		{"full disk", j.fullDisk},
		{"go back", j.goBack},
		{"keys", j.keys},
		{"check commands", j.checkCommands},
		{"expel", j.expel},
		{"purge", j.purge},
		{"end of the clients", func() { stopClients() }},
		{"lose all hosts", j.loseAll},
	} {
		began := time.Now()
		step.run()
		j.until("hearsay info --current")
		j.t.Logf("%-18s %4.1f s; so far %d lookups and %d calls", step.name, time.Since(began).Seconds(), j.lookups.Load(), j.calls.Load())
	}
}

// securing runs one section of tokens.md on a cluster that was set up by hand with the last release, and upgraded.
func (j *journey) securing() {
	const heading = "Secure a running cluster"
	j.page = slices.DeleteFunc(j.page, func(b block) bool { return b.heading != heading })
	hosts := agents[:3]
	j.enter("hearsay init --dir secret")
	for _, name := range hosts {
		h := j.boot(name)
		j.serve(h)
		h.copy(j.packages.last, "last.deb")
		h.copy(j.packages.present, "hearsay.deb")
		h.run(`dpkg -i last.deb; echo 'join = ["web-1", "web-2"]' >> /etc/hearsay/hearsay.toml`)
		j.enter("ssh root@" + name + " install -m 600 /dev/stdin /etc/hearsay/ring.key < secret/ring.key")
		h.run("systemctl enable --now hearsay")
	}
	// What ran on that release survives the upgrade: a key that only root can reach and nobody can change,
	// a drop-in that has copied its command, and one with another user, a second directory, a PATH of its own
	// and a key from elsewhere.
	j.hosts["web-1"].run(`mkdir -m 700 /etc/secrets; mv /etc/hearsay/ring.key /etc/secrets/; ln -s /etc/secrets/ring.key /etc/hearsay/
		mount --bind -o ro /etc/secrets /etc/secrets`)
	j.hosts["web-2"].run(`mkdir /etc/systemd/system/hearsay.service.d
		{ printf '[Service]\nExecStart=\n'; grep ^ExecStart= /usr/lib/systemd/system/hearsay.service; } > /etc/systemd/system/hearsay.service.d/own.conf`)
	j.hosts["web-3"].run(`mkdir /etc/systemd/system/hearsay.service.d; useradd --system other; cp -a /etc/hearsay/ring.key /etc/own.key
		rm /etc/hearsay/management.token # the last release has made it for the former user
		printf '%s\n' [Service] User=other RuntimeDirectory=checks Environment=PATH=/opt/checks \
			LoadCredential= LoadCredential=ring.key:/etc/own.key > /etc/systemd/system/hearsay.service.d/own.conf`)
	for _, name := range hosts {
		j.until("ssh root@" + name + " 'hearsay info --ready && hearsay register web --port 8080'")
	}
	j.resolves(3)
	j.set(steady, hosts...)
	j.start(hosts)
	for _, name := range hosts {
		j.restarting(func() { j.hosts[name].run("dpkg -i --force-confold hearsay.deb; hearsay info --ready --wait 2m") }, name)
		j.hosts[name].run("systemctl reload hearsay")
		j.secret(name, "management.token")
	}
	// The file that such a drop-in leaves behind never reaches the agent.
	j.hosts["web-3"].run("echo damaged > /etc/hearsay/ring.key; systemctl reload hearsay; cp /etc/own.key /etc/hearsay/ring.key")
	j.hosts["web-1"].run("umount /etc/secrets")
	j.hosts["web-2"].run("systemctl revert hearsay")
	j.hosts["web-3"].run("systemctl revert hearsay")

	j.restarting(func() { j.follow(heading) }, hosts...)
	j.follow(heading)
	j.follow(heading)
	j.hosts["web-2"].run("hearsay kv put web/greeting hello")
	j.until("ssh root@web-2 journalctl -u hearsay -g would_deny")
	j.restarting(func() { j.follow(heading) }, hosts...)
	j.enforced(hosts)
	j.until("hearsay kv get --http web-3:8501 --token-file web.token web/greeting | grep hello")

	// The backup follows the agent's settings.
	j.restarting(func() {
		j.hosts["web-1"].run(`cd /etc/hearsay; mv management.token token; sed -i 's/management.token/token/; s/:8500/:9500/' hearsay.toml
			systemctl reset-failed hearsay; systemctl restart hearsay; systemctl start hearsay-backup; ls /var/lib/hearsay-backups/*.json.gz`)
	}, "web-1")

	j.keysFromFiles() // here, since this cluster is done long before the other
}

// secret checks that only root can read the key file of a host, and only the agent its data and some other files.
func (j *journey) secret(name string, files ...string) {
	j.t.Helper()
	h := j.hosts[name]
	const stat = "cd /etc/hearsay; stat -L -c '%a %U' "
	user := strings.TrimSpace(h.run("systemctl show --value -p User hearsay"))
	j.want(h.run(stat+"ring.key"), "^[46]00 root$", 1)
	j.want(h.run(stat+"/var/lib/hearsay "+strings.Join(files, " ")), "^[47]00 "+user+"$", 1+len(files))
}

// enforced checks that all hosts have the same rules, and refuse a write without a token.
func (j *journey) enforced(hosts []string) {
	j.t.Helper()
	j.until(fmt.Sprint("test $(hearsay acl status | grep -c 'alive *enforce *same') = ", len(hosts)))
	for _, name := range hosts {
		j.refused(j.hosts[name], "! curl -sS --fail-with-body -X PUT -d 1 127.0.0.1:8500/v1/kv/web/a", "Permission denied")
	}
}

// refused repeats commands, which must succeed each time, until they print the reason of a refusal.
// An agent that is behind for a moment refuses for that reason instead.
func (j *journey) refused(h *host, commands, reason string) {
	j.t.Helper()
	await(j.t, commands, func() error {
		if output := h.run(commands); !strings.Contains(output, reason) {
			return fmt.Errorf("want %q: %s", reason, output)
		}
		return nil
	})
}

// next returns the next block of the page, which must stand under the heading.
func (j *journey) next(heading string) string {
	j.t.Helper()
	if len(j.page) == 0 || j.page[0].heading != heading {
		j.t.Fatalf("want a block under %q, and the page goes on with %q", heading, j.page)
	}
	text := j.page[0].text
	j.page = j.page[1:]
	return text
}

// follow runs the next block, and returns its output.
func (j *journey) follow(heading string) string {
	j.t.Helper()
	return j.enter(j.next(heading))
}

// want checks how often the output of a command matches a pattern.
func (j *journey) want(output, pattern string, count int) {
	j.t.Helper()
	if got := len(regexp.MustCompile("(?m)"+pattern).FindAllString(output, -1)); got != count {
		j.t.Fatalf("%q matches %d times, want %d:\n%s", pattern, got, count, output)
	}
}

func (j *journey) create() {
	j.desk.copy(j.packages.present, filepath.Base(j.packages.present))
	for _, name := range agents[:5] {
		j.boot(name)
	}
	j.prepareCompany()
	j.follow("Create the cluster")
	j.follow("Create the cluster")
	j.enforced(agents[:5])
	for _, name := range agents[:5] {
		j.started(name, 1)
		j.hosts[name].run("systemctl reload hearsay")
		j.secret(name, "tls.pem", "management.token")
	}
	j.refused(j.desk, ". ./session; ! hearsay acl status --token-file <(ssh root@web-2 cat /etc/hearsay/management.token) 2>&1", "ACL not found")
	j.want(j.hosts["web-1"].run("! nsenter --mount --target $(systemctl show --value -p MainPID hearsay) touch /etc/hearsay/x 2>&1"), "Read-only", 1)
}

func (j *journey) services() {
	for _, name := range agents[:3] {
		j.serve(j.hosts[name])
	}
	j.follow("Services and DNS")
	j.resolves(3)
	// On a slow machine a host may be a suspect for a moment, and is then left out.
	j.until(fmt.Sprintf("output=$(set -e\n%s)\ntest $(grep -c '^10.77.0.[123]$' <<< $output) = 3", j.next("Services and DNS")))
	j.follow("Services and DNS")
	j.set(steady, agents[:5]...)
}

// resolves waits until each running agent answers with so many instances.
func (j *journey) resolves(instances int) {
	j.t.Helper()
	for _, name := range agents {
		if h := j.hosts[name]; h != nil {
			await(j.t, fmt.Sprint(name, " resolves ", instances, " instances"), func() error {
				if addrs, err := lookUp(j.t.Context(), h.net, disturbed); len(addrs) != instances {
					return fmt.Errorf("%v, %w", addrs, err)
				}
				return nil
			})
		}
	}
}

func (j *journey) monitor() {
	h := j.boot("monitor")
	prometheus, err := exec.LookPath("prometheus")
	must(j.t, err)
	h.copy(prometheus, "/usr/local/bin/prometheus")
	h.copy(filepath.Join("testdata", "prometheus.service"), "/etc/systemd/system/prometheus.service")
	h.run(`getent passwd prometheus || useradd --system --user-group prometheus
		rm -rf /etc/prometheus; mkdir /etc/prometheus
		echo 'global: {scrape_interval: 1s, evaluation_interval: 1s}' > /etc/prometheus/prometheus.yml
		systemctl start prometheus`)
	await(j.t, "Prometheus runs", func() error {
		_, err := j.query("up")
		return err
	})
	_, err = h.feed("cat >> /etc/prometheus/prometheus.yml", strings.NewReader(j.next("Metrics and alerts")))
	must(j.t, err)
	j.follow("Metrics and alerts")
	j.alerts(5)
}

// query returns the labels of the series that Prometheus has now.
func (j *journey) query(expression string) (series []map[string]string, err error) {
	body, err := get(j.t.Context(), j.hosts["monitor"].net, "http://127.0.0.1:9090/api/v1/query?query="+url.QueryEscape(expression))
	if err != nil {
		return nil, err
	}
	var answer struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}
	err = json.Unmarshal(body, &answer)
	for _, result := range answer.Data.Result {
		series = append(series, result.Metric)
	}
	return series, err
}

// alerts waits until so many agents are scraped, and the alerts are the wanted ones, each "name culprit",
// also after the rules were evaluated twice more. Pending alerts count: they fire if the state lasts.
func (j *journey) alerts(scraped int, want ...string) {
	j.t.Helper()
	evaluations := make(map[string]bool)
	await(j.t, fmt.Sprintf("%d agents are scraped, and the alerts are %q", scraped, want), func() error {
		up, errUp := j.query("up == 1")
		alerts, errAlerts := j.query("ALERTS")
		metrics, errMetrics := get(j.t.Context(), j.hosts["monitor"].net, "http://127.0.0.1:9090/metrics")
		must(j.t, errUp, errAlerts, errMetrics)
		var got []string
		for _, labels := range alerts {
			got = append(got, labels["alertname"]+" "+labels["member"]+labels["service"])
		}
		slices.Sort(got)
		if len(up) != scraped || !slices.Equal(got, want) {
			clear(evaluations)
			return fmt.Errorf("%d are scraped, and the alerts are %v", len(up), alerts)
		}
		evaluations[string(lastEvaluation.Find(metrics))] = true
		if len(evaluations) < 3 {
			return fmt.Errorf("the rules were not evaluated again: %q", slices.Collect(maps.Keys(evaluations)))
		}
		return nil
	})
}

var lastEvaluation = regexp.MustCompile(`(?m)^prometheus_rule_group_iterations_total\{.*`)

func (j *journey) backups() {
	j.follow("Backups")
	j.follow("Backups")
	j.hosts["web-3"].run(`cd /var/lib/hearsay-backups; touch -d '40 days ago' old.json.gz; mkdir -m 700 lost+found
		systemctl start $(systemctl show --value -p Triggers hearsay-backup.timer); test ! -e old.json.gz`)
	j.backsUp("web-2", "web-3")
}

// backsUp checks that hosts have a backup, and will write the next.
func (j *journey) backsUp(hosts ...string) {
	j.t.Helper()
	for _, name := range hosts {
		j.hosts[name].run("ls /var/lib/hearsay-backups/*.json.gz; systemctl is-enabled hearsay-backup.timer; systemctl is-active hearsay-backup.timer")
	}
}

const noOutdatedKey = "status=$(hearsay keys status 2>&1); [[ $status != *ring.key* ]]"

func (j *journey) growAndRotate() {
	j.boot("web-6")
	j.follow("Add a host")
	j.set(steady, "web-6")

	const rotate = "Rotate the key and the certificates"
	const certificate = "curl -sv --cacert cluster/ca.pem https://web-4:8501/healthz -w '%{certs}' | grep 'Serial Number'"
	serial := j.enter("cp -a cluster before\n" + certificate)
	j.withoutRestarts(func() { j.follow(rotate) }, agents[:6]...)
	j.until(fmt.Sprintf("now=$(%s); test \"$now\" != '%s'", certificate, strings.TrimSpace(serial)))
	j.want(j.enter("! hearsay setup host --dir before web-7 2>&1"), "before/ring.key lacks the key", 1)
	j.until(noOutdatedKey)

	j.boot("web-7")
	j.follow(rotate)
	j.set(steady, "web-7")
}

func (j *journey) rebuild() {
	j.set(disturbed, "web-2")
	others := []int{0, 2, 3, 4, 5, 6}
	must(j.t, j.lab.CutBoth([]int{1}, others)) // a host without power does not refuse connections
	j.powerOff("web-2")
	must(j.t, j.instances["web-2"].Close())
	j.until("for host in web-{1,3,4,5,6,7}; do hearsay members --http $host:8501 --state dead | grep web-2; done") // a suspect may be offered again
	j.resolves(2)
	j.set(absent, "web-2")
	j.alerts(6, "HearsayMemberDead web-2")
	j.until("hearsay members --state dead | grep web-2; hearsay explain web-2; hearsay meta list --of web-2 --last") // "A dead host" of recovery.md

	must(j.t, j.lab.Heal())
	j.serve(j.boot("web-2"))
	j.set(disturbed, "web-2")
	j.follow("Rebuild a host")
	j.backsUp("web-2")
	j.resolves(3)
	j.set(steady, "web-2")
	j.alerts(7)
}

func (j *journey) upgrade() {
	j.enter("rm hearsay_*.deb")
	j.desk.copy(j.packages.next, filepath.Base(j.packages.next))
	j.restarting(func() { j.follow("Upgrade") }, agents...)
	for _, name := range agents {
		j.want(j.hosts[name].run("dpkg-query --show hearsay"), `^hearsay\s99`, 1)
		j.started(name, 2)
	}
}

// started checks how often the agent of a host was started.
func (j *journey) started(name string, times int) {
	j.t.Helper()
	j.until(fmt.Sprintf("test $(ssh root@%s journalctl --unit hearsay --output cat | grep -c ^Started) = %d", name, times))
}

// restarting runs a step in which agents restart.
func (j *journey) restarting(step func(), hosts ...string) {
	j.set(disturbed, hosts...)
	step()
	j.resolves(3)
	j.set(steady, hosts...)
}

func (j *journey) restore() {
	j.enter("hearsay kv delete web/greeting; hearsay kv put web/mistake 1")
	j.follow("Restore")
	j.until("test \"$(hearsay kv list --http web-7:8501 --token-file web.token web/ | grep -o 'web/[a-z]*')\" = web/greeting")
}

// runbook returns the blocks of commands under a heading of another page.
func (j *journey) runbook(page, heading string) (texts []string) {
	j.t.Helper()
	for _, b := range blocksOf(j.t, page) {
		if b.heading == heading {
			texts = append(texts, b.text)
		}
	}
	if len(texts) == 0 {
		j.t.Fatalf("%s has no commands under %q", page, heading)
	}
	return texts
}

func (j *journey) diagnose() {
	// monitor runs until it is interrupted, and doctor fails while the machine is slow.
	j.until(strings.Replace(j.runbook("troubleshooting.md", "Look at a cluster")[0], "hearsay monitor", "hearsay monitor --help", 1))
	j.until("ssh root@web-5 'hearsay info && hearsay members && hearsay lag && hearsay keys status && hearsay doctor'")
}

// reload runs on a host without /bin/kill, such as a minimal Debian.
func (j *journey) reload() {
	j.hosts["web-5"].run(`rm -f /bin/kill /usr/bin/kill
		for setting in 'log-level = "loud"' 'zone = "needs-a-restart"'; do
			echo "$setting" >> /etc/hearsay/hearsay.toml
			if systemctl reload hearsay; then exit 1; fi
			sed -i '$d' /etc/hearsay/hearsay.toml
			systemctl reload hearsay
		done`)
}

func (j *journey) export() {
	for _, text := range j.runbook("recovery.md", "Backup and restore") {
		j.enter("consul() { hearsay \"$@\"; }\n" + text)
	}
	j.until("hearsay kv get web/greeting | grep hello")
}

// lastAgent stops the only agent of a service. As long as that is a target, its host has an alert, too.
func (j *journey) lastAgent() {
	h := j.hosts["web-6"]
	h.run(`echo 'service { name = "solo" }' > /etc/hearsay/services/solo.hcl; systemctl reload hearsay`)
	j.until("hearsay services solo | grep web-6")
	j.restarting(func() {
		h.run("systemctl stop hearsay")
		j.alerts(6, "HearsayScrapeFailing web-6", "HearsayServiceFailing solo")
		h.run("systemctl start hearsay; hearsay info --ready --wait 2m")
	}, h.name)
}

// fullDisk follows "A full or damaged disk" of recovery.md.
func (j *journey) fullDisk() {
	h := j.hosts["web-4"]
	h.run("! cat /dev/zero > /var/lib/filler")
	j.enter("head -c 400000 /dev/urandom | hearsay kv put large -") // more than the log has allocated ahead
	j.alerts(7, "HearsayDiskFailing web-4")
	j.powerOff("monitor") // its alert lasts five minutes longer, and would be counted with the next fault
	j.badReboot(h)
	h.run("rm /var/lib/filler /etc/hearsay/services/broken.hcl")
	j.until("info=$(ssh root@web-4 hearsay info); [[ $info != *disk-failing* && $info != *service-files-invalid* ]]")
}

func (j *journey) firewall() {
	h := j.hosts["web-5"]
	j.set(disturbed, h.name)
	h.run(`nft 'table inet mistake {
		chain in { type filter hook input priority 0; th dport 7946 drop; th sport 7946 drop; }
		chain out { type filter hook output priority 0; th dport 7946 drop; th sport 7946 drop; }
	}'`)
	j.alerts(7, "HearsayAgentCutOff web-5")
	h.run("nft delete table inet mistake")
	j.until("test $(hearsay members --state alive | grep -c '^web-') = 7")
	j.resolves(3)
	j.set(steady, h.name)
}

func (j *journey) checkCommands() {
	h := j.hosts["web-4"]
	h.run(`echo 'check-commands = true' >> /etc/hearsay/hearsay.toml
		echo 'check { name = "outside", args = ["touch", "/var/tmp/checked"], interval = "1s" }' > /etc/hearsay/services/outside.hcl`)
	j.restarting(func() { h.run(j.runbook("install.md", "The systemd unit")[0]) }, h.name)
	j.until("ssh root@web-4 test -e /var/tmp/checked")
}

// goBack follows "Going back" of upgrade.md, and then upgrades again.
func (j *journey) goBack() {
	h := j.hosts["web-3"]
	h.copy(j.packages.last, "last.deb")
	id := h.run("cat /var/lib/hearsay/node.key | sha256sum")
	for _, deb := range []string{"last.deb", "hearsay.deb"} {
		j.restarting(func() { h.run("dpkg -i --force-confold " + deb) }, h.name)
		j.until("hearsay kv get --http web-3:8501 --token-file web.token web/greeting")
	}
	j.want(h.run("cat /var/lib/hearsay/node.key | sha256sum"), id, 1)
	j.backsUp(h.name)
}

// keys takes the steps of a rotation one by one, and then rotates while a member is away.
func (j *journey) keys() {
	old := j.key("primary", "")
	replace := j.runbook("keys.md", "Replace a key")
	for line := range strings.Lines(replace[0]) {
		j.enter(strings.NewReplacer(" ID ", " "+j.key("installed", "")+" ", " OLD ", " "+old+" ").Replace(line))
	}
	if j.key("primary", "") == old {
		j.t.Errorf("the cluster still uses the key %s", old)
	}

	away := j.hosts["web-6"]
	j.restarting(func() {
		away.run("systemctl stop hearsay")
		j.enter("hearsay keys rotate --yes")
		away.run("systemctl start hearsay; hearsay info --ready --wait 2m")
	}, away.name)
	j.until(noOutdatedKey)

	j.hosts["web-1"].run(j.runbook("keys.md", "A lost key")[0] + "cmp secret/ring.key /var/lib/hearsay/ring.key")
}

// keysFromFiles gives secret/ring.key, with which the cluster was made, to the hosts by ssh, in place of kubectl.
// As in a pod, the agents read the file itself: systemd need not renew a credential while they run.
func (j *journey) keysFromFiles() {
	for _, name := range agents[:3] {
		j.restarting(func() {
			j.hosts[name].run(`chown hearsay /etc/hearsay/ring.key; chmod 755 "$(dirname "$(realpath /etc/hearsay/ring.key)")"
				mkdir -p /etc/systemd/system/hearsay.service.d
				printf '%s\n' [Service] ExecStart= 'ExecStart=/usr/bin/hearsay agent --config /etc/hearsay/hearsay.toml --secret /etc/hearsay' \
					> /etc/systemd/system/hearsay.service.d/own.conf
				systemctl daemon-reload; systemctl reset-failed hearsay; systemctl restart hearsay`)
			j.enter("hearsay info --ready --wait 2m --http " + name + ":8501")
		}, name)
	}
	old := j.key("primary", "--dir secret")
	for line := range strings.Lines(j.runbook("keys.md", "Keys from files")[0]) {
		j.enter(strings.NewReplacer(" ID ", " "+j.key("installed", "--dir secret")+" ", " OLD ", " "+old+" ").Replace(line))
		j.enter("for host in web-{1..3}; do ssh root@$host 'cat > /etc/hearsay/ring.key && systemctl reload hearsay' < secret/ring.key; done")
		primary, keys := j.key("primary", "--dir secret"), j.enter("hearsay keys list --dir secret | wc -l")
		j.until(fmt.Sprintf(`for host in web-{1..3}; do
			keys=$(hearsay keys list --http $host:8501); grep '%s *primary' <<< $keys; test $(wc -l <<< $keys) = %s
		done`, primary, keys))
	}
	if j.key("primary", "") == old {
		j.t.Errorf("the cluster still uses the key %s", old)
	}
}

// key returns the ID of the key that has a state.
func (j *journey) key(state, flags string) string {
	return j.enter(fmt.Sprintf(`hearsay keys list %s | awk '$2 == %q { printf $1 }'`, flags, state))
}

func (j *journey) expel() {
	j.set(absent, "web-7")
	j.enter(strings.ReplaceAll(j.runbook("keys.md", "A leaked key")[0], "NODE", "web-7"))
	j.enter("hearsay kv put web/secret 1")
	j.until("hearsay members --state dead | grep web-7")
	j.enter("hearsay force-leave web-7; if hearsay kv get --http web-7:8501 web/secret; then exit 1; fi")
	j.powerOff("web-7")
}

// purge removes the package from a host. What may be the only copy stays.
func (j *journey) purge() {
	j.set(disturbed, "web-3")
	h := j.hosts["web-3"]
	const files = "ls -d /usr/bin/hearsay /etc/hearsay/{hearsay.toml,ring.key,ring.key.rotated} /var/lib/hearsay{,-backups} 2> /dev/null | xargs"
	for _, step := range [][2]string{
		{"--remove", "/etc/hearsay/hearsay.toml /etc/hearsay/ring.key /var/lib/hearsay /var/lib/hearsay-backups"},
		{"--purge", "/etc/hearsay/ring.key /etc/hearsay/ring.key.rotated /var/lib/hearsay-backups"},
	} {
		j.want(h.run("dpkg "+step[0]+" hearsay; set +o pipefail; "+files), "^"+step[1]+"$", 1)
	}
	j.want(h.run("! systemctl is-active hearsay hearsay-backup.timer"), "^inactive", 2)
	j.powerOff(h.name)
	j.resolves(2)
}

func (j *journey) loseAll() {
	for _, name := range agents {
		j.powerOff(name)
	}
	for _, name := range agents[:3] {
		j.boot(name)
	}
	j.follow("Restore")
	j.until("hearsay kv get --token-file web.token web/greeting | grep hello")
	j.enforced(agents[:3])
	j.backsUp("web-2", "web-3")
}

// block is a block of commands or settings in the manual.
type block struct{ heading, text string }

var headingOrBlock = regexp.MustCompile("(?ms)^#+ ([^\n]*)|^```(\\w*)\n(.*?)^```")

func blocksOf(t *testing.T, page string) (blocks []block) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(checkout, "docs", page))
	must(t, err)
	heading := ""
	for _, found := range headingOrBlock.FindAllStringSubmatch(string(text), -1) {
		if found[1] != "" {
			heading = found[1]
		} else {
			blocks = append(blocks, block{heading, found[3]})
		}
	}
	return blocks
}

// packages are the files that the operator downloads in the course of time.
type packages struct {
	program string // of this checkout
	present string
	next    string // the same program under a higher version
	last    string // with the program, the units and the scripts of the last release
}

func buildPackages(t *testing.T) packages {
	t.Helper()
	build := func(source string, commit Commit) Program {
		program, err := Build(t.Context(), source, commit, t.TempDir(), "linux/"+runtime.GOARCH)
		must(t, err)
		return program
	}
	commit, err := CommitOf(t.Context(), checkout)
	must(t, err)
	present := build(checkout, commit)
	docs, err := documentsOf(checkout, present, nil)
	must(t, err)
	deb := func(p Program) string {
		out := t.TempDir()
		must(t, linuxPackage(out, "deb", p, docs))
		found, err := filepath.Glob(filepath.Join(out, "*.deb"))
		must(t, err)
		return found[0]
	}
	source := t.TempDir()
	if text, err := exec.CommandContext(t.Context(), filepath.Join(checkout, "tools", "release"), source).CombinedOutput(); err != nil {
		t.Fatalf("tools/release: %v\n%s", err, text)
	}
	last := build(source, Commit{Version: "0.0.0-20260101000000-release", Time: time.Unix(1767225600, 0)})
	next := present
	next.Version = "99.0.0"
	dir := t.TempDir()
	repack := exec.CommandContext(t.Context(), "sh", filepath.Join("testdata", "repack"), dir, source, last.Path, last.Version)
	if text, err := repack.CombinedOutput(); err != nil {
		t.Fatalf("repack: %v\n%s", err, text)
	}
	return packages{program: present.Path, present: deb(present), next: deb(next), last: filepath.Join(dir, "last.deb")}
}
