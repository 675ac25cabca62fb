package api

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// lastWord is a kind of data that a job produces just before it stops.
type lastWord string

const (
	lastWrite     lastWord = "write"
	lastBroadcast lastWord = "broadcast"
	lastNamed     lastWord = "message to a named member"
)

// stoppingJob is a server, and a job whose connections send 10 kB in a second.
type stoppingJob struct {
	*virtual
	server, job *Node
	kind        lastWord
	isCut       atomic.Bool
	received    atomic.Bool
}

func withLANTiming(c *Config) { c.Timing = LAN().Timing }

func newStoppingJob(t *testing.T, kind lastWord, change ...func(*Config)) *stoppingJob {
	t.Cleanup(func() { time.Sleep(time.Second) }) // the goroutines of the sockets end
	s := &stoppingJob{virtual: newVirtual(t), kind: kind}
	s.network = mem.NewNetwork(mem.Options{
		Latency: func(_, _ netip.AddrPort) time.Duration { return time.Millisecond },
		Lose:    func(_, _ netip.AddrPort, _ []byte) bool { return s.isCut.Load() },
		Ignore:  func(_, _ netip.AddrPort) bool { return s.isCut.Load() },
	})
	tr, err := s.network.Listen(addrOf(2))
	mustSucceed(t, err)
	s.server = s.start(1, withLANTiming)
	s.server.Handle(t.Context(), "result", func(context.Context, Message) { s.received.Store(true) })
	s.job = s.start(2, append([]func(*Config){withLANTiming, func(c *Config) { c.Transport = slowSockets{tr} }}, change...)...)
	time.Sleep(5 * time.Minute) // the connections of the join close
	return s
}

func forEachLastWord(t *testing.T, test func(*testing.T, *stoppingJob)) {
	for _, kind := range []lastWord{lastWrite, lastBroadcast, lastNamed} {
		t.Run(string(kind), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newStoppingJob(t, kind)) })
		})
	}
}

func (s *stoppingJob) produce(size int) {
	if s.kind == lastWrite {
		put(s.t, s.job, "result", strings.Repeat("x", size))
		return
	}
	m := Message{Topic: "result", Payload: make([]byte, size)}
	if s.kind == lastNamed {
		m.Filter.Names = []string{s.server.Self().Name}
	}
	_, err := s.job.Broadcast(s.t.Context(), m)
	mustSucceed(s.t, err)
}

func (s *stoppingJob) leaveWithin(timeout time.Duration) (took time.Duration, err error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), timeout)
	defer cancel()
	began := time.Now()
	_, err = s.job.Leave(ctx)
	return time.Since(began), err
}

// mustDeliver checks that Leave succeeds well before its deadline, and that the server has the data by then.
func (s *stoppingJob) mustDeliver() {
	s.t.Helper()
	took, err := s.leaveWithin(2 * time.Minute)
	time.Sleep(2 * factsInterval)
	_, found := s.server.Facts("").Get("result")
	if arrived := found || s.received.Load(); err != nil || !arrived || took > time.Minute {
		s.t.Errorf("Leave = %v after %v; the data has arrived: %v", err, took, arrived)
	}
}

func TestLeaveWaitsWhileItHoldsTheOnlyCopy(t *testing.T) {
	forEachLastWord(t, func(_ *testing.T, s *stoppingJob) {
		s.produce(100_000)
		s.mustDeliver()
	})
}

func TestLeaveWaitsForARepairAfterAnOutage(t *testing.T) {
	forEachLastWord(t, func(_ *testing.T, s *stoppingJob) {
		s.isCut.Store(true)
		time.AfterFunc(1500*time.Millisecond, func() { s.isCut.Store(false) })
		s.produce(10)
		s.mustDeliver()
	})
}

func TestLeaveReportsALossAndStillSaysGoodbye(t *testing.T) {
	forEachLastWord(t, func(t *testing.T, s *stoppingJob) {
		s.produce(300_000)
		took, err := s.leaveWithin(10 * time.Second)
		if !errors.Is(err, ErrUndelivered) || errors.Is(err, context.DeadlineExceeded) || took < 10*time.Second-leaveGrace {
			t.Errorf("Leave = %v after %v", err, took)
		}
	})
}

func TestANodeThatIsCutOffReportsALoss(t *testing.T) {
	testsize.Medium(t)
	for _, cutFor := range []time.Duration{0, time.Minute} {
		forEachLastWord(t, func(t *testing.T, s *stoppingJob) {
			s.isCut.Store(true)
			time.Sleep(cutFor)
			s.produce(10)
			if took, err := s.leaveWithin(time.Hour); !errors.Is(err, ErrUndelivered) || took > time.Minute {
				t.Errorf("cut off for %v: Leave = %v after %v", cutFor, err, took)
			}
		})
	}
}

func TestLeaveWaitsForAPeerThatRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStoppingJob(t, lastWrite)
		closeNode(t, s.server)
		s.produce(10)
		var leave sync.WaitGroup
		var err error
		leave.Go(func() { _, err = s.leaveWithin(time.Minute) })
		time.Sleep(3 * time.Second)
		server := s.start(1, withLANTiming, func(c *Config) { c.Epoch, c.Seeds = c.Epoch+1, []string{addrOf(2).String()} })
		leave.Wait()
		time.Sleep(2 * factsInterval)
		if _, arrived := server.Facts("").Get("result"); err != nil || !arrived {
			t.Errorf("Leave = %v; the write has arrived: %v", err, arrived)
		}
	})
}

func TestLeaveWaitsForAPeerThatIsOnlySilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStoppingJob(t, lastWrite)
		s.isCut.Store(true)
		time.AfterFunc(15*time.Second, func() { s.isCut.Store(false) })
		s.produce(10)
		s.mustDeliver()
	})
}

func TestANodePublishesMetadataWhileLeaveWaits(t *testing.T) {
	testsize.Medium(t)
	forEachLastWord(t, func(t *testing.T, s *stoppingJob) {
		s.produce(300_000)
		var leave sync.WaitGroup
		defer leave.Wait()
		leave.Go(s.mustDeliver)
		time.Sleep(leaveWait)
		mustSucceed(t, s.job.Meta().Set(t.Context(), "health", []byte("critical")))
		time.Sleep(2 * time.Second)
		if got := s.server.MetaOf(s.job.Self().ID)["health"]; string(got) != "critical" {
			t.Errorf("the server has the value %q", got)
		}
	})
}

func TestDataFromBeforeAPartitionIsNoLoss(t *testing.T) {
	forEachLastWord(t, func(t *testing.T, s *stoppingJob) {
		s.produce(10)
		time.Sleep(time.Second)
		s.isCut.Store(true)
		time.Sleep(time.Minute)
		if took, err := s.leaveWithin(time.Hour); err != nil || took > 0 {
			t.Errorf("Leave = %v after %v", err, took)
		}
	})
}

func TestTheLastNodeLeavesAtOnce(t *testing.T) {
	forEachLastWord(t, func(t *testing.T, s *stoppingJob) {
		mustSucceed(t, s.server.Shutdown(t.Context()))
		time.Sleep(time.Minute)
		s.produce(10)
		if took, err := s.leaveWithin(time.Hour); err != nil || took > 0 {
			t.Errorf("Leave = %v after %v", err, took)
		}
	})
}

func TestWritesInADataDirectoryDoNotHoldUpALeave(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s := newStoppingJob(t, lastWrite, func(c *Config) { c.DataDir, c.Epoch = dir, 0 })
		s.produce(300_000)
		if took, err := s.leaveWithin(time.Hour); err != nil || took > leaveWait {
			t.Errorf("Leave = %v after %v", err, took)
		}
	})
}

func TestLeaveDoesNotWarnOfAWriteThatAReturnedPeerHasFetched(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var log recorder
		s := newStoppingJob(t, lastWrite, func(c *Config) { c.DataDir, c.Epoch, c.Logger = dir, 0, log.logger() })
		mustSucceed(t, s.server.Shutdown(t.Context()))
		s.produce(10)
		time.Sleep(time.Second)
		s.server = s.start(1, withLANTiming, func(c *Config) { c.Epoch, c.Seeds = c.Epoch+1, []string{addrOf(2).String()} })
		mustSucceed(t, s.server.WaitReady(t.Context()))
		s.mustDeliver()
		if log.count("leaving while no other member has confirmed the last KV writes") > 0 {
			t.Error("the job has warned of a write that the server has")
		}
	})
}

func TestLeaveDeliversAllThatASteadyWriterHasWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, last := newStoppingJob(t, lastWrite), ""
		s.produce(100_000)
		var writer sync.WaitGroup
		writer.Go(func() {
			for i := 0; ; i++ {
				if _, err := s.job.Facts("").Put(t.Context(), "count", fmt.Sprint(i)); err != nil {
					return
				}
				last = fmt.Sprint(i)
				time.Sleep(time.Millisecond)
			}
		})
		s.mustDeliver()
		writer.Wait()
		if f, _ := s.server.Facts("").Get("count"); f.Value != last {
			t.Errorf("the server has %q, and the last write was %q", f.Value, last)
		}
	})
}

func TestLeaveDeliversDataFromBeforeTheJoin(t *testing.T) {
	for _, kind := range []lastWord{lastWrite, lastBroadcast} {
		synctest.Test(t, func(t *testing.T) {
			s := newStoppingJob(t, kind, withoutSeeds)
			s.produce(100_000)
			time.Sleep(time.Second)
			_, err := s.job.Join(t.Context(), addrOf(1).String())
			mustSucceed(t, err)
			s.mustDeliver()
		})
	}
}

func TestANodeThatHasNotFoundItsClusterReportsALoss(t *testing.T) {
	for _, hasWritten := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			job := newVirtual(t).start(2, func(c *Config) { c.Seeds = []string{addrOf(1).String()} })
			var want error
			if hasWritten {
				put(t, job, "result", "v")
				want = ErrUndelivered
			}
			if err := job.Shutdown(t.Context()); !errors.Is(err, want) {
				t.Errorf("Shutdown = %v, want %v", err, want)
			}
		})
	}
}

