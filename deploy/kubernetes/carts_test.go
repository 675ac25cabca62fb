//go:build linux

package kubernetes

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// TestCarts takes the manifest of examples/carts through the life of a service, in kubelab.
func TestCarts(t *testing.T) {
	o := newOperator(t, "carts")
	examples, err := filepath.Abs("../../examples")
	must(t, err, os.Symlink(examples, filepath.Join(o.dir, "examples")))
	t.Cleanup(func() {
		if t.Failed() {
			logs, _ := o.try("kubectl logs --prefix --tail 40 -l app=carts")
			t.Log(logs)
		}
	})
	o.run(o.guide("A program that embeds a node"))
	s := &shop{operator: o, addr: o.run("kubectl get service carts -o 'jsonpath={.spec.clusterIP}'"), carts: map[string][]string{}}
	s.awaitPods(3)
	o.await(func() error { // until kube-proxy has the first endpoint
		_, err := fetch(podClient, http.MethodGet, s.addr, "/ready")
		return err
	})

	s.underLoad("a rollout", func() {
		o.run("kubectl set image statefulset/carts carts=registry.example.org/carts:2; kubectl rollout status statefulset/carts")
		for _, pod := range s.awaitPods(3) {
			if image := pod.Spec.Containers[0].Image; !strings.HasSuffix(image, ":2") {
				t.Errorf("%s runs %s after the rollout", pod.Name, image)
			}
		}
	})
	s.underLoad("a scale-out", func() {
		o.run("kubectl scale statefulset/carts --replicas=5")
		s.awaitPods(5)
	})
	s.underLoad("a scale-in", func() {
		o.run("kubectl scale statefulset/carts --replicas=3")
		s.awaitPods(3)
	})

	old := s.awaitPods(3)
	o.run(deletePods + "-l app=carts")
	s.awaitPods(3, old...)
	s.wantAllCarts("the deletion of all pods")
}

// shop is the service carts, with what its customers have been told.
type shop struct {
	*operator
	addr string // of the Service

	mu    sync.Mutex
	items int
	carts map[string][]string // the acknowledged items of each user
}

func fetch(client *http.Client, method, addr, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(context.Background(), method, "http://"+addr+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s %s at %s: %s: %s", method, path, addr, resp.Status, text)
	}
	return text, err
}

// awaitPods waits until there are count pods, all of which are ready, and none of which is stopping or among some old ones.
func (s *shop) awaitPods(count int, old ...corev1.Pod) []corev1.Pod {
	s.t.Helper()
	var list corev1.PodList
	s.await(func() error {
		list = corev1.PodList{}
		must(s.t, s.api.get(s.t, "/api/v1/namespaces/"+s.namespace+"/pods", &list))
		if len(list.Items) != count {
			return fmt.Errorf("%d pods, want %d", len(list.Items), count)
		}
		for _, pod := range list.Items {
			statuses := pod.Status.ContainerStatuses
			isOld := slices.ContainsFunc(old, func(other corev1.Pod) bool { return other.UID == pod.UID })
			switch {
			case isOld, pod.DeletionTimestamp != nil, len(statuses) == 0:
				return fmt.Errorf("%s is being replaced", pod.Name)
			case statuses[0].RestartCount > 0:
				s.t.Fatalf("%s has crashed: %v", pod.Name, statuses[0].LastTerminationState.Terminated)
			case !statuses[0].Ready:
				return fmt.Errorf("%s is not ready", pod.Name)
			}
		}
		return nil
	})
	return list.Items
}

// underLoad makes a change while customers add items through the Service. No request may fail, and none is repeated.
func (s *shop) underLoad(what string, change func()) {
	s.t.Helper()
	ctx, stop := context.WithCancel(s.t.Context())
	var customers sync.WaitGroup
	defer customers.Wait()
	defer stop()
	before := s.items
	for i := range 4 { // half of them keep their connections open
		client := &http.Client{Transport: &http.Transport{DisableKeepAlives: i%2 == 0}, Timeout: podClient.Timeout}
		customers.Go(func() {
			defer client.CloseIdleConnections()
			for turn := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-turn {
				if err := s.addItem(client); err != nil {
					s.t.Errorf("during %s: %v", what, err)
				}
			}
		})
	}
	change()
	stop()
	customers.Wait()
	if s.t.Logf("%s: %d requests", what, s.items-before); s.items == before {
		s.t.Errorf("there was no request during %s", what)
	}
	s.wantAllCarts(what)
}

func (s *shop) addItem(client *http.Client) error {
	const users = 500 // so that most shards have a cart
	s.mu.Lock()
	s.items++
	user, item := fmt.Sprint("user", s.items%users), fmt.Sprint("item", s.items)
	s.mu.Unlock()
	if _, err := fetch(client, http.MethodPost, s.addr, "/carts/"+user+"/"+item); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.carts[user] = append(s.carts[user], item)
	return nil
}

// wantAllCarts reads each cart at each pod. A cart may be unavailable for some time, but must never lack an item.
func (s *shop) wantAllCarts(after string) {
	s.t.Helper()
	for _, pod := range s.pods("app=carts") {
		for user, want := range s.carts {
			var got []string
			s.await(func() error {
				text, err := fetch(podClient, http.MethodGet, net.JoinHostPort(pod.Status.PodIP, "8080"), "/carts/"+user)
				if err != nil {
					return err
				}
				return json.Unmarshal(text, &got)
			})
			if slices.ContainsFunc(want, func(item string) bool { return !slices.Contains(got, item) }) {
				s.t.Fatalf("after %s, %s has %q for %s, want %q", after, pod.Name, got, user, want)
			}
		}
	}
	s.t.Logf("after %s, each pod has all %d carts", after, len(s.carts))
}
