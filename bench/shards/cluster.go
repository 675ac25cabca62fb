package shards

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/command/benchcluster"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
)

const (
	// formMax is how long a cluster may take to form, or to become idle.
	formMax = time.Minute
	// A cluster is idle if its processes use less than idleCPU during idleSpan.
	idleSpan = 100 * time.Millisecond
	idleCPU  = idleSpan / 10
)

// cluster describes the processes of a measurement, and has what it must clean up.
type cluster struct {
	members    int
	durable    bool
	cacheBytes int64 // the limit of a cache at each member; 0 unless the map is one
	dir        string
	processes  []*launch.Process // all but this one, in which the callers run
	leave      func()            // ends the callers' own part; may be nil
}

func (c *cluster) start(cmd *exec.Cmd) (*launch.Process, error) {
	p, err := launch.Start(cmd)
	if err == nil {
		c.processes = append(c.processes, p)
	}
	return p, err
}

// explain adds what the processes have logged to an error.
func (c *cluster) explain(err error) error {
	for _, p := range c.processes {
		err = fmt.Errorf("%w\n%s", err, p.Tail())
	}
	return err
}

func (c *cluster) close() error {
	if c.leave != nil {
		c.leave()
	}
	for _, p := range c.processes {
		p.Kill()
	}
	return os.RemoveAll(c.dir)
}

// cpu returns the CPU time that all processes have used so far, including this one.
func (c *cluster) cpu() (time.Duration, error) {
	sum, err := benchcluster.ProcessorTime()
	for _, p := range c.processes {
		if !p.Running() {
			return 0, c.explain(fmt.Errorf("%s has ended", p.Cmd))
		}
		sum += p.CPU()
	}
	return sum, err
}

// cpuOf returns the CPU time that all processes use for some work. That includes what they do after it has returned,
// such as making the third copies.
func (c *cluster) cpuOf(ctx context.Context, work func() error) (time.Duration, error) {
	before, err := c.cpu()
	if err != nil {
		return 0, err
	}
	if err := work(); err != nil {
		return 0, err
	}
	if err := c.awaitIdle(ctx); err != nil {
		return 0, err
	}
	after, err := c.cpu()
	return after - before, err
}

func (c *cluster) awaitIdle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, formMax)
	defer cancel()
	for {
		before, errBefore := c.cpu()
		errSleep := harness.Sleep(ctx, idleSpan)
		after, errAfter := c.cpu()
		if err := errors.Join(errBefore, errSleep, errAfter); err != nil {
			return fmt.Errorf("wait until the cluster is idle: %w", err)
		}
		if after-before < idleCPU {
			return nil
		}
	}
}

// memory returns the mean of a figure of memory in bytes, such as "VmRSS:". It leaves out this process, which also has
// the callers' data.
func (c *cluster) memory(label string) int64 {
	var kibibytes int64
	for _, p := range c.processes {
		kibibytes += p.Number("status", label)
	}
	return kibibytes * 1024 / int64(len(c.processes))
}

// writeIdentity writes a file with a self-signed certificate for all servers, and its key. Clients trust the roots.
func (c *cluster) writeIdentity() (file string, roots *x509.CertPool, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", nil, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "bench"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	cert, errCert := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	secret, errKey := x509.MarshalPKCS8PrivateKey(key)
	if err := errors.Join(errCert, errKey); err != nil {
		return "", nil, err
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})
	file, roots = filepath.Join(c.dir, "tls.pem"), x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	return file, roots, os.WriteFile(file, append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})...), 0o600)
}
