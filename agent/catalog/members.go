package catalog

import (
	"cmp"
	"iter"
	"maps"
	"strings"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// members reads the metadata of all members into the catalogue.
type members struct {
	*common
	indexes *indexes
	hosts   *hosts
}

// follow updates the catalogue when members change their metadata, and when they come, die or
// leave.
func (s *members) follow(events iter.Seq[hearsay.Event]) {
	s.readAll()
	for e := range events {
		s.mu.Lock()
		switch e.Kind {
		case hearsay.MetaSet, hearsay.MetaDeleted:
			s.onMeta(e.Member.ID, e.Key, e.Value, e.Kind == hearsay.MetaDeleted)
		case hearsay.Resync, hearsay.PartitionSuspected, hearsay.PartitionOver:
			s.mu.Unlock()
			s.readAll()
			s.mu.Lock()
		default:
			if !e.Member.ID.IsZero() {
				s.onMember(e.Member.ID)
			}
		}
		s.indexes.settle()
		s.mu.Unlock()
	}
}

// readAll reads all members and their metadata. It takes the lock.
func (s *members) readAll() {
	all := s.cfg.Node.Members()
	listed := make(map[string]bool, len(all))
	for i := range all {
		m := &all[i]
		listed[string(m.ID[:])] = true
		s.mu.Lock() // lock before reading, or this metadata could overwrite that of a newer event
		meta := s.cfg.Node.LastMetaOf(m.ID)
		if h := s.onMember(m.ID); h != nil {
			for key, value := range meta {
				s.onKey(h, key, value, false)
			}
			for _, key := range h.keys() {
				if _, there := meta[key]; !there {
					s.onKey(h, key, nil, true)
				}
			}
			for _, b := range h.buckets {
				s.hosts.showHeld(h, b) // all has been read
			}
		}
		s.indexes.settle()
		s.mu.Unlock()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, h := range s.hosts.byKey {
		if h.node.Member.IsZero() || listed[key] {
			continue
		}
		if _, known := s.cfg.Node.LookupID(h.node.Member); !known { // else it has joined meanwhile
			s.hosts.drop(key)
		}
	}
	s.indexes.settle()
}

// onMember reads the present state of a member. It returns nil if the member has left, since its
// services are gone then.
func (s *members) onMember(id member.NodeID) *host {
	key := string(id[:])
	m, known := s.cfg.Node.LookupID(id)
	if !known || m.State == member.Left && !m.Self {
		s.hosts.drop(key)
		return nil
	}
	_, shown := m.Discovered()
	shown = shown || m.Self
	n := nodeOf(&m)
	h := s.hosts.byKey[key]
	if h == nil {
		return s.hosts.add(key, n, shown)
	}
	n.Meta = h.node.Meta
	s.hosts.setNode(h, n, shown)
	return h
}

// nodeOf returns a member as the catalogue shows it.
func nodeOf(m *hearsay.Member) *Node {
	n := &Node{
		ID: UUIDOf(m.ID), Name: m.Name, Address: m.Addr.Addr().String(), Datacenter: cmp.Or(m.Zone, DefaultDatacenter),
		Member: m.ID, State: m.State, Since: m.Since, Created: m.Epoch, Changed: m.Epoch,
	}
	if m.Held {
		n.State = member.Suspect
	}
	family := "ipv6"
	if m.Addr.Addr().Unmap().Is4() {
		family = "ipv4"
	}
	n.Tagged = map[string]string{"lan": n.Address, "wan": n.Address, "lan_" + family: n.Address, "wan_" + family: n.Address}
	return n
}

// UUIDOf returns the ID of a member in the form that tools for Consul know.
func UUIDOf(id member.NodeID) string {
	text := id.String()
	return strings.Join([]string{text[:8], text[8:12], text[12:16], text[16:20], text[20:]}, "-")
}

// onMeta takes a key that a member has changed.
func (s *members) onMeta(id member.NodeID, key string, value []byte, deleted bool) {
	h := s.hosts.byKey[string(id[:])]
	if h == nil {
		h = s.onMember(id)
	}
	if h != nil {
		s.onKey(h, key, value, deleted)
	}
}

func (s *members) onKey(h *host, key string, value []byte, deleted bool) {
	if key == keyringKey {
		return
	}
	if key == VersionKey {
		h.version = string(value)
		return
	}
	if key == DNSKey {
		h.names = !deleted
		s.indexes.touch(TopicNodes, s.indexes.tick())
		return
	}
	prefix, bucket, ours := parseKey(key)
	switch {
	case !ours:
		s.onPlainKey(h, key, value, deleted)
		return
	case h == s.hosts.self: // the publisher has already added this node's services
		return
	}
	var err error
	switch prefix {
	case servicesPrefix:
		var records []*record
		if records, err = decodeRecords(value, bucket); err == nil {
			s.hosts.setRecords(h, bucket, records)
		}
	case healthPrefix:
		marks := make(map[string]mark)
		if err = decode(value, &marks); err == nil {
			s.hosts.setHealth(h, bucket, marks)
		}
	case outputPrefix:
		output := make(map[string]string)
		if err = decode(value, &output); err == nil {
			s.hosts.holdOutput(h, bucket, output)
		}
	}
	if err != nil {
		s.cfg.Logger.Warn("cannot read the services of a member", "node", h.node.Name, "key", key, "err", err)
	}
}

// onPlainKey takes metadata of applications. The catalogue shows it with the node if it is short
// text.
func (s *members) onPlainKey(h *host, key string, value []byte, deleted bool) {
	shown := !deleted && len(key) <= MetaKeyMax && len(value) <= MetaValueMax && utf8.ValidString(key) && utf8.Valid(value)
	old, there := h.node.Meta[key]
	if shown == there && old == string(value) || !shown && !there {
		return
	}
	meta := maps.Clone(h.node.Meta)
	if meta == nil {
		meta = make(map[string]string)
	}
	if shown {
		meta[key] = string(value)
	} else {
		delete(meta, key)
	}
	n := *h.node
	n.Meta = meta
	s.hosts.setNode(h, &n, h.shown)
}

// keys returns the keys of metadata that the host was read from.
func (h *host) keys() []string {
	keys := sortedKeys(h.node.Meta)
	for i, b := range h.buckets {
		if b == nil {
			continue
		}
		for prefix, there := range map[string]bool{servicesPrefix: len(b.records) > 0, healthPrefix: len(b.health) > 0, outputPrefix: len(b.output) > 0} {
			if there {
				keys = append(keys, keyOf(prefix, i))
			}
		}
	}
	return keys
}
