// Package reach finds out which member could last reach which. Each agent knows how its own
// probes ended, and answers a query with that. The agent that asked puts the answers together.
package reach

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// topic is the topic of the query. Applications should not use topics that begin with
	// "hearsay/".
	topic = "hearsay/reach"
	// patience is how long Ask waits for rows. A large cluster on a WAN answers in a twentieth of
	// this time. Members on the other side of a partition never answer.
	patience = 2 * time.Second
	// never is the path of probes that were not answered.
	never = "none"
)

// Node is what this package needs of a [hearsay.Node].
type Node interface {
	Self() hearsay.Member
	Members() []hearsay.Member
	Reach() map[member.NodeID]hearsay.Reach
	Query(ctx context.Context, q hearsay.Query) (*hearsay.Answers, error)
	HandleQueries(ctx context.Context, topic string, f func(context.Context, hearsay.Question) ([]byte, error))
}

// row is how the probes of one member ended, by path.
type row map[string][]member.NodeID

// Serve answers for a node until ctx ends.
func Serve(ctx context.Context, node Node) {
	node.HandleQueries(ctx, topic, func(context.Context, hearsay.Question) ([]byte, error) {
		r := make(row)
		for id, reach := range node.Reach() {
			path := reach.Path
			if path == "" {
				path = never
			}
			r[path] = append(r[path], id)
		}
		return json.Marshal(r)
	})
}

// Ask returns which member could last reach which, as far as members answer in time.
func Ask(ctx context.Context, node Node) (api.Reachability, error) {
	var out api.Reachability
	answers, err := node.Query(ctx, hearsay.Query{Topic: topic, Timeout: patience})
	if err != nil {
		return out, err
	}
	members := node.Members()
	targets := targetsOf(members)
	silent := make(map[member.NodeID]string)
	for i := range members {
		if m := &members[i]; m.Live() {
			silent[m.ID] = m.Name
		}
	}
	for a := range answers.All() {
		var r row
		from, isAwaited := silent[a.ID]
		if json.Unmarshal(a.Payload, &r) != nil || !isAwaited {
			continue // the member runs a later version, or has just joined
		}
		out.Rows = append(out.Rows, rowOf(from, r, targets))
		if delete(silent, a.ID); len(silent) == 0 {
			break
		}
	}
	slices.SortFunc(out.Rows, func(a, b api.ReachRow) int { return strings.Compare(a.From, b.From) })
	out.Silent = []string{}
	for _, name := range silent {
		out.Silent = append(out.Silent, name)
	}
	slices.Sort(out.Silent)
	return out, nil
}

// targetsOf returns the names of the members whose probes are shown. A row has one result for each name. After a host was
// rebuilt, that must be the result for the new member, and not the failed probe of its predecessor.
func targetsOf(members []hearsay.Member) map[member.NodeID]string {
	byName := make(map[string]*hearsay.Member, len(members))
	for i := range members {
		m := &members[i]
		if other := byName[m.Name]; other == nil || m.Standing < other.Standing { // present before silent, ended and replaced
			byName[m.Name] = m
		}
	}
	names := make(map[member.NodeID]string, len(byName))
	for name, m := range byName {
		if m.Standing != member.Replaced {
			names[m.ID] = name
		}
	}
	return names
}

func rowOf(from string, r row, names map[member.NodeID]string) api.ReachRow {
	out := api.ReachRow{From: from, To: make(map[string]string)}
	for path, ids := range r {
		for _, id := range ids {
			if name, known := names[id]; known {
				out.To[name] = path
			}
		}
	}
	return out
}
