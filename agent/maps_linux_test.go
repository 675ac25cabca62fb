package agent

import (
	"errors"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/internal/base/diskspace"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

func TestAnAgentsMapLeavesRoomOnItsDisk(t *testing.T) {
	testsize.Medium(t)
	dir, remount := smallDisk(t)
	remount(0, "size=32m")
	cfg := holderConfig(t)
	cfg.DataDir = filepath.Join(dir, "data")
	a := start(t, cfg)
	var carts maps.Map
	awaitMap(t, a, func(m maps.Map) error {
		carts = m
		return m.Put(t.Context(), "first", nil)
	})
	var err error
	for i := 0; i < 400 && err == nil; i++ {
		err = carts.Put(t.Context(), strconv.Itoa(i), make([]byte, 100<<10))
	}
	if space := diskspace.Of(dir); !errors.Is(err, shard.ErrFull) || space.Free < space.Total/4 {
		t.Errorf("the writes end with %v, and leave %d of %d bytes free", err, space.Free, space.Total)
	}
}
