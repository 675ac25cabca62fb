package behaviour

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-metrics"

	"github.com/hearsay-gossip/hearsay/compat/memberlist"
)

func key(b byte) []byte { return bytes.Repeat([]byte{b}, 16) }

func TestPresetsHaveTheirValues(t *testing.T) {
	for want, c := range map[string]*memberlist.Config{
		"[10s 3 4 4 6 30s 1s 500ms 8 200ms 3 30s]": memberlist.DefaultLANConfig(),
		"[30s 3 4 6 6 1m0s 5s 3s 8 500ms 4 1m0s]":  memberlist.DefaultWANConfig(),
		"[1s 1 2 3 6 15s 1s 200ms 8 100ms 3 15s]":  memberlist.DefaultLocalConfig(),
	} {
		w := world{T: t}
		w.equal("timing", []any{
			c.TCPTimeout, c.IndirectChecks, c.RetransmitMult, c.SuspicionMult, c.SuspicionMaxTimeoutMult, c.PushPullInterval,
			c.ProbeInterval, c.ProbeTimeout, c.AwarenessMaxMultiplier, c.GossipInterval, c.GossipNodes, c.GossipToTheDeadTime,
		}, want)
		w.equal("rest", []any{
			c.BindAddr, c.BindPort, c.AdvertisePort, c.ProtocolVersion, c.GossipVerifyIncoming, c.GossipVerifyOutgoing, c.EnableCompression,
			c.DNSConfigPath, c.HandoffQueueDepth, c.UDPBufferSize, c.QueueCheckInterval, c.MsgpackUseNewTimeFormat, c.EncryptionEnabled(),
		}, "[0.0.0.0 7946 7946 2 true true true /etc/resolv.conf 1024 1400 30s false false]")
	}
}

func TestCreateRefusesAWrongConfiguration(t *testing.T) {
	for what, wrong := range map[string]option{
		"version 0": func(_ *app, c *memberlist.Config) { c.ProtocolVersion = 0 },
		"version 6": func(_ *app, c *memberlist.Config) { c.ProtocolVersion = 6 },
		"short key": func(_ *app, c *memberlist.Config) { c.SecretKey = []byte("short") },
		"long label": func(_ *app, c *memberlist.Config) {
			c.Label = strings.Repeat("x", memberlist.LabelMaxSize+1)
		},
		"two logs": func(_ *app, c *memberlist.Config) { c.Logger = log.Default() },
	} {
		each(t, func(w *world) {
			if _, err := memberlist.Create(w.prepare("a", wrong).config); err == nil {
				w.Errorf("%s is accepted", what)
			}
		})
	}
}

func TestTheLogHasLevelsInBrackets(t *testing.T) {
	each(t, func(w *world) {
		var output, logger journal
		a := w.start("a", func(_ *app, c *memberlist.Config) { c.LogOutput = &output })
		b := w.start("b", func(_ *app, c *memberlist.Config) { c.LogOutput, c.Logger = nil, log.New(&logger, "", 0) })
		w.start("rival", named("a")).join(a)
		w.start("other rival", named("b")).join(b)
		w.wait(time.Second)
		w.equal("LogOutput", strings.Contains(fmt.Sprint(output.with("2000/")), " [ERR] memberlist: "), true)
		w.equal("Logger", logger.has("[ERR] memberlist: "), true)
	})
}

func TestATransportGetsAddressesNamesAndTimeouts(t *testing.T) {
	each(t, func(w *world) {
		a := w.start("a")
		b := w.start("b", func(_ *app, c *memberlist.Config) {
			c.AdvertiseAddr, c.AdvertisePort, c.TCPTimeout = "10.9.9.9", 99, 7*time.Second
		})
		b.join(a)
		w.must(b.SendReliable(b.member("a"), []byte("x")))
		w.must(b.SendBestEffort(b.member("a"), []byte("x")))
		w.wait(time.Minute)
		w.must(b.Shutdown())
		w.must(b.Shutdown())
		calls := b.host.calls.with("advertise", "dial", "write")
		slices.Sort(calls)
		want := []string{"advertise 10.9.9.9 99", "dial a 10.0.0.1:7946 7s", "write a 10.0.0.1:7946"}
		if w.off { // a documented difference
			want = want[:2]
		}
		w.equal("calls", slices.Compact(calls), want)
		w.equal("shutdowns", len(b.host.calls.with("shutdown")), 1)
	})
}

func TestAJoinOfASilentNodeEndsAfterTheTCPTimeout(t *testing.T) {
	each(t, func(w *world) {
		silent := w.listen("silent")
		a := w.start("a", func(_ *app, c *memberlist.Config) { c.TCPTimeout = 300 * time.Millisecond })
		start := time.Now()
		_, err := a.Join([]string{silent.addr.String()})
		w.equal("failed, time", []any{err != nil, time.Since(start)}, "[true 300ms]")
	})
}

