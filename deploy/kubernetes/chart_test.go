package kubernetes

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/hearsay-gossip/hearsay/internal/agent/setting"
)

var update = flag.Bool("update", false, "rewrite the plain manifests")

func TestManifestsAreWhatTheChartRenders(t *testing.T) {
	for name, kind := range map[string]string{"agents.yaml": "DaemonSet", "cluster.yaml": "StatefulSet"} {
		text, err := helm(t, "template", "hearsay", "hearsay", "--set", "kind="+kind, "--kube-version=1.30.0")
		must(t, err)
		text = regexp.MustCompile(`(?m)^(# Source: .*)?\n`).ReplaceAllString(text, "")
		if *update {
			must(t, os.WriteFile(name, []byte(text), 0o644))
		}
		if kept, err := os.ReadFile(name); err != nil || string(kept) != text {
			t.Errorf("%s differs from the chart, %v: go test ./kubernetes -run Manifests -update", name, err)
		}
	}
}

func TestChartRefusesWhatItCannotPassOn(t *testing.T) {
	for flag, want := range map[string]string{
		"--set=extraEnv[0].name=HEARSAY_ZONE":           "use settings.zone",
		"--set=acl=on":                                  "want off, log or enforce",
		"--set=stopDelaySeconds=5s":                     "want a number of seconds",
		"--set=updateStrategy.rollingUpdate.maxSurge=1": "maxSurge must be 0",
		`--set=podLabels.app\.kubernetes\.io/name=x`:    "is set by the chart",
		"--set=fullnameOverride=My.Name":                "not a valid name",
		"--set=etcd.urls=http://etcd:2379":              "set both etcd.urls and etcd.prefixes",
		"--set=etcd.caSecret=ca":                        "set both etcd.urls and etcd.prefixes",
		"--set=etcd.urls=a,etcd.prefixes=b,etcd.user=c": "needs etcd.passwordSecret",
		"--set=kind=Deployment":                         "schema",
		"--set=tls=true":                                "schema",
		"--set=tolerations.key=a":                       "schema",
		"--set=kind=StatefulSet,replicas=many":          "schema",
		"--set=tls.clientCA=true":                       "needs tls.secret",
		"--set=settings.a b=1":                          "not the name of a setting",
		"--set-json=image.tag=1.10":                     "in quotes",
		"--set-json=settings.zone=2.50":                 "in quotes",
	} {
		if _, err := helm(t, "template", "hearsay", "hearsay", flag); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", flag, err, want)
		}
	}
}

// TestHelm installs and upgrades the chart with Helm, and reads what the API server has stored.
func TestHelm(t *testing.T) {
	s := startAPIServer(t)
	t.Run("every setting survives upgrades", s.testEverySetting)
	t.Run("what YAML takes for another type arrives as it was written", s.testOtherTypes)
	t.Run("ports and probes follow TLS and settings", s.testPorts)
	t.Run("pods are scheduled, updated and stopped as the values say", s.testScheduling)
	t.Run("placement, storage and additions reach the pod", s.testAdditions)
	t.Run("DNS and its Service prefer the zone", s.testPreferZone)
	t.Run("tokens are turned on and off", s.testACL)
	t.Run("the documented upgrade from the last release keeps ACLs and TLS", s.testDocumentedUpgrade)
	t.Run("an upgrade turns no protection off unless it is told to", s.testProtections)
	t.Run("an upgrade does not drop the owner of the data", s.testOwner)
	t.Run("an installed release keeps its names and protections under any override", s.testInstalledNames)
	t.Run("overrides that 0.7 ignored rename nothing", s.testIgnoredOverrides)
	t.Run("the chart can be added to an installed parent chart", s.testDependency)
	t.Run("the documented values for etcd reach the agent", s.testEtcd)
	t.Run("a quoted false keeps client certificates, with a warning", s.testQuotedClientCA)
	t.Run("the notes report unknown values", s.testUnknownValues)
}

// specimens has a value for each type of setting: in a file, in --set, and as the agent must get it.
var specimens = map[string][3]string{
	"string":        {`"a: {b} #c"`, `a: {b} #c`, `a: {b} #c`},
	"bool":          {"true", "true", "true"},
	"int":           {"4194304", "4194304", "4194304"},
	"uint32":        {"4294967295", "4294967295", "4294967295"},
	"time.Duration": {"90s", "90s", "90s"},
	"[]string":      {"[a=1s, 10.0.0.0/8, 7]", "{a=1s,10.0.0.0/8,7}", "a=1s,10.0.0.0/8,7"},
}

