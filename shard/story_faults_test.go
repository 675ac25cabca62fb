package shard_test

import (
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
)

// pick returns a running holder.
func (s *story) pick() int {
	running := s.holders()
	return running[s.random.IntN(len(running))]
}

// pause sleeps for up to some one-way delays.
func (s *story) pause(delays int) {
	passTime(time.Duration(s.random.Int64N(int64(delays) * int64(s.latency))))
}

// burst makes the clients busy, so that the next event meets calls in flight. It may meet a backup and compactions too.
func (s *story) burst() {
	s.askForBackup()
	for _, c := range s.bursts {
		select {
		case c <- struct{}{}:
		default:
		}
	}
	s.pause(12)
	if s.durable && s.random.IntN(4) == 0 {
		spared := s.random.Uint64()
		for _, i := range s.holders() {
			if spared&(1<<i) == 0 {
				s.at(i).CompactSoon()
			}
		}
		passTime(time.Duration(s.random.Int64N(int64(5 * syncTime))))
	}
}

// calm ends all faults, and waits until the map has settled with at least three members.
func (s *story) calm() {
	s.Heal()
	s.smallerSide.Store(nil)
	s.SetLoss(0)
	s.mendDisks()
	s.stopping.Wait()
	for len(s.holders()) < 3 {
		s.Add()
	}
	s.startIfBothAreAwaited()
	s.settle()
	hasBadDisk := func(i int) bool { return s.at(i).Stats().DiskProblem != "" }
	for waits := 0; slices.ContainsFunc(s.holders(), hasBadDisk); waits++ { // a member notices within a second that its disk has been mended
		if waits == 10 {
			s.t.Fatal("a member does not notice that its disk works again")
		}
		passTime(2 * time.Second)
		s.settle()
	}
	s.settleCache()
}

// cutOff begins a partition. side has at most half of the holders, and gets the guest only if it then has at most half of the nodes.
func (s *story) cutOff(side []int) {
	if s.guest != noGuest && s.random.IntN(2) == 0 && 2*(len(side)+1) <= len(s.Running()) {
		s.t.Log("the guest is on that side")
		side = append(slices.Clone(side), s.guest)
	}
	s.burst()
	s.Partition(side)
	s.smallerSide.Store(&side)
}

// restartGuest stops or crashes the guest among its calls, and starts it again.
func (s *story) restartGuest() {
	s.burst()
	if s.random.IntN(2) == 0 {
		s.stop(s.guest)
		s.stopping.Wait()
	} else {
		s.t.Logf("crash the guest n%d", s.guest)
		s.markCrashed(s.guest)
		s.Crash(s.guest)
	}
	s.start(s.guest)
}

func (s *story) fault() {
	if s.guest != noGuest && s.random.IntN(8) == 0 {
		s.restartGuest()
	}
	if s.durable && s.random.IntN(2) == 0 {
		s.diskFault()
		return
	}
	kinds := 8
	if s.wild {
		kinds = 16
	}
	switch kind := s.random.IntN(kinds); kind {
	case 0, 1:
		s.calm()
		s.burst()
		s.crash(s.pick())
	case 2: // a crash while keys move
		s.calm()
		victim, other := s.pick(), s.pick()
		s.burst()
		if victim == other {
			s.t.Logf("add n%d", s.Add())
		} else {
			s.stop(other)
		}
		s.pause(30)
		s.crash(victim)
		if victim != other && s.durable {
			s.lostTogether = []int{other, victim}
		}
	case 3:
		s.stopping.Wait()
		s.burst()
		if len(s.holders()) >= 3 {
			i := s.pick()
			s.stop(i)
			s.stopping.Wait()
			s.burst()
			s.t.Logf("start n%d", i)
			s.start(i)
		}
	case 4:
		s.burst()
		for n := 1 + s.random.IntN(2); n > 0 && len(s.holders()) < 7; n-- {
			s.t.Logf("add n%d", s.Add())
		}
	case 5:
		s.calm()
		s.burst()
		running := s.shuffled()
		for _, i := range running[:1+s.random.IntN(len(running)-2)] {
			s.stop(i)
			s.pause(6)
		}
	case 6:
		slow := s.pick()
		s.t.Logf("slow n%d", slow)
		s.SetLatency(s.latency)
		s.SetLatency(10*s.latency, slow)
		s.SetLoss(0.02)
	case 7:
		s.breakLink()
	case 8:
		lossy := s.pick()
		s.t.Logf("lossy n%d", lossy)
		s.SetLoss(0.6, lossy)
		passTime(time.Duration(s.random.IntN(6000)) * time.Millisecond)
	case 9:
		frozen := s.pick()
		s.t.Logf("very slow n%d", frozen)
		s.burst()
		s.SetLatency(3*time.Second, frozen)
		passTime(time.Duration(s.random.IntN(8000)) * time.Millisecond)
		s.SetLatency(s.latency)
	case 10:
		s.calm()
		alone := s.pick()
		s.t.Logf("long partition of n%d", alone)
		s.cutOff([]int{alone})
		passTime(beyondHold)
		s.burst()
		s.calm()
	case 11:
		running := s.shuffled()
		if len(running) < 2 {
			break
		}
		s.t.Logf("cut from n%d to n%d", running[0], running[1])
		s.burst()
		s.CutOneWay(running[0], running[1])
		passTime(time.Duration(s.random.IntN(12_000)) * time.Millisecond)
		s.calm()
	default:
		s.stopping.Wait()
		running := s.shuffled()
		side := running[:1+s.random.IntN(max(1, len(running)/2))]
		s.t.Logf("partition %v", side)
		s.cutOff(side)
		passTime(time.Duration(s.random.IntN(20_000)) * time.Millisecond)
	}
	s.pause(40)
}

