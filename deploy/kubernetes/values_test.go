package kubernetes

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

type schema struct{ Properties map[string]schema }

func (s schema) wantNamesOf(t *testing.T, values map[string]any) {
	t.Helper()
	got, want := slices.Sorted(maps.Keys(s.Properties)), slices.Sorted(maps.Keys(values))
	if !slices.Equal(got, want) {
		t.Errorf("the schema has %v, and values.yaml has %v", got, want)
	}
	for name, value := range values {
		if nested, ok := value.(map[string]any); ok {
			s.Properties[name].wantNamesOf(t, nested)
		}
	}
}

func TestSchemaDescribesEveryValue(t *testing.T) {
	var values map[string]any
	text, err := os.ReadFile("hearsay/values.yaml")
	must(t, err, yaml.Unmarshal(text, &values))
	var root schema
	text, err = os.ReadFile("hearsay/values.schema.json")
	must(t, err, json.Unmarshal(text, &root))
	root.wantNamesOf(t, values)
}

// All of these values worked before the chart had a schema.
func TestSchemaAcceptsLooselyTypedValues(t *testing.T) {
	for _, values := range []string{
		`kind="StatefulSet",replicas="5",storage=1073741824,storageClass=1,stopDelaySeconds="7"`,
		`acl="Enforce",aclDefaultToken="yes",hostNetwork=1,allowWeakerSecurity="true",tls.secret=7,tls.clientCA="true"`,
		`acl=false,tls.secret=false,serviceAccountName=false,image.pullPolicy=""`,
		`tolerations="",extraVolumes=false,imagePullSecrets=["a",7,{"name":"b"}]`,
		`tls=null,settings=null,resources=null,replicas=null,updateStrategy=null,image.pullPolicy=null`,
		`replicas="unused",storage={"size":"1Gi"},tolerations={},imagePullSecrets={"a":"b"}`,
	} {
		// Helm warns if a map replaces a default of another type, so only its exit status counts.
		if _, err := helm(t, "template", "hearsay", "hearsay", "--set-json="+values); errors.As(err, new(*exec.ExitError)) {
			t.Error(err)
		}
	}
}

func TestTheStringFalseTurnsASwitchOff(t *testing.T) {
	for name, others := range map[string]string{"hostNetwork": "", "dnsPreferZone": "", "aclDefaultToken": "acl=enforce", "tls.plaintext": "tls.secret=own"} {
		render := func(flag string) string {
			text, err := helm(t, "template", "hearsay", "hearsay", "--set="+others, "--set-string=tls.clientCA=false", flag)
			must(t, err)
			return text
		}
		off, on := render("--set="+name+"=false"), render("--set="+name+"=true")
		for text, want := range map[string]string{"false": off, "No": off, "true": on, "yes": on} {
			if on == off || render("--set-string="+name+"="+text) != want {
				t.Errorf("%s=%q differs from the boolean", name, text)
			}
		}
	}
}

func (s *apiServer) testQuotedClientCA(t *testing.T) {
	notes, err := s.helmOutput(t, "install", "quoted", "hearsay", "--set=tls.secret=own", "--set-string=tls.clientCA=false")
	must(t, err)
	if s.stored(t, "quoted").env["HEARSAY_TLS_CLIENT_CA"] == "" || !strings.Contains(notes, "WARNING: tls.clientCA") {
		t.Errorf("want client certificates and a warning:\n%s", notes)
	}
}

// The defaults are among the values, so this test also fails if the notes do not know a name in values.yaml.
func (s *apiServer) testUnknownValues(t *testing.T) {
	for values, want := range map[string]string{
		"acl=enforce,global.a=1,podLabels.b=2,settings.log-level=warn,removed=null": "",
		"acls=enforce":                                      "acls",
		"enabled=false,server.replicas=3":                   "enabled, server",
		"tls.clientCa=true,image.version=2,etcd.password=a": "etcd.password, image.version, tls.clientCa",
	} {
		text, err := s.helmOutput(t, "install", "notes", "hearsay", "--dry-run=client", "--set="+values)
		must(t, err)
		const label = "unknown values: "
		if got := strings.TrimPrefix(regexp.MustCompile(label+".*").FindString(text), label); got != want {
			t.Errorf("%s: the notes report %q, want %q", values, got, want)
		}
	}
}

// etcdSettings returns the agent's variables for etcd. The path of a mounted file is replaced by SECRET:KEY.
func (r release) etcdSettings() map[string]string {
	mounts := make(map[string]string)
	for _, mount := range r.agent.VolumeMounts {
		mounts[mount.Name] = mount.MountPath
	}
	files := make(map[string]string)
	for _, volume := range r.pod.Spec.Volumes {
		if volume.Projected == nil {
			continue
		}
		for _, source := range volume.Projected.Sources {
			for _, item := range source.Secret.Items {
				files[path.Join(mounts[volume.Name], item.Path)] = source.Secret.Name + ":" + item.Key
			}
		}
	}
	all := make(map[string]string)
	for name, value := range r.env {
		if strings.HasPrefix(name, "HEARSAY_ETCD") {
			all[name] = cmp.Or(files[value], value)
		}
	}
	return all
}

func (s *apiServer) testEtcd(t *testing.T) {
	values := excerpt(t, "kubernetes.md", "(?s)```yaml\n(etcd:.*?)```")
	want := map[string]string{
		"HEARSAY_ETCD":               "https://etcd-0.etcd:2379,https://etcd-1.etcd:2379,https://etcd-2.etcd:2379",
		"HEARSAY_ETCD_PREFIXES":      "locks/,service/",
		"HEARSAY_ETCD_ROOT":          "shop/",
		"HEARSAY_ETCD_CA":            "etcd-ca:ca.crt",
		"HEARSAY_ETCD_CERT":          "etcd-client:tls.crt",
		"HEARSAY_ETCD_KEY":           "etcd-client:tls.key",
		"HEARSAY_ETCD_USER":          "hearsay",
		"HEARSAY_ETCD_PASSWORD_FILE": "etcd-user:password",
	}
	check := func(r release) {
		t.Helper()
		if got := r.etcdSettings(); !maps.Equal(got, want) {
			t.Errorf("the agent has %v, want %v", got, want)
		}
	}
	check(s.apply(t, "locks", values))

	want["HEARSAY_ETCD_CA"] = "etcd-ca:bundle"
	want["HEARSAY_ETCD_PASSWORD_FILE"] = "etcd-user:7"
	want["HEARSAY_ETCD_ROOT"] = "own/"
	check(s.apply(t, "locks", values, "--set=etcd.caKey=bundle,etcd.passwordKey=7,settings.etcd-root=own/"))

	s.apply(t, "locks", "")
	if text := s.manifest(t, "locks"); strings.Contains(strings.ToLower(text), "etcd") {
		t.Errorf("without the values, the manifest mentions etcd:\n%s", text)
	}
}
