//go:build linux

package kubernetes

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

const (
	// kubectl 1.34 can mistake the successor of a StatefulSet's pod for that pod, and then waits for ever
	// (kubernetes/kubernetes#135562). awaitCluster waits for the successors instead.
	deletePods   = "kubectl delete pods --wait=false "
	deleteAgents = deletePods + "-l app.kubernetes.io/instance=hearsay"
)

// TestGuide runs the commands of the manual in kubelab. Each story has a namespace.
func TestGuide(t *testing.T) {
	admin := newOperator(t, "admin")
	// The third node is added in the first story. The DaemonSets of the others keep to the first two.
	admin.run("kubectl taint node node3 later:NoSchedule; kubectl label node node1 node2 pool=first")
	story := func(name string, play func(*operator)) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			play(newOperator(t, name))
		})
	}
	story("daemonset", (*operator).playDaemonSet)
	story("statefulset", (*operator).playStatefulSet)
	story("reinstall", (*operator).playReinstall)
	story("outside", (*operator).playMemberOutside)
	tree := releaseTree(t)
	story("daemonset-from-"+filepath.Base(tree), func(o *operator) { o.playUpgrade(tree, "DaemonSet") })
	story("statefulset-from-"+filepath.Base(tree), func(o *operator) { o.playUpgrade(tree, "StatefulSet") })
	story("manifest-of-"+filepath.Base(tree), func(o *operator) { o.playManifest(tree) })
}

// releaseTree returns the source tree of the last release.
func releaseTree(t testing.TB) string {
	t.Helper()
	list, err := exec.CommandContext(t.Context(), "../../tools/release").Output()
	must(t, err)
	commits := strings.Fields(string(list))
	return filepath.Join(labDir(t), "releases", commits[len(commits)-1])
}

// apart returns the flags for two agents that share nothing with other stories.
func (o *operator) apart() string {
	return "--set replicas=2,nodeSelector.pool=first,hostPath=/var/lib/" + o.namespace
}

func (o *operator) playDaemonSet() {
	o.install("")
	o.wantEmpty(2)
	members := o.awaitCluster(2)
	o.put("dark")
	for _, agent := range o.agents() {
		var info struct{ Self struct{ Zone string } }
		must(o.t, o.read(&agent, "/v1/hearsay/self", &info))
		if info.Self.Zone != "zone-"+agent.Spec.NodeName {
			o.t.Errorf("the agent of %s has the zone %q", agent.Spec.NodeName, info.Self.Zone)
		}
	}
	application := o.section("kubernetes.md", "An application", 2)
	o.run(application[0])
	o.awaitInstances(2)
	found := o.run(application[1])
	for _, pod := range o.pods("app=web") {
		for _, want := range []string{`"` + pod.Status.PodIP + `"`, "Address: " + pod.Status.PodIP} {
			if !strings.Contains(found, want) {
				o.t.Errorf("the application does not find %s:\n%s", want, found)
			}
		}
	}

	o.run(o.updateCommand())
	o.wantWhole(members, "dark")
	o.awaitInstances(2)

	pod := o.choosePod()
	o.restoreAndUndo(pod, members)
	o.run(pod + o.section("kubernetes.md", "Kubernetes", 2)[1] + "\ntar -tzf debug.tar.gz | grep members.json")

	old := o.keysInFile()
	o.run(pod + o.guide("Replace the key"))
	o.wantReplaced(old)
	o.run("kubectl taint node node3 later-") // its agent has only the key in the secret
	members = o.awaitCluster(3)
	o.wantWhole(members, "light")

	// The agents are frozen first, so they end by SIGKILL, without a goodbye. /proc has only the lab's processes.
	o.run(`kill -STOP $(grep -lszx HEARSAY_DATA_OWNER=hearsay.` + o.namespace + ` /proc/[0-9]*/environ | cut -d/ -f3)`)
	o.run(deleteAgents + " --grace-period=1")
	o.wantWhole(members, "light")
	o.awaitKeys()
	o.awaitInstances(2)
	o.run("kubectl scale deployment/web --replicas=1")
	o.awaitInstances(1)
	o.expelThirdNode()
}

