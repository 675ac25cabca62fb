package catalog

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// Nodes that run no agent cannot publish their services. They are kept as shared facts: any agent
// may register and deregister them, and they stay when that agent is gone. Each node, service and
// check has a key of its own, so that agents that change different ones at the same time do not
// undo each other.
//
//	hearsay/nodes/NODE/node
//	hearsay/nodes/NODE/service/ID
//	hearsay/nodes/NODE/check/ID

// ExternalPrefix begins the keys of the shared facts about nodes that run no agent. Below they are
// called nodes from outside.
const ExternalPrefix = "hearsay/nodes"

// External is a node from outside, with something that runs on it.
type External struct {
	// Node needs a Name. If it has no Address, the node must be registered already, and its
	// description stays unchanged.
	Node Node
	// Service is one of its services; nil: none is changed.
	Service *Service
	// Checks are results of checks that another program has made. A check with a ServiceID belongs
	// to that service.
	Checks []Check
}

// externals reads and writes the nodes from outside.
type externals struct {
	*common
	indexes *indexes
	hosts   *hosts
}

type externalNode struct {
	ID         string            `json:"id,omitempty"`
	Address    string            `json:"address"`
	Datacenter string            `json:"datacenter,omitempty"` // empty: that of the agent that reads it
	Tagged     map[string]string `json:"tagged,omitempty"`
	Meta       map[string]string `json:"meta,omitempty"`
}

type externalCheck struct {
	Name      string `json:"name,omitempty"`
	Type      string `json:"type,omitempty"`
	Notes     string `json:"notes,omitempty"`
	Status    Status `json:"status"`
	Output    string `json:"output,omitempty"`
	ServiceID string `json:"service,omitempty"`
}

func externalKey(parts ...string) string {
	for i := range parts {
		parts[i] = url.PathEscape(parts[i])
	}
	return strings.Join(parts, "/")
}

// RegisterNode adds a node that runs no agent, or services and checks to one. Errors: [ErrInvalid], and those
// of a write of shared facts.
func (s *externals) RegisterNode(ctx context.Context, e External) error {
	writes, err := s.writes(&e)
	if err != nil {
		return err
	}
	facts := s.cfg.Node.Facts(ExternalPrefix)
	for _, w := range writes {
		text, err := json.Marshal(w.value)
		if err != nil {
			return err
		}
		if now, found := facts.Get(w.key); found && now.Value == string(text) {
			continue
		}
		if _, err := facts.Put(ctx, w.key, string(text)); err != nil {
			return fmt.Errorf("register node %q: %w", e.Node.Name, err)
		}
	}
	s.read(e.Node.Name) // so that this agent answers with it at once
	return nil
}

type externalWrite struct {
	key   string
	value any
}

// writes returns the shared facts to write for a registration. It takes the lock.
func (s *externals) writes(e *External) ([]externalWrite, error) {
	n := &e.Node
	if err := errors.Join(text("Node", n.Name, MetaKeyMax), text("Address", n.Address, IDMax), text("ID", n.ID, MetaKeyMax),
		validateMeta("node "+n.Name, n.Meta)); err != nil {
		return nil, err
	}
	if n.Name == "" {
		return nil, invalid("a node needs a name")
	}
	known, isMember := s.known(n.Name)
	if isMember {
		return nil, invalid("node %q is a member of the cluster: register its services with its own agent", n.Name)
	}
	if n.Address == "" && !known {
		return nil, invalid("node %q needs an Address", n.Name)
	}
	var writes []externalWrite
	if n.Address != "" {
		writes = append(writes, externalWrite{externalKey(n.Name, "node"), externalNode{n.ID, n.Address, n.Datacenter, n.Tagged, n.Meta}})
	}
	if e.Service != nil {
		r := Registration{Service: *e.Service}
		if err := r.Fill(); err != nil {
			return nil, err
		}
		writes = append(writes, externalWrite{externalKey(n.Name, "service", r.Service.ID), r.Service})
	}
	for _, k := range e.Checks {
		if k.ID == "" {
			k.ID = k.Name
		}
		if err := errors.Join(text("CheckID", k.ID, IDMax), text("the name of a check", k.Name, IDMax), long("Notes", k.Notes, notesMax)); err != nil {
			return nil, err
		}
		if k.ID == "" || !k.Status.Valid() {
			return nil, invalid("a check needs a CheckID, and a Status of passing, warning or critical")
		}
		if k.ServiceID != "" && (e.Service == nil || cmp.Or(e.Service.ID, e.Service.Name) != k.ServiceID) && !s.offers(n.Name, k.ServiceID) {
			return nil, invalid("node %q has no service %q", n.Name, k.ServiceID)
		}
		writes = append(writes, externalWrite{
			externalKey(n.Name, "check", k.ID), externalCheck{k.Name, k.Type, k.Notes, k.Status, cut(k.Output, publishedMax), k.ServiceID},
		})
	}
	return writes, nil
}

