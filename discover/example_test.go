package discover_test

import (
	"context"
	"fmt"
	"log"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/discover"
	"github.com/hearsay-gossip/hearsay/seal"
)

// One program registers a service, and another program finds it.
func Example() {
	ctx := context.Background()
	server, err := hearsay.Start(ctx, hearsay.Config{Name: "server", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer server.Shutdown(ctx)
	offered, err := discover.New(server)
	if err != nil {
		log.Fatal(err)
	}
	if err := offered.Register(discover.Service{Name: "web", Port: 8080}); err != nil {
		log.Fatal(err)
	}

	browser, err := hearsay.Start(ctx, hearsay.Config{
		Name: "browser", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev"),
		Seeds: []string{server.Self().Addr.String()},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer browser.Shutdown(ctx)
	if err := browser.WaitReady(ctx); err != nil {
		log.Fatal(err)
	}
	services, err := discover.New(browser)
	if err != nil {
		log.Fatal(err)
	}
	for instances := range services.Watch(ctx, "web") { // now, and after each change
		if len(instances) > 0 {
			fmt.Println(instances[0].Node, "serves at", instances[0].Addr())
			break
		}
	}
	// Output: server serves at 127.0.0.1:8080
}

// An instance keeps its health when it is registered again, for example with another port.
func ExampleServices_Report() {
	ctx := context.Background()
	node, err := hearsay.Start(ctx, hearsay.Config{Name: "server", Bind: "127.0.0.1:0", Ring: seal.DevRing("dev")})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Shutdown(ctx)
	services, err := discover.New(node)
	if err != nil {
		log.Fatal(err)
	}

	if err := services.Register(discover.Service{Name: "web", Port: 8080}); err != nil {
		log.Fatal(err)
	}
	if err := services.Report("web", discover.Failing, "the database is down"); err != nil {
		log.Fatal(err)
	}
	if err := services.Register(discover.Service{Name: "web", Port: 8081}); err != nil {
		log.Fatal(err)
	}
	for _, i := range services.All("web") { // Find would leave this instance out
		fmt.Println(i.Port, i.Health)
	}
	// Output: 8081 critical
}
