package discover

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// programs starts count programs, each with its own node, on an in-memory network.
func programs(t *testing.T, count int) (all []*Services) {
	t.Helper()
	network := mem.NewNetwork(mem.Options{Latency: func(_, _ netip.AddrPort) time.Duration { return time.Millisecond }})
	addr := func(i int) netip.AddrPort {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), hearsay.DefaultPort)
	}
	for i := 1; i <= count; i++ {
		transport, err := network.Listen(addr(i))
		if err != nil {
			t.Fatal(err)
		}
		node, err := hearsay.Start(t.Context(), hearsay.Config{
			Name: fmt.Sprint("node-", i), Identity: seal.IdentityFromSeed([32]byte{byte(i), 8}), Ring: seal.DevRing("test"),
			Seeds: []string{addr(1).String()}, Logger: slog.New(slog.DiscardHandler), RandomSeed: uint64(i), Epoch: uint64(i),
			Transport: transport,
		})
		if err != nil {
			t.Fatal(err)
		}
		s, err := New(node)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			s.Close()
			if err := node.Close(); err != nil {
				t.Error(err)
			}
		})
		all = append(all, s)
	}
	return all
}

func addrs(found []Instance) (out []string) {
	for _, i := range found {
		out = append(out, i.Addr())
	}
	return out
}

func TestProgramsFindEachOthersServices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := programs(t, 3)
		for _, s := range all[1:] {
			if err := s.Register(Service{Name: "cache", Port: 6379, Tags: []string{"eu"}, TTL: time.Minute}); err != nil {
				t.Fatal(err)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var news [][]string
		go func() {
			for found := range all[0].Watch(ctx, "cache", "eu") {
				news = append(news, addrs(found))
			}
		}()
		synctest.Sleep(20 * time.Second) // a node without seeds may wait up to 10 s
		both := []string{"10.0.0.2:6379", "10.0.0.3:6379"}
		if found := addrs(all[0].Find("cache", "eu")); !slices.Equal(found, both) || !slices.Equal(news[len(news)-1], both) {
			t.Fatalf("found %v, watched %v", found, news)
		}
		if found := all[0].Find("cache", "us"); len(found) != 0 || !slices.Equal(all[0].Names(), []string{"cache"}) {
			t.Errorf("found %v by a tag that no instance has, names %v", found, all[0].Names())
		}
		if err := all[1].Report("cache", Failing, "disk full"); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(time.Second)
		if last := news[len(news)-1]; !slices.Equal(last, both[1:]) {
			t.Errorf("watched %v while one fails", last)
		}
		if found := all[0].All("cache"); found[0].Health != Failing || found[0].Reason != "Service 'cache' check: disk full" {
			t.Errorf("the failing one is %+v", found[0])
		}
		synctest.Sleep(time.Minute) // no instance reports its health
		if last := news[len(news)-1]; len(last) != 0 {
			t.Errorf("the watch still has %v after the TTL expired", last)
		}
		told := len(news)
		if err := all[2].Deregister("cache"); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(time.Second)
		if len(news) != told || len(all[0].All("cache")) != 1 {
			t.Errorf("watched %v though nothing has changed", news[told:])
		}
	})
}

// Readers may route by metadata.
func TestAWatchTellsOfMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := programs(t, 2)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var shards []string
		go func() {
			for found := range all[0].Watch(ctx, "cache") {
				for _, i := range found {
					shards = append(shards, i.Meta["shard"])
				}
			}
		}()
		for _, shard := range []string{"1", "2"} {
			if err := all[1].Register(Service{Name: "cache", Port: 1, Meta: map[string]string{"shard": shard}}); err != nil {
				t.Fatal(err)
			}
			synctest.Sleep(20 * time.Second) // as above
		}
		if !slices.Equal(shards, []string{"1", "2"}) {
			t.Errorf("watched %v", shards)
		}
	})
}

func TestAWatchTellsOfANewReason(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := programs(t, 2)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var reasons []string
		go func() {
			for found := range all[0].Watch(ctx, "cache") {
				for _, i := range found {
					reasons = append(reasons, i.Reason)
				}
			}
		}()
		if err := all[1].Register(Service{Name: "cache", Port: 1}); err != nil {
			t.Fatal(err)
		}
		for _, why := range []string{"disk 80%", "disk 90%"} {
			time.Sleep(10 * time.Minute) // a change of output alone is sent every five minutes
			if err := all[1].Report("cache", Warning, why); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Sleep(time.Second)
		if want := []string{"", "Service 'cache' check: disk 80%", "Service 'cache' check: disk 90%"}; !slices.Equal(reasons, want) {
			t.Errorf("watched %q", reasons)
		}
	})
}

func TestAServiceNeedsAName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if err := programs(t, 1)[0].Register(Service{Port: 1}); err == nil {
			t.Error("a service without a name was accepted")
		}
	})
	if _, err := New(nil); err == nil {
		t.Error("no error without a node")
	}
}
