// Package mapstatus shows operators the sharded maps of a cluster, including those that only programs hold.
//
// The member statuses in the metadata say which members have which maps. The numbers change too often for gossip, so the agent asks those
// members when somebody wants to know (read.go, opening.go), and puts their answers together (summary.go).
package mapstatus

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/problem"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
)

// patience is how long a member has for its answer, as in package reach.
const patience = 2 * time.Second

// Errors.
var (
	ErrUnknown  = errors.New("no member is known to hold the map")
	ErrNoAnswer = errors.New("cannot locate the key")
)

// holder is a member of a map.
type holder struct {
	hearsay.Member
	published sharding.MemberStatus
	status    *sharding.Status // nil unless it has answered
	// isOpening is set if the member is on its way to its first member status, as while it reads its files.
	isOpening bool
	// failure says why the agent itself does not hold a map of its settings. It is empty for all other holders.
	failure string
}

// Live reports whether the member runs, and may have the map open.
func (h *holder) Live() bool { return h.Member.Live() && h.failure == "" }

// holdersAmong returns those of some members that had a map open when the node last heard of them, by the name of the map.
func holdersAmong(node *hearsay.Node, members []hearsay.Member) map[string][]holder {
	byID := make(map[member.NodeID]*hearsay.Member, len(members))
	for i := range members {
		if m := &members[i]; m.State != member.Left && m.Standing != member.Replaced {
			byID[m.ID] = m
		}
	}
	all := map[string][]holder{}
	for name, statuses := range door.Inside.MemberStatuses(node, slices.Collect(maps.Keys(byID))) {
		for id, text := range statuses {
			h := holder{Member: *byID[id]}
			if json.Unmarshal(text, &h.published) == nil && h.published.Epoch >= h.Epoch && h.published.Phase < sharding.Gone {
				all[name] = append(all[name], h)
			}
		}
	}
	return all
}

// stoppedHolders returns the members that have left the cluster with files of a map, by the name of the map. It leaves out a map if
// a member with its files is running, because that member either serves the map or has been told to close it.
func stoppedHolders(node *hearsay.Node) map[string][]holder {
	all := map[string][]holder{}
	runningFolder := "" // the facts of a map share a folder, so most need no decoding
	for fact := range door.ShardFacts(node).All() {
		folder, _, _ := strings.Cut(fact.Key, "/")
		var held sharding.HolderFact
		if folder == runningFolder || json.Unmarshal([]byte(fact.Value), &held) != nil || held.Disk == 0 {
			continue
		}
		m, listed := node.LookupID(held.ID)
		isKnown := slices.ContainsFunc(all[held.Map], func(h holder) bool { return h.ID == m.ID }) // from an earlier disk
		switch {
		case !listed || isKnown:
		case m.Live():
			runningFolder = folder
			delete(all, held.Map)
		case isExpectedBack(node, &m):
			all[held.Map] = append(all[held.Map], holder{Member: m, published: sharding.MemberStatus{Agent: held.Agent}})
		}
	}
	return all
}

// isExpectedBack reports whether a member has left, and maps have not given it up.
func isExpectedBack(node *hearsay.Node, m *hearsay.Member) bool {
	if m.State != member.Left || m.Lapsed || m.Standing == member.Replaced {
		return false
	}
	return !door.Inside.ShardSite(node).IsRetired(m.ID, m.Epoch)
}

// Down describes the maps of which all members are dead or have stopped. down are the members that the node misses.
func Down(node *hearsay.Node, down []hearsay.Member) (causes []string) {
	hasDeadHolders := len(down) > 0 && len(holdersAmong(node, down)) > 0
	if !hasDeadHolders && len(stoppedHolders(node)) == 0 { // which spares most agents a pass over all metadata
		return nil
	}
	for name, holders := range (Reader{Node: node}).holders() {
		if cause := downCause(name, holders); cause != "" {
			causes = append(causes, cause)
		}
	}
	slices.Sort(causes)
	return causes
}

func downCause(name string, holders []holder) string {
	var names []string
	for i := range holders {
		if holders[i].Live() {
			return ""
		}
		names = append(names, holders[i].Name)
	}
	return problem.MapDown(name, names)
}

// Reader reads the maps of a node's cluster. Its methods show only the members whose names sees accepts.
type Reader struct {
	Node *hearsay.Node
	// Shares are the maps in the agent's settings.
	Shares []Share
	// Opening returns the maps whose files the agent is still reading. It may be nil.
	Opening func() []string
	// NotHeld returns why the agent does not hold some maps of its settings, by their names. It may be nil.
	NotHeld func() map[string]string
}

