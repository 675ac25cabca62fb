package memberlist

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"time"
)

// This file drives memberlist's protocol. The files legacy_*.go are that protocol, without a socket, a goroutine or
// a clock. They are no package of their own, since this one cannot import its subpackages under a replace line.
//
//	legacy_message.go    the messages, in MessagePack (legacy_msgpack.go)
//	legacy_envelope.go   label, encryption, checksum and compression (legacy_snappy.go) around them
//	legacy_machine.go    the table of members, and what drives the rest
//	legacy_claims.go     which claim about a member wins; suspicion (SWIM §4.2, Lifeguard §IV-B)
//	legacy_probe.go      direct, indirect and stream pings (SWIM §3.1, Lifeguard §IV-A)
//	legacy_move.go       a restart at another address of the same host
//	legacy_rumors.go     claims that are still being spread (SWIM §4.1)

// dualVersion is the highest protocol version that this package advertises in memberlist's protocol.
// It tells such nodes from the originals, which accept and pass on any value. Programs never see it.
const dualVersion = 200

// legacyPacketLimit is the least that a packet may have after decompression: 64 times what UDP
// carries.
const legacyPacketLimit = 4 << 20

// claimOf returns a node as a claim that it is alive.
func claimOf(n *Node) legacyMember {
	ip, _ := netip.AddrFromSlice(n.Addr)
	return legacyMember{
		Name: n.Name, Addr: netip.AddrPortFrom(ip, n.Port), Meta: n.Meta,
		Versions: legacyVersions{n.PMin, n.PMax, n.PCur, n.DMin, n.DMax, n.DCur},
	}
}

// nodeOf returns a claim as programs see it.
func nodeOf(c *legacyMember) *Node {
	v := c.Versions
	if v[1] == dualVersion {
		v[1] = ProtocolVersionMax
	}
	return &Node{
		Name: c.Name, Addr: c.Addr.Addr().AsSlice(), Port: c.Addr.Port(), Meta: c.Meta,
		PMin: v[0], PMax: v[1], PCur: v[2], DMin: v[3], DMax: v[4], DCur: v[5],
	}
}

// ownClaim returns what this node says about itself in memberlist's protocol.
func (m *Memberlist) ownClaim(self *Node) legacyMember {
	claim := claimOf(self)
	if !m.held {
		claim.Versions[1] = dualVersion
	}
	return claim
}

// firstIncarnation grows with the clock, so that rumors about an earlier process of this name do not apply to a new one.
// memberlist begins at 1 and refutes them. Here that would come too late, since hearsay's protocol lists the process
// meanwhile. Refutation remains for a clock that went back, and for the wraparound every eight months.
func firstIncarnation(now time.Time) uint32 { return 1 + uint32(now.UnixMilli()/10)%(1<<31) }

// startLegacy makes the state machine.
func (m *Memberlist) startLegacy(incarnation uint32) {
	self := m.ownClaim(m.self)
	self.Incarnation = incarnation
	m.old = legacyNew(time.Now(), self, m.settings, rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())))
	m.old.Aliases = aliases(m.self.Port)
	m.old.Released = func(now time.Time, claim *legacyMember) bool { return m.roster.releases(nodeOf(claim), now) }
}

// envelope returns how packets and streams are wrapped now.
func (m *Memberlist) envelope(limit int) *legacyEnvelope {
	c := m.config
	e := &legacyEnvelope{
		Label: m.label, AcceptPlaintext: !c.GossipVerifyIncoming, SendPlaintext: !c.GossipVerifyOutgoing,
		Compress: c.EnableCompression, Limit: limit,
	}
	if c.Keyring != nil {
		e.Keys = c.Keyring.GetKeys()
	}
	return e
}

// runLegacy gives the machine its packets and its time, until the node is shut down.
func (m *Memberlist) runLegacy() {
	go func() {
		for p := range received(m.ctx, m.port.legacyPackets) {
			if m.dual && p != nil {
				m.receiveLegacy(p)
			}
		}
	}()
	for m.dual {
		var wait time.Duration
		m.change(func(now time.Time) {
			m.old.Tick(now)
			m.due = m.old.Deadline(now)
			wait = m.due.Sub(now)
		})
		select {
		case <-time.After(wait):
		case <-m.earlier:
		case <-m.ctx.Done():
			return
		}
	}
}

