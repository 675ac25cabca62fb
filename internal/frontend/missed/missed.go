// Package missed works out a node's position among the broadcasts: which of them its program has received, so that the
// next run can fetch the others or report them as missed. Real and simulated nodes both use it.
//
// A program may stop when it receives a loss report, so a report must not cause the next one. Three rules see to that:
//
//   - A broadcast that the node has delivered and no subscriber has read counts as not received. The next run fetches it.
//   - A report covers all broadcasts that the node knew of when the program received it. If one of them can no longer be
//     fetched, the next run does not report that again. The oldest would otherwise expire during each restart.
//   - The position is saved when the program receives a report, and is kept for [Kept]. If the process ends in that time,
//     the next run continues from there, and needs no marker for the crash.
//
// Where a rule would hide a loss from a subscriber, the loss is reported.
package missed

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

const (
	// Hold is how long the marker for a crash waits for the node to join. Broadcasts from before the join are never
	// fetched, so a program that reloads its data earlier could still miss one. A later join brings a second marker.
	Hold = 5 * time.Second
	// Kept is how long the position of a report stays on the disk. After a crash in that time, the messages since the
	// report come again.
	Kept = 15 * time.Second
	// Pause is the least time between two reports to one subscriber that count. One that lags may get a report with each message.
	Pause = time.Second
)

// Origin is a member in one epoch. The marker for a crash has the zero Origin.
type Origin struct {
	ID    member.NodeID
	Epoch member.Epoch
}

func originOf(m *view.Message) Origin { return Origin{m.OriginID, member.Epoch(m.Epoch)} }

// Counts has a number of broadcasts for each origin.
type Counts map[Origin]uint64

// Add counts a broadcast, or those that a marker stands for.
func (c Counts) Add(m *view.Message) {
	if !m.Direct {
		c[originOf(m)] += uint64(max(m.Missed, 1))
	}
}

// Tops has the number of the last known broadcast of each origin.
type Tops map[Origin]uint64

// TopsOf returns the broadcasts that a report covers if it is received now. The result is not nil.
func TopsOf(m *core.Machine) Tops {
	tops := make(Tops)
	m.EachLastBroadcast(func(id member.NodeID, epoch member.Epoch, known, _ uint64) { tops[Origin{id, epoch}] = known })
	return tops
}

// Backlog is what one subscriber has not read.
type Backlog struct {
	Wants    func(*view.Message) bool // nil: everything
	Messages []view.Message           // with the markers for missed ones that no report has covered
	Dropped  Counts                   // for lack of room
	Covered  Tops                     // by the last report that it has received; nil if there was none
}

// Position returns [core.Config.Heard] for the next run. It returns nil if that run must begin with the marker for a crash,
// or if the node has never met a member.
//
// A broadcast that only some of its subscribers have read is reported as missed, since the others must not get it twice.
// If mayRepeat is set, as for the run after a crash, it is fetched too.
func Position(m *core.Machine, backlogs []Backlog, mayRepeat bool) []byte {
	lastMissed := make(Tops)
	m.EachLastBroadcast(func(id member.NodeID, epoch member.Epoch, _, missed uint64) { lastMissed[Origin{id, epoch}] = missed })
	origins := summarize(backlogs, lastMissed, mayRepeat)
	if origins[Origin{}].Lost > 0 {
		return nil
	}
	heard := m.HeardBefore(func(id member.NodeID, epoch member.Epoch) broadcast.Unread {
		u := origins[Origin{id, epoch}]
		u.Covered = covered(backlogs, Origin{id, epoch})
		return u
	})
	isTold := len(backlogs) > 0
	for i := range backlogs {
		isTold = isTold && backlogs[i].Covered != nil
	}
	if heard == nil && isTold { // with an empty list, the next run is owed every broadcast that it learns of
		return (&wire.Heard{Baseline: true}).AppendBody(nil)
	}
	return heard
}

// covered returns the last broadcast of an origin that a report to each subscriber has covered.
func covered(backlogs []Backlog, o Origin) (seq uint64) {
	for i := range backlogs {
		if top := backlogs[i].Covered[o]; i == 0 || top < seq {
			seq = top
		}
	}
	return seq
}

// summarize returns the broadcasts to be fetched, and the most that one subscriber has lost. The sum would be too much,
// since each of them gets the report.
func summarize(backlogs []Backlog, lastMissed Tops, mayRepeat bool) map[Origin]broadcast.Unread {
	waitsFor := make(map[view.MessageID]int) // how many subscribers have not read it
	for _, b := range backlogs {
		for i := range b.Messages {
			waitsFor[b.Messages[i].ID()]++
		}
	}
	origins, listed := make(map[Origin]broadcast.Unread), make(map[view.MessageID]bool)
	for _, b := range backlogs {
		lost := make(Counts)
		for o, n := range b.Dropped {
			lost[o] = n
		}
		for i := range b.Messages {
			m := &b.Messages[i]
			isRetained := m.Missed == 0 && m.Seq < wire.DirectSeq
			switch o := originOf(m); {
			case isRetained && (mayRepeat || waitsFor[m.ID()] == subscribers(backlogs, m)):
				if u := origins[o]; !listed[m.ID()] {
					u.Seqs = append(u.Seqs, m.Seq)
					origins[o], listed[m.ID()] = u, true
				}
			case m.Missed > 0 && lastMissed[o] > 0 && lastMissed[o] <= b.Covered[o]: // they have expired since the report
			case !isRetained || m.Seq > b.Covered[o]:
				lost.Add(m)
			}
		}
		for o, n := range lost {
			u := origins[o]
			u.Lost = max(u.Lost, n)
			origins[o] = u
		}
	}
	return origins
}

func subscribers(backlogs []Backlog, m *view.Message) (n int) {
	for i := range backlogs {
		if wants := backlogs[i].Wants; wants == nil || wants(m) {
			n++
		}
	}
	return n
}
