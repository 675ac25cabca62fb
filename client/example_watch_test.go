package client_test

import (
	"context"
	"log"
	"os"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// A program registers a service with a health check, and then watches its configuration in the KV store. With ACLs,
// its token needs write access to the service, and read access to the keys.
func ExampleClient_Watch() {
	ctx := context.Background()
	c, err := client.New("", client.Options{Token: os.Getenv("HEARSAY_TOKEN")}) // $HEARSAY_HTTP, or 127.0.0.1:8500
	if err != nil {
		log.Fatal(err)
	}
	c.OnProblem(func(problem string) { log.Print("warning: ", problem) })

	check := &api.CheckRegistration{TCP: "127.0.0.1:8080", Interval: "5s"}
	if err := c.Register(ctx, api.ServiceRegistration{Name: "web", Port: 8080, Check: check}); err != nil {
		log.Fatal(err)
	}

	for ; ; <-time.After(time.Second) { // a watch ends when the agent restarts, so start it again
		for change, err := range c.Watch(ctx, "config/") { // existing values first, then each change
			switch {
			case client.Retryable(err): // the agent is unreachable, still syncing, or busy
				log.Print(err)
			case err != nil:
				log.Fatal(err)
			case change.Value != nil: // nil for deletions and for markers such as api.ChangeResync
				log.Printf("%s = %s", change.Key, *change.Value)
			}
		}
	}
}