// breakLink cuts two members off from each other, while both reach all others. Their calls must go on, and so must a hand-over.
func (s *story) breakLink() {
	s.calm()
	ends := s.shuffled()[:2]
	isOneWay := s.random.IntN(3) == 0
	s.t.Logf("broken link from n%d to n%d, one way: %t", ends[0], ends[1], isOneWay)
	s.burst()
	s.CutOneWay(ends[0], ends[1])
	if !isOneWay {
		s.CutOneWay(ends[1], ends[0])
	}
	passTime(time.Duration(s.random.IntN(6000)) * time.Millisecond)
	if s.random.IntN(2) == 0 && len(s.holders()) < 7 {
		s.t.Logf("add n%d", s.Add())
		s.settle()
	}
	for _, i := range ends {
		for k := range setKeys {
			s.do(i, call{kind: update, key: fmt.Sprint("set", k), word: fmt.Sprint("link.", s.clock.Add(1))})
		}
	}
	s.burst()
	if !s.wild { // otherwise the next fault may hit the relay
		s.calm()
	}
}

func (s *story) shuffled() []int {
	running := s.holders()
	s.random.Shuffle(len(running), func(a, b int) { running[a], running[b] = running[b], running[a] })
	return running
}

func (s *story) stop(i int) {
	s.t.Logf("stop n%d", i)
	s.ended.Store(lifeOf(s.Node(i).Self()), true)
	s.stopping.Go(func() { _ = s.Stop(i) }) // a goodbye may fail during a fault
}

// startIfBothAreAwaited starts a node that has stopped just before another crashed, if both are down and keys are unavailable. By
// guarantee 4, keys wait for one of the two if these were the owner and a follower of a shard that had not settled again.
func (s *story) startIfBothAreAwaited() {
	two := s.lostTogether
	s.lostTogether = nil
	isRunning := func(i int) bool { return slices.Contains(s.Running(), i) }
	if two == nil || slices.ContainsFunc(two, isRunning) {
		return
	}
	passTime(15 * time.Second) // for the verdict on the crash
	if slices.ContainsFunc(s.holders(), func(i int) bool { return s.at(i).Stats().Unavailable > 0 }) {
		s.t.Logf("start n%d, since keys wait for it", two[0])
		s.start(two[0])
	}
}

// crash kills a node. Its host either refuses connections or falls silent, or the node is back at once.
func (s *story) crash(i int) {
	how := s.random.IntN(3)
	s.t.Logf("crash n%d, %s", i, []string{"refusing", "silent", "and start"}[how])
	s.markCrashed(i)
	if how == 1 {
		s.Partition([]int{i})
	}
	s.cutPower(i)
	if how == 2 {
		s.pause(20)
		s.start(i)
	}
}

func (s *story) keepOldDisks() {
	s.oldDisks = map[int]*snapshottest.Disk{}
	for _, i := range s.holders() {
		s.disk(i).edit(func(d *disk) { s.oldDisks[i] = d.files.Copy(uint64(i)) })
	}
}

func (s *story) mendDisks() {
	for i := range s.Len() {
		s.disk(i).mend()
	}
}