// settings returns the Go type of each setting of the agent, by the name of its variable.
func settings() map[string]string {
	all := map[string]string{"HEARSAY_CONFIG": "string"}
	for _, s := range setting.All() {
		all[s.Variable()] = s.Field.Type.String()
	}
	return all
}

func (s *apiServer) testEverySetting(t *testing.T) {
	file, flags, want := "settings:\n", []string{"--reset-values"}, make(map[string]string)
	for variable, kind := range settings() {
		name := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(variable, "HEARSAY_"), "_", "-"))
		value, known := specimens[kind]
		if !known {
			t.Fatalf("%s: no specimen of type %s", name, kind)
		}
		switch name { // the chart checks these
		case "acl":
			value = [3]string{"log", "log", "log"}
		case "require-token": // it excludes http-read-networks
			value = [3]string{"false", "false", "false"}
		}
		file += fmt.Sprintf("  %s: %s\n", name, value[0])
		flags = append(flags, fmt.Sprintf("--set=settings.%s=%s", name, value[1]))
		want[variable] = value[2]
	}
	check := func(after string, r release) {
		t.Helper()
		if !maps.Equal(r.env, want) || len(r.agent.Env) != len(want) {
			t.Errorf("after %s the agent has %v, want %v", after, r.agent.Env, want)
		}
	}
	plain := s.apply(t, "all", "")
	check("a file", s.apply(t, "all", file))
	check("--set", s.apply(t, "all", "", flags...))
	check("--reuse-values", s.apply(t, "all", "", "--reuse-values", "--set=image.tag=2"))
	if r := s.apply(t, "all", "", "--reset-values"); !reflect.DeepEqual(r.pod, plain.pod) {
		t.Errorf("without the settings the pod is %v, want %v", r.pod, plain.pod)
	}
	check("a file, without server-side apply", s.apply(t, "all", file, "--server-side=false"))
}

