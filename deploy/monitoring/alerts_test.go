package monitoring

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A fault strikes the cluster eu, of the agents a to e, after it was healthy for three minutes. The cluster us
// has agents and a service of the same names, is scraped by the same job, and stays healthy.
type fault struct {
	name string
	// changes are lines such as "ab hearsay_twin 1": the agents, a series, and its value during the fault.
	// The line "c gone" makes the scrapes of c fail.
	changes string
	want    []string // all alerts that have fired, with their labels member, code and service
}

var healthy = map[string]string{
	`up`:                                "1",
	`hearsay_members{state="alive"}`:    "5",
	`hearsay_data_age_seconds`:          "0",
	`hearsay_links_up{datacenter="ap"}`: "1",
	`hearsay_service_instances{service="web",status="passing"}`:         "2",
	`hearsay_tls_certificate_lifetime_seconds{setting="tls-cert"}`:      "31536000",
	`hearsay_tls_certificate_lifetime_seconds{setting="tls-client-ca"}`: "31536000",
}

const (
	withoutC = `
		abde hearsay_members{state="alive"} 4
		abde hearsay_member_problem{member="c",code="members-missing"} 1
		abde hearsay_problem{code="members-missing",severity="warning"} 1`
	// What c reports while it is alone: it blames everybody else.
	lonelyC = `
		c hearsay_members{state="alive"} 1
		c hearsay_deaf_seconds 5
		c hearsay_partition_suspected 1
		c hearsay_data_age_seconds 60
		c hearsay_links_up{datacenter="ap"} 0
		c hearsay_service_instances{service="web",status="passing"} 0
		c hearsay_problem{code="slow",severity="warning"} 1
		c hearsay_member_problem{member="a",code="members-missing"} 1
		c hearsay_member_problem{member="b",code="members-missing"} 1`
	withoutDE = `
		abc hearsay_members{state="alive"} 3
		abc hearsay_member_problem{member="d",code="members-missing"} 1
		abc hearsay_member_problem{member="e",code="members-missing"} 1`
	smallerSide = `
		de hearsay_members{state="alive"} 2
		de hearsay_data_age_seconds 60
		de hearsay_member_problem{member="a",code="members-missing"} 1`
)