func (m *Memberlist) receiveLegacy(p *Packet) {
	m.add(metricReceived, len(p.Buf))
	var from netip.AddrPort
	if p.From != nil {
		from, _ = netip.ParseAddrPort(p.From.String()) // a transport may have other addresses; pings name their source
	}
	messages, err := m.openPacket(p.Buf, from)
	if err != nil {
		m.warn("packet dropped", "from", p.From, "err", err)
	}
	for _, msg := range messages {
		switch {
		case msg.Type == legacyTypeUser:
			m.receivePackets(letter{message: msg.Payload, gossip: len(messages) > 1})
		case msg.Type != legacyTypeAlive || m.acceptsClaim(&msg.Member):
			m.change(func(now time.Time) { m.old.Receive(now, from, msg) })
		}
	}
}

func (m *Memberlist) openPacket(b []byte, from netip.AddrPort) ([]*legacyMessage, error) {
	if from.IsValid() {
		if err := m.config.IPAllowed(from.Addr().AsSlice()); err != nil {
			return nil, err
		}
	}
	b, label, err := RemoveLabelHeaderFromPacket(b)
	if err != nil {
		return nil, err
	}
	e := m.envelope(max(legacyPacketLimit, 2*m.config.UDPBufferSize))
	if err := m.checkLabel(e, label); err != nil {
		return nil, err
	}
	return e.OpenPacket(b)
}

// acceptsClaim asks the program about an alive message.
func (m *Memberlist) acceptsClaim(claim *legacyMember) bool {
	return claim.Addr.IsValid() && m.accepts(nodeOf(claim))
}

// takeLegacy handles the events of the machine, and returns its packets. The lock is held.
func (m *Memberlist) takeLegacy(now time.Time) []legacyPacket {
	packets, events := m.old.Drain()
	for _, e := range events {
		switch e.Kind {
		case legacyChanged:
			m.onClaim(e.Member, now)
		case legacyConflict:
			m.roster.changes = append(m.roster.changes, change{node: nodeOf(e.Member), rival: nodeOf(e.Other)})
		case legacyRefuted:
			signal(m.gossiper.urgent)
		case legacyProbed:
			m.since(metricProbe, now.Add(-e.Elapsed))
			m.count(metricSlowProbe, m.old.Health() > 0)
			if d := m.config.Ping; d != nil && e.Direct {
				go d.NotifyPingComplete(nodeOf(e.Member), e.Elapsed, e.Payload)
			}
		case legacyWantStreamPing:
			go m.pingOverStream(e)
		case legacyAnswered:
			m.pings.waiting.answer(uint64(e.Seq), nil)
		case legacyUnconfirmed:
			m.add(metricUnconfirmed, 1)
		}
	}
	changed := len(packets)+len(events) > 0 || m.old.Moving()
	if changed && m.old.Deadline(now).Before(m.due) {
		signal(m.earlier)
	}
	return packets
}

// onClaim reports a change of a member to the roster. The lock is held.
func (m *Memberlist) onClaim(c *legacyMember, now time.Time) {
	original := m.held || c.Versions[1] != dualVersion
	m.port.mute(unmapped(c.Addr), original && c.State.Live())
	switch c.State {
	case legacyAlive:
		m.add(metricAlive, 1)
		m.onLegacyReturn(c, now)
		m.roster.put(byLegacy, report{nodeOf(c), original}, now)
		m.copyToLegacy(c.Name) // the record may have come first
	case legacySuspect:
		m.add(metricSuspect, 1)
	case legacyDead, legacyLeft:
		m.add(metricDead, 1)
		m.roster.remove(byLegacy, c.Name, NodeStateType(c.State), now)
		if c.State == legacyDead {
			m.onLegacyDeath(c.Name, now)
		}
	}
}

