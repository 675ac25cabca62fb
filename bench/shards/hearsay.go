package shards

import (
	"context"
	"errors"
	"iter"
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
		if _, err := c.start(exec.Command(program, c.memberConfig(i).Args()...)); err != nil {
			return nil, err
		}
	}
	forming, cancel := context.WithTimeout(ctx, formMax)
	defer cancel()
	m, err := member.Start(forming, c.memberConfig(0))
	if err != nil {
		return nil, c.explain(err)
	}
	c.leave = func() { _ = m.Node.Close() } // the figures have been taken
	for _, p := range c.processes {
		if _, err := p.FirstLine(forming); err != nil {
			return nil, c.explain(err)
		}
	}
	if err := harness.Sleep(ctx, time.Second); err != nil { // until all have heard that the others have settled
		return nil, err
	}
	return sharded{m.Values, m.Add}, nil
}

func (c *cluster) memberConfig(index int) member.Config {
	cfg := member.Config{Index: index, Count: c.members, CacheBytes: c.cacheBytes}
	if c.durable {
		cfg.DataDir = filepath.Join(c.dir, "n"+strconv.Itoa(index))
	}
	return cfg
}

type sharded struct {
	m   *shard.Map[string]
	add shard.Op[int64, int64]
}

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

func (s sharded) increment(ctx context.Context, key string) error {
	_, err := s.add.Call(ctx, key, 1)
	return err
}

func (s sharded) putAll(ctx context.Context, values iter.Seq2[string, string]) error {
	return s.m.PutAll(ctx, values)
}

func (s sharded) getAll(ctx context.Context, keys []string) (map[string]string, error) {
	return s.m.GetAll(ctx, keys)
}

func (s sharded) list(ctx context.Context, prefix string) (map[string]string, error) {
	values := make(map[string]string)
	for e, err := range s.m.All(ctx, prefix) {
		if err != nil {
			return nil, err
		}
		values[e.Key] = e.Value
	}
	return values, nil
}

func (s sharded) watch(ctx context.Context, prefix string, current func(), changed func(key string)) error {
	isCurrent := false
	for change, err := range s.m.WatchAll(ctx, prefix) {
		switch {
		case err != nil:
			return err
		case change.Kind == shard.Current:
			isCurrent = true
			current()
		case isCurrent:
			changed(change.Entry.Key)
		}
	}
	return nil
}