// expelThirdNode follows the guide. It then lets the expelled agent start again, with the new Secret.
func (o *operator) expelThirdNode() {
	agents := o.agents()
	member := agents[slices.IndexFunc(agents, func(pod corev1.Pod) bool { return pod.Spec.NodeName == "node1" })]
	awaitKeyProblems := func(want ...string) {
		o.await(func() error {
			var problems []struct{ Code string }
			err := o.read(&member, "/v1/hearsay/problems", &problems)
			var got []string
			for _, p := range problems {
				if strings.HasPrefix(p.Code, "key") || p.Code == "expulsion-unfinished" {
					got = append(got, p.Code)
				}
			}
			if err == nil && !slices.Equal(got, want) {
				err = fmt.Errorf("%s has the problems %q, want %q", member.Name, got, want)
			}
			return err
		})
	}
	saveKey, _, _ := strings.Cut(o.guide("Replace the key"), "\n)\n")
	old := o.keysInFile()
	o.run("pod=" + member.Name + "\n" + saveKey + "\n)\n" + strings.ReplaceAll(o.guide("Expel a node"), "NODE", "node3"))
	o.wantReplaced(old)
	o.run("kubectl annotate pods --all --overwrite expelled=node3") // the kubelet then renews the secret
	awaitKeyProblems()
	o.run("kubectl taint node node3 expelled-") // other stories may have volumes there
	awaitKeyProblems("key-leaked")
}

// awaitInstances waits until each agent lists count instances of the application, and all of them pass.
func (o *operator) awaitInstances(count int) {
	o.t.Helper()
	for _, pod := range o.agents() {
		for _, path := range []string{"/v1/health/service/web", "/v1/health/service/web?passing"} {
			o.await(func() error {
				var instances []any
				err := o.read(&pod, path, &instances)
				if err == nil && len(instances) != count {
					err = fmt.Errorf("%s at %s: want %d: %v", path, pod.Name, count, instances)
				}
				return err
			})
		}
	}
}

// restoreAndUndo begins with the value dark, and ends with light.
func (o *operator) restoreAndUndo(pod string, members identities) {
	blocks := o.section("kubernetes.md", "Backup and restore", 3)
	o.run(pod + blocks[0])
	o.put("light")
	said := o.run("exec 2>&1\n" + pod + blocks[1])
	o.wantWhole(members, "dark")
	undo := regexp.MustCompile(`to go back to it: (.*)`).FindStringSubmatch(said)
	if undo == nil {
		o.t.Fatalf("the restore cannot be undone:\n%s", said)
	}
	o.run(pod + strings.Replace(blocks[2], "PRINTED_COMMAND", undo[1], 1))
	o.wantWhole(members, "light")
}

type key struct{ ID string }

// keysInFile returns the keys in the operator's ring.key, the primary one first.
func (o *operator) keysInFile() (keys []key) {
	must(o.t, json.Unmarshal([]byte(o.run("hearsay keys list --dir secret --json")), &keys))
	return keys
}

// awaitKeys waits until each agent has the keys of that file.
func (o *operator) awaitKeys() {
	o.t.Helper()
	want := o.keysInFile()
	for _, pod := range o.agents() {
		o.await(func() error {
			var keys []key
			err := o.read(&pod, "/v1/hearsay/keys", &keys)
			if err == nil && !slices.Equal(keys, want) {
				err = fmt.Errorf("%s has the keys %v, want %v", pod.Name, keys, want)
			}
			return err
		})
	}
}

func (o *operator) wantReplaced(old []key) {
	o.t.Helper()
	if now := o.keysInFile(); len(now) != 1 || now[0] == old[0] {
		o.t.Fatalf("the keys %v have become %v", old, now)
	}
	o.awaitKeys()
}

func (o *operator) playStatefulSet() {
	o.install("--set kind=StatefulSet")
	o.wantEmpty(3)
	members := o.awaitCluster(3)
	o.put("dark")
	o.run(o.scaleCommand())
	five := o.awaitCluster(5)
	o.run(deletePods + "hearsay-0 hearsay-2 hearsay-4")
	o.wantWhole(five, "dark")
	o.removed = []string{"hearsay-3", "hearsay-4"}
	o.run(o.scaleCommand() + " --set replicas=3")
	o.wantWhole(members, "dark")
	o.run(o.scaleCommand() + " --set replicas=0\nkubectl wait --for=delete pods -l app.kubernetes.io/instance=hearsay --timeout=5m")
	o.run(o.scaleCommand() + " --set replicas=3")
	o.wantWhole(members, "dark")

	// The successors of all pods also get a new token.
	blocks := o.section("keys.md", "Keys from files", 2)
	o.run("printf another-token-of-this-cluster > secret/token\n" + blocks[1] + "\n" + deleteAgents)
	o.wantWhole(members, "dark")
	o.restoreAndUndo(o.choosePod(), members)

	old := o.keysInFile()
	for i, step := range strings.Split(blocks[0], "\n") {
		keys := o.keysInFile()
		o.run(strings.NewReplacer(" ID ", " "+keys[len(keys)-1].ID+" ", " OLD ", " "+old[0].ID+" ").Replace(step) + "\n" + blocks[1])
		o.run(fmt.Sprint("kubectl annotate pods --all --overwrite step=", i)) // the kubelet then renews the secret, and not a minute later
		o.awaitKeys()
	}
	o.wantReplaced(old)
	o.wantWhole(members, "light")
}