var faults = []fault{
	{"none", "", nil},
	{"a dead host", withoutC + "\nc gone", []string{"HearsayMemberDead c"}},
	{"a firewalled host", withoutC + lonelyC, []string{"HearsayAgentCutOff c"}},
	{"a host that has missed a key rotation", withoutC + lonelyC + `
		c hearsay_problem{code="key-missing",severity="critical"} 1
		c hearsay_problem{code="join-failing",severity="critical"} 1`, []string{"HearsayProblem c key-missing"}},
	{"a hung agent", withoutC + `
		c hearsay_data_age_seconds 60
		c hearsay_problem{code="agent-hung",severity="critical"} 1`, []string{"HearsayProblem c agent-hung"}},
	{"a host that accepts no connections", `
		abcde hearsay_problem{code="tcp-blocked",severity="warning"} 1
		abcde hearsay_member_problem{member="c",code="tcp-blocked"} 1
		abcde hearsay_member_problem{member="c",code="udp-blocked"} 1
		c hearsay_problem{code="degraded",severity="warning"} 1`, []string{"HearsayPortBlocked c"}},
	{"many blocked ports", `
		a hearsay_member_problem{member="b",code="tcp-blocked"} 1
		a hearsay_member_problem{member="c",code="tcp-blocked"} 1
		a hearsay_member_problem{member="d",code="tcp-blocked"} 1
		a hearsay_member_problem{member="e",code="tcp-blocked"} 1`, []string{"HearsayPortBlocked"}},
	{"a partition", withoutDE + smallerSide + "\nabcde hearsay_partition_suspected 1", []string{"HearsayPartition"}},
	{"a partition that agents have stopped suspecting", withoutDE + smallerSide, []string{"HearsayPartition"}},
	{"two hosts lose power together", withoutDE + "\nde gone\nabc hearsay_partition_suspected 1", []string{"HearsayPartition"}},
	{"two hosts have crashed", withoutDE + "\nde gone", []string{"HearsayMemberDead d", "HearsayMemberDead e"}},
	{"an agent cannot be scraped", "c gone", []string{"HearsayScrapeFailing c"}},
	{"no agent can be scraped", "abcde gone", []string{"HearsayClusterDown"}},
	{"a service fails", `abcde hearsay_service_instances{service="web",status="passing"} 0`, []string{"HearsayServiceFailing web"}},
	{"a datacenter is out of reach", `abcde hearsay_links_up{datacenter="ap"} 0`, []string{"HearsayDatacenterUnreachable"}},
	{"old data", "c hearsay_data_age_seconds 60\nc hearsay_shared_facts_missing 3", []string{"HearsayDataStale c"}},
	{"a full disk", `c hearsay_problem{code="disk-failing",severity="critical"} 1`, []string{"HearsayDiskFailing c"}},
	{"a full map", `
		abc hearsay_shard_problem{map="carts",code="map-full",severity="critical"} 1
		abc hearsay_problem{code="map-full",severity="critical"} 1`, []string{"HearsayMapProblem map-full"}},
	{"a map has lost keys", `
		ab hearsay_shard_problem{map="carts",code="map-keys-lost",severity="critical"} 1
		ab hearsay_problem{code="map-keys-lost",severity="critical"} 1`, []string{"HearsayMapProblem map-keys-lost"}},
	{"a map has too few members", `
		ab hearsay_shard_problem{map="carts",code="map-copies-low",severity="warning"} 1
		ab hearsay_problem{code="map-copies-low",severity="warning"} 1`, []string{"HearsayMapCopiesLow"}},
	{"the disk of a map is dead", `
		c hearsay_shard_problem{map="carts",code="map-disk-failing",severity="critical"} 1
		c hearsay_problem{code="map-disk-failing",severity="critical"} 1
		c hearsay_problem{code="disk-failing",severity="critical"} 1`, []string{"HearsayDiskFailing c"}},
	{"no member of a map runs", `abcde hearsay_problem{code="map-down",severity="critical"} 1`, []string{"HearsayProblem map-down"}},
	{"backups have stopped", `abcde hearsay_problem{code="backup-overdue",severity="warning"} 1`, []string{"HearsayBackupStopped"}},
	{"etcd is down", `abcde hearsay_problem{code="etcd-failing",severity="critical"} 1`, []string{"HearsayEtcdFailing"}},
	{"an agent has another etcd", `abcde hearsay_problem{code="etcd-settings-differ",severity="critical"} 1`, []string{"HearsayEtcdSettingsDiffer"}},
	{"a wrong clock", `
		c hearsay_clock_ahead_seconds -7
		c hearsay_problem{code="clock-wrong",severity="warning"} 1
		abde hearsay_problem{code="member-clock-wrong",severity="warning"} 1`, []string{"HearsayClockWrong c"}},
	{"a full store", `abcde hearsay_problem{code="store-nearly-full",severity="warning"} 1`, []string{"HearsayProblem store-nearly-full"}},
	{"short memory", `c hearsay_problem{code="memory-low",severity="warning"} 1`, []string{"HearsayProblem c memory-low"}},
	{"a problem of a later release", `c hearsay_problem{code="fan-broken",severity="warning"} 1`, []string{"HearsayProblem c fan-broken"}},
	{"an old key", "abcde hearsay_ring_key_age_seconds 40000000", []string{"HearsayKeyOld"}},
	{"a key rotation has outdated all files", `abcde hearsay_problem{code="key-file-outdated",severity="warning"} 1`, []string{"HearsayProblem key-file-outdated"}},
	{"one outdated file is left", `c hearsay_problem{code="key-file-outdated",severity="warning"} 1`, []string{"HearsayProblem c key-file-outdated"}},
	{"all certificates expire", `abcde hearsay_tls_certificate_expiry_seconds{setting="tls-cert"} 86400`, []string{"HearsayCertificateExpiring"}},
	{"a CA expires", `abcde hearsay_tls_certificate_expiry_seconds{setting="tls-client-ca"} 86400`, []string{"HearsayCertificateExpiring"}},
	{"a certificate has expired", `c hearsay_tls_certificate_expiry_seconds{setting="tls-cert"} -1`, []string{"HearsayCertificateExpired c"}},
}

