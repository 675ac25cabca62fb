package driver

import (
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/frontend/trace"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// traceWork reports to the hooks that a piece of work begins, and returns what to call at its end.
func (l *Loop) traceWork() (end func()) {
	if l.hooks.Begin == nil {
		return func() {}
	}
	l.hooks.Begin()
	return l.hooks.End
}

// traceStep reports to the hooks what the node has learnt in a step, and from whom.
func (l *Loop) traceStep(in core.Input, out *core.Output) {
	if l.hooks.Learnt == nil {
		return
	}
	now := time.Now()
	if p, ok := in.(*core.Publish); ok && p.Err == nil { // own messages cause no event
		news := trace.News{Kind: trace.Message, Subject: l.id, Epoch: l.Machine.Member(0).Claim.Epoch, Seq: p.Seq}
		l.hooks.Learnt(trace.Report{News: news, Key: p.Topic, Value: string(p.Payload), Way: trace.Own, Time: now})
	}
	for i := range out.Events {
		r, ok := l.reportOf(&out.Events[i])
		if !ok {
			continue
		}
		r.Way, r.Time = trace.Own, now
		if got, ok := in.(*core.Receive); ok {
			if r.Way = wayOf(got, r.News); r.Way != trace.Own {
				r.From = got.From.ID
			}
		}
		l.hooks.Learnt(r)
	}
}

// traceSent reports to the hooks the updates in a datagram.
func (l *Loop) traceSent(p *core.Packet) {
	if l.hooks.Sent == nil {
		return
	}
	for news := range newsIn(p.Payload) {
		if news.Kind.Update() {
			l.hooks.Sent(news, p.To)
		}
	}
}

// reportOf returns the news of an event; false if it is none that is traced.
func (l *Loop) reportOf(e *core.Event) (trace.Report, bool) {
	r := trace.Report{News: trace.News{Subject: e.ID, Epoch: e.Epoch, Seq: e.Seq}, Key: e.Key, Value: string(e.Value)}
	switch e.Kind {
	case effect.SharedSet, effect.SharedDeleted:
		r.Kind, r.Deleted = trace.Fact, e.Kind == effect.SharedDeleted
		if entry := l.Machine.Shared(e.Key); entry != nil {
			r.Value = entry.Value()
		}
	case effect.MetaSet:
		if !wire.IsHiddenKey(e.Key) {
			r.News = trace.News{Kind: trace.Metadata, Subject: e.ID, Entry: [2]string{r.Key, r.Value}}
		}
	case effect.MessageReceived:
		r.Kind = trace.Message
	case effect.MemberSuspected, effect.MemberDied:
		r.News = accusation(e.ID, e.Claim)
	}
	return r, r.Kind != ""
}

func accusation(subject member.NodeID, c member.Claim) trace.News {
	news := trace.News{Kind: trace.Suspicion, Subject: subject, Epoch: c.Epoch, Seq: uint64(c.Incarnation)}
	if c.State.Gone() {
		news.Kind = trace.Death
	}
	return news
}

// wayOf returns how a payload brought the news that it has caused.
func wayOf(in *core.Receive, news trace.News) trace.Way {
	for carried, way := range newsIn(in.Payload) {
		if carried == news {
			return way
		}
	}
	for t := range wire.Messages(in.Payload) {
		switch {
		case t == wire.TypeRelay && news.Kind.Update(): // the last chunk, or the broadcast that this one had waited for
			return trace.Broadcast
		case t == wire.TypeEntries, t == wire.TypeJoinAck:
			return trace.AntiEntropy
		}
	}
	if news.Kind.Update() {
		return trace.AntiEntropy
	}
	return trace.Own // the payload was only the last piece of evidence
}

// newsIn returns the rumors and the whole broadcasts of a payload.
func newsIn(payload []byte) iter.Seq2[trace.News, trace.Way] {
	return func(yield func(trace.News, trace.Way) bool) {
		rumor, writes := trace.Rumor, false
		for t, body := range wire.Messages(payload) {
			switch t {
			case wire.TypePing, wire.TypeAck, wire.TypePingReq:
				rumor = trace.Piggyback
			case wire.TypeWriteBroadcasts:
				writes = true
			case wire.TypeRelay:
				if !relayed(body, writes, yield) {
					return
				}
			default:
				if news, ok := newsOf(t, body); ok && !yield(news, rumor) {
					return
				}
			}
		}
	}
}

// relayed yields the message of a relay, or its writes. It returns false if yield does.
func relayed(body []byte, writes bool, yield func(trace.News, trace.Way) bool) bool {
	var r wire.Relay
	var c wire.Content
	if r.Decode(body) != nil || r.Chunked || c.Decode(r.Body) != nil || c.Query {
		return true
	}
	way := trace.Broadcast
	if r.Repair {
		way = trace.Pull
	}
	if !writes {
		return yield(trace.News{Kind: trace.Message, Subject: r.Origin, Epoch: r.Epoch, Seq: r.Seq}, way)
	}
	for t, body := range wire.Messages(c.Payload) {
		if news, ok := newsOf(t, body); ok && !yield(news, way) {
			return false
		}
	}
	return true
}

// newsOf decodes a write or an accusation.
func newsOf(t wire.Type, body []byte) (trace.News, bool) {
	switch t {
	case wire.TypeFactWrite:
		var m wire.FactWrite
		if m.Decode(body) == nil {
			return trace.News{Kind: trace.Fact, Subject: m.Origin, Epoch: m.Epoch, Seq: m.Seq}, true
		}
	case wire.TypeMetaWrite:
		var m wire.MetaWrite
		if m.Decode(body) == nil {
			return trace.News{Kind: trace.Metadata, Subject: m.Owner, Entry: [2]string{string(m.Entry.Key), string(m.Entry.Value)}}, true
		}
	case wire.TypeAccuse:
		var m wire.Accuse
		if m.Decode(body) == nil {
			return accusation(m.Subject, m.Claim), true
		}
	}
	return trace.News{}, false
}
