//go:build linux

package kubernetes

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

const clusterPatience = 5 * time.Minute // as long as Helm waits

// labDir returns the directory of the cluster that runs beside the test.
func labDir(t testing.TB) string {
	t.Helper()
	dir := os.Getenv("KUBELAB")
	if dir == "" {
		t.Skip("needs a cluster: .ci/run kubernetes")
	}
	return dir
}

// operator is a user with a shell, a checkout, and a namespace in the lab.
type operator struct {
	t              testing.TB
	dir, namespace string
	release        string
	removed        []string // the members that have left for good
	writers        []string // the pods that have written a key of their own
	api            *apiServer
}

func newOperator(t testing.TB, namespace string) *operator {
	t.Helper()
	labDir(t)
	o := &operator{t: t, dir: t.TempDir(), namespace: namespace, release: "hearsay"}
	o.checkOut("../..")
	access := strings.Fields(o.run(`cp "$KUBELAB/kubeconfig" .
		{ kubectl create namespace ` + namespace + `; kubectl config set-context --current --namespace ` + namespace + `; } >&2
		kubectl config view --raw -o 'jsonpath={..server} {..token}'`))
	o.api = &apiServer{url: access[0], token: access[1], client: &http.Client{
		Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}, Timeout: patience,
	}}
	t.Cleanup(func() {
		if t.Failed() {
			state, _ := o.try(`kubectl get pods -o wide; kubectl events | tail -n 20; kubectl logs --prefix --tail 25 -l app.kubernetes.io/name=hearsay`)
			t.Log(state)
		}
		o.run("kubectl delete daemonsets,statefulsets,deployments --all")
	})
	return o
}

// checkOut makes the guide's path of the chart lead into a source tree.
func (o *operator) checkOut(tree string) {
	tree, err := filepath.Abs(tree)
	link := filepath.Join(o.dir, "deploy")
	must(o.t, err, os.RemoveAll(link), os.Symlink(filepath.Join(tree, "deploy"), link))
}

// try runs a script, and returns its standard output.
func (o *operator) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), clusterPatience+patience) // it also runs after the test
	defer cancel()
	var complaints strings.Builder
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = o.dir, &complaints, patience
	cmd.Env = append(os.Environ(), "KUBECONFIG="+filepath.Join(o.dir, "kubeconfig"))
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s\n%w\n%s%s", script, err, out, &complaints)
	}
	return strings.TrimSpace(string(out)), err
}

func (o *operator) run(script string) string {
	o.t.Helper()
	out, err := o.try(script)
	must(o.t, err)
	return out
}

