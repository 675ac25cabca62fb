// Command webhooks delivers webhooks at their due times, and retries each until its receiver accepts it. PUT /jobs/ID?url=URL&in=DELAY
// submits one, with the body of the request. The HTTP interface has no authentication, so whoever reaches it can make the instances send
// requests to any URL. The README of the examples shows how to run it.
//
// Each job is a key of a sharded map. An instance follows the keys that it owns with WatchOwn, and keeps a timer for each, so the work
// moves with the keys when instances come, stop or crash. A job is delivered at least once. It may be repeated after a crash or during a
// partition, so each request has the job's ID as its Idempotency-Key. With -data, the jobs also survive a stop of all instances.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

const bodyMax = 64 << 10

func main() {
	cfg := hearsay.LAN()
	cfg.Ring = seal.DevRing("webhooks") // for one machine; see examples/carts for production keys
	flag.StringVar(&cfg.Name, "name", "a", "unique name of this instance")
	flag.StringVar(&cfg.Bind, "bind", "127.0.0.1:7001", "address for other instances")
	flag.StringVar(&cfg.DataDir, "data", "", "directory for the jobs (default: in memory)")
	join := flag.String("join", "", "addresses of other instances, separated by spaces")
	addr := flag.String("http", "127.0.0.1:8001", "address for clients")
	flag.Parse()
	cfg.Seeds = strings.Fields(*join)
	if err := run(cfg, *addr); err != nil {
		log.Fatal(err)
	}
}

func run(cfg hearsay.Config, addr string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	node, err := hearsay.Start(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, node.Shutdown(ctx)) }() // hands the jobs over

	scheduler, err := NewScheduler(ctx, node, post)
	if err != nil {
		return err
	}
	server := &http.Server{Addr: addr, Handler: handler(scheduler), ReadHeaderTimeout: 10 * time.Second}
	defer server.Close()
	ended := make(chan error, 2)
	go func() { ended <- server.ListenAndServe() }()
	go func() { ended <- scheduler.Run(ctx) }()
	return <-ended
}

func handler(scheduler *Scheduler) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /jobs/{id}", func(w http.ResponseWriter, r *http.Request) {
		body, errBody := io.ReadAll(http.MaxBytesReader(w, r.Body, bodyMax))
		delay, errDelay := time.ParseDuration(r.URL.Query().Get("in"))
		target, errURL := url.ParseRequestURI(r.URL.Query().Get("url"))
		if err := errors.Join(errBody, errDelay, errURL); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		job := Job{URL: target.String(), Body: string(body), Due: time.Now().Add(delay)}
		if err := scheduler.Submit(r.Context(), r.PathValue("id"), job); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusAccepted)
	})
	mux.HandleFunc("POST /print", func(_ http.ResponseWriter, r *http.Request) { // a receiver to try it with
		body, _ := io.ReadAll(io.LimitReader(r.Body, bodyMax)) // it prints what has arrived
		fmt.Printf("%s\n", body)
	})
	return mux
}

// post sends a job to its receiver.
func post(ctx context.Context, id string, job Job) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, job.URL, strings.NewReader(job.Body))
	if err != nil {
		return err
	}
	request.Header.Set("Idempotency-Key", url.PathEscape(id))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		return errors.New(response.Status)
	}
	return nil
}
