package migrate

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
)

// Comparison says whether clients get the same from Consul and from hearsay.
type Comparison struct {
	Instances, Keys, Records int // that both have
	Differences              []string
	// Extra has the keys that only hearsay has: a writer has moved, or they were deleted in Consul after an import.
	Extra []string
	// Skipped counts the keys in Consul that were not compared.
	Skipped int
	// Busy has the folders that contain both a held lock and a difference. The lock's holder may still be writing there.
	Busy locks.Prefixes
}

// Compare compares the passing instances of all services of Consul, its keys and its records. Those
// that only hearsay has are no difference: no client of Consul can miss them. Keys below skip are not compared.
func Compare(ctx context.Context, from *Consul, to *client.Client, skip locks.Prefixes) (*Comparison, error) {
	names, err := get[map[string][]string](ctx, from, "catalog/services")
	if err != nil {
		return nil, err
	}
	if len(names) == 0 { // there is always the service consul
		return nil, fmt.Errorf("the Consul at %s shows no services: %w", from.address, errHidden)
	}
	delete(names, "consul")
	c := new(Comparison)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if err := c.service(ctx, from, to, name); err != nil {
			return nil, err
		}
	}
	if err := c.keys(ctx, from, to, skip); err != nil {
		return nil, err
	}
	r, err := ReadRecords(ctx, from)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, from.http.Timeout)
	defer cancel()
	changes, conflicts, err := r.Copy(ctx, to, true)
	c.Records, c.Differences = r.Count(), slices.Concat(c.Differences, changes, conflicts, r.Blocks)
	return c, err
}

// describe returns what counts of an instance.
func describe(i *api.ServiceEntry) string {
	s := &i.Service
	return fmt.Sprintf("%s on %s at %s [%s]", s.ID, i.Node.Node, net.JoinHostPort(cmp.Or(s.Address, i.Node.Address), strconv.Itoa(s.Port)), strings.Join(s.Tags, ","))
}

func (c *Comparison) service(ctx context.Context, from *Consul, to *client.Client, name string) error {
	theirs, err := get[[]api.ServiceEntry](ctx, from, "health/service/"+url.PathEscape(name)+"?passing")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, from.http.Timeout)
	defer cancel()
	ours, err := to.Instances(ctx, name)
	if err != nil {
		return err
	}
	where := make(map[string]string)
	for _, i := range theirs {
		where[describe(&i)] = "Consul"
	}
	for _, i := range ours {
		switch text := describe(&i); {
		case slices.ContainsFunc(i.Checks, func(k api.HealthCheck) bool { return k.Status != "passing" }):
		case where[text] == "Consul":
			c.Instances++
			delete(where, text)
		default:
			where[text] = "hearsay"
		}
	}
	for _, text := range slices.Sorted(maps.Keys(where)) {
		add(&c.Differences, "service %s: %s passes only in %s", name, text, where[text])
	}
	return nil
}

// consulPair is a key in Consul.
type consulPair struct {
	api.KVPair

	Session string // holds the key's lock
}

func (c *Comparison) keys(ctx context.Context, from *Consul, to *client.Client, skip locks.Prefixes) error {
	theirs, err := get[[]consulPair](ctx, from, "kv/?recurse")
	if err != nil && !hasStatus(err, http.StatusNotFound) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, from.http.Timeout)
	defer cancel()
	pairs, err := to.Pairs(ctx, "")
	if err != nil {
		return err
	}
	c.comparePairs(theirs, pairs, skip)
	return nil
}

func (c *Comparison) comparePairs(theirs []consulPair, pairs []api.KVPair, skip locks.Prefixes) {
	ours := make(map[string]*api.KVPair, len(pairs))
	for i, p := range pairs {
		if !skip.Cover(p.Key) {
			ours[p.Key] = &pairs[i]
		}
	}
	var differing []string
	for _, p := range theirs {
		switch q := ours[p.Key]; {
		case skip.Cover(p.Key):
			c.Skipped++
		case q == nil:
			add(&c.Differences, "key %s: only in Consul", p.Key)
			differing = append(differing, p.Key)
		case !bytes.Equal(p.Value, q.Value) || p.Flags != q.Flags:
			add(&c.Differences, "key %s: another value or other flags", p.Key)
			differing = append(differing, p.Key)
		default:
			c.Keys++
		}
		delete(ours, p.Key)
	}
	c.Extra, c.Busy = slices.Sorted(maps.Keys(ours)), busyPrefixes(theirs, differing)
}

// busyPrefixes returns the folder of each lock holder that has any of the differing keys. It leaves out locks at the top
// level, because the name of such a lock may also begin unrelated keys.
func busyPrefixes(pairs []consulPair, differing []string) locks.Prefixes {
	slices.Sort(differing)
	var busy []string
	for _, p := range pairs {
		prefix := prefixFor(p.Key)
		if p.Session == "" || !strings.HasSuffix(prefix, "/") {
			continue
		}
		if first, _ := slices.BinarySearch(differing, prefix); first < len(differing) && strings.HasPrefix(differing[first], prefix) {
			busy = append(busy, prefix)
		}
	}
	return locks.NewPrefixes(busy)
}
