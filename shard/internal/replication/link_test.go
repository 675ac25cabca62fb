package replication_test

import (
	"maps"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
)

// link is the [replication.Peer] by which one run reaches another, for as long as it does so without a break.
type link struct {
	syncs     // of the other member's disk
	from, to  *node
	status    place.Status
	isDropped bool

	told                    place.Status // the last status of this member that the other has got
	isTelling, isConversing bool
	announced               uint64 // the last ticket of this member's disk that the other has been sent

	inOrder [2][]func() // the parts that are under way, and their answers

	behindIn message.Term // the last term in which the other member has needed a snapshot
}

func (k *link) Status() *place.Status { return &k.status }

// request sends a message, with this member's status. handle runs at the other member, and returns what this one does with the answer.
func (k *link) request(handle func() (onAnswer func()), onFailure func()) {
	w, status := k.from.world, k.from.status
	fail := k.ifRunning(onFailure)
	w.send(k.from, k.to, func() {
		k.to.learn(k.from, status)
		k.answer(handle(), fail)
	}, fail)
}

// answer sends the answer to a request back. The request has failed if the link has been dropped meanwhile.
func (k *link) answer(onAnswer, fail func()) {
	k.to.wake()
	k.from.world.send(k.to, k.from, func() {
		if k.isDropped {
			fail()
		} else {
			onAnswer()
		}
		k.from.wake()
	}, fail)
}

func (k *link) ifRunning(f func()) func() {
	return func() {
		if k.from.isRunning() {
			f()
			k.from.wake()
		}
	}
}

// tell sends the other member this one's status if it lacks that, and learns the statuses that the other has.
func (k *link) tell() {
	status := k.from.status
	if k.isTelling || k.told.Revision == status.Revision {
		return
	}
	k.isTelling = true
	k.request(func() func() {
		known := []other{{node: k.to, status: k.to.status}}
		for _, third := range k.to.links() {
			known = append(known, other{node: third.to, status: third.status})
		}
		return func() {
			for _, o := range known {
				k.from.learn(o.node, o.status)
			}
			k.told, k.isTelling = status, false
		}
	}, func() { k.isTelling = false })
}

// converse sends the other member an offer or a report, if one is due.
func (k *link) converse() {
	n := k.from
	if k.isConversing {
		return
	}
	isReportDue := !n.shard.IsAdvised() && n.status.Phase > place.Greeting && n.view.Owner(0) == k.to.status.Run
	if f, offer := n.shard.Offer(k); f != nil {
		k.offer(f, offer)
	} else if isReportDue {
		k.report()
	}
}

func (k *link) endConversation() { k.isConversing = false }

func (k *link) offer(f *replication.Progress, offer message.Offer) {
	w, status := k.from.world, k.from.status
	k.isConversing = true
	k.request(func() func() {
		w.log("%v->%v offer %v", k.from, k.to, offer)
		k.to.editLedger(func() { k.to.ledger.NoteOffer(k.to.view) })
		verdict := k.to.shard.HandleOffer(status, offer, nil)
		return func() {
			w.log("%v->%v %v", k.to, k.from, reply(verdict))
			k.noteVerdict(offer.Term, verdict)
			f.HandleOfferReply(verdict)
			k.endConversation()
		}
	}, k.endConversation)
}

func (k *link) noteVerdict(t message.Term, v message.Verdict) {
	if v != message.Accepted && k.behindIn.Before(t) {
		k.behindIn = t
	}
}

func (k *link) report() {
	w, n := k.from.world, k.from
	report, status, sum := n.shard.Report(), n.status, n.view.Sum
	k.isConversing = true
	k.request(func() func() {
		advice := k.to.shard.HandleReport(status, sum, report.Holding)
		w.checkAdvice(k.to, n, status, report.Holding, advice)
		return func() {
			n.released = nil
			wasEmpty := n.shard.IsEmpty()
			if !n.shard.HandleAdvice(k.status, report, advice) {
				n.afterPause(k.endConversation)
				return
			}
			if !wasEmpty && advice != message.Keep {
				w.log("%v->%v report %v: %v", n, k.to, report.Holding, counsel(advice))
			}
			k.endConversation()
		}
	}, k.endConversation)
}