func (s *apiServer) testOtherTypes(t *testing.T) {
	if r := s.apply(t, "types", "", "--set=kind=StatefulSet,image.repository=example.org/hearsay,image.tag=1"); r.agent.Image != "example.org/hearsay:1" {
		t.Errorf("the image is %s", r.agent.Image)
	}
	r := s.apply(t, "types", `
kind: StatefulSet
image: {tag: 20261226}
secret: 7
podAnnotations: {prometheus.io/scrape: true, prometheus.io/port: 8500}
nodeSelector: {rack: 1}
resources: {requests: {cpu: 0.1, memory: 67108864}}
tolerations: [{operator: Exists}]
settings: {dns: off, audit-log: off, acl: off, pprof: off, http-socket-mode: 0660, dns-ttls: {web: 10s, "*": 0}, LOG_LEVEL: warn, data: null, members-max: 0}
`)
	if r.agent.Image != "hearsay:20261226" || r.pod.Annotations["prometheus.io/port"] != "8500" || r.pod.Spec.NodeSelector["rack"] != "1" {
		t.Errorf("image %s, annotations %v, nodes %v", r.agent.Image, r.pod.Annotations, r.pod.Spec.NodeSelector)
	}
	for name, want := range map[string]string{
		"DNS": "off", "AUDIT_LOG": "off", "ACL": "off", "PPROF": "false", "HTTP_SOCKET_MODE": "0660", "DNS_TTLS": "*=0,web=10s",
		"LOG_LEVEL": "warn", "DATA": "/var/lib/hearsay", "MEMBERS_MAX": "0",
	} {
		if got := r.env["HEARSAY_"+name]; got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func (s *apiServer) testPorts(t *testing.T) {
	const local, exec = "127.0.0.1:8500,https://:8501", "/usr/bin/hearsay info --ready"
	for _, c := range []struct{ values, http, ports, ready string }{
		{"hostNetwork: true", ":8500", "8500>8500 53>8600 53>8600", "HTTP http"},
		{"tls: {secret: own, plaintext: true, clientCA: true}", ":8500,https://:8501", "8500>8500 8501>8501 53>8600 53>8600", "HTTP http"},
		{"tls: {secret: own}", local, "8501>8501 53>8600 53>8600", "HTTPS https"},
		{"tls: {secret: own, clientCA: true}", local, "8501>8501 53>8600 53>8600", exec},
		{`settings: {http: ["localhost:1", ":80"], dns: ":5353", bind: ":7000"}`, "localhost:1,:80", "8500>80 53>5353 53>5353", "HTTP http"},
		{"settings: {http: 127.0.0.1:8500, dns: off}", "127.0.0.1:8500", "", exec},
	} {
		r := s.apply(t, "ports", c.values)
		var ports []string
		for _, p := range r.service.Spec.Ports {
			for _, own := range r.agent.Ports {
				if own.Name == p.TargetPort.StrVal {
					ports = append(ports, fmt.Sprintf("%d>%d", p.Port, own.ContainerPort))
				}
			}
		}
		var ready string
		if get := r.agent.ReadinessProbe.HTTPGet; get != nil {
			ready = string(get.Scheme) + " " + get.Port.StrVal
		} else {
			ready = strings.Join(r.agent.ReadinessProbe.Exec.Command, " ")
		}
		if r.env["HEARSAY_HTTP"] != c.http || strings.Join(ports, " ") != c.ports || ready != c.ready {
			t.Errorf("%s: http %s, ports %v, readiness %q", c.values, r.env["HEARSAY_HTTP"], ports, ready)
		}
		if live := r.agent.LivenessProbe; live.TCPSocket != nil || (live.Exec != nil) != (c.ready == exec) {
			t.Errorf("%s: a hung agent may pass the liveness probe %v", c.values, live)
		}
		if strings.Contains(c.values, "bind") && (r.env["HEARSAY_JOIN"] != "ports-members:7000" || r.agent.Ports[0].ContainerPort != 7000) {
			t.Errorf("%s: joins %s, listens at %v", c.values, r.env["HEARSAY_JOIN"], r.agent.Ports[0])
		}
		if !strings.HasPrefix(c.values, "tls") {
			continue
		}
		mount, volume := r.agent.VolumeMounts[1], r.pod.Spec.Volumes[1]
		if volume.Name != mount.Name || volume.Secret.SecretName != "own" ||
			r.env["HEARSAY_TLS_CERT"] != mount.MountPath+"/tls.crt" || r.env["HEARSAY_TLS_KEY"] != mount.MountPath+"/tls.key" ||
			(r.env["HEARSAY_TLS_CLIENT_CA"] == mount.MountPath+"/ca.crt") != strings.Contains(c.values, "clientCA") {
			t.Errorf("%s: %+v is mounted at %s, and the settings are %v", c.values, volume, mount.MountPath, r.env)
		}
	}
}

func (s *apiServer) testScheduling(t *testing.T) {
	for _, kind := range []string{"DaemonSet", "StatefulSet"} {
		// Each example of values.yaml is an upgrade, since the API server has added defaults by then.
		for _, strategy := range []string{"{}", "{type: OnDelete}", "{rollingUpdate: {maxUnavailable: 10%, maxSurge: null}}", "{type: null, rollingUpdate: null}"} {
			s.apply(t, strings.ToLower(kind), "updateStrategy: "+strategy, "--set=kind="+kind)
		}
		r := s.apply(t, strings.ToLower(kind), `
priorityClassName: system-node-critical
imagePullSecrets: [{name: one}, two]
updateStrategy: {type: OnDelete}
stopDelaySeconds: 40
`, "--set=kind="+kind)
		spec := &r.pod.Spec
		got := fmt.Sprintln(spec.PriorityClassName, spec.ImagePullSecrets, r.strategy, r.agent.Lifecycle.PreStop.Sleep.Seconds, *spec.TerminationGracePeriodSeconds)
		if want := "system-node-critical [{one} {two}] OnDelete 40 70\n"; got != want {
			t.Errorf("%s has %q, want %q", kind, got, want)
		}
	}
}

func (s *apiServer) testAdditions(t *testing.T) {
	r := s.apply(t, "more", `
kind: StatefulSet
storageClass: fast
podLabels: {tier: 1}
serviceAccountName: cloud
affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: rack, labelSelector: {}}]}}
topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}
  - {maxSkew: 1, topologyKey: rack, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {a: b}}}
extraVolumes: [{name: tools, emptyDir: {}}]
extraVolumeMounts: [{name: tools, mountPath: /tools}]
extraEnv: [{name: REGION, value: eu}]
initContainers: [{name: copy, image: tools}]
settings: {join: [no-more-members, "exec:list a,b"]}
`)
	var set appsv1.StatefulSet
	must(t, s.get(t, "/apis/apps/v1/namespaces/default/statefulsets/more", &set))
	spec := &r.pod.Spec
	for want, got := range map[string]any{
		"fast":     *set.Spec.VolumeClaimTemplates[0].Spec.StorageClassName,
		"1":        r.pod.Labels["tier"],
		"cloud":    spec.ServiceAccountName,
		"rack":     spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].TopologyKey,
		"more":     spec.TopologySpreadConstraints[0].LabelSelector.MatchLabels["app.kubernetes.io/instance"],
		"map[a:b]": spec.TopologySpreadConstraints[1].LabelSelector.MatchLabels,
		"tools":    spec.Volumes[1].Name,
		"/tools":   r.agent.VolumeMounts[2].MountPath,
		"eu":       r.env["REGION"],
		"copy":     spec.InitContainers[0].Name,
		"":         r.env["HEARSAY_JOIN"] + r.env["HEARSAY_STRICT_READY"],

		"[agent --join=no-more-members --join=exec:list a,b]": r.agent.Args,
	} {
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %q", got, want)
		}
	}
}