// input returns the series of both clusters for promtool, with a sample each minute. With buildings, the
// targets have a label dc that differs within a cluster.
func (f *fault) input(job string, buildings bool) (all []map[string]string) {
	for _, dc := range []string{"eu", "us"} {
		for _, agent := range strings.Split("abcde", "") {
			before := maps.Clone(healthy)
			before[fmt.Sprintf(`hearsay_agent_info{cluster_id="%s-%s",dc=%q,member=%q}`, job, dc, dc, agent)] = "1"
			during := maps.Clone(before)
			for line := range strings.Lines(f.changes) {
				switch words := strings.Fields(line); {
				case len(words) == 0, dc != "eu", !strings.Contains(words[0], agent):
				case words[1] == "gone":
					during = map[string]string{"up": "0"}
				default:
					during[words[1]] = words[2]
				}
			}
			both := maps.Clone(before)
			maps.Copy(both, during)
			for series := range both {
				name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
				if buildings {
					labels = fmt.Sprintf(`dc="building-%d",%s`, agent[0]%3, strings.Replace(labels, ",dc=", ",exported_dc=", 1))
				}
				all = append(all, map[string]string{
					"series": fmt.Sprintf(`%s{job=%q,instance="%s-%s",%s}`, name, job, dc, agent, labels),
					"values": samples(before[series], 3) + samples(during[series], 20),
				})
			}
		}
	}
	return all
}

func samples(value string, count int) string {
	if value == "" {
		value = "stale"
	}
	return strings.Repeat(value+" ", count)
}

// fired lists the alerts of a job that have fired at any time, each as the label "alert" with the cluster before it.
const fired = `sum by (alert) (label_replace(
	label_join(group without () (max_over_time(ALERTS{alertstate="firing",job=%q}[1h])), "alert", " ", "dc", "alertname", "member", "service", "code"),
	"alert", "$1 $2 $3 $4", "alert", "(\\S*) +(\\S*) *(\\S*) *(\\S*) *"))`

// reversed returns the rules in the opposite order. Then none sees what those before it have recorded in the same
// round, as under vmalert.
func reversed(rules []byte) []byte {
	begin := []byte("\n      - ")
	parts := bytes.Split(rules, begin)
	slices.Reverse(parts[1:])
	return bytes.Join(parts, begin)
}

func TestEachFaultRaisesOneAlertThatNamesItsCulprit(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil && os.Getenv("CI") != "true" {
		t.Skip("needs promtool, which comes with Prometheus")
	}
	type object = map[string]any
	var input []map[string]string // all faults happen at once, each in a job of its own, since a query costs more than its series
	var checks []object
	for _, f := range faults {
		want := []object{}
		for _, alert := range f.want {
			padding := strings.Repeat(" ", 2-strings.Count(alert, " "))
			want = append(want, object{"labels": fmt.Sprintf("{alert=%q}", "eu "+alert+padding), "value": 1})
		}
		for _, buildings := range []bool{false, true} {
			job := fmt.Sprint("agents-", len(checks))
			input = append(input, f.input(job, buildings)...)
			checks = append(checks, object{"expr": "# " + f.name + "\n" + fmt.Sprintf(fired, job), "eval_time": "22m", "exp_samples": want})
		}
	}
	tests := []object{{"interval": "1m", "input_series": input, "promql_expr_test": checks}}
	source, errSource := os.ReadFile("alerts.in.yml") // here, so that go test notices changes
	generated, errGenerated := os.ReadFile("alerts.yml")
	if err := errors.Join(errSource, errGenerated); err != nil {
		t.Fatal(err)
	}
	// A wrong alert may last only a minute. The generated rules take too much CPU to be evaluated that often.
	t.Run("source", func(t *testing.T) { evaluate(t, source, "1m", tests) })
	t.Run("generated", func(t *testing.T) { evaluate(t, reversed(generated), "3m", tests) })
}

// evaluate has promtool run tests of some rules.
func evaluate(t *testing.T, rules []byte, interval string, tests any) {
	t.Helper()
	text, err := json.Marshal(map[string]any{"rule_files": []string{"alerts.yml"}, "evaluation_interval": interval, "tests": tests})
	dir := t.TempDir()
	file := filepath.Join(dir, "tests.yml")
	if err := errors.Join(err, os.WriteFile(file, text, 0o600), os.WriteFile(filepath.Join(dir, "alerts.yml"), rules, 0o600)); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