func (o *operator) playReinstall() {
	o.install(o.apart() + ",fullnameOverride=discovery")
	first := o.awaitCluster(2)
	o.put("first")

	second := *o
	second.release = "second"
	o.run("helm get values hearsay -o yaml | helm install second deploy/kubernetes/hearsay --wait --values - --set fullnameOverride=")
	second.wantEmpty(2)
	if log := o.run("kubectl logs daemonset/second"); strings.Contains(log, "no longer installed") {
		o.t.Fatalf("the second release overlooks the first release:\n%s", log)
	}
	o.run("helm uninstall second")

	uninstall := o.guide("Uninstall, rename and several releases")
	o.run(uninstall + "\nmv secret first")
	o.install(o.apart())
	o.wantEmpty(2)

	_, withOldKey, _ := strings.Cut(o.section("install.md", "Kubernetes", 1)[0], "\n")
	// The data belongs to the release, whatever its objects are called.
	o.run(uninstall + "\nrm -r secret; mv first secret\n" + withOldKey + " " + o.apart() + ",nameOverride=agents")
	o.run("kubectl exec daemonset/hearsay-agents -- hearsay members")
	o.wantWhole(first, "first")

	renamed := *o
	renamed.release = "renamed"
	o.run(`helm get values hearsay -o yaml > values.yaml
helm uninstall hearsay --wait --cascade foreground
helm install renamed deploy/kubernetes/hearsay --wait --values values.yaml`)
	renamed.wantWhole(first, "first")
}

func (o *operator) playMemberOutside() {
	o.install("--set kind=StatefulSet,replicas=1")
	o.wantEmpty(1)
	// It has no seeds, so only the pod's command can bring the two together.
	outside := exec.CommandContext(o.t.Context(), "hearsay", "agent", "--name=outside", "--secret=secret", "--data=off", "--dns=off")
	outside.Dir = o.dir
	launch.ForTest(o.t, outside)
	o.run("hearsay info --ready --wait 2m; hearsay kv put mode outside\n" + o.guide("Members outside Kubernetes"))
	o.await(func() error { return o.read(&o.agents()[0], "/v1/kv/mode", new(any)) })
}

// playUpgrade installs the chart and the image of a release, upgrades both, and goes back. The upgrade adds a name
// override, which must neither rename the agents nor hide their protections from the chart.
func (o *operator) playUpgrade(tree, kind string) {
	o.checkOut(tree)
	o.install(o.apart() + ",settings.require-token=true,kind=" + kind + ",image.tag=" + filepath.Base(tree))
	members := o.awaitCluster(2)
	o.put("old")
	wantAllWrites := o.writeMeanwhile()
	o.checkOut("../..")
	upgrade := o.updateCommand() + " --set fullnameOverride=discovery"
	_, err := o.try(upgrade + ",settings.require-token=false")
	wantRefusal(o.t, err, "access control for reads")
	o.run(upgrade)
	o.run("kubectl get service/hearsay " + kind + "/hearsay")
	o.wantImage("2")
	o.wantWhole(members, "old")
	o.put("new")
	o.run("helm rollback hearsay --wait")
	o.wantImage(filepath.Base(tree))
	o.wantWhole(members, "new")
	wantAllWrites()
}

func (o *operator) wantImage(tag string) {
	o.t.Helper()
	for _, pod := range o.agents() {
		if image := pod.Spec.Containers[0].Image; !strings.HasSuffix(image, ":"+tag) {
			o.t.Fatalf("%s runs %s, want the tag %s", pod.Name, image, tag)
		}
	}
}

// playManifest runs today's image in a manifest of a release, made as demanding as a user may have written it: DNS
// lists only ready pods, and each pod starts only when the one before is ready. The first pod finds no seed then, and needs
// hearsay bootstrap.
func (o *operator) playManifest(tree string) {
	text, err := os.ReadFile(filepath.Join(tree, "deploy/kubernetes/cluster.yaml"))
	must(o.t, err)
	manifest := strings.NewReplacer("hearsay:latest", "registry.example.org/hearsay:1", "Parallel", "OrderedReady",
		"publishNotReadyAddresses: true", "publishNotReadyAddresses: false", "HEARSAY_STRICT_READY", "UNUSED").Replace(string(text))
	must(o.t, os.WriteFile(filepath.Join(o.dir, "cluster.yaml"), []byte(manifest), 0o600))
	secret, _, _ := strings.Cut(o.section("install.md", "Kubernetes", 1)[0], "helm ")
	o.run(secret + "kubectl apply -f cluster.yaml")
	o.run("for try in $(seq 120); do kubectl exec hearsay-0 -- hearsay bootstrap && exit 0; sleep 1; done; exit 1")
	members := o.awaitCluster(3)
	o.put("dark")
	o.wantWhole(members, "dark")
}