// diskFault stops all members, or spoils the disk of one.
func (s *story) diskFault() {
	s.calm()
	s.burst()
	i := s.pick()
	kinds := 13
	if s.wild {
		kinds = 16
	}
	switch kind := s.random.IntN(kinds); kind {
	case 13, 14, 15: // the disk keeps what the map has acknowledged there, but the cache forgets its deletions
		s.t.Logf("partition of n%d, which ends with its restart", i)
		s.cutOff([]int{i})
		cut := time.Now()
		passTime(time.Duration(s.random.IntN(30_000)) * time.Millisecond)
		s.invalidate(i, s.random)
		s.markCrashed(i)
		s.cutPower(i)
		s.cache.forgetUnwitting(i, cut)
		s.start(i)
		s.calm()
	case 10: // two disks have room, so no write may fail
		for _, short := range s.shuffled()[2:] {
			s.t.Logf("short disk at n%d", short)
			s.disk(short).edit(func(d *disk) { d.isShort = true })
			s.burst()
		}
		passTime(time.Duration(s.random.IntN(8000)) * time.Millisecond)
		s.burst()
		s.calm()
		passTime(6 * time.Second) // a member says for 5 s more that its disk is short, and the next fault may take one of the other two
	case 11, 12:
		s.crashTwo()
	case 0:
		s.t.Logf("full disk at n%d", i)
		s.disk(i).fill()
		passTime(time.Duration(s.random.IntN(4000)) * time.Millisecond)
		s.burst()
	case 1:
		s.t.Logf("hung disk at n%d", i)
		s.disk(i).hang()
		passTime(time.Duration(s.random.IntN(4000)) * time.Millisecond)
		s.burst()
		s.pause(200)
		s.mendDisks()
	case 2, 3:
		s.markCrashed(i)
		s.cutPower(i)
		s.settle()
		if old := s.oldDisks[i]; kind == 2 && old != nil {
			s.t.Logf("old disk at n%d", i)
			s.disk(i).replace(old.Copy(1))
		} else {
			s.t.Logf("damaged disk at n%d", i)
			s.disk(i).flip("", s.random)
		}
		s.start(i)
		s.calm()
	case 8, 9: // members come and go while one cannot save that
		s.t.Logf("full disk at n%d, before others change", i)
		s.disk(i).fill()
		s.burst()
		passTime(time.Second)
		s.outages.Add(1) // writes may lack a second disk
		for _, other := range s.others(i, s.guest)[:s.random.IntN(len(s.holders())-1)] {
			s.stop(other)
			s.stopping.Wait()
			s.burst()
		}
		if s.random.IntN(2) == 0 {
			s.t.Logf("add n%d", s.Add())
		}
		s.settle()
		s.burst()
		s.pause(40)
		s.outage(6)
		s.outages.Add(1)
	default:
		s.outages.Add(1)
		s.outage(kind)
		s.outages.Add(1)
	}
}

// crashTwo cuts the power of two members at once, while a third lags. Their shards are unavailable until one of them is back.
func (s *story) crashTwo() {
	running := s.shuffled()
	two, lagging := running[:2], running[2]
	s.t.Logf("power cut of %v, while n%d lags", two, lagging)
	s.SetLatency(10*s.latency, lagging)
	s.burst()
	s.outages.Add(1)
	s.wasCut = true
	s.markCrashed(two...)
	s.cutPower(two...)
	s.SetLatency(s.latency)
	for _, i := range two {
		passTime([]time.Duration{0, 5 * time.Second, 70 * time.Second}[s.random.IntN(3)])
		s.burst()
		s.t.Logf("start n%d", i)
		s.start(i)
	}
	s.calm()
	s.outages.Add(1)
}

// outage stops all members in one of several ways, and starts them again one by one.
func (s *story) outage(kind int) {
	running := s.shuffled()
	if kind < 6 {
		s.t.Logf("stop all of %v, in turn: %t", running, kind == 4)
		for _, i := range running {
			if s.stop(i); kind == 4 {
				s.stopping.Wait()
				s.burst()
			}
		}
		s.stopping.Wait()
	} else {
		s.t.Logf("power cut of %v", running)
		s.wasCut = true
		s.markCrashed(running...)
		s.cutPower(running...)
	}
	for _, i := range s.random.Perm(s.Len()) {
		if i == s.guest {
			continue
		}
		s.t.Logf("start n%d", i)
		s.start(i)
		passTime([]time.Duration{0, 0, time.Second, 35 * time.Second}[s.random.IntN(4)])
		s.burst()
	}
	s.calm()
}

func (s *story) markCrashed(nodes ...int) {
	for _, i := range nodes {
		s.ended.Store(lifeOf(s.Node(i).Self()), true)
		s.crashed.Store(lifeOf(s.Node(i).Self()), true)
	}
}
