// Package cell names the situations whose costs are measured.
package cell

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"
)

// CallDeadline is that of each call of Broadcast.
const CallDeadline = 2 * time.Second

// The words of a name. The top of cells.txt explains them.
var (
	Networks = []string{"lan", "regions", "reroute", "queue", "spikes", "bursts", "noudp", "link", "cpu"}
	Loads    = []string{"idle", "light", "busy"}
	Profiles = []string{"lan", "wan"}
	Contacts = []string{"seed", "seeds", "join", "invite"}
	Orders   = []string{"together", "serial", "restart"}
	Features = []string{"disk", "meta", "facts", "ready"}

	// Settings are further features. They and the operations have small cells of their own, and are not drawn.
	Settings   = []string{"zones", "tcp", "insecure", "admit", "local"}
	Operations = []string{
		"rest", "exit", "leave", "return", "roll", "newcomer", "heal", "rekey",
		"send", "unreliable", "query", "ordered", "filtered", "bulk", "bulksend", "bigmeta", "put", "delete", "count", "sync", "lease",
		"turns",
	}
)

// usualMillis has the default of [Cell.Delay] for the networks that have one.
var usualMillis = map[string]int{"regions": 150, "reroute": 250, "queue": 400, "spikes": 400, "bursts": 100, "link": 500}

const (
	usualPayload = 256
	leastPayload = 8 // a message carries the time of its call
	syntax       = "NETWORK[:MILLISECONDS]/NODES/LOAD[:BYTES]/PROFILE/CONTACT/ORDER/FEATURES[/OPERATION]"
)

// Cell is a cluster with its settings, its network and its load.
type Cell struct {
	Network  string
	Delay    time.Duration // the round trip, or the length of a queue, a spike or a burst
	Nodes    int
	Load     string
	Payload  int // bytes of a message
	Profile  string
	Contact  string
	Order    string
	Features []string
	// Operation, if set, is measured in place of the changing network and the silent host.
	Operation string
}

// Has reports whether the nodes use one of [Features] or [Settings].
func (c Cell) Has(feature string) bool { return slices.Contains(c.Features, feature) }

// Parse reads a name such as "reroute:300/5/busy/wan/seeds/together/disk+meta". "bare" stands for no features.
func Parse(name string) (Cell, error) {
	parts := strings.Split(name, "/")
	if len(parts) != 7 && len(parts) != 8 {
		return Cell{}, fmt.Errorf("cell %q: want %s", name, syntax)
	}
	var err error
	word := func(text string, known []string) string {
		if !slices.Contains(known, text) {
			err = fmt.Errorf("cell %q: %q is not one of %v", name, text, known)
		}
		return text
	}
	number := func(text string, least int) int {
		n, bad := strconv.ParseUint(text, 10, 16)
		if bad != nil || int(n) < least {
			err = fmt.Errorf("cell %q: %q is not a number from %d to 65535", name, text, least)
		}
		return int(n)
	}
	network, millis, hasDelay := strings.Cut(parts[0], ":")
	load, bytes, hasPayload := strings.Cut(parts[2], ":")
	c := Cell{
		Network: word(network, Networks), Delay: time.Duration(usualMillis[network]) * time.Millisecond,
		Nodes: number(parts[1], 2), Load: word(load, Loads), Payload: usualPayload,
		Profile: word(parts[3], Profiles), Contact: word(parts[4], Contacts), Order: word(parts[5], Orders),
	}
	if hasDelay {
		c.Delay = time.Duration(number(millis, 1)) * time.Millisecond
	}
	if hasPayload {
		c.Payload = number(bytes, leastPayload)
	}
	if parts[6] != "bare" {
		for feature := range strings.SplitSeq(parts[6], "+") {
			c.Features = append(c.Features, word(feature, slices.Concat(Features, Settings)))
		}
	}
	if len(parts) == 8 {
		c.Operation = word(parts[7], Operations)
	}
	return c, err
}

// Draw returns the name of a random cell with 2 to 63 nodes, payloads of 16 to 8,191 bytes, and a third to twice
// the usual delay.
func Draw(r *rand.Rand) string {
	pick := func(words []string) string { return words[r.IntN(len(words))] }
	logUniform := func(least, doublings int) int {
		low := least << r.IntN(doublings)
		return low + r.IntN(low)
	}
	network := pick(Networks)
	if usual := usualMillis[network]; usual > 0 {
		network += fmt.Sprint(":", usual/3+r.IntN(usual*5/3))
	}
	features := slices.DeleteFunc(slices.Clone(Features), func(string) bool { return r.IntN(2) == 0 })
	if len(features) == 0 {
		features = []string{"bare"}
	}
	return fmt.Sprintf("%s/%d/%s:%d/%s/%s/%s/%s", network, logUniform(2, 5), pick(Loads), logUniform(16, 9),
		pick(Profiles), pick(Contacts), pick(Orders), strings.Join(features, "+"))
}
