package definition

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// The same definitions, as HCL and as JSON.
const (
	asHCL = `
# what runs on this host
service "api" {
  port    = 8443
  tags    = ["v2", "urlprefix-/api",]
  address = "api.example.net"
  weights { passing = 5 }
  tagged_addresses {
    wan { address = "203.0.113.9", port = 443 }
  }
  meta = { Owner_Team = "payments" }
  check {
    http     = "https://127.0.0.1:8443/up"
    interval = "5s"
    header { Authorization = ["Bearer x"] }
  }
  check {
    args     = ["/bin/true"]
    interval = "1m"
    deregister_critical_service_after = "2h"
  }
}
check { name = "disk", ttl = "30s" }
`
	asJSON = `{
  "services": [{
    "Name": "api", "Port": 8443, "Tags": ["v2", "urlprefix-/api"], "Address": "api.example.net", "Weights": {"Passing": 5},
    "TaggedAddresses": {"wan": {"Address": "203.0.113.9", "Port": 443}}, "Meta": {"Owner_Team": "payments"},
    "Checks": [
      {"HTTP": "https://127.0.0.1:8443/up", "Interval": 5000000000, "Header": {"Authorization": ["Bearer x"]}},
      {"ScriptArgs": ["/bin/true"], "Interval": "1m", "DeregisterCriticalServiceAfter": "2h"}
    ]
  }],
  "check": {"name": "disk", "ttl": "30s"}
}`
)