// Snapshot has the other member fetch a snapshot, which takes four messages.
func (k *link) Snapshot(f *replication.Progress, _ int64) {
	w := k.from.world
	w.later(k.from.machine, k.ifRunning(func() {
		offer, isNeeded := f.BeginSnapshot()
		if !isNeeded {
			return
		}
		status := k.from.status
		fail := k.ifRunning(func() { f.HandleSnapshotReply(message.Copied{Verdict: message.Differs}) })
		w.send(k.from, k.to, func() {
			k.to.learn(k.from, status)
			k.to.fetch(k.from, offer.Term, func(snapshot *replica.Replica) {
				offer.Seen = maps.Clone(snapshot.Seen)
				answer := message.Copied{Verdict: k.to.shard.HandleOffer(status, offer, snapshot), Seen: offer.Seen}
				k.answer(func() {
					w.log("%v->%v %v", k.to, k.from, reply(answer.Verdict))
					f.HandleSnapshotReply(answer)
				}, fail)
			}, fail)
		}, fail)
	}))
}

// fetch gets the copy of another member in a term. After a failure, it calls fail even if this member has crashed.
func (n *node) fetch(from *node, t message.Term, use func(*replica.Replica), fail func()) {
	w := n.world
	if n.linkTo(from) == nil {
		w.retries = append(w.retries, event{n.machine, fail})
		return
	}
	w.send(n, from, func() {
		snapshot := from.shard.Export(t)
		w.send(from, n, func() {
			if snapshot == nil {
				fail()
				return
			}
			w.log("%v->%v snapshot %v", from, n, snapshot.Seen)
			use(snapshot)
		}, fail)
	}, fail)
}

// Schedule sends the next part. Parts and their answers stay in order, as on a connection, but any of them may be lost.
func (k *link) Schedule(f *replication.Progress) {
	w := k.from.world
	w.later(k.from.machine, func() {
		limit := int64(1 << 20)
		if w.oneIn(2) {
			limit = 1
		}
		if !k.from.isRunning() {
			return
		}
		if part, has := f.NextPart(limit); has {
			k.sendInOrder(0, k.from, func() { k.deliver(f, part) })
		}
	})
}

func (k *link) sendInOrder(direction int, from *node, arrive func()) {
	queue := &k.inOrder[direction]
	*queue = append(*queue, arrive)
	from.world.later(from.machine, func() {
		first := (*queue)[0]
		*queue = (*queue)[1:]
		first()
	})
}

func (k *link) deliver(f *replication.Progress, part replication.Part) {
	w := k.from.world
	verdict, ticket := message.Differs, uint64(0)
	if w.reaches(k.from, k.to) {
		if len(part.Changes) > 0 {
			w.log("%v->%v append %v", k.from, k.to, part.Changes)
		}
		verdict = k.to.shard.HandlePart(part.Part)
		w.checkAck(k.to, part.Part, verdict)
		if l := k.to.log; l != nil && l.Ticket() > l.synced {
			ticket = l.Ticket()
		}
	}
	k.sendInOrder(1, k.to, func() {
		if !k.from.isRunning() {
			return
		}
		if !w.reaches(k.to, k.from) {
			verdict = message.Differs
		} else if len(part.Changes) > 0 {
			w.log("%v->%v %v up to index %d", k.to, k.from, reply(verdict), part.Last)
		}
		k.noteVerdict(part.Term, verdict)
		f.HandleAck(verdict, part.Last, ticket)
	})
}

