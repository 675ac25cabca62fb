package memberlist

import "time"

// budget keeps the gossip of a node within what memberlist would send: one round of packets to a few members in
// each interval, and a packet with each ping and each ack. A message that was just queued may take the
// round of the next interval at once. So it does not wait, and a busy program sends no more.
//
// budget has no lock, clock or I/O.
type budget struct {
	round   bool          // that of this interval is due
	early   bool          // that of the next one was taken
	queued  bool          // a message has come since the last round
	extra   int           // packets that are due in the place of pings and acks
	probing time.Duration // that has passed, and has not given one yet
}

func (b *budget) onQueued() { b.queued = true }

// onInterval begins an interval.
func (b *budget) onInterval(interval, probePeriod time.Duration) {
	b.round, b.early = !b.early, false
	b.probing += 2 * interval
	b.extra, b.probing = int(b.probing/probePeriod), b.probing%probePeriod
}

// spend calls send with the number of packets that may go now, and returns how many it has sent. What the program
// does not use is not saved up.
func (b *budget) spend(fanout int, send func(most int) int) (sent int) {
	most, takesNext := b.extra, b.queued && !b.round && !b.early
	if b.round || takesNext {
		most, b.queued = most+fanout, false
	}
	if most > 0 {
		sent = send(most)
	}
	b.early = b.early || takesNext && sent > b.extra
	b.round, b.extra = false, 0
	return sent
}
