package client_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
)

// startAgent starts an agent on free ports of this host. It returns the address of its HTTP
// interface, and a function that stops it.
func startAgent() (addr string, stop func()) {
	dir, err := os.MkdirTemp("", "client")
	if err != nil {
		log.Fatal(err)
	}
	secret := filepath.Join(dir, "secret")
	if _, err := agent.Init(secret); err != nil {
		log.Fatal(err)
	}
	a, err := agent.Start(context.Background(), agent.Config{
		Name: "web-1", SecretDir: secret, Network: agent.Local, Bind: "127.0.0.1:0", HTTP: "127.0.0.1:0", DNS: agent.NoDNS,
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		log.Fatal(err)
	}
	return a.HTTPAddr().String(), func() {
		if err := a.Close(); err != nil {
			log.Print(err)
		}
		if err := os.RemoveAll(dir); err != nil {
			log.Print(err)
		}
	}
}

// A program lists the members that an agent knows.
func Example() {
	addr, stop := startAgent()
	defer stop()

	c, err := client.New(addr, client.Options{}) // "" is the agent of this host
	if err != nil {
		log.Fatal(err)
	}
	defer c.CloseIdle()
	members, err := c.Members(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	for _, m := range members {
		fmt.Println(m.Name, "is", m.State)
	}
	// Output: web-1 is alive
}

// A value that one program writes can be read at any agent of the cluster.
func ExampleClient_Put() {
	addr, stop := startAgent()
	defer stop()
	c, err := client.New(addr, client.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer c.CloseIdle()

	ctx := context.Background()
	if err := c.Put(ctx, "config/mode", []byte("dark"), client.Terms{}); err != nil {
		log.Fatal(err)
	}
	value, err := c.Value(ctx, "config/mode")
	fmt.Println(string(value), err)
	// Output: dark <nil>
}
