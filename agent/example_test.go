package agent_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/hearsay-gossip/hearsay/agent"
)

// A program runs an agent of its own, with a new cluster.
func ExampleStart() {
	dir, err := os.MkdirTemp("", "agent")
	if err != nil {
		log.Fatal(err)
	}
	defer func() {
		if err := os.RemoveAll(dir); err != nil {
			log.Print(err)
		}
	}()
	secret := filepath.Join(dir, "secret")
	if _, err := agent.Init(secret); err != nil { // once for all agents: copy the directory to their hosts
		log.Fatal(err)
	}

	a, err := agent.Start(context.Background(), agent.Config{
		Name: "web-1", SecretDir: secret, DataDir: filepath.Join(dir, "data"),
		Network: agent.Local, Bind: "127.0.0.1:0", HTTP: "127.0.0.1:0", DNS: agent.NoDNS, // free ports of this host
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		log.Fatal(err)
	}
	for _, m := range a.Node().AvailableMembers() {
		fmt.Println(m.Name, "is", m.State)
	}
	fmt.Println(a.Close())
	// Output:
	// web-1 is alive
	// <nil>
}
