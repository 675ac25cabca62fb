package shards

import (
	"context"
	"crypto/tls"
	"encoding/json/v2"
	"errors"
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

// natsConfig takes the number of a server, its directory, and the file with the certificate and its key. The servers
// learn of each other from the first three. The sync interval affects only what they store in files.
const natsConfig = `
server_name: "%[1]d"
listen: "127.0.0.1:422%[1]d"
tls { cert_file: %[3]q, key_file: %[3]q }
jetstream { store_dir: %[2]q, sync_interval: always }
cluster {
  name: bench
  listen: "127.0.0.1:622%[1]d"
  routes: ["nats://127.0.0.1:6220", "nats://127.0.0.1:6221", "nats://127.0.0.1:6222"]
  tls { cert_file: %[3]q, key_file: %[3]q, ca_file: %[3]q }
}
`

const (
	// natsStream is the stream behind the bucket, and natsSubjects begins the subject of each key in it.
	natsStream   = "KV_bench"
	natsSubjects = "$KV.bench."
	// publishWindow is how many writes of a load are in flight. The client stalls at 4,000.
	publishWindow = 2000
)

// startNATS starts the servers, and connects to the leader of a new bucket, which saves each write a hop.
func (c *cluster) startNATS(ctx context.Context, program string) (store, error) {
	identity, roots, err := c.writeIdentity()
	if err != nil {
		return nil, err
	}
	for i := range c.members {
		dir := filepath.Join(c.dir, fmt.Sprint("n", i))
		if err := os.WriteFile(dir+".conf", fmt.Appendf(nil, natsConfig, i, dir, identity), 0o600); err != nil {
			return nil, err
		}
		if _, err := c.start(exec.Command(program, "-c", dir+".conf")); err != nil {
			return nil, err
		}
	}
	b := bucket{storage: jetstream.MemoryStorage}
	if c.durable {
		b.storage = jetstream.FileStorage
	}
	server := "0"
	err = launch.Await(ctx, formMax, 100*time.Millisecond, func() error {
		conn, err := nats.Connect("tls://127.0.0.1:422"+server, nats.Secure(&tls.Config{RootCAs: roots}), nats.NoReconnect())
		if err != nil {
			return err
		}
		leader, err := b.open(ctx, conn)
		if err == nil && leader != server {
			server, err = leader, errors.New("another server leads the bucket")
		}
		if err != nil {
			conn.Close()
			return err
		}
		c.leave = conn.Close
		return nil
	})
	if err != nil {
		return nil, c.explain(err)
	}
	return &b, nil
}

type bucket struct {
	storage jetstream.StorageType
	js      jetstream.JetStream
	kv      jetstream.KeyValue
}

// open creates the bucket if necessary, and returns the name of the server that leads it.
func (b *bucket) open(ctx context.Context, conn *nats.Conn) (leader string, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // servers without a leader do not respond
	defer cancel()
	b.js, err = jetstream.New(conn)
	if err != nil {
		return "", err
	}
	b.kv, err = b.js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "bench", Replicas: copies, Storage: b.storage})
	if err != nil {
		return "", err
	}
	stream, err := b.js.Stream(ctx, natsStream)
	if err != nil {
		return "", err
	}
	if group := stream.CachedInfo().Cluster; group != nil && group.Leader != "" {
		return group.Leader, nil
	}
	return "", errors.New("the bucket has no leader")
}

func (b *bucket) put(ctx context.Context, key, value string) error {
	_, err := b.kv.PutString(ctx, key, value)
	return err
}

func (b *bucket) get(ctx context.Context, key string) (string, error) {
	e, err := b.kv.Get(ctx, key)
	if err != nil {
		return "", err
	}
	return string(e.Value()), nil
}

// update tries again after a conflict, which here means that a follower has responded with an outdated revision.
func (b *bucket) update(ctx context.Context, key string, change func(string) string) error {
	for {
		e, err := b.kv.Get(ctx, key)
		if err != nil {
			return err
		}
		_, err = b.kv.Update(ctx, key, []byte(change(string(e.Value()))), e.Revision())
		if !errors.Is(err, jetstream.ErrKeyExists) {
			return err
		}
	}
}

// putAll publishes to the bucket's stream, since a bucket has no asynchronous writes.
func (b *bucket) putAll(ctx context.Context, values iter.Seq2[string, string]) error {
	var inFlight []jetstream.PubAckFuture
	awaitAllBut := func(rest int) error {
		for ; len(inFlight) > rest; inFlight = inFlight[1:] {
			select {
			case <-inFlight[0].Ok():
			case err := <-inFlight[0].Err():
				return err
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		return nil
	}
	for key, value := range values {
		ack, err := b.js.PublishAsync(natsSubjects+key, []byte(value))
		if err != nil {
			return err
		}
		inFlight = append(inFlight, ack)
		if err := awaitAllBut(publishWindow); err != nil {
			return err
		}
	}
	return awaitAllBut(0)
}

// getAll makes one direct request to the bucket's stream, which the client has no call for. Keys may have wildcards.
func (b *bucket) getAll(ctx context.Context, keys []string) (map[string]string, error) {
	subjects := generate(len(keys), func(i int) string { return natsSubjects + keys[i] })
	request, err := json.Marshal(map[string][]string{"multi_last": subjects})
	if err != nil {
		return nil, err
	}
	conn := b.js.Conn()
	responses, err := conn.SubscribeSync(conn.NewInbox())
	if err != nil {
		return nil, err
	}
	defer responses.Unsubscribe() //nolint:errcheck // the next call would fail, too
	if err := conn.PublishRequest("$JS.API.DIRECT.GET."+natsStream, responses.Subject, request); err != nil {
		return nil, err
	}
	values := make(map[string]string, len(keys))
	for {
		msg, err := responses.NextMsgWithContext(ctx)
		if err != nil {
			return nil, err
		}
		switch status := msg.Header.Get("Status"); status {
		case "":
			values[strings.TrimPrefix(msg.Header.Get(jetstream.SubjectHeader), natsSubjects)] = string(msg.Data)
		case "204": // the end of the batch
			return values, nil
		default:
			return nil, fmt.Errorf("status %s: %s", status, msg.Header.Get("Description"))
		}
	}
}

// list is cheaper than the bucket's own listing, which creates a consumer.
func (b *bucket) list(ctx context.Context, prefix string) (map[string]string, error) {
	return b.getAll(ctx, []string{prefix + ">"})
}

func (b *bucket) watch(ctx context.Context, prefix string, current func(), changed func(key string)) error {
	w, err := b.kv.Watch(ctx, prefix+">", jetstream.UpdatesOnly())
	if err != nil {
		return err
	}
	current()
	for e := range w.Updates() { // closed when ctx ends
		changed(e.Key())
	}
	return nil
}
