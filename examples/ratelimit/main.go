// Command ratelimit limits each client's request rate across a whole cluster. A request for /CLIENT gets status 200, or
// 429 if that client has used its allowance. The README of the examples shows how to run it.
//
// Each client has a key in a sharded map, and an operation at the key's owner decides about its requests. The limit is
// therefore exact, whichever instances the client asks, and holds through rolling restarts and the crash of an instance.
// During a partition, a client can use its allowance on each side. It gets a new one when the partition ends, and after a
// stop of all instances.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

func main() {
	cfg := hearsay.LAN()
	cfg.Ring = seal.DevRing("ratelimit") // for one machine; see examples/carts for production keys
	var rule Rule
	flag.StringVar(&cfg.Name, "name", "a", "unique name of this instance")
	flag.StringVar(&cfg.Bind, "bind", "127.0.0.1:7001", "address for other instances")
	flag.IntVar(&rule.Limit, "limit", 2, "requests of each client in a period")
	flag.DurationVar(&rule.Period, "period", time.Minute, "length of that period")
	join := flag.String("join", "", "addresses of other instances, separated by spaces")
	addr := flag.String("http", "127.0.0.1:8001", "address for clients")
	flag.Parse()
	cfg.Seeds = strings.Fields(*join)
	if err := run(cfg, rule, *addr); err != nil {
		log.Fatal(err)
	}
}

func run(cfg hearsay.Config, rule Rule, addr string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := hearsay.Start(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, node.Shutdown(ctx)) }() // hands the keys over

	limiter, err := NewLimiter(ctx, node, rule)
	if err != nil {
		return err
	}
	if err := limiter.debts.WaitSettled(ctx); err != nil {
		return err
	}
	server := &http.Server{Addr: addr, Handler: handler(limiter), ReadHeaderTimeout: 10 * time.Second}
	context.AfterFunc(ctx, func() { _ = server.Close() }) // ListenAndServe reports the end
	if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

func handler(limiter *Limiter) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/{client}", func(w http.ResponseWriter, r *http.Request) {
		wait, err := limiter.Allow(r.Context(), r.PathValue("client"))
		switch {
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		case wait > 0:
			w.Header().Set("Retry-After", fmt.Sprintf("%.0f", math.Ceil(wait.Seconds())))
			http.Error(w, "refused", http.StatusTooManyRequests)
		default:
			fmt.Fprintln(w, "allowed")
		}
	})
	return mux
}