func TestNamesMayBeRequired(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(2, func(_ *app, c *memberlist.Config) { c.RequireNodeNames = true })
		_, err := all[0].Join([]string{all[1].address()})
		w.equal("errors", []bool{err != nil, all[0].SendToAddress(memberlist.Address{Addr: all[1].address()}, []byte("x")) != nil}, "[true true]")
	})
}

func TestOnlyAllowedNetworksBecomeMembers(t *testing.T) {
	each(t, func(w *world) {
		networks, err := memberlist.ParseCIDRs([]string{"10.0.0.1/32", " 10.0.0.2/32", "wrong"})
		w.equal("parsed", []any{len(networks), err != nil}, "[2 true]")
		all := w.cluster(2, func(_ *app, c *memberlist.Config) { c.CIDRsAllowed = networks })
		w.start("c").tryJoin(all[0]) //nolint:errcheck // whether it learns of the refusal is a documented difference
		w.wait(time.Minute)
		c := all[0].config
		w.equal("members", []any{all[0].names(), all[1].names(), c.IPMustBeChecked(), c.IPAllowed(net.IP{10, 0, 0, 3}) != nil}, "[[a b] [a b] true true]")
	})
}

func TestLabelsAndKeysSeparateClusters(t *testing.T) {
	each(t, func(w *world) {
		with := func(label string, key []byte) option {
			return func(_ *app, c *memberlist.Config) { c.Label, c.SecretKey = label, key }
		}
		a := w.start("a", with("x", key(1)))
		w.start("b", with("x", key(1))).join(a)
		for name, o := range map[string]option{"label": with("y", key(1)), "no label": with("", key(1)), "key": with("x", key(2)), "no key": with("x", nil)} {
			if err := w.start(name, o).tryJoin(a); err == nil {
				w.Errorf("a node that differs in %s has joined", name)
			}
		}
		w.wait(time.Minute)
		w.equal("members", a.names(), "[a b]")
	})
}

// talk checks that broadcasts and reliable messages pass between two nodes.
func talk(w *world, text string, a, b *app) {
	w.Helper()
	for _, pair := range [][2]*app{{a, b}, {b, a}} {
		from, to := pair[0], pair[1]
		to.clear()
		w.must(from.SendReliable(to.LocalNode(), []byte("reliable "+text)))
		from.say("broadcast " + text)
		w.until(text, 10*time.Second, func() bool { return to.has("msg reliable "+text) && to.has("msg broadcast "+text) })
	}
}

func TestKeysChangeWhileTheClusterRuns(t *testing.T) {
	each(t, func(w *world) {
		all := w.cluster(2, func(_ *app, c *memberlist.Config) { c.SecretKey = key(1) })
		for i, step := range []func(*memberlist.Keyring) error{
			func(k *memberlist.Keyring) error { return k.AddKey(key(2)) },
			func(k *memberlist.Keyring) error { return k.UseKey(key(2)) },
			func(k *memberlist.Keyring) error { return k.RemoveKey(key(1)) },
		} {
			for _, a := range all {
				w.must(step(a.config.Keyring))
				talk(w, fmt.Sprint(i, a.name), all[0], all[1])
			}
		}
		ring := all[0].config.Keyring
		w.equal("keys", []any{ring.GetKeys(), ring.GetPrimaryKey(), ring.RemoveKey(key(2)) != nil}, []any{[][]byte{key(2)}, key(2), true})
		w.equal("the old key joins", w.start("c", func(_ *app, c *memberlist.Config) { c.SecretKey = key(1) }).tryJoin(all[0]) == nil, false)
		w.start("d", func(_ *app, c *memberlist.Config) { c.SecretKey = key(2) }).join(all[0])
	})
}

func TestAKeyringMayHaveManyKeys(t *testing.T) {
	each(t, func(w *world) {
		a := w.start("a", func(_ *app, c *memberlist.Config) {
			c.SecretKey, c.Keyring = key(1), new(memberlist.Keyring)
			for i := range byte(40) {
				w.must(c.Keyring.AddKey(key(i + 1)))
			}
		})
		w.must(a.config.Keyring.UseKey(key(40)))
		w.must(a.config.Keyring.RemoveKey(key(1)))
		w.equal("the removed key joins", w.start("b", func(_ *app, c *memberlist.Config) { c.SecretKey = key(1) }).tryJoin(a) == nil, false)
		w.start("c", func(_ *app, c *memberlist.Config) { c.SecretKey = key(40) }).join(a)
	})
}

func TestAnEmptyKeyringMayGetAKeyLater(t *testing.T) {
	each(t, func(w *world) {
		w.differs(w.off)
		all := w.cluster(2, func(_ *app, c *memberlist.Config) { c.Keyring, _ = memberlist.NewKeyring(nil, nil) })
		for _, a := range all {
			w.must(a.config.Keyring.AddKey(key(1)))
		}
		talk(w, "encrypted", all[0], all[1])
		w.equal("a node without the key joins", w.start("c").tryJoin(all[0]) == nil, false)
	})
}