// sendLegacy sends a packet of the machine, with as much gossip as fits.
func (m *Memberlist) sendLegacy(p *legacyPacket) {
	if d := m.config.Ping; d != nil && p.Own {
		p.Message.Payload = d.AckPayload()
	}
	parts := [][]byte{p.Message.Encode()}
	if p.Extra != nil {
		parts = append(parts, p.Extra)
	}
	if err := m.writeLegacy(p.To, p.Name, m.withGossip(parts, true)); err != nil && m.ctx.Err() == nil {
		m.log.Debug("packet not sent", "addr", p.To, "err", err)
	}
}

// withGossip fills a packet with claims. If messages is set and memberlist's protocol is in use, it
// adds those of the program.
func (m *Memberlist) withGossip(parts [][]byte, messages bool) [][]byte {
	room := m.room()
	for _, part := range parts {
		room -= len(part) + legacyPartOverhead
	}
	m.mu.Lock()
	claims, room := m.old.Rumors(room)
	messages = messages && !m.isEntering() && m.protocol() == byLegacy && room > messageOverhead
	others := m.roster.hearsayOnly > 0
	m.mu.Unlock()
	parts = append(parts, claims...)
	if d := m.config.Delegate; messages && d != nil {
		polled := d.GetBroadcasts(messageOverhead, room)
		parts = append(parts, legacyUserParts(polled)...)
		if others && !m.lateKey.Load() {
			m.gossiper.copyToHearsay(polled)
		}
	}
	return parts
}

// legacyUserParts encodes messages of the program for a packet.
func legacyUserParts(messages [][]byte) (parts [][]byte) {
	for _, message := range messages {
		parts = append(parts, (&legacyMessage{Type: legacyTypeUser, Payload: message}).Encode())
	}
	return parts
}

// room returns how many bytes of messages fit into a packet.
func (m *Memberlist) room() int { return m.envelope(0).Room(m.config.UDPBufferSize) }

// writeLegacy wraps encoded messages and gives them to the transport.
func (m *Memberlist) writeLegacy(to netip.AddrPort, name string, parts [][]byte) error {
	checksum := view(m, func() bool { o := m.old.Lookup(name); return o != nil && o.WantsChecksum() })
	return m.writeLegacyTo(Address{Addr: unmapped(to).String(), Name: name}, parts, checksum)
}

func (m *Memberlist) writeLegacyTo(to Address, parts [][]byte, checksum bool) error {
	for _, packet := range m.envelope(0).Packets(parts, checksum) {
		packet, err := AddLabelHeaderToPacket(packet, m.label)
		if err != nil {
			return err
		}
		if err := m.port.write(to, packet); err != nil {
			return err
		}
	}
	return nil
}

// pingOverStream helps a probe whose packets got no answer.
func (m *Memberlist) pingOverStream(e legacyEvent) {
	c := m.config
	if c.DisableTcpPings || c.DisableTcpPingsForNode != nil && c.DisableTcpPingsForNode(e.Member.Name) {
		return
	}
	ctx, cancel := context.WithTimeout(m.ctx, e.Elapsed)
	defer cancel()
	s, err := m.openStream(ctx, nodeOf(e.Member).FullAddress(), overLegacy, e.Elapsed)
	if err != nil {
		return // the probe fails
	}
	defer s.close()
	ack, err := s.ask(&legacyMessage{Type: legacyTypePing, Seq: e.Seq, Member: legacyMember{Name: e.Member.Name}})
	if err == nil && ack.Type == legacyTypeAck && ack.Seq == e.Seq {
		m.change(func(now time.Time) { m.old.Receive(now, netip.AddrPort{}, ack) })
	}
}

// answersLegacyPing reports whether memberlist's protocol lists a member as alive, and it answers.
func (m *Memberlist) answersLegacyPing(name string) bool {
	if !m.dual {
		return false
	}
	o := view(m, func() *legacyMember { return m.old.Lookup(name) })
	if o == nil || o.State != legacyAlive {
		return false
	}
	_, answered := m.pings.overLegacy(name, unmapped(o.Addr).String())
	return answered
}
