package kubernetes

import (
	"bufio"
	"bytes"
	"errors"
	"flag"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/util/yaml"
	strict "sigs.k8s.io/yaml"
)

var update = flag.Bool("update", false, "rewrite the plain manifests")

// The plain manifests, with the values that make them.
var manifests = map[string]map[string]any{
	"agents.yaml":  {"kind": "DaemonSet"},
	"cluster.yaml": {"kind": "StatefulSet"},
}

func TestManifestsAreWhatTheChartRenders(t *testing.T) {
	for name, values := range manifests {
		text := render(t, values)
		if *update {
			if err := os.WriteFile(name, text, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if kept, err := os.ReadFile(name); err != nil || !bytes.Equal(kept, text) {
			t.Errorf("%s differs from the chart, %v: go test ./kubernetes -run Manifests -update", name, err)
		}
	}
}

// Every field that the chart can write exists in Kubernetes.
func TestRenderedObjectsFitTheirTypes(t *testing.T) {
	for _, kind := range []string{"DaemonSet", "StatefulSet"} {
		objects := decode(t, render(t, map[string]any{
			"kind": kind, "hostNetwork": true, "settings": map[string]any{"log-level": "debug", "members-max": 100},
			"resources":      map[string]any{"requests": map[string]any{"cpu": "100m"}},
			"tolerations":    []any{map[string]any{"operator": "Exists"}},
			"nodeSelector":   map[string]any{"kubernetes.io/os": "linux"},
			"podAnnotations": map[string]any{"prometheus.io/scrape": "true"},
		}))
		env := envOf(objects.pod.Spec.Containers[0])
		if env["HEARSAY_LOG_LEVEL"] != "debug" || env["HEARSAY_MEMBERS_MAX"] != "100" {
			t.Errorf("%s: settings are %v", kind, env)
		}
		if got := len(objects.services); got != 2 {
			t.Errorf("%s: %d services, want 2", kind, got)
		}
	}
}

// With TLS, pods reach only the ports that were asked for, the files are where the agent looks for
// them, and the kubelet can run the probes.
func TestChartServesTLS(t *testing.T) {
	for _, c := range []struct {
		tls                map[string]any
		http, ports, ready string
	}{
		{map[string]any{"secret": "own"}, "127.0.0.1:8500,https://:8501", "https dns dns-tcp", "HTTPS https"},
		{map[string]any{"secret": "own", "plaintext": true, "clientCA": true}, ":8500,https://:8501", "http https dns dns-tcp", " http"},
		{map[string]any{"secret": "own", "clientCA": true}, "127.0.0.1:8500,https://:8501", "https dns dns-tcp", "/usr/bin/hearsay info --ready"},
	} {
		objects := decode(t, render(t, map[string]any{"tls": c.tls}))
		spec, agent := objects.pod.Spec, objects.pod.Spec.Containers[0]
		env := envOf(agent)
		var ports []string
		for _, p := range objects.services[1].Spec.Ports {
			if slices.ContainsFunc(agent.Ports, func(own corev1.ContainerPort) bool { return own.Name == p.TargetPort.StrVal }) {
				ports = append(ports, p.Name)
			}
		}
		var ready string
		if get := agent.ReadinessProbe.HTTPGet; get != nil {
			ready = string(get.Scheme) + " " + get.Port.StrVal
		} else {
			ready = strings.Join(agent.ReadinessProbe.Exec.Command, " ")
		}
		if env["HEARSAY_HTTP"] != c.http || strings.Join(ports, " ") != c.ports || ready != c.ready {
			t.Errorf("%v: http %s, ports %v, readiness %q", c.tls, env["HEARSAY_HTTP"], ports, ready)
		}
		dir := agent.VolumeMounts[1].MountPath
		if volume := spec.Volumes[1]; volume.Name != agent.VolumeMounts[1].Name || volume.Secret.SecretName != "own" ||
			env["HEARSAY_TLS_CERT"] != dir+"/tls.crt" || env["HEARSAY_TLS_KEY"] != dir+"/tls.key" ||
			(env["HEARSAY_TLS_CLIENT_CA"] == dir+"/ca.crt") != (c.tls["clientCA"] == true) {
			t.Errorf("%v: %+v is mounted at %s, and the settings are %v", c.tls, volume, dir, env)
		}
	}
}

func TestChartSetsTheModeOfRules(t *testing.T) {
	for mode, want := range map[any]string{false: " ", "off": " ", "log": "log /etc/hearsay/default-token", "enforce": "enforce /etc/hearsay/default-token"} {
		env := envOf(decode(t, render(t, map[string]any{"acl": mode, "aclDefaultToken": true})).pod.Spec.Containers[0])
		if got := env["HEARSAY_ACL"] + " " + env["HEARSAY_ACL_DEFAULT_TOKEN_FILE"]; got != want {
			t.Errorf("acl %v: %q, want %q", mode, got, want)
		}
	}
}

func envOf(c corev1.Container) map[string]string {
	env := make(map[string]string)
	for _, v := range c.Env {
		env[v.Name] = v.Value
	}
	return env
}

// render returns what helm install hearsay would send to Kubernetes.
func render(t *testing.T, values map[string]any) []byte {
	t.Helper()
	chart, err := loader.Load("hearsay")
	if err != nil {
		t.Fatal(err)
	}
	all, err := util.ToRenderValues(chart, values, common.ReleaseOptions{Name: "hearsay", Namespace: "default"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	files, err := engine.Render(chart, all)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if text := strings.TrimSpace(files[name]); path.Ext(name) == ".yaml" && text != "" {
			out.WriteString("---\n" + text + "\n")
		}
	}
	return out.Bytes()
}

// objects are the objects of one manifest.
type objects struct {
	pod      corev1.PodTemplateSpec
	services []corev1.Service
	set      *appsv1.StatefulSet
}

// decode reads a manifest. An unknown field or a wrong type fails the test.
func decode(t *testing.T, manifest []byte) objects {
	t.Helper()
	var all objects
	for documents := yaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(manifest))); ; {
		text, err := documents.Read()
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatal(err)
		}
		var kind struct{ Kind string }
		into := func(object any) {
			t.Helper()
			if err := strict.UnmarshalStrict(text, object); err != nil {
				t.Fatalf("%s: %v\n%s", kind.Kind, err, text)
			}
		}
		if err := strict.Unmarshal(text, &kind); err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		switch kind.Kind {
		case "DaemonSet":
			var set appsv1.DaemonSet
			into(&set)
			all.pod = set.Spec.Template
		case "StatefulSet":
			all.set = new(appsv1.StatefulSet)
			into(all.set)
			all.pod = all.set.Spec.Template
		case "Service":
			var service corev1.Service
			into(&service)
			all.services = append(all.services, service)
		case "PodDisruptionBudget":
			into(new(policyv1.PodDisruptionBudget))
		default:
			t.Fatalf("kind %q is not expected", kind.Kind)
		}
	}
}