// offers reports whether a node from outside has a service. It takes the lock.
func (s *externals) offers(node, serviceID string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	h := s.hosts.byKey["node/"+node]
	return h != nil && h.offers[serviceID] != nil
}

// known reports whether a name is that of a node from outside, or of a member that is
// neither dead nor has left. It takes the lock.
func (s *externals) known(name string) (known, isMember bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, h := range s.hosts.byKey {
		if h.node.Name == name {
			known = known || h.node.Member.IsZero()
			isMember = isMember || !h.node.Member.IsZero() && !h.dead()
		}
	}
	return known, isMember
}

// DeregisterNode removes a service or a check of a node from outside, or the whole node if neither
// is named. It is no error if that does not exist.
func (s *externals) DeregisterNode(ctx context.Context, node, serviceID, checkID string) error {
	facts := s.cfg.Node.Facts(ExternalPrefix)
	var keys []string
	for f := range facts.Snapshot().Below(externalKey(node) + "/") {
		kind, id := splitExternal(f.Key)
		var k externalCheck
		if kind == "check" {
			_ = json.Unmarshal([]byte(f.Value), &k) // after an error, k.ServiceID is empty
		}
		switch {
		case serviceID == "" && checkID == "",
			serviceID != "" && (kind == "service" && id == serviceID || kind == "check" && k.ServiceID == serviceID),
			serviceID == "" && kind == "check" && id == checkID:
			keys = append(keys, f.Key)
		}
	}
	for _, key := range keys {
		if _, err := facts.Delete(ctx, key); err != nil {
			return fmt.Errorf("deregister node %q: %w", node, err)
		}
	}
	s.read(node)
	return nil
}

// splitExternal returns what a key is about: "node", "service" or "check", and its ID.
func splitExternal(key string) (kind, id string) {
	_, rest, _ := strings.Cut(key, "/")
	kind, id, _ = strings.Cut(rest, "/")
	id, _ = url.PathUnescape(id)
	return kind, id
}

// follow updates the nodes from outside when their shared facts change.
func (s *externals) follow() {
	for change := range s.cfg.Node.Facts(ExternalPrefix).Watch(s.ctx, "") {
		if change.Kind == hearsay.ChangeResync || change.Kind == hearsay.ChangeCurrent {
			s.forget()
			continue
		}
		if name, ok := nodeOfKey(change.Fact.Key); ok {
			s.read(name)
		}
	}
}

// readAll reads all nodes from outside, without waiting until follow has reached them. It takes the lock.
func (s *externals) readAll() {
	last := ""
	for f := range s.cfg.Node.Facts(ExternalPrefix).All() { // the keys of a node are next to each other
		if name, ok := nodeOfKey(f.Key); ok && name != last {
			s.read(name)
			last = name
		}
	}
}

// nodeOfKey returns the name of the node that a key is about.
func nodeOfKey(key string) (name string, ok bool) {
	name, _, _ = strings.Cut(key, "/")
	name, err := url.PathUnescape(name)
	return name, err == nil
}

// externalID returns the ID of a node from outside that was registered without one: tools tell
// instances apart by it.
func externalID(name string) string {
	sum := sha256.Sum256([]byte(ExternalPrefix + "/" + name))
	return UUIDOf(member.NodeID(sum[:len(member.NodeID{})]))
}

