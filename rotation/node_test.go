package rotation

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// program is a host whose program calls StartNode.
type program struct {
	t       *testing.T
	network *mem.Network
	index   int
	seed    int
	keyDir  string
	dataDir string
	// secret, if set, makes keyDir read-only. That does not stop root, so the file is also reset before each start.
	secret *seal.Ring

	node    *hearsay.Node
	keyring *Keyring
}

func startPrograms(t *testing.T, size int, readOnly bool) []*program {
	network := mem.NewNetwork(mem.Options{Latency: func(_, _ netip.AddrPort) time.Duration { return time.Millisecond }})
	var all []*program
	for i := range size {
		p := &program{t: t, network: network, index: i, keyDir: t.TempDir(), dataDir: filepath.Join(t.TempDir(), "data")}
		p.check(seal.WriteRing(p.keyDir, seal.DevRing("test")))
		if readOnly {
			p.secret = seal.DevRing("test")
		}
		p.start()
		all = append(all, p)
	}
	time.Sleep(20 * time.Second) // a new cluster starts after 15 s
	return all
}

// busyHost delays each response on an accepted connection, as a host without a free CPU does.
type busyHost struct{ *mem.Transport }

func (h busyHost) Accept() (net.Conn, error) {
	conn, err := h.Transport.Accept()
	if err != nil {
		return nil, err
	}
	return busyConn{conn}, nil
}

type busyConn struct{ net.Conn }

func (c busyConn) Write(p []byte) (int, error) {
	time.Sleep(time.Millisecond)
	return c.Conn.Write(p)
}

func (p *program) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatalf("n%d: %v", p.index, err)
	}
}

func (p *program) start() {
	p.t.Helper()
	if p.secret != nil {
		p.check(errors.Join(os.Chmod(p.keyDir, 0o700), seal.ReplaceRing(p.keyDir, p.secret), os.Chmod(p.keyDir, 0o500)))
		p.t.Cleanup(func() { p.check(os.Chmod(p.keyDir, 0o700)) })
	}
	place, err := p.network.Listen(addrOf(p.index))
	p.check(err)
	cfg := hearsay.Local()
	cfg.Name, cfg.DataDir, cfg.Transport = fmt.Sprint("n", p.index), p.dataDir, busyHost{place}
	cfg.Seeds, cfg.Logger = []string{addrOf(p.seed).String()}, slog.New(slog.DiscardHandler)
	node, keyring, err := StartNode(p.t.Context(), cfg, p.keyDir)
	p.check(err)
	p.t.Cleanup(func() { _ = node.Close() })
	p.node, p.keyring = node, keyring
}

func (p *program) put(key string) {
	p.t.Helper()
	_, err := p.node.Facts("app").Put(p.t.Context(), key, "value")
	p.check(err)
}

// requireMember checks that a program has only the given key, and shares its cluster's data.
func (p *program) requireMember(key seal.KeyID, facts ...string) {
	p.t.Helper()
	time.Sleep(time.Minute)
	var got []string
	for f := range p.node.Facts("app").All() {
		got = append(got, f.Key)
	}
	if keys := p.keyring.Ring().KeyIDs(); !slices.Equal(keys, []seal.KeyID{key}) || !slices.Equal(got, facts) || p.node.Ready() != nil {
		p.t.Fatalf("n%d has the keys %v, want %v, and the facts %q, want %q; %v", p.index, keys, key, got, facts, p.node.Ready())
	}
}

func TestAStartedNodeReturnsAfterARotationAndAnExpulsion(t *testing.T) {
	testsize.Medium(t)
	for _, readOnly := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			all, ctx := startPrograms(t, 5, readOnly), t.Context()
			first, away, intruder := all[0], all[3], all[4]
			away.check(away.node.Close())
			time.Sleep(time.Minute)
			old := first.keyring.Ring().Primary()
			step, err := first.keyring.Install(ctx, seal.KeyID{}, Members{Dead})
			first.check(err)
			_, err = first.keyring.Use(ctx, step.Key, Members{Dead})
			first.check(err)
			_, err = first.keyring.Remove(ctx, old, Members{Dead})
			first.check(err)
			first.put("rotated")
			all[1].check(all[1].node.Shutdown(ctx))
			all[1].start()
			away.start()
			for _, p := range all {
				p.requireMember(step.Key, "rotated")
			}

			// The node that misses the expulsion has a write that the cluster lacks, as if it had met the intruder.
			order := Order{Members: Members{"n4"}}
			if readOnly {
				away.check(away.node.Shutdown(ctx))
			} else {
				away.check(away.node.Close())
				order.Without = Members{"n3"}
			}
			away.network = mem.NewNetwork(mem.Options{})
			away.start()
			away.put("tainted")
			away.check(away.node.Close())
			away.network = first.network
			time.Sleep(time.Minute)
			e, err := first.keyring.Expel(ctx, order)
			if err != nil || len(e.Missing) > 0 {
				t.Fatal(e.Missing, err)
			}
			intruder.check(intruder.node.Close())
			first.put("then expelled")
			away.start()
			if order.Without != nil {
				time.Sleep(10 * time.Second)
				_, err = first.keyring.Readmit(ctx, "n3")
				first.check(err)
			}
			select {
			case <-away.node.Done():
			case <-time.After(time.Minute):
			}
			if err := away.node.Err(); !errors.Is(err, ErrRestart) {
				t.Fatalf("the node that was away has the error %v", err)
			}
			if err := away.node.WaitReady(ctx); err != nil && !errors.Is(err, ErrRestart) {
				t.Errorf("WaitReady hides the cause: %v", err)
			}
			away.check(away.node.Close())
			for range 2 { // the second start must not give up the data again
				away.start()
				away.requireMember(first.keyring.Ring().Primary(), "rotated", "then expelled")
				away.check(away.node.Shutdown(ctx))
			}
			if aside, _ := filepath.Glob(filepath.Join(away.dataDir, "given-up-*")); len(aside) != 1 {
				t.Errorf("the old data is in %q", aside)
			}
		})
	}
}

func TestAStartedNodeFollowsItsKeyFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := startPrograms(t, 2, false)
		old := seal.DevRing("test")
		both, err := old.With(seal.Key{7})
		all[0].check(err)
		last := seal.RingOf(old.Cluster(), seal.Key{7})
		for _, ring := range []*seal.Ring{both, last} {
			for _, p := range all {
				p.check(seal.ReplaceRing(p.keyDir, ring))
			}
			time.Sleep(10 * time.Second)
		}
		for _, p := range all {
			p.requireMember(last.Primary())
		}
	})
}

func TestStartNodeSaysWhatIsWrong(t *testing.T) {
	keys, damaged := t.TempDir(), t.TempDir()
	if err := errors.Join(seal.WriteRing(keys, seal.DevRing("test")), os.WriteFile(filepath.Join(damaged, "ring.memo"), []byte("{"), 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		cfg       hearsay.Config
		dir, want string
		is        error
	}{
		{dir: "", want: "no key directory"},
		{dir: t.TempDir(), want: "hearsay init --dir", is: fs.ErrNotExist},
		{cfg: hearsay.Config{Ring: seal.DevRing("test")}, dir: keys, want: "leave Ring"},
		{cfg: hearsay.Config{Insecure: true}, dir: keys, want: "Insecure"},
		{cfg: hearsay.Config{DataDir: damaged}, dir: keys, want: "ring.memo is damaged: delete it", is: ErrRemembered},
	} {
		c.cfg.Name, c.cfg.Bind, c.cfg.Logger = "n", "127.0.0.1:0", slog.New(slog.DiscardHandler)
		_, _, err := StartNode(t.Context(), c.cfg, c.dir)
		if !strings.Contains(fmt.Sprint(err), c.want) || (c.is != nil && !errors.Is(err, c.is)) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}

func TestAFailedStartNodeClosesItsTransport(t *testing.T) {
	keys, damaged := t.TempDir(), t.TempDir()
	if err := errors.Join(seal.WriteRing(keys, seal.DevRing("test")), os.WriteFile(filepath.Join(damaged, seal.RingFile), []byte("junk"), 0o600)); err != nil {
		t.Fatal(err)
	}
	network := mem.NewNetwork(mem.Options{})
	for want, cfg := range map[string]hearsay.Config{
		seal.ErrKeyFile.Error(): {Name: "n", DataDir: damaged},
		"name":                  {Name: strings.Repeat("n", 1000)},
	} {
		place, err := network.Listen(addrOf(0))
		if err != nil {
			t.Fatal(err)
		}
		cfg.Transport, cfg.Logger = place, slog.New(slog.DiscardHandler)
		if _, _, err := StartNode(t.Context(), cfg, keys); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		again, err := network.Listen(addrOf(0))
		if err != nil {
			t.Fatalf("after the error %q: %v", want, err)
		}
		_ = again.Close()
	}
}

func TestANodeThatCannotSaveAKeyNamesItsOwnSetting(t *testing.T) {
	keys := t.TempDir()
	if err := seal.WriteRing(keys, seal.DevRing("test")); err != nil {
		t.Fatal(err)
	}
	files, err := loadFiles(new(hearsay.Config), keys)
	if err != nil {
		t.Fatal(err)
	}
	files.WriteKey = func(string, func() error) error { return fs.ErrPermission } // permissions do not stop root
	if err := files.Save(seal.DevRing("other")); !strings.Contains(fmt.Sprint(err), "set Config.DataDir") {
		t.Errorf("got %v", err)
	}
}

func TestCloseWaitsForTheKeyring(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := startPrograms(t, 1, false)[0], time.Now()
		p.keyring.running.Go(func() { time.Sleep(time.Hour) }) // it stands for a save on a slow disk
		p.check(p.node.Close())
		if took := time.Since(began); took < time.Hour {
			t.Errorf("the data directory was unlocked after %v", took)
		}
	})
}
