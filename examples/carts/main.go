// Command carts keeps shopping carts in a sharded map. Any instance serves any cart, and the carts survive crashes,
// rolling restarts and a stop of all instances. Its HTTP interface has no authentication. The README of the examples shows
// how to run it, and kubernetes.yaml runs it in Kubernetes.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"log"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/telemetry"
	"github.com/hearsay-gossip/hearsay/rotation"
	"github.com/hearsay-gossip/hearsay/shard"
)

func main() {
	cfg := hearsay.LAN()
	flag.StringVar(&cfg.Name, "name", "a", "unique name of this instance")
	flag.StringVar(&cfg.Bind, "bind", "127.0.0.1:7001", "address for other instances")
	flag.StringVar(&cfg.Advertise, "advertise", "", "address at which they reach it, if that differs")
	flag.StringVar(&cfg.Zone, "zone", "", "rack or availability zone")
	join := flag.String("join", "", "addresses of other instances, separated by spaces")
	addr := flag.String("http", "127.0.0.1:8001", "address for clients")
	secret := flag.String("secret", "secret", "directory with ring.key")
	data := flag.String("data", "", "directory for the carts (default data-NAME)")
	flag.Parse()
	cfg.Seeds, cfg.DataDir = strings.Fields(*join), cmp.Or(*data, "data-"+cfg.Name)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, _, err := rotation.StartNode(ctx, cfg, *secret)
	if err == nil {
		server := &http.Server{Addr: *addr, ReadHeaderTimeout: 10 * time.Second}
		err = errors.Join(serve(ctx, node, server, server.ListenAndServe), node.Shutdown(ctx), node.Err())
	}
	if err != nil {
		log.Fatal(err)
	}
}

// union merges two carts. If both sides of a partition have changed a cart, it keeps all items.
func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// serve answers clients until ctx ends or the node stops, and then hands this instance's carts over.
func serve(ctx context.Context, node *hearsay.Node, server *http.Server, listen func() error) error {
	carts, errOpen := shard.Open(ctx, node, "carts", shard.Options[[]string]{Merge: union, TTL: 24 * time.Hour})
	metrics, errMetrics := telemetry.Handler(telemetry.ForNode(node))
	if err := errors.Join(errOpen, errMetrics); err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metrics)
	mux.HandleFunc("GET /ready", func(w http.ResponseWriter, r *http.Request) {
		reply(w, "ready", carts.WaitSettled(r.Context()))
	})
	mux.HandleFunc("GET /carts/{user}", func(w http.ResponseWriter, r *http.Request) {
		cart, _, err := carts.Get(r.Context(), r.PathValue("user"))
		reply(w, cart, err)
	})
	mux.HandleFunc("POST /carts/{user}/{item}", func(w http.ResponseWriter, r *http.Request) {
		cart, err := carts.Update(r.Context(), r.PathValue("user"), func(cart []string, _ bool) ([]string, error) {
			return union(cart, []string{r.PathValue("item")}), nil
		})
		reply(w, cart, err)
	})
	handler := http.TimeoutHandler(mux, 10*time.Second, "timeout")
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if ctx.Err() != nil {
			w.Header().Set("Connection", "close")
		}
		handler.ServeHTTP(w, r)
	})

	failed := make(chan error, 1)
	go func() { failed <- listen() }()
	var err error
	select {
	case err = <-failed:
	case <-ctx.Done():
		// Shutdown closes idle connections, which fails a request that is just being sent. Busy clients first hear that they must reconnect.
		time.Sleep(time.Second)
	case <-node.Done():
	}
	stopping, cancel := context.WithTimeout(context.Background(), 25*time.Second)
	defer cancel()
	return errors.Join(err, server.Shutdown(stopping), carts.Close(stopping))
}

func reply(w http.ResponseWriter, value any, err error) {
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(value) // the client may be gone
}