func TestBothFormsSayTheSame(t *testing.T) {
	var files []File
	for _, text := range []string{asHCL, asJSON, strings.ReplaceAll(asHCL, "\n", "\r\n"), "\ufeff" + asJSON} {
		f, err := Read("api.hcl", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	for i, f := range files {
		f.servicesAt, f.checksAt, f.innerAt = files[0].servicesAt, files[0].checksAt, files[0].innerAt
		if !reflect.DeepEqual(f, files[0]) {
			t.Errorf("form %d says\n%+v, and the first\n%+v", i, f, files[0])
		}
	}
	f := files[0]
	if len(f.Services) != 1 || len(f.Checks) != 1 || len(f.Warnings) != 0 {
		t.Fatalf("%+v", f)
	}
	s := f.Services[0]
	want := catalog.Service{
		ID: "api", Name: "api", Tags: []string{"v2", "urlprefix-/api"}, Address: "api.example.net", Port: 8443,
		Tagged: map[string]catalog.Endpoint{"wan": {Address: "203.0.113.9", Port: 443}}, Meta: map[string]string{"Owner_Team": "payments"},
		Weights: catalog.Weights{Passing: 5, Warning: 1},
	}
	if !reflect.DeepEqual(s.Service, want) {
		t.Errorf("service %+v", s.Service)
	}
	first, second := s.Checks[0], s.Checks[1]
	if first.ID != "service:api:1" || first.Interval != 5*time.Second || first.Header["Authorization"][0] != "Bearer x" {
		t.Errorf("check %+v", first)
	}
	if second.Kind() != catalog.KindCommand || second.Source != "api.hcl" || second.DeregisterAfter != 2*time.Hour {
		t.Errorf("check %+v", second)
	}
	if d := f.Checks[0]; d.ID != "disk" || d.TTL != 30*time.Second || d.Status != catalog.Critical {
		t.Errorf("the node's check %+v", d)
	}
}

func TestMistakesHaveAPlace(t *testing.T) {
	for text, want := range map[string]string{
		"service {\n  name = \"a\"\n  port = \"x\"\n}":                            "line 3, column 10: port is not a whole number",
		"{\"service\": {\n \"name\": \"a\",\n}}":                                  "line 2, column 13: invalid character ','",
		`{"service": {"port": 1x}}`:                                               "line 1, column 23: invalid character 'x'",
		`{"service": {"port": 1 "name": "a"}}`:                                    `line 1, column 24: invalid character '"'`,
		`{"service": {'port': 1}}`:                                                "line 1, column 14: invalid character",
		`{"service": {"name": "a\qb"}}`:                                           "line 1, column 25: invalid escape",
		"{\"service\": {\"name\": \"a\"}":                                         "unexpected end of the text",
		"service {\n  port = 1\n}":                                                "line 1, column 9: a service needs a name",
		"service {\n name = \"a\"\n check { tcp = \"a:1\" } }":                    `check "service:a" needs an Interval`,
		"service {\n name = \"a\"\n check { tcp = \"a:1\", interval = \"10\" } }": `line 3, column 34: interval "10" is not a duration: did you mean "10s"?`,
		`check { name = "a", tcp = "a:1", interval = "1s", timeout = 5 }`:         `column 61: timeout 5 has no unit, and would be nanoseconds: did you mean "5s"?`,
		`check { ttl = "1m" }`:                                                    "a check needs a Name",
		`check { name = "a", ttl = "1m", interval = "1m" }`:                       "has both an Interval and a TTL",
		"service = 7":                        "line 1, column 11: service is not an object",
		"service { name = \"a\" \n }}":       "line 2",
		"```json\n{}\n```":                   "line 1, column 1: illegal char: ` outside of quotes",
		"service {\n \x1b[0m name = \"a\" }": "U+001B outside of quotes",
	} {
		_, err := Read("", []byte(text))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\nerror %v, want %s", text, err, want)
		}
	}
}

// Each mistake in a file is reported with its line and column. Follow-up errors are not reported.
func TestAllMistakesAreNamed(t *testing.T) {
	for _, text := range []string{
		`
service {
  name = "a"
  tags = ["a", {x = 1}]
  port = "http"
  check { ttl = "5" }
  check { tcp = "a:1" }
  check { id = "c", ttl = "5s" }
  check { id = "c", ttl = "5s" }
  meta = { "" = "x" }
}
service { port = 1 }
check { name = "d", ttl = "1s", status = "odd" }
service { name = "b", weights { passing = -1 } }`,
		`
{"services": [{
  "name": "a",
  "tags": ["a", {"x": 1}], "port":
  "http", "checks": [
  {"ttl": "5"},
  {"tcp": "a:1"},
  {"id": "c", "ttl": "5s"},
  {"id": "c", "ttl": "5s"}],
  "meta": {"": "x"}},

  {"port": 1}],
  "check": {"name": "d", "ttl": "1s", "status": "odd"}, "service":
  {"name": "b", "weights": {"passing": -1}}}`,
	} {
		_, err := Read("", []byte(text))
		var lines []string
		for line := range strings.Lines(fmt.Sprint(err)) {
			at, problem, _ := strings.Cut(strings.TrimSpace(line), ": ")
			if !strings.HasPrefix(at, "line ") || !strings.Contains(at, ", column ") {
				t.Errorf("without a place: %s", line)
			}
			lines = append(lines, strings.Fields(at)[1]+" "+problem)
		}
		slices.Sort(lines)
		want := []string{
			`12, a service needs a name`,
			`14, a weight is below 0`,
			`4, tags contains something that is not a string`,
			`5, port is not a whole number`,
			`6, ttl "5" is not a duration: did you mean "5s"?`,
			`7, check "service:a:2" needs an Interval, such as "10s"`,
		}
		if !slices.Equal(lines, want) {
			t.Errorf("%s\n%s", text, strings.Join(lines, "\n"))
		}
	}
}

func TestSettingsWithoutEffectCauseWarnings(t *testing.T) {
	f, err := Read("a.json", []byte(`{"datacenter": "dc1", "data_dir": "/x", "service": {"name": "a", "connect": {"sidecar_service": {}},
		"check": {"script": "nc -z localhost 1", "interval": "15s"}}}`))
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprint(f.Warnings)
	for _, want := range []string{"datacenter, data_dir", "no service mesh", "args"} {
		if !strings.Contains(text, want) {
			t.Errorf("%s: %q is missing", text, want)
		}
	}
	if d := f.Services[0].Checks[0]; !strings.Contains(d.Problem, "args") || d.Kind() != catalog.KindCommand {
		t.Errorf("the check is %+v", d)
	}
}

// Consul's files are read unchanged. An unsupported kind of check fails that check, not the agent's start.
func TestKindsThatAreNotOfferedAreCritical(t *testing.T) {
	for field, want := range map[string]string{
		`docker_container_id = "f972c95ebf0e", shell = "/bin/bash", args = ["/check"]`: "Docker checks are not supported",
		`h2ping = "127.0.0.1:80", h2ping_use_tls = false`:                              "H2PING checks are not supported",
		`os_service = "sshd"`: "services of the operating system are not supported",
		`script = "true"`:     "script is not supported",
	} {
		f, err := Read("a.hcl", []byte("service {\n name = \"a\"\n check { "+field+", interval = \"10s\" } }"))
		if err != nil {
			t.Errorf("%s: %v", field, err)
			continue
		}
		d := f.Services[0].Checks[0]
		if !strings.Contains(d.Problem, "line 3, column 10: ") || !strings.Contains(d.Problem, want) || d.Kind() != catalog.KindCommand || d.Status != catalog.Critical {
			t.Errorf("%s: the check is %+v", field, d)
		}
		if text := fmt.Sprint(f.Warnings); !strings.Contains(text, want) || !strings.Contains(text, "until this is changed, the check is critical") {
			t.Errorf("%s: warnings are %s", field, text)
		}
	}
}

func TestShortDurationsAreNamed(t *testing.T) {
	f, err := Read("a.hcl", []byte("service {\n name = \"a\"\n check {\n  http = \"http://127.0.0.1\"\n  interval = \"100ms\"\n  deregister_critical_service_after = \"10s\"\n }\n}\ncheck { name = \"b\", ttl = \"1ms\" }"))
	if err != nil {
		t.Fatal(err)
	}
	want := "[line 5, column 14: interval 100ms is raised to 1s, the minimum" +
		" line 6, column 39: deregister_critical_service_after 10s is raised to 1m0s, the minimum" +
		" line 9, column 27: ttl 1ms is raised to 1s, the minimum]"
	if got := fmt.Sprint(f.Warnings); got != want {
		t.Errorf("warnings are %s", got)
	}
	if d := f.Services[0].Checks[0]; d.Interval != time.Second {
		t.Errorf("the check is %+v", d)
	}
}

func FuzzRead(f *testing.F) {
	f.Add(asHCL)
	f.Add(asJSON)
	f.Add("a = <<E\nx\nE\n")
	f.Add(`a = "${`)
	f.Fuzz(func(t *testing.T, text string) {
		_, err := Read("x", []byte(text))
		for line := range strings.Lines(fmt.Sprint(err)) {
			if err != nil && !strings.HasPrefix(line, "line ") {
				t.Errorf("%q: an error without a line number: %q", text, line)
			}
		}
	})
}

func TestEmptyFieldsAreNotSet(t *testing.T) {
	for _, fields := range []string{
		`"Connect": {"Native": false, "SidecarService": null}`, `"Connect": {}, "Kind": "typical"`,
		`"Proxy": {"MeshGateway": {}, "Expose": {"Paths": []}, "LocalServicePort": 0, "Mode": ""}`,
		`"Check": {}`, `"Check": {"TTL": "", "Header": null, "Args": []}, "Checks": [null, {}]`, `"Service": ""`,
	} {
		r, warnings, err := Service([]byte(`{"Name": "a", `+fields+`}`), NoChecks)
		if err != nil || len(warnings)+len(r.Checks) > 0 || r.Service.Name != "a" {
			t.Errorf("%s: %+v, %v, %v", fields, r, warnings, err)
		}
	}
	d, _, err := Check([]byte(`{"CheckID": "a", "ID": "", "TTL": "1m", "DockerContainerID": "", "H2PING": "", "OSService": "", "Script": ""}`))
	if err != nil || d.ID != "a" || d.Kind() != catalog.KindTTL {
		t.Errorf("%+v, %v", d, err)
	}
	if _, _, err := Service([]byte(`{"Name": "a", "Connect": {"SidecarService": {}}}`), NoChecks); !errors.Is(err, ErrMesh) {
		t.Errorf("a sidecar with the defaults: %v", err)
	}
}

// Consul loads each of these. The scripts files*.txt in internal/lab/consul compare what they mean.
func TestWhatIsDoubtfulHasAWarningWithItsLine(t *testing.T) {
	for fields, want := range map[string]string{
		`"address": "0.0.0.0"`:                        "clients get the address of the node",
		`"address": " h"`:                             `address " h" is read as "h"`,
		`"port": 80.5`:                                "port 80.5 is read as 80",
		`"port": 70000`:                               "port 70000 is not between 0 and 65535; until this is changed, this definition has no effect",
		`"tags": ["x"], "tags": ["y"]`:                "tags has no effect: tags in line 2 replaces it",
		`"port": 1, "Port": 2`:                        "port has no effect: Port in line 2 replaces it",
		`"check": {"ttl": "1m", "status": "unknown"}`: "is read as critical",
		`"check": {"ttl": "1m", "service_id": "b"}`:   "service_id has no effect",
		`"check": {"tcp": "a:1", "interval": "1m", "timeout": "-1s"}`:    "below 0 is read as 0",
		`"check": {"tcp": "a:1", "interval": 10}`:                        `did you mean "10s"?`,
		`"check": {"tcp": "localhost", "interval": "1m"}`:                "the check is critical",
		`"check": {"http": "a:1/up", "interval": "1m"}`:                  "the check is critical",
		`"check": {"id": "serfHealth", "ttl": "1m"}`:                     "the check is critical",
		`"check": {"http": "http://a/", "tcp": "a:1", "interval": "1m"}`: "only http counts",
		`"checks": [{"id": "x", "ttl": "1m"}, {"id": "x", "ttl": "2m"}]`: "a later check has the same ID",
	} {
		f, err := Read("a.json", []byte("{\"service\":\n{\"name\": \"a\", "+fields+"}}"))
		if got := fmt.Sprint(f.Warnings); err != nil || !strings.HasPrefix(got, "[line 2, ") || !strings.Contains(got, want) {
			t.Errorf("%s: %s, %v; want %s", fields, got, err, want)
		}
		if len(f.Services)+len(f.Unfit) != 1 {
			t.Errorf("%s: %+v", fields, f)
		}
	}
}

func TestLimitsAreTrue(t *testing.T) {
	testsize.Medium(t)
	nested := func(n int) string { return strings.Repeat("[", n) + strings.Repeat("]", n) }
	for text, want := range map[string]string{
		"a = " + nested(depthMax):                           "<nil>",
		`{"a": ` + nested(depthMax) + "}":                   "<nil>",
		"a = " + nested(depthMax+1):                         "line 1, column 37: nested more than 32 levels deep",
		`{"a": ` + nested(depthMax+1) + "}":                 "line 1, column 39: nested more than 32 levels deep",
		"a = " + strings.Repeat("[", 10_000):                "line 1, column 37: nested more than 32 levels deep",
		"a = " + strings.Repeat("[}", 10_000):               "nested more than 32 levels deep",
		strings.Repeat("a ", 10_000) + "{}":                 "nested more than 32 levels deep",
		"a = [" + strings.Repeat("1,", valuesMax) + "]":     "more than 1000000 names and values",
		`{"a": [` + strings.Repeat("1,", valuesMax) + "1]}": "more than 1000000 names and values",
		`{"a": "\"` + strings.Repeat(",", valuesMax) + `"}`: "<nil>",
		strings.Repeat(" ", FileMax):                        "<nil>",
		strings.Repeat(" ", FileMax+1):                      "more than 16777216 bytes",
		strings.Repeat("service {}\n", 1000):                "line 101, column 9: a service needs a name; and 899 more errors",
		strings.Repeat("service {}\n", 102):                 "line 101, column 9: a service needs a name; and 1 more error\n",
		strings.Repeat("service {}\n", 101):                 "line 101, column 9: a service needs a name\n",
	} {
		if _, err := Read("a", []byte(text)); !strings.Contains(fmt.Sprintln(err), want) {
			t.Errorf("%.30s: %.200v, want %s", text, err, want)
		}
	}
}

func TestAFileInAnotherEncodingIsRefusedWithThePlace(t *testing.T) {
	for text, want := range map[string]string{
		"{\"service\":\n{\"name\": \"caf\xe9\"}}": "line 2, column 14",
		"{\x00}\x00": "line 1, column 2",
	} {
		_, err := Read("a.json", []byte(text))
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "neither UTF-8") {
			t.Errorf("%q: %v; want %s and the encoding", text, err, want)
		}
	}
}
