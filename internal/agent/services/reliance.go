package services

// Reliance says how much an answer about the catalog depends on the KV store, which holds the external nodes. The store is
// stale on the smaller side of a partition, while the services that members publish are still current there.
type Reliance uint8

const (
	// IgnoresStore is for an answer that is only about members.
	IgnoresStore Reliance = iota
	// UsesStore is for an answer that a stale store may make wrong. It is marked as stale, but no limit on its age refuses it:
	// the survivors of an outage must find their own services, and a cluster without external nodes has no reason to fail.
	UsesStore
	// NeedsStore is for an answer that is as old as the store.
	NeedsStore
)

// Reliance returns how much an answer about a topic depends on the KV store. isEmpty is set if the answer has found nothing
// of what was asked for. That may be something new on an external node, so no empty answer ignores the store, unless it is
// about the node of a member.
func (m *Machine) Reliance(t Topic, isEmpty bool) Reliance {
	hasExternals := len(m.externals.byName) > 0
	ofStore := UsesStore
	if hasExternals {
		ofStore = NeedsStore
	}
	switch {
	case t.kind == topicNode:
		if h := m.reader.hosts.find(t.name); h != nil && !h.node.Member.IsZero() {
			return IgnoresStore
		}
		return ofStore
	case isEmpty:
		return ofStore
	case t == TopicService(StandInName) && m.StandIn() != nil:
		return IgnoresStore
	case t.kind == topicService:
		return relianceOf(m.Service(t.name).Instances, ofStore)
	case !hasExternals:
		return IgnoresStore
	case t.kind == topicNodes:
		return NeedsStore
	}
	return UsesStore // proxies find all services through these lists
}

// relianceOf returns the reliance of a service. That is ofStore if no member has an instance.
func relianceOf(instances []Instance, ofStore Reliance) Reliance {
	external := 0
	for i := range instances {
		if instances[i].Node.Member.IsZero() {
			external++
		}
	}
	switch external {
	case len(instances):
		return ofStore
	case 0:
		return IgnoresStore
	}
	return UsesStore
}
