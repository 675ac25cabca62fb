package shards

import (
	"context"
	"crypto/tls"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/valkey-io/valkey-go"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// valkeyConfig takes the number of a server, its directory, and the file with the certificate and its key. A server
// makes no snapshots and never rewrites its log, and a replica that lags during a load is not disconnected.
const valkeyConfig = `
bind 127.0.0.1
port 0
tls-port 638%[1]d
tls-cert-file %[3]q
tls-key-file %[3]q
tls-ca-cert-file %[3]q
tls-auth-clients no
tls-replication yes
dir %[2]q
save ""
appendfsync always
auto-aof-rewrite-percentage 0
repl-diskless-sync-delay 0
client-output-buffer-limit replica 0 0 0
maxmemory-policy allkeys-lru
`

const (
	// msetKeys is how many keys one MSET writes. Larger batches would block the server for milliseconds.
	msetKeys = 1000
	// scanKeys is how many keys one SCAN visits.
	scanKeys = 1000
	// groupMax is about how many writes can share a WAIT.
	groupMax = 1024
)

// startValkey starts a primary and its replicas, and connects to the primary.
func (c *cluster) startValkey(ctx context.Context, program string) (store, error) {
	identity, roots, err := c.writeIdentity()
	if err != nil {
		return nil, err
	}
	for i := range c.members {
		dir := filepath.Join(c.dir, fmt.Sprint("n", i))
		if err := os.Mkdir(dir, 0o700); err != nil {
			return nil, err
		}
		if err := os.WriteFile(dir+".conf", fmt.Appendf(nil, valkeyConfig, i, dir, identity), 0o600); err != nil {
			return nil, err
		}
		cmd := exec.Command(program, dir+".conf", "--maxmemory", fmt.Sprint(c.cacheBytes))
		if c.durable {
			cmd.Args = append(cmd.Args, "--appendonly", "yes")
		}
		if i > 0 {
			cmd.Args = append(cmd.Args, "--replicaof", "127.0.0.1", "6380")
		}
		if _, err := c.start(cmd); err != nil {
			return nil, err
		}
	}
	p := primary{durable: c.durable, writes: make(chan valkeyWrite, groupMax)}
	err = launch.Await(ctx, formMax, 100*time.Millisecond, func() (err error) {
		p.client, err = valkey.NewClient(valkey.ClientOption{
			InitAddress: []string{"127.0.0.1:6380"}, TLSConfig: &tls.Config{RootCAs: roots}, ForceSingleClient: true,
			PipelineMultiplex: -1, YieldBeforeFlush: true, // all reads share one connection, and its system calls
		})
		return err
	})
	if err != nil {
		return nil, c.explain(err)
	}
	var release func()
	p.writer, release = p.client.Dedicate()
	c.leave = func() {
		close(p.writes)
		release()
		p.client.Close()
	}
	if err := p.commit(copies-1, p.client.B().Set().Key("ready").Value("").Build()); err != nil { // until all replicas have joined
		return nil, c.explain(err)
	}
	go p.commitWrites()
	return p, nil
}

// primary is the client of a primary. Its calls ignore their contexts, since the client passes a call that can be
// canceled through two more goroutines.
type primary struct {
	client  valkey.Client
	writer  valkey.DedicatedClient // a WAIT covers the earlier writes of its own connection
	durable bool
	writes  chan valkeyWrite
}

type valkeyWrite struct {
	cmd  valkey.Completed
	done chan error
}

// write runs a command, and returns when the primary and one replica have its effect.
func (p primary) write(cmd valkey.Completed) error {
	done := make(chan error, 1)
	p.writes <- valkeyWrite{cmd, done}
	return <-done
}

// commitWrites lets concurrent writes share a round trip and a WAIT. That command blocks its connection, so each caller
// would otherwise need a connection of its own, which takes several times the CPU time.
func (p primary) commitWrites() {
	for first := range p.writes {
		group := []valkeyWrite{first}
		for range len(p.writes) {
			group = append(group, <-p.writes)
		}
		err := p.commit(1, generate(len(group), func(i int) valkey.Completed { return group[i].cmd })...)
		for _, w := range group {
			w.done <- err
		}
	}
}

// commit sends commands, and waits until a number of replicas have them. It fails if any command does.
func (p primary) commit(replicas int64, cmds ...valkey.Completed) error {
	ctx, cancel := context.WithTimeout(context.Background(), formMax)
	defer cancel()
	wait := p.writer.B().Wait().Numreplicas(replicas).Timeout(0).Build()
	for _, result := range p.writer.DoMulti(ctx, append(cmds, wait)...) {
		if err := result.Error(); err != nil {
			return err
		}
	}
	if !p.durable {
		return nil
	}
	// WAITAOF alone would often take a second. A replica that gets its request together with the write responds before
	// the sync, and then only with its next heartbeat.
	return p.writer.Do(ctx, p.writer.B().Waitaof().Numlocal(1).Numreplicas(replicas).Timeout(0).Build()).Error()
}

func (p primary) read(cmd valkey.Completed) valkey.ValkeyResult {
	return p.client.Do(context.Background(), cmd)
}

func (p primary) put(_ context.Context, key, value string) error {
	return p.write(p.client.B().Set().Key(key).Value(value).Build())
}

func (p primary) get(_ context.Context, key string) (string, error) {
	return p.read(p.client.B().Get().Key(key).Build()).ToString()
}

// update fails after a conflict, which cannot happen while callers have keys of their own.
func (p primary) update(ctx context.Context, key string, change func(string) string) error {
	old, err := p.get(ctx, key)
	if err != nil {
		return err
	}
	return p.write(p.client.B().Set().Key(key).Value(change(old)).Ifeq(old).Build())
}

func (p primary) increment(_ context.Context, key string) error {
	return p.write(p.client.B().Incr().Key("count." + key).Build())
}

func (p primary) putAll(_ context.Context, values iter.Seq2[string, string]) error {
	batch, count := p.client.B().Mset().KeyValue(), 0
	for key, value := range values {
		if count == msetKeys {
			if err := p.write(batch.Build()); err != nil {
				return err
			}
			batch, count = p.client.B().Mset().KeyValue(), 0
		}
		batch = batch.KeyValue(key, value)
		count++
	}
	return p.write(batch.Build())
}

func (p primary) getAll(_ context.Context, keys []string) (map[string]string, error) {
	results, err := p.read(p.client.B().Mget().Key(keys...).Build()).ToArray()
	if err != nil {
		return nil, err
	}
	values := make(map[string]string, len(keys))
	for i, result := range results {
		if result.IsNil() {
			continue
		}
		if values[keys[i]], err = result.ToString(); err != nil {
			return nil, err
		}
	}
	return values, nil
}

// list visits all keys, since Valkey keeps them in no order.
func (p primary) list(ctx context.Context, prefix string) (map[string]string, error) {
	var keys []string
	var cursor uint64
	for {
		page, err := p.read(p.client.B().Scan().Cursor(cursor).Match(prefix + "*").Count(scanKeys).Build()).AsScanEntry()
		if err != nil {
			return nil, err
		}
		keys, cursor = append(keys, page.Elements...), page.Cursor
		if cursor == 0 {
			return p.getAll(ctx, keys)
		}
	}
}