func TestARunningClusterTurnsEncryptionOn(t *testing.T) {
	each(t, func(w *world) {
		w.differs(w.off)
		all := w.cluster(2)
		for _, verify := range [][2]bool{{false, false}, {false, true}, {true, true}} {
			for i, a := range all {
				w.must(a.Shutdown())
				all[i] = w.start(a.name, func(_ *app, c *memberlist.Config) {
					c.SecretKey, c.GossipVerifyIncoming, c.GossipVerifyOutgoing = key(1), verify[0], verify[1]
				})
				all[i].join(all[1-i])
				w.wait(30 * time.Second)
				w.equal("leaves", all[1-i].with("leave"), "[]")
				talk(w, fmt.Sprint(verify, i), all[0], all[1])
			}
		}
	})
}

func TestTheLabelCheckMayBeSkipped(t *testing.T) {
	each(t, func(w *world) {
		w.differs(w.off)
		a := w.start("a", func(_ *app, c *memberlist.Config) { c.Label, c.SkipInboundLabelCheck = "x", true })
		w.start("b").join(a)
	})
}

func TestMetricsHaveTheirNamesAndLabels(t *testing.T) {
	settings(t, func(t *testing.T, off bool) {
		sink := new(names)
		c := metrics.DefaultConfig("")
		c.EnableHostname, c.EnableRuntimeMetrics = false, false
		if _, err := metrics.NewGlobal(c, sink); err != nil {
			t.Fatal(err)
		}
		defer metrics.NewGlobal(c, new(metrics.BlackholeSink)) //nolint:errcheck // it has just worked
		virtual(t, off, func(w *world) {
			all := w.cluster(3, func(_ *app, c *memberlist.Config) {
				c.MetricLabels, c.SecretKey = []metrics.Label{{Name: "ring", Value: "r"}}, key(1) // size.remote needs a key
			})
			all[0].say("x")
			w.must(all[2].Shutdown())
			w.wait(time.Minute)
			w.must(all[1].Shutdown()) // only a probe without a helper is sure to change the score of health
			w.wait(time.Minute)
		})
		for _, name := range []string{
			"counter msg.alive", "counter msg.suspect", "counter msg.dead", "counter tcp.accept", "counter tcp.connect", "counter tcp.sent",
			"counter udp.sent", "sample gossip", "sample probeNode", "sample pushPullNode", "sample queue.broadcasts", "sample size.remote",
			"gauge size.local", "gauge node.instances", "gauge health.score",
		} {
			if !sink.has(name + " ring=r") {
				t.Errorf("no %s", name)
			}
		}
	})
}

// names is a sink that records which metrics there are.
type names struct {
	metrics.BlackholeSink
	journal
}

func (n *names) note(kind string, key []string, labels []metrics.Label) {
	if line := kind + " " + strings.Join(key[1:], "."); key[0] == "memberlist" && len(labels) > 0 && !n.has(line) {
		n.add("%s %s=%s", line, labels[0].Name, labels[0].Value)
	}
}

func (n *names) SetGaugeWithLabels(k []string, _ float32, l []metrics.Label) { n.note("gauge", k, l) }

func (n *names) AddSampleWithLabels(k []string, _ float32, l []metrics.Label) {
	n.note("sample", k, l)
}

func (n *names) IncrCounterWithLabels(k []string, _ float32, l []metrics.Label) {
	n.note("counter", k, l)
}

// TestUsualAddressesWork is the one test on real sockets, in real time.
func TestUsualAddressesWork(t *testing.T) {
	settings(t, func(t *testing.T, _ bool) {
		w := &world{T: t}
		create := func(name, bind, advertise string) (*memberlist.Memberlist, int, chan []byte) {
			got := make(chan []byte, 1)
			c := memberlist.DefaultLANConfig()
			c.Name, c.BindAddr, c.BindPort, c.AdvertiseAddr, c.LogOutput = name, bind, 0, advertise, io.Discard
			c.Delegate = &app{onMsg: func(b []byte) { got <- bytes.Clone(b) }}
			m, err := memberlist.Create(c)
			w.must(err)
			t.Cleanup(func() { w.must(m.Shutdown()) })
			w.equal("ports", []any{c.AdvertisePort, m.LocalNode().Port}, []any{c.BindPort, c.BindPort})
			return m, c.BindPort, got
		}
		for i, seed := range []struct{ bind, advertise, join string }{
			{"127.0.0.1", "", "localhost"},
			{"127.0.0.1", "", "0.0.0.0"},
			{"127.0.0.1", "0.0.0.0", "127.0.0.1"},
			{"[::]", "127.0.0.1", "127.0.0.1"},
		} {
			_, port, got := create(fmt.Sprint("seed", i), seed.bind, seed.advertise)
			m, _, _ := create("joiner", "127.0.0.1", "")
			_, err := m.Join([]string{fmt.Sprintf("%s:%d", seed.join, port)})
			w.must(err)
			w.equal(fmt.Sprint("members with ", seed), m.NumMembers(), 2)
			for _, n := range m.Members() {
				if n.Name != "joiner" {
					w.must(m.SendBestEffort(n, make([]byte, 9000)))
					w.equal("size of a packet", len(<-got), 9000)
				}
			}
		}
	})
}
