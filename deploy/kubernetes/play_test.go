//go:build linux

package kubernetes

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

// size is how many pods the cluster has: kubectl scale --replicas=10.
const size = 10

// TestClusterThroughItsLife does to real agents what Kubernetes does to the pods of
// cluster.yaml, and checks that each keeps its identity and no fact is lost.
func TestClusterThroughItsLife(t *testing.T) {
	netlab.Require(t)
	manifest, err := os.ReadFile("cluster.yaml")
	if err != nil {
		t.Fatal(err)
	}
	k := newKubelet(t, decode(t, manifest))

	// As with podManagementPolicy: OrderedReady, the strictest order.
	for i := range size {
		k.start(i)
		k.awaitReady(i)
	}
	k.awaitMembers()
	ids := k.ids()
	for i := range size {
		k.put(i, fmt.Sprintf("config/%d", i), fmt.Sprintf("of pod %d", i))
	}

	begun := time.Now()
	whole := func(after string) {
		t.Helper()
		t.Logf("%s took %v", after, time.Since(begun).Round(10*time.Millisecond))
		k.awaitMembers()
		if now := k.ids(); !slices.Equal(now, ids) {
			t.Errorf("after %s the members are %v, want %v", after, now, ids)
		}
		for reader := range size {
			for i := range size {
				k.awaitValue(reader, fmt.Sprintf("config/%d", i), fmt.Sprintf("of pod %d", i))
			}
		}
		begun = time.Now()
	}
	whole("the first writes")

	for i := size - 1; i >= 0; i-- { // from the last to the first, each at a new address
		k.stop(i)
		k.start(i)
		k.awaitReady(i)
	}
	whole("a rolling update")

	half := []int{0, 2, 4, 6, 8}
	k.stop(half...)
	for _, i := range half {
		k.start(i)
	}
	for _, i := range half {
		k.awaitReady(i)
	}
	whole("the eviction of half")

	// A new token: kubectl replaces the secret, and pods read it when they restart.
	k.replaceSecret("token", "another-token-of-this-cluster\n")
	all := []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}
	k.stop(all...)
	for i := range size {
		k.start(i)
	}
	for i := range size {
		k.awaitReady(i)
	}
	whole("a restart of all with a new secret")
	k.put(0, "config/0", "of pod 0")

	// A new ring key, in the steps of the manual. No pod restarts.
	before := k.keys(0)[0].ID
	k.changeKey("install")
	k.awaitKeys(2, before)
	fresh := k.keys(0)[1].ID
	k.changeKey("use", fresh)
	k.awaitKeys(2, fresh)
	k.changeKey("remove", before)
	k.awaitKeys(1, fresh)
	whole("a new ring key")
}

// changeKey runs one step of hearsay keys on the secret's file, and applies the result.
func (k *kubelet) changeKey(step ...string) {
	k.t.Helper()
	dir := filepath.Join(k.dir, "made")
	text, err := exec.CommandContext(k.t.Context(), k.program, append(append([]string{"keys"}, step...), "--dir", dir)...).CombinedOutput()
	if err != nil {
		k.t.Fatalf("hearsay keys %v: %v\n%s", step, err, text)
	}
	ring, err := os.ReadFile(filepath.Join(dir, "ring.key"))
	must(k.t, err)
	k.replaceSecret("ring.key", string(ring))
	k.renewSecrets()
}

type key struct {
	ID string `json:"id"`
}

// keys returns the ring keys of a pod, the primary key first.
func (k *kubelet) keys(i int) (all []key) {
	k.t.Helper()
	status, text := k.request(i, "GET", "/v1/hearsay/keys", "")
	if err := json.Unmarshal([]byte(text), &all); err != nil || len(all) == 0 {
		k.t.Fatalf("pod %d: %d %s", i, status, text)
	}
	return all
}

// awaitKeys waits until every pod has count keys, and seals with the primary one.
func (k *kubelet) awaitKeys(count int, primary string) {
	k.t.Helper()
	for i := range size {
		k.await(fmt.Sprintf("pod %d has %d keys", i, count), func() error {
			if all := k.keys(i); len(all) != count || all[0].ID != primary {
				return fmt.Errorf("%v", all)
			}
			return nil
		})
	}
}

// ids returns the identity of each pod, in order.
func (k *kubelet) ids() []string {
	k.t.Helper()
	var ids []string
	for i := range size {
		_, text := k.request(i, "GET", "/v1/hearsay/self", "")
		var self struct {
			Self struct {
				ID string `json:"id"`
			} `json:"self"`
		}
		if err := json.Unmarshal([]byte(text), &self); err != nil || self.Self.ID == "" {
			k.t.Fatalf("pod %d: %v: %s", i, err, text)
		}
		ids = append(ids, self.Self.ID)
	}
	return ids
}

// awaitMembers waits until every pod sees all others alive.
func (k *kubelet) awaitMembers() {
	k.t.Helper()
	for i := range size {
		k.await(fmt.Sprintf("pod %d sees all others", i), func() error {
			status, text := k.request(i, "GET", "/v1/hearsay/members", "")
			var members []struct {
				Name  string `json:"name"`
				State string `json:"state"`
			}
			if err := json.Unmarshal([]byte(text), &members); err != nil {
				return fmt.Errorf("%d: %w: %s", status, err, text)
			}
			alive := 0
			for _, m := range members {
				if m.State == "alive" {
					alive++
				}
			}
			if alive != size || len(members) != size {
				return fmt.Errorf("%d members, %d alive: %v", len(members), alive, members)
			}
			return nil
		})
	}
}

func (k *kubelet) put(i int, key, value string) {
	k.t.Helper()
	if status, text := k.request(i, "PUT", "/v1/kv/"+key, value); status != 200 {
		k.t.Fatalf("pod %d rejected %s: %d %s", i, key, status, text)
	}
}

func (k *kubelet) awaitValue(i int, key, want string) {
	k.t.Helper()
	k.await(fmt.Sprintf("pod %d has %s", i, key), func() error {
		if status, text := k.request(i, "GET", "/v1/kv/"+key+"?raw", ""); strings.TrimSpace(text) != want {
			return fmt.Errorf("%d %q", status, text)
		}
		return nil
	})
}
