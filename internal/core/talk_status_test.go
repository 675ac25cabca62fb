package core_test

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/freshness"
	"github.com/hearsay-gossip/hearsay/member"
)

// The commands of this file are about what a driver reads from its machine, and no event says.

// confirm n=1: waits until the other nodes show all writes of n. A line says when that ends.
func (k *talk) confirm(d *datadriven.TestData) {
	n := k.node(d, "n")
	n.wait = new(core.Confirm)
	k.step(n, n.wait)
}

// start n=2 seeds=(1,3): the node looks for its cluster's data as a driver makes it do, and joins at
// its seeds. From now on, a line says when its state changes.
func (k *talk) start(d *datadriven.TestData) {
	n := k.node(d, "n")
	var seeds []netip.AddrPort
	for _, arg := range d.CmdArgs {
		for i := 0; arg.Key == "seeds" && i < len(arg.Vals); i++ {
			number, _ := strconv.Atoi(arg.Vals[i])
			seeds = append(seeds, k.talkers[number-1].addr)
		}
	}
	k.step(n, &core.Seeds{Addrs: seeds})
	n.loading = "unknown"
	k.step(n, &core.CatchUp{})
	k.step(n, &core.Join{Addrs: seeds})
}

// tellStatus says what a step has changed of the things that a script waits for, and reports whether there were any.
func (k *talk) tellStatus(n *talker) (news bool) {
	if n.wait != nil && n.wait.Done {
		k.say("%8s  %d: confirmed%s", k.clock(), n.number, names(", but not by ", n.wait.Lacking))
		n.wait, news = nil, true
	}
	if n.loading == "" {
		return news
	}
	state := "loaded"
	if err := n.machine.Loading().Err; err != nil {
		state = fmt.Sprint("not loaded: ", errors.Unwrap(err))
	}
	if state != n.loading {
		k.say("%8s  %d: %s", k.clock(), n.number, state)
		n.loading, news = state, true
	}
	return news
}

// names lists some nodes after a prefix; nothing if there are none.
func names(prefix string, ids []member.NodeID) string {
	if len(ids) == 0 {
		return ""
	}
	var short []string
	for _, id := range ids {
		short = append(short, id.Short())
	}
	return prefix + strings.Join(short, " ")
}

// age: what each node knows of the age of its data.
func (k *talk) age(*datadriven.TestData) {
	causes := map[freshness.Cause]string{
		freshness.NoContact: "no contact", freshness.NeverSynced: "never synced", freshness.Minority: "smaller side", freshness.Behind: "behind",
	}
	for _, n := range k.talkers {
		s := n.machine.Freshness()
		if age := s.Age(k.now); age > 0 {
			k.say("%d: stale, %v old (%s)", n.number, age.Truncate(time.Second), causes[s.Cause])
		} else {
			k.say("%d: current", n.number)
		}
	}
}

// congestion: whether each node has fallen back to plain gossip.
func (k *talk) congestion(*datadriven.TestData) {
	for _, n := range k.talkers {
		if s := n.machine.Congestion(k.now); s.Since != member.Never {
			k.say("%d: overloaded", n.number)
		} else {
			k.say("%d: not overloaded", n.number)
		}
	}
}