func TestPodsStopAtOnceIfTheyMustNotOrCannotWait(t *testing.T) {
	for flag, waits := range map[string]bool{
		"--kube-version=1.29.0": false, "--kube-version=v1.30.2-eks-1": true, "--set=stopDelaySeconds=0": false, "--set=stopDelaySeconds=null": true,
	} {
		text, err := helm(t, "template", "hearsay", "hearsay", flag)
		must(t, err)
		if strings.Contains(text, "sleep: {seconds: 5}") != waits || strings.Contains(text, "preStop") != waits {
			t.Errorf("%s: want a delay: %v\n%s", flag, waits, text)
		}
	}
}

func (s *apiServer) testPreferZone(t *testing.T) {
	for _, c := range []struct{ release, kind, service string }{{"near", "DaemonSet", "near-dns"}, {"close", "StatefulSet", "close"}} {
		for values, isOn := range map[string]bool{
			"dnsPreferZone: true": true, "settings: {dns-prefer-zone: true}": true, "dnsPreferZone: false": false,
			"{dnsPreferZone: true, settings: {dns-prefer-zone: false}}": false,
		} {
			r := s.apply(t, c.release, values, "--set=kind="+c.kind)
			var service corev1.Service
			must(t, s.get(t, "/api/v1/namespaces/default/services/"+c.service, &service))
			if (r.env["HEARSAY_DNS_PREFER_ZONE"] == "true") != isOn || (service.Spec.TrafficDistribution != nil) != isOn {
				t.Errorf("%s with %s: the agent has %v, and the Service %v", c.kind, values, r.env, &service.Spec)
			}
		}
	}
}

func TestReadNetworksReachTheAgentsUnlessReadsNeedTokens(t *testing.T) {
	const networks = "--set=httpReadNetworks={10.244.0.0/16,fd00::/64}"
	text, err := helm(t, "template", "hearsay", "hearsay", networks)
	must(t, err)
	if !strings.Contains(text, `{name: HEARSAY_HTTP_READ_NETWORKS, value: "10.244.0.0/16,fd00::/64"}`) {
		t.Errorf("the agents lack the networks:\n%s", text)
	}
	for _, flag := range []string{"--set=acl=enforce", "--set=settings.require-token=true"} {
		if _, err := helm(t, "template", "hearsay", "hearsay", networks, flag); err == nil {
			t.Errorf("%s is accepted, although the agents would not start", flag)
		}
	}
}

func TestServicesPreferTheZoneInTheWordsOfTheirKubernetes(t *testing.T) {
	for version, want := range map[string]string{"1.30.0": "", "v1.31.2-eks-1": "PreferClose", "1.35.0": "PreferSameZone"} {
		text, err := helm(t, "template", "hearsay", "hearsay", "--set=dnsPreferZone=true", "--kube-version="+version)
		must(t, err)
		const field = "trafficDistribution: "
		if got := strings.TrimPrefix(regexp.MustCompile(field+".*").FindString(text), field); got != want {
			t.Errorf("%s: %q, want %q", version, got, want)
		}
	}
}

func (s *apiServer) testACL(t *testing.T) {
	for _, c := range [][2]string{
		{"acl: log", "log /etc/hearsay/default-token"}, {"settings: {acl: enforce}", "enforce /etc/hearsay/default-token"}, {"acl: off", " "},
	} {
		env := s.apply(t, "acl", c[0], "--set=aclDefaultToken=true").env
		if got := env["HEARSAY_ACL"] + " " + env["HEARSAY_ACL_DEFAULT_TOKEN_FILE"]; got != c[1] {
			t.Errorf("%s: %q, want %q", c[0], got, c[1])
		}
	}
}
