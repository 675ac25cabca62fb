package shards

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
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

// startNATS starts the servers, and connects to the leader of a new bucket, which saves each write a hop.
func (c *cluster) startNATS(ctx context.Context, program string) (store, error) {
	identity := filepath.Join(c.dir, "tls.pem")
	if err := writeIdentity(identity); err != nil {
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
	err := launch.Await(ctx, formMax, 100*time.Millisecond, func() error {
		conn, err := nats.Connect("tls://127.0.0.1:422"+server, nats.RootCAs(identity), nats.NoReconnect())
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

// writeIdentity writes a self-signed certificate for all servers, and its key.
func writeIdentity(file string) error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		NotAfter: time.Now().Add(24 * time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	cert, errCert := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	secret, errKey := x509.MarshalPKCS8PrivateKey(key)
	if err := errors.Join(errCert, errKey); err != nil {
		return err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	return os.WriteFile(file, append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})...), 0o600)
}

type bucket struct {
	storage jetstream.StorageType
	kv      jetstream.KeyValue
}

// open creates the bucket if necessary, and returns the name of the server that leads it.
func (b *bucket) open(ctx context.Context, conn *nats.Conn) (leader string, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // servers without a leader do not respond
	defer cancel()
	js, err := jetstream.New(conn)
	if err != nil {
		return "", err
	}
	b.kv, err = js.CreateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "bench", Replicas: copies, Storage: b.storage})
	if err != nil {
		return "", err
	}
	stream, err := js.Stream(ctx, "KV_bench")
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