// holders also finds the maps that have no member status: those of the node itself that have not begun or have failed, and those whose
// members have all stopped.
func (r Reader) holders() map[string][]holder {
	all := holdersAmong(r.Node, r.Node.Members())
	setOwn := func(name string, own holder) {
		own.Member = r.Node.Self()
		if i := slices.IndexFunc(r.Shares, func(s Share) bool { return s.Name == name }); i >= 0 && own.failure == "" {
			own.published.Agent, own.published.Cache = true, r.Shares[i].Cache
		}
		others := slices.DeleteFunc(all[name], func(h holder) bool { return h.Self })
		all[name] = append(others, own)
	}
	if r.Opening != nil { // first, so that a map which opens meanwhile is not missed
		for _, name := range r.Opening() {
			setOwn(name, holder{isOpening: true})
		}
	}
	for _, own := range door.Inside.MapStatuses(r.Node) {
		setOwn(own.Name, holder{published: sharding.MemberStatus{Phase: own.Phase, Cache: own.Cache}, status: &own})
	}
	for name, cause := range r.notHeld() { // last, so that a map which fails meanwhile is not missed
		setOwn(name, holder{failure: cause})
	}
	for name, stopped := range stoppedHolders(r.Node) {
		if !slices.ContainsFunc(all[name], func(h holder) bool { return h.Live() }) { // a running member names the absent ones itself
			all[name] = append(all[name], stopped...)
		}
	}
	return all
}

func (r Reader) notHeld() map[string]string {
	if r.NotHeld == nil {
		return nil
	}
	return r.NotHeld()
}

// All returns the status of each map, ordered by name. It leaves out a map of which sees accepts no member.
func (r Reader) All(ctx context.Context, sees func(name string) bool) []api.MapStatus {
	return r.read(ctx, func(string) bool { return true }, sees)
}

// read is All for the maps whose names wanted accepts.
func (r Reader) read(ctx context.Context, wanted, sees func(name string) bool) []api.MapStatus {
	all := r.holders()
	maps.DeleteFunc(all, func(name string, _ []holder) bool { return !wanted(name) })
	r.ask(ctx, all)
	r.addOpening(ctx, all, wanted)
	out := []api.MapStatus{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if status := summarize(name, all[name], r.Node.LookupID, sees); len(status.Members) > 0 {
			out = append(out, status)
		}
	}
	return out
}

// One returns the status of a map. The error is [ErrUnknown].
func (r Reader) One(ctx context.Context, name string, sees func(name string) bool) (api.MapStatus, error) {
	all := r.read(ctx, func(other string) bool { return other == name }, sees)
	if len(all) == 0 {
		return api.MapStatus{}, fmt.Errorf("%w %q", ErrUnknown, name)
	}
	return all[0], nil
}

// ask sets the status of the holders that answer in time.
func (r Reader) ask(ctx context.Context, all map[string][]holder) {
	var asking sync.WaitGroup
	for name, holders := range all {
		for i := range holders {
			h := &holders[i]
			if h.status != nil || !h.Live() {
				continue
			}
			asking.Go(func() {
				status := new(sharding.Status)
				if r.request(ctx, h.ID, sharding.StatusTopic(name), nil, status) == nil {
					h.status = status
				}
			})
		}
	}
	asking.Wait()
}

func (r Reader) request(ctx context.Context, to member.NodeID, topic string, payload []byte, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	text, err := r.Node.Request(ctx, to, topic, payload)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, answer)
}

// Locate returns the members that should have a key, as one member of the map sees it. Errors: [ErrUnknown], [ErrNoAnswer].
func (r Reader) Locate(ctx context.Context, name, key string, sees func(name string) bool) (api.MapLocation, error) {
	holders := r.holders()[name]
	if !slices.ContainsFunc(holders, func(h holder) bool { return sees(h.Name) }) {
		return api.MapLocation{}, fmt.Errorf("%w %q", ErrUnknown, name)
	}
	holders = slices.DeleteFunc(holders, func(h holder) bool { return !h.Live() })
	if len(holders) == 0 {
		return api.MapLocation{}, fmt.Errorf("%w: no member of the map is running", ErrNoAnswer)
	}
	at, found := r.firstLocation(ctx, name, key, holders)
	if !found {
		return api.MapLocation{}, fmt.Errorf("%w: no member of the map has named an owner", ErrNoAnswer)
	}
	out := api.MapLocation{Shard: at.Shard, Members: []api.MapHome{}}
	for i, id := range at.Homes {
		if m, _ := r.Node.LookupID(id); sees(m.Name) {
			out.Members = append(out.Members, api.MapHome{Name: m.Name, ID: id.String(), Zone: m.Zone, Address: m.Addr.String(), Owner: i == 0})
		}
	}
	return out, nil
}

// firstLocation asks all holders at once, so that a silent one costs no time.
func (r Reader) firstLocation(ctx context.Context, name, key string, holders []holder) (_ sharding.Location, found bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	position := binary.BigEndian.AppendUint64(nil, ring.Position([]byte(key)))
	answers := make(chan sharding.Location, len(holders))
	for i := range holders {
		go func() {
			var at sharding.Location
			if r.request(ctx, holders[i].ID, sharding.LocateTopic(name), position, &at) != nil {
				at.Homes = nil
			}
			answers <- at
		}()
	}
	for range holders {
		if at := <-answers; len(at.Homes) > 0 {
			return at, true
		}
	}
	return sharding.Location{}, false
}
