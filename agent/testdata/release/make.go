// Command datadir writes the data directories of two agents that know each other,
// as a crash leaves them, and their secret. It is built with the source of a release.
package main

import (
	"context"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
)

// more writes what not all releases have. The more.go of each release adds to it, in the order of the releases.
var more []func(ctx context.Context, a *agent.Agent, askA, askB *client.Client)

// nodeB is the node of the second agent, for what its client cannot write.
var nodeB *hearsay.Node

// managementToken is empty for releases without ACLs.
var managementToken string

// configure changes the settings of each agent and its client, for what more needs.
var configure = func(*agent.Config, *client.Options) {}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	if err := write(ctx, os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func write(ctx context.Context, out string) error {
	secret := filepath.Join(out, "secret")
	if _, err := agent.Init(secret); err != nil {
		return err
	}
	live, err := os.MkdirTemp("", "datadir-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(live)
	start := func(name string, seeds ...string) (*agent.Agent, *client.Client) {
		// Agents write new keys into a copy, so the secret stays as an operator has installed it.
		own := filepath.Join(live, "secret-"+name)
		must(os.CopyFS(own, os.DirFS(secret)))
		must(os.Chmod(filepath.Join(own, "ring.key"), 0o600))
		cfg := agent.Config{
			Name: name, Bind: "127.0.0.1:0", HTTP: "127.0.0.1:0", SecretDir: own,
			DataDir: filepath.Join(live, name), Network: agent.Local, Seeds: seeds, Logger: slog.Default(),
		}
		var options client.Options
		configure(&cfg, &options)
		a, err := agent.Start(ctx, cfg)
		must(err)
		c, err := client.New(a.HTTPAddr().String(), options)
		must(err)
		return a, c
	}
	a, askA := start("a")
	defer a.Close()
	b, askB := start("b", a.Node().Self().Addr.String())
	defer b.Close()
	nodeB = b.Node()
	for len(a.Node().Members()) < 2 || len(b.Node().Members()) < 2 {
		time.Sleep(10 * time.Millisecond)
	}

	// Metadata of each node, with a deleted key.
	for name, c := range map[string]*client.Client{"a": askA, "b": askB} {
		for _, key := range []string{"role", "region", "old"} {
			_, err := c.SetMeta(ctx, key, []byte(key+" of "+name))
			must(err)
		}
		_, err := c.DeleteMeta(ctx, "old")
		must(err)
	}
	_, err = askA.SetMeta(ctx, "role", []byte("primary"))
	must(err)

	// Facts: plain values, one with flags, one that the other node overwrites, and some that it
	// deletes.
	all := client.Terms{Copies: -1}
	must(askA.Put(ctx, "config/mode", []byte("light"), all))
	must(askB.Put(ctx, "config/mode", []byte("dark"), all))
	must(askA.Put(ctx, "config/bytes", []byte{0, 255, 10}, client.Terms{Copies: -1, Flags: 42}))
	must(askB.Put(ctx, "config/empty", nil, all))
	for _, key := range []string{"gone/1", "gone/2", "gone/3"} {
		must(askA.Put(ctx, key, []byte("deleted"), all))
	}
	must(askB.Delete(ctx, "gone/1", all))
	_, err = askB.DeleteBelowOn(ctx, "gone/", client.Terms{})
	must(err)
	for i, n := range []*hearsay.Node{a.Node(), b.Node()} {
		facts := n.Facts("types")
		written := func(dot hearsay.Dot, err error) {
			must(err)
			must(n.WaitReplicated(ctx, dot, 2))
		}
		written(facts.Counter("hits").Add(ctx, int64(i)+2))
		written(facts.Set("tags").Add(ctx, n.Self().Name))
		written(facts.Set("tags").Add(ctx, "both"))
		written(facts.Register("owner").Put(ctx, n.Self().Name))
	}

	for _, write := range more {
		write(ctx, a, askA, askB)
	}

	// An event.
	r, err := a.Node().Broadcast(ctx, hearsay.Message{Topic: "deploy", Payload: []byte("v1")})
	must(err)
	_, err = r.Wait(ctx)
	must(err)

	for name, c := range map[string]*client.Client{"a": askA, "b": askB} { // returns when all of it is on disk
		must(c.Put(ctx, "last/"+name, []byte(name), all))
	}
	for _, name := range []string{"a", "b"} {
		must(os.CopyFS(filepath.Join(out, name), os.DirFS(filepath.Join(live, name))))
	}
	return nil
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