// forget drops the nodes from outside whose shared facts are gone. It takes the lock.
func (s *externals) forget() {
	s.mu.RLock()
	var names []string
	for _, h := range s.hosts.byKey {
		if h.node.Member.IsZero() {
			names = append(names, h.node.Name)
		}
	}
	s.mu.RUnlock()
	for _, name := range names {
		s.read(name)
	}
}

// externalHost is what the shared facts say of a node from outside.
type externalHost struct {
	node    *externalNode // nil: there is none
	since   uint64
	records map[string]*record // by service ID; "" has the checks of the node
	health  map[string]mark
	output  map[string]string
}

// read reads a node from outside anew. It takes the lock.
func (s *externals) read(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.indexes.settle()
	key := "node/" + name
	is, ok := s.decode(name)
	if !ok {
		return // it stays as it was
	}
	if is.node == nil {
		s.hosts.drop(key)
		return
	}
	n := &Node{
		ID: cmp.Or(is.node.ID, externalID(name)), Name: name, Address: is.node.Address, Datacenter: cmp.Or(is.node.Datacenter, s.hosts.self.node.Datacenter),
		Tagged: is.node.Tagged, Meta: is.node.Meta, State: member.Alive, Created: is.since, Changed: is.since,
	}
	h := s.hosts.byKey[key]
	if h == nil {
		h = s.hosts.add(key, n, true)
	} else {
		s.hosts.setNode(h, n, true)
	}
	byBucket := make(map[int][]*record)
	for _, id := range sortedKeys(is.records) {
		byBucket[bucketOf(id)] = append(byBucket[bucketOf(id)], is.records[id])
	}
	for i := range buckets {
		if h.buckets[i] != nil || byBucket[i] != nil {
			s.hosts.setBucket(h, i, &bucket{records: byBucket[i], health: is.health, output: is.output})
		}
	}
}

// decode reads the shared facts about a node from outside. It returns false if it does not understand
// them.
func (s *externals) decode(name string) (is externalHost, ok bool) {
	is = externalHost{records: make(map[string]*record), health: make(map[string]mark), output: make(map[string]string)}
	var checks []hearsay.Fact // added last, since their keys sort before those of their services
	for f := range s.cfg.Node.Facts(ExternalPrefix).Snapshot().Below(externalKey(name) + "/") {
		var err error
		switch kind, id := splitExternal(f.Key); kind {
		case "node":
			err = json.Unmarshal([]byte(f.Value), &is.node)
			is.since = stampOf(f.Time)
		case "service":
			r := &record{Edition: f.Revision}
			if err = json.Unmarshal([]byte(f.Value), &r.Service); err == nil && r.Service.ID == id {
				r.Service.Created, r.Service.Changed = stampOf(f.Time), stampOf(f.Time)
				err = r.Service.validate()
				is.records[id] = r
			}
		case "check":
			checks = append(checks, f)
		}
		if err != nil {
			s.cfg.Logger.Warn("cannot read the registration of an external node", "key", f.Key, "err", err)
			return is, false
		}
	}
	for i := range checks {
		is.add(&checks[i])
	}
	return is, true
}

// add adds a check. It ignores checks of unknown services, and those that it does not understand.
func (is *externalHost) add(f *hearsay.Fact) {
	var k externalCheck
	_, id := splitExternal(f.Key)
	if json.Unmarshal([]byte(f.Value), &k) != nil || !k.Status.Valid() {
		return
	}
	r := is.records[k.ServiceID]
	if r == nil && k.ServiceID == "" {
		r = &record{}
		is.records[""] = r
	}
	if r != nil {
		r.Edition = max(r.Edition, f.Revision)
		r.Checks = append(r.Checks, checkRecord{ID: id, Name: k.Name, Type: Kind(k.Type), Notes: k.Notes, Created: stampOf(f.Time)})
		is.health[id], is.output[id] = mark{k.Status, stampOf(f.Time)}, k.Output
	}
}
