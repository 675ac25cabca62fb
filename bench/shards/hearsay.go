package shards

import (
	"context"
	"errors"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/hearsay-gossip/hearsay/bench/shards/member"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
	"github.com/hearsay-gossip/hearsay/shard"
)

var errMissing = errors.New("the key is missing")

// startHearsay makes this process the first member, since a map is called by its members.
func (c *cluster) startHearsay(ctx context.Context, program string) (store, error) {
	for i := 1; i < c.members; i++ {
		cmd := exec.Command(program, "-index", strconv.Itoa(i), "-count", strconv.Itoa(c.members), "-data-dir", c.dataDir(i))
		if _, err := c.start(cmd); err != nil {
			return nil, err
		}
	}
	forming, cancel := context.WithTimeout(ctx, formMax)
	defer cancel()
	n, m, err := member.Start(forming, 0, c.members, c.dataDir(0))
	if err != nil {
		return nil, c.explain(err)
	}
	c.leave = func() { _ = n.Close() } // the figures have been taken
	for _, p := range c.processes {
		if _, err := p.FirstLine(forming); err != nil {
			return nil, c.explain(err)
		}
	}
	if err := harness.Sleep(ctx, time.Second); err != nil { // until all have heard that the others have settled
		return nil, err
	}
	return sharded{m}, m.WaitSettled(forming)
}

// dataDir returns the data directory of a member, which is empty unless the cluster is durable.
func (c *cluster) dataDir(index int) string {
	if !c.durable {
		return ""
	}
	return filepath.Join(c.dir, "n"+strconv.Itoa(index))
}

type sharded struct{ m *shard.Map[string] }

func (s sharded) put(ctx context.Context, key, value string) error { return s.m.Put(ctx, key, value) }

func (s sharded) get(ctx context.Context, key string) (string, error) {
	value, found, err := s.m.Get(ctx, key)
	if err == nil && !found {
		return "", errMissing
	}
	return value, err
}

func (s sharded) update(ctx context.Context, key string, change func(string) string) error {
	_, err := s.m.Update(ctx, key, func(old string, found bool) (string, error) {
		if !found {
			return "", errMissing
		}
		return change(old), nil
	})
	return err
}
