package memberlist

import (
	"bytes"
	"fmt"
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// topics are the topics of all messages that a node accepts.
var topics = []string{topicGossip, topicRelay, topicPacket, topicParcel, topicPing, topicPong}

// receive takes the messages of hearsay's protocol until the node is shut down.
func (m *Memberlist) receive(messages iter.Seq[hearsay.Message]) {
	var parcels assembler
	for msg := range messages {
		switch {
		case msg.Lagged > 0:
			m.warn("messages lost, since this node is slow", "count", msg.Lagged)
			m.exchanges.soon(nil)
		case msg.Missed > 0:
			m.log.Info("messages missed", "peer", msg.OriginName, "count", msg.Missed)
			m.exchanges.soon(nil)
		case msg.OriginID == m.id:
		case m.dual && m.refusesPlaintext():
			m.warn("message dropped", "peer", msg.OriginName, "err", errLegacyPlaintext)
		case msg.Topic == topicGossip, msg.Topic == topicRelay:
			var letters []letter
			for _, message := range messagesOf(msg.Payload) {
				letters = append(letters, letter{message: message, gossip: true, everybody: msg.Topic == topicGossip})
			}
			m.receivePackets(letters...)
		case msg.Topic == topicPacket:
			m.receivePackets(letter{message: bytes.Clone(msg.Payload)})
		case msg.Topic == topicParcel:
			m.receiveParcel(&parcels, &msg)
		case msg.Topic == topicPing:
			m.pings.onPing(&msg)
		case msg.Topic == topicPong:
			m.pings.onPong(&msg)
		}
	}
}

func (m *Memberlist) receivePackets(letters ...letter) {
	if dropped := m.inbox.putPackets(m.config.HandoffQueueDepth, letters...); dropped > 0 {
		m.warn("messages dropped, since the delegate is slow", "count", dropped)
	}
}

func (m *Memberlist) receiveReliable(message []byte) {
	if !m.inbox.putReliable(m.stateLimit(), message) {
		m.warn("reliable message dropped, since the delegate has not taken the StateLimit of bytes before it")
	}
}

func (m *Memberlist) receiveParcel(parcels *assembler, msg *hearsay.Message) {
	p, err := decodeParcel(msg.Payload)
	if err != nil {
		m.warn("parcel dropped", "peer", msg.OriginName, "err", err)
		return
	}
	parcels.limit = m.stateLimit()
	payload, complete, err := parcels.add(msg.OriginID, p, time.Now(), m.patience())
	switch {
	case err != nil:
		m.warn("parcel refused", "peer", msg.OriginName, "err", err)
		if p.kind == kindAsk {
			go m.exchanges.refuse(msg.OriginID, p.id, err)
		} else if p.kind == kindAnswer {
			m.exchanges.waiting.answer(p.id, exchangeResult{err: err})
		}
	case p.kind == kindAnswer:
		m.exchanges.waiting.answer(p.id, exchangeResult{done: complete, state: payload})
	case !complete:
	case p.kind == kindMessage:
		m.receiveReliable(payload)
	case p.kind == kindAsk:
		go m.exchanges.answer(msg.OriginID, p.id, payload)
	case p.kind == kindRefusal:
		m.exchanges.waiting.answer(p.id, exchangeResult{err: fmt.Errorf("refused: %q", payload)})
	}
}

// notify gives a message to the program.
func (m *Memberlist) notify(l letter) {
	d := m.config.Delegate
	if d == nil {
		return
	}
	if l.everybody && m.toAll {
		m.gossiper.with(func(e *echoes) { e.deliver(l.message, time.Now()) })
		defer m.gossiper.with((*echoes).delivered)
	}
	d.NotifyMsg(l.message)
}