// announceSync tells the other member how far this one's disk has come, if this one follows it.
func (k *link) announceSync() {
	n := k.from
	if n.log == nil || n.log.synced <= k.announced || n.shard.Promised().Run != k.to.status.Run {
		return
	}
	ticket := n.log.synced
	k.announced = ticket
	n.world.send(n, k.to, func() {
		if back := k.to.linkTo(n); back != nil {
			if len(back.subscribers) > 0 {
				n.world.log("%v->%v synced", n, k.to)
			}
			back.advance(ticket)
		}
	}, func() {
		k.announced = 0
		if n.isRunning() && !k.isDropped {
			k.announceSync()
		}
	})
}

// claim plays a round, if the member should be the primary and is not.
func (n *node) claim() {
	if n.isClaiming || !n.shard.IsOwn() {
		return
	}
	r, now := replication.NewRound(n.view), uint64(0)
	if n.world.random != nil {
		now = n.world.clock + n.machine.skew
	}
	n.shard.Campaign(r, now)
	if len(r.Claims) == 0 {
		return
	}
	n.isClaiming = true
	answers, open := make([]message.Promises, len(r.Peers)), len(r.Peers)+1
	countDown := func() {
		if open--; open == 0 {
			r.HandleAnswers(answers, n.knowledge(), false)
			n.finishRound(r)
		}
	}
	for i, peer := range r.Peers {
		peer.(*link).sendClaim(r.Claims[0].Term, &answers[i], countDown)
	}
	countDown()
}

func (k *link) sendClaim(t message.Term, into *message.Promises, done func()) {
	w, status := k.from.world, k.from.status
	k.request(func() func() {
		w.log("%v->%v claim %v", k.from, k.to, t)
		answer := k.to.knowledge()
		promise, mustSync := k.to.shard.HandleClaim(status, t)
		if mustSync && k.to.log != nil {
			k.to.log.flush()
		}
		answer.Shards = []message.Promise{promise}
		return func() {
			w.log("%v->%v %v", k.to, k.from, promise)
			*into = answer
			done()
		}
	}, done)
}

func (n *node) finishRound(r *replication.Round) {
	n.mayHaveHadKeys = n.mayHaveHadKeys || r.MayHaveHadKeys()
	if r.Claims[0].HandlePromises() && n.takeOver(r) == replication.MustCollect {
		n.collect(r, 0)
	} else {
		n.endRound(r)
	}
}

// collect joins the copies of the round's peers from some position on, and then takes the shard over.
func (n *node) collect(r *replication.Round, next int) {
	c := r.Claims[0]
	for next < len(r.Peers) && !c.Needs(next) {
		next++
	}
	if next == len(r.Peers) {
		n.takeOver(r)
		n.endRound(r)
		return
	}
	n.fetch(r.Peers[next].(*link).to, c.Term, func(theirs *replica.Replica) {
		joined := n.shard.Copy().Clone()
		joined.Join(theirs)
		c.HandleJoin(joined)
		n.collect(r, next+1)
	}, func() { n.endRound(r) })
}

func (n *node) takeOver(r *replication.Round) replication.Verdict {
	verdict := r.Claims[0].TakeOver(n.status.Full)
	if n.shard.Primary() == nil {
		return verdict
	}
	if n.shard.IsComplete() && !r.HasPeerWithDisk() {
		n.hasCopyOnDisk = true
	}
	n.world.log("%v: is the primary in %v: %v", n, n.shard.Promised(), judgement{verdict, n.shard.Primary().Awaits()})
	n.world.checkTakeOver(n, verdict)
	return verdict
}

func (n *node) endRound(r *replication.Round) {
	if !n.isRunning() {
		return
	}
	r.Claims[0].End()
	if n.shard.Primary() == nil {
		n.afterPause(func() { n.isClaiming = false })
		return
	}
	n.isClaiming = false
	if n.shard.IsUnavailable() {
		n.editLedger(func() { n.ledger.Adopt(r.Absent(), n.diskID(), time.Time{}) })
	}
	n.wake()
}
