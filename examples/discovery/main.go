// Command discovery is a small web service that registers with its agent when it starts, and deregisters when you
// stop it with Ctrl-C. The agent checks it every second, so a proxy that asks the agent over DNS removes it soon
// after a crash. examples/README.md shows three such services behind HAProxy.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

func main() {
	listen := flag.String("listen", "127.0.0.1:8081", "where the service answers")
	agent := flag.String("agent", "127.0.0.1:8500", "the HTTP interface of the agent on this host")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *listen, *agent); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, listen, agentAddr string) error {
	agent, err := client.New(agentAddr, client.Options{})
	if err != nil {
		return err
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", listen)
	if err != nil {
		return err
	}
	addr := l.Addr().(*net.TCPAddr)
	server := &http.Server{
		ReadHeaderTimeout: 5 * time.Second,
		Handler:           http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, "hello from %d\n", addr.Port) }),
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(l) }()

	id := fmt.Sprintf("web-%d", addr.Port)
	err = agent.Register(ctx, api.ServiceRegistration{
		ID: id, Name: "web", Address: addr.IP.String(), Port: addr.Port,
		Check: &api.CheckRegistration{HTTP: "http://" + addr.String(), Interval: "1s", Timeout: "1s", Status: "passing"},
	})
	if err != nil {
		return errors.Join(err, server.Close())
	}
	fmt.Printf("%s answers on %s\n", id, addr)
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
	}
	// First nobody chooses the service any more, then it ends.
	last, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return errors.Join(agent.Deregister(last, id), server.Shutdown(last))
}