var (
	heading    = regexp.MustCompile(`(?m)^#+ `)
	shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)\n```")
)

// section returns the blocks of commands below a heading of the manual. There must be count of them, so that
// a new one is not overlooked.
func (o *operator) section(page, title string, count int) (blocks []string) {
	o.t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	must(o.t, err)
	for _, part := range heading.Split(string(text), -1) {
		if strings.HasPrefix(part, title+"\n") {
			for _, found := range shellBlock.FindAllStringSubmatch(part, -1) {
				blocks = append(blocks, found[1])
			}
		}
	}
	if len(blocks) != count {
		o.t.Fatalf("%q of %s has %d blocks of commands, want %d", title, page, len(blocks), count)
	}
	return blocks
}

// guide returns the one block below a heading of the guide.
func (o *operator) guide(title string) string {
	o.t.Helper()
	return o.section("kubernetes.md", title, 1)[0]
}

// updateCommand returns the guide's command that replaces the image.
func (o *operator) updateCommand() string {
	o.t.Helper()
	return o.section("kubernetes.md", "Updates and scaling", 2)[0]
}

// scaleCommand returns the guide's command that sets the number of replicas.
func (o *operator) scaleCommand() string {
	o.t.Helper()
	return o.section("kubernetes.md", "Updates and scaling", 2)[1]
}

// install follows the manual, with more flags for Helm.
func (o *operator) install(flags string) {
	o.t.Helper()
	o.run(o.section("install.md", "Kubernetes", 1)[0] + " " + flags)
}

// choosePod returns a line that sets $pod as the guide does.
func (o *operator) choosePod() string {
	o.t.Helper()
	return o.run("{\n"+o.section("kubernetes.md", "Kubernetes", 2)[0]+"\n} >&2; echo pod=$pod") + "\n"
}

func (o *operator) await(check func() error) {
	o.t.Helper()
	must(o.t, launch.Await(context.Background(), clusterPatience, time.Second, check))
}

// pods returns the pods with a label that have an address, and are not being deleted.
func (o *operator) pods(label string) []corev1.Pod {
	o.t.Helper()
	var list corev1.PodList
	must(o.t, o.api.get(o.t, "/api/v1/namespaces/"+o.namespace+"/pods?labelSelector="+label, &list))
	return slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return p.DeletionTimestamp != nil || p.Status.PodIP == "" })
}

func (o *operator) agents() []corev1.Pod { return o.pods("app.kubernetes.io/instance=" + o.release) }

var podClient = &http.Client{Timeout: 20 * time.Second}

// request asks the agent in a pod, with the exact bytes of the token's file. Any status but 200 is an error.
func (o *operator) request(pod *corev1.Pod, method, path, body string) (string, error) {
	token, err := os.ReadFile(filepath.Join(o.dir, "secret/token"))
	must(o.t, err)
	req, err := http.NewRequestWithContext(o.t.Context(), method, "http://"+net.JoinHostPort(pod.Status.PodIP, "8500")+path, strings.NewReader(body))
	must(o.t, err)
	req.Header.Set("X-Consul-Token", string(token))
	resp, err := podClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s at %s: %s: %s", path, pod.Name, resp.Status, text)
	}
	return string(text), err
}

func (o *operator) read(pod *corev1.Pod, path string, into any) error {
	text, err := o.request(pod, http.MethodGet, path, "")
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(text), into)
}

// put sets the key that the tests follow through the life of a cluster. The first time, each agent also writes a key of its own.
func (o *operator) put(value string) {
	o.t.Helper()
	_, err := o.request(&o.agents()[0], http.MethodPut, "/v1/kv/mode?copies=all", value)
	must(o.t, err)
	if o.writers != nil {
		return
	}
	for _, pod := range o.agents() {
		_, err := o.request(&pod, http.MethodPut, "/v1/kv/of/"+pod.Name+"?copies=all", "")
		must(o.t, err)
		o.writers = append(o.writers, pod.Name)
	}
}

// wantEmpty checks, without waiting, that each of count agents says that the key does not exist.
func (o *operator) wantEmpty(count int) {
	o.t.Helper()
	agents := o.agents()
	if len(agents) != count {
		o.t.Fatalf("%d agents, want %d", len(agents), count)
	}
	for _, pod := range agents {
		if got, err := o.request(&pod, http.MethodGet, "/v1/kv/mode", ""); err == nil || !strings.Contains(err.Error(), "404 Not Found") {
			o.t.Fatalf("%s has %q, %v; want no key", pod.Name, got, err)
		}
	}
}

// identities has the ID of each live member, by its name.
type identities map[string]string

// awaitCluster waits until there are count agents, which are ready and see each other and nobody else.
func (o *operator) awaitCluster(count int) (live identities) {
	o.t.Helper()
	o.await(func() error {
		agents := o.agents()
		if len(agents) != count {
			return fmt.Errorf("%d agents, want %d", len(agents), count)
		}
		live = nil
		for _, pod := range agents {
			var members []struct{ Name, ID, State string }
			if err := o.read(&pod, "/v1/hearsay/members", &members); err != nil {
				return err
			}
			seen := make(identities)
			for _, m := range members {
				_, twice := seen[m.Name]
				switch {
				case m.State == "left" && slices.Contains(o.removed, m.Name):
				case m.State != "alive" || twice:
					return fmt.Errorf("%s sees %v", pod.Name, members)
				default:
					seen[m.Name] = m.ID
				}
			}
			if live != nil && !maps.Equal(seen, live) {
				return fmt.Errorf("%s sees %v, and another pod %v", pod.Name, seen, live)
			}
			live = seen
			status := pod.Status.ContainerStatuses[0]
			if status.RestartCount > 0 {
				o.t.Fatalf("%s has crashed: %v", pod.Name, status.LastTerminationState.Terminated)
			}
			if len(live) != count || !status.Ready {
				return fmt.Errorf("%s sees %v; ready: %v", pod.Name, members, status.Ready)
			}
		}
		return nil
	})
	return live
}

// wantWhole checks that the agents are the same nodes as before, and have a value.
func (o *operator) wantWhole(before identities, value string) {
	o.t.Helper()
	if now := o.awaitCluster(len(before)); !maps.Equal(now, before) {
		o.t.Fatalf("the members are %v, want %v", now, before)
	}
	for _, pod := range o.agents() {
		o.await(func() error {
			got, err := o.request(&pod, http.MethodGet, "/v1/kv/mode?raw", "")
			if err == nil && got != value {
				err = fmt.Errorf("%s has %q, want %q", pod.Name, got, value)
			}
			for _, writer := range o.writers {
				err = errors.Join(err, o.read(&pod, "/v1/kv/of/"+writer, new(any)))
			}
			return err
		})
	}
}
