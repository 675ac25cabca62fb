package kubernetes

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// writeMeanwhile writes new keys at each agent in turn, including those that are starting or stopping. The function
// that it returns ends the writes, and checks that all agents have each key whose write was acknowledged.
func (o *operator) writeMeanwhile() (wantAll func()) {
	ctx, stop := context.WithCancel(o.t.Context())
	var writer sync.WaitGroup
	var acknowledged []string
	tried := 0
	writer.Go(func() {
		for turn := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-turn {
			var list corev1.PodList
			if o.api.get(o.t, "/api/v1/namespaces/"+o.namespace+"/pods", &list) != nil {
				continue
			}
			for _, pod := range slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return p.Status.PodIP == "" }) {
				tried++
				key := "load/" + strconv.Itoa(tried)
				if _, err := o.request(&pod, http.MethodPut, "/v1/kv/"+key, ""); err == nil {
					acknowledged = append(acknowledged, key)
				}
			}
		}
	})
	o.t.Cleanup(writer.Wait)
	return func() {
		o.t.Helper()
		stop()
		writer.Wait()
		if o.t.Logf("%d of %d writes were acknowledged", len(acknowledged), tried); len(acknowledged) == 0 {
			o.t.Error("no write succeeded")
		}
		for _, pod := range o.agents() {
			o.await(func() error { return o.hasKeys(&pod, acknowledged) })
		}
	}
}

// hasKeys returns an error unless an agent has all of some keys below load/.
func (o *operator) hasKeys(pod *corev1.Pod, keys []string) error {
	var present []string
	if err := o.read(pod, "/v1/kv/load/?keys", &present); err != nil {
		return err
	}
	if lost := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return slices.Contains(present, key) }); len(lost) > 0 {
		return fmt.Errorf("%s lacks %q", pod.Name, lost)
	}
	return nil
}