func TestANodeWhoseSeedsDoNotExistReportsNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := newVirtual(t).start(2, func(c *Config) {
			c.Seeds, c.Resolver = []string{"seed.example"}, failingResolver{&net.DNSError{IsNotFound: true}}
		})
		synctest.Wait() // for the lookup
		put(t, first, "result", "v")
		mustSucceed(t, first.Shutdown(t.Context()))
	})
}

func TestAJoinWhileLeaveWaitsFindsATakerForTheData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStoppingJob(t, lastWrite)
		closeNode(t, s.server)
		s.server = s.start(3, withLANTiming, withoutSeeds)
		s.produce(10)
		var leave sync.WaitGroup
		defer leave.Wait()
		leave.Go(s.mustDeliver)
		time.Sleep(3 * time.Second)
		_, err := s.job.Join(t.Context(), addrOf(3).String())
		mustSucceed(t, err)
	})
}

func TestANewMemberIsNotOwedEarlierBroadcasts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t)
		seed := v.start(1)
		_, err := seed.Broadcast(t.Context(), Message{Topic: "t"})
		mustSucceed(t, err, v.start(2).WaitReady(t.Context()), seed.Shutdown(t.Context()))
	})
}

func TestLeaveWaitsAlsoIfMostMembersHaveJustLeft(t *testing.T) {
	testsize.Medium(t)
	forEachLastWord(t, func(t *testing.T, s *stoppingJob) {
		others := []*Node{s.start(3, withLANTiming), s.start(4, withLANTiming)}
		time.Sleep(time.Minute)
		for _, n := range others {
			mustSucceed(t, n.Shutdown(t.Context()))
		}
		s.produce(100_000)
		s.mustDeliver()
	})
}

func TestAMissedGoodbyeInAStoppingClusterIsNoLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStoppingJob(t, lastWrite, func(c *Config) { c.Timing = WAN().Timing })
		others := []*Node{s.start(3, withLANTiming), s.start(4, withLANTiming)}
		time.Sleep(time.Minute)
		for _, n := range others {
			mustSucceed(t, n.Shutdown(t.Context()))
		}
		s.isCut.Store(true)
		closeNode(t, s.server)
		s.produce(10)
		if took, err := s.leaveWithin(time.Hour); err != nil || took > 3*leaveGrace {
			t.Errorf("Leave = %v after %v", err, took)
		}
	})
}

func TestAClusterThatStopsAtOnceReportsNoLoss(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, size := range []int{2, 3, 9, 20} {
		for _, apart := range []time.Duration{0, time.Millisecond, 5 * time.Millisecond} {
			synctest.Test(t, func(t *testing.T) {
				v, nodes := newVirtual(t), make([]*Node, size)
				for i := range nodes {
					nodes[i] = v.start(i+1, withLANTiming)
				}
				time.Sleep(20 * time.Second)
				var all sync.WaitGroup
				for i, n := range nodes {
					all.Go(func() {
						time.Sleep(time.Duration(i) * apart)
						_, written := n.Facts("").Put(t.Context(), n.Self().Name, "stopped")
						_, sent := n.Broadcast(t.Context(), Message{Topic: "stopped"})
						began := time.Now()
						err := errors.Join(written, sent, n.Shutdown(t.Context()))
						if took := time.Since(began); err != nil || took >= leaveWait-leaveGrace {
							t.Errorf("node %d of %d, %v apart: %v after %v", i, size, apart, err, took)
						}
					})
				}
				all.Wait()
			})
		}
	}
}

func TestALeaveThatIsCanceledWhileItWaitsReportsTheLossAndLeaves(t *testing.T) {
	forEachLastWord(t, func(t *testing.T, s *stoppingJob) {
		s.produce(300_000)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		time.AfterFunc(2*leaveWait, cancel)
		if _, err := s.job.Leave(ctx); !errors.Is(err, ErrUndelivered) {
			t.Errorf("Leave = %v", err)
		}
		if state := s.job.Self().State; !state.Gone() {
			t.Errorf("the node is still %v", state)
		}
	})
}

func TestLeaveReportsAMessageWhoseOnlyRecipientDiesMeanwhile(t *testing.T) {
	for pause, want := range map[time.Duration]error{0: ErrUndelivered, time.Minute: nil} {
		synctest.Test(t, func(t *testing.T) {
			s := newStoppingJob(t, lastNamed)
			s.start(3, withLANTiming)
			time.Sleep(time.Minute)
			closeNode(t, s.server)
			s.produce(10)
			time.Sleep(pause) // a failure before Leave is reported by the receipt alone
			if _, err := s.leaveWithin(time.Hour); !errors.Is(err, want) {
				t.Errorf("%v after the message: Leave = %v, want %v", pause, err, want)
			}
		})
	}
}
