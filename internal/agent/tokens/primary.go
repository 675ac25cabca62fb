package tokens

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/base/duration"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// The gateways of the primary datacenter serve its policies, its tokens that are not local, and its
// revocations, in buckets. Those of the others follow a list of the buckets' hashes, fetch the buckets that
// have changed, and write their records.

const (
	// buckets keeps the list at 6 kB, and a bucket at some 80 tokens if there are as many as possible.
	buckets = 256
	// copiedFlag marks the fact of a copy. Other records are never deleted for being missing in the primary.
	copiedFlag = 1
	// copyWait is how often the copies are checked while the primary has no change.
	copyWait = 10 * time.Second
	// copyTurn is how long each gateway leaves a change to the one before it.
	copyTurn  = 300 * time.Millisecond
	copyRetry = 500 * time.Millisecond
)

type feedRecord struct {
	Key, Value string
	Expires    time.Time `json:",omitzero"`
}

type bucket struct {
	Sum     string       `json:"s,omitempty"` // empty if it has no records
	Records []feedRecord `json:"r,omitempty"`
}

// feed is the buckets of one revision.
type feed struct {
	mu      sync.Mutex
	index   uint64
	buckets *[buckets]bucket
}

func isLocal(f *hearsay.Fact) bool {
	var t struct{ Local bool }
	return strings.HasPrefix(f.Key, acl.TokenKey) && strings.Contains(f.Value, `"local"`) && json.Unmarshal([]byte(f.Value), &t) == nil && t.Local
}

// globalSecrets returns the secrets of the tokens that are not local.
func globalSecrets(now hearsay.FactSnapshot) map[acl.Hash]bool {
	secrets := make(map[acl.Hash]bool)
	for f := range now.Below(acl.TokenKey) {
		var t acl.Token
		if json.Unmarshal([]byte(f.Value), &t) == nil && !t.Local {
			secrets[t.Hash] = true
		}
	}
	return secrets
}

func indexOf(now hearsay.FactSnapshot) uint64 { return max(now.RevisionBelow(""), 1) }

func (f *feed) of(now hearsay.FactSnapshot) *[buckets]bucket {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.index == indexOf(now) {
		return f.buckets
	}
	var sums [buckets][8]byte
	f.index, f.buckets = indexOf(now), new([buckets]bucket)
	global := sync.OnceValue(func() map[acl.Hash]bool { return globalSecrets(now) })
	for fact := range now.All() {
		if owner, found := now.Get(acl.OwnerOf(fact.Key)); !found || isLocal(&owner) {
			continue
		}
		// Another datacenter may have a local token with the same secret. So the revocation of a local token names
		// its secret there only if a token of the feed has it, too.
		if strings.HasPrefix(fact.Key, acl.RevokedKey) {
			if r := acl.ReadRevocation(fact.Value); r.Local && !global()[r.Secret] {
				fact.Value = acl.Revocation{}.Record()
			}
		}
		at, sum := sha256.Sum256([]byte(fact.Key))[0], sha256.Sum256([]byte(fact.Key+"\x00"+fact.Value))
		subtle.XORBytes(sums[at][:], sums[at][:], sum[:8])
		b := &f.buckets[at]
		b.Sum, b.Records = hex.EncodeToString(sums[at][:]), append(b.Records, feedRecord{fact.Key, fact.Value, fact.Expires})
	}
	return f.buckets
}

// ServeFeed answers the gateway of another datacenter: with the buckets in ?buckets=, or else with the
// hashes of all, as a blocking query.
func (s *Store) ServeFeed(w http.ResponseWriter, r *http.Request) {
	q, now := r.URL.Query(), s.facts.Snapshot()
	wait, _ := duration.Parse(q.Get("wait")) // 0 if there is none
	ctx, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	for newer := true; newer && strconv.FormatUint(indexOf(now), 10) == q.Get("index"); {
		now, newer = s.facts.Next(ctx, now)
	}
	if err := s.Ready(); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	wanted, _ := hex.DecodeString(q.Get("buckets")) // a byte for each
	all := *s.feed.of(now)
	for i := range all {
		if !slices.Contains(wanted, byte(i)) {
			all[i].Records = nil
		}
	}
	w.Header().Set("X-Consul-Index", strconv.FormatUint(indexOf(now), 10))
	_ = json.NewEncoder(w).Encode(all) //nolint:errchkjson // an error means that the caller is gone
}

// copier is a gateway's copy of the primary's buckets.
type copier struct {
	*Store
	federation *federation.Federation
	primary    string
	buckets    [buckets]bucket
	index      uint64
}

// CopyFrom keeps the records equal to those of the primary datacenter until ctx ends. All gateways call it.
func (s *Store) CopyFrom(ctx context.Context, f *federation.Federation, primary string) {
	c := &copier{Store: s, federation: f, primary: primary}
	var since time.Time // when the copies were last known to be complete
	for problem := "unknown"; ctx.Err() == nil; {
		begun := time.Now()
		err := c.round(ctx)
		if err == nil {
			since, problem = time.Now(), ""
			f.NoteCopy(federation.Copy{Current: true})
			continue
		}
		if problem == "" { // a link may have been silent for this long
			since = time.Now().Add(-min(time.Since(begun), federation.SilenceMax))
			s.cfg.Logger.Warn("policies and tokens are not copied from the primary datacenter", "datacenter", primary, "err", err)
		}
		problem, c.index = err.Error(), 0
		f.NoteCopy(federation.Copy{Since: since, Problem: problem})
		sleep.For(ctx, copyRetry)
	}
}

// round waits for a change in the primary, and copies it.
func (c *copier) round(ctx context.Context) error {
	if err := cmp.Or(c.fetch(ctx, c.index), c.Ready()); err != nil {
		return err
	}
	if c.hasLostAll() {
		return errors.New("the primary has none of the copied policies and tokens, as if it had lost its data; the copies stay until it is restored")
	}
	puts, deletes := c.differences()
	if turn := c.federation.Turn(c.primary); turn > 0 && len(puts)+len(deletes) > 0 {
		sleep.For(ctx, time.Duration(turn)*copyTurn)
		if err := c.fetch(ctx, 0); err != nil { // the other gateway may have written something later
			return err
		}
		puts, deletes = c.differences()
	}
	return c.apply(ctx, puts, deletes)
}

// fetch brings the buckets up to date, after the index is no longer the given one.
func (c *copier) fetch(ctx context.Context, index uint64) error {
	req := federation.Request{Index: index, Wait: copyWait}
	for {
		req.Datacenter, req.Method, req.Path, req.Lane = c.primary, http.MethodGet, federation.FeedPath, federation.Urgent
		resp, err := c.federation.Do(ctx, req)
		var got [buckets]bucket
		switch {
		case err != nil:
			return err
		case resp.Status != http.StatusOK:
			return fmt.Errorf("status %d: %.200s", resp.Status, strings.TrimSpace(string(resp.Body)))
		case resp.Age > 0:
			return fmt.Errorf("the data of the primary is not current (%s)", resp.Cause)
		}
		if err := json.Unmarshal(resp.Body, &got); err != nil {
			return err
		}
		if req.Query == "" {
			c.index = resp.Index
		}
		wanted := c.take(&got, req.Index != 0)
		if len(wanted) == 0 {
			return nil
		}
		req = federation.Request{Query: "buckets=" + hex.EncodeToString(wanted)}
	}
}

// take keeps the buckets whose records a response has, and returns the others that differ. The response to a blocking query
// may have been kept for a while, and be older than the buckets here. So it does not prove that a bucket is empty.
func (c *copier) take(got *[buckets]bucket, mayBeOld bool) (wanted []byte) {
	for i, b := range got {
		switch {
		case b.Records != nil, b.Sum == "" && !mayBeOld:
			c.buckets[i] = b
		case b.Sum != c.buckets[i].Sum:
			wanted = append(wanted, byte(i))
		}
	}
	return wanted
}

// hasLostAll reports whether there are copies, and the primary has neither one of them nor its revocation.
func (c *copier) hasLostAll() (lost bool) {
	known := make(map[string]bool)
	for i := range c.buckets {
		for _, r := range c.buckets[i].Records {
			_, id, _ := strings.Cut(r.Key, "/")
			known[id] = true
		}
	}
	for f := range c.facts.Snapshot().All() {
		_, id, _ := strings.Cut(f.Key, "/")
		switch {
		case f.Flags != copiedFlag || acl.IsBuiltIn(id): // every primary has those
		case known[id]:
			return false
		case f.Expires.IsZero(): // others may just have expired there
			lost = true
		}
	}
	return lost
}

// differences returns what makes the records equal to the primary's. A revocation is never taken back.
func (c *copier) differences() (puts []feedRecord, deletes []string) {
	now, wanted := c.facts.Snapshot(), make(map[string]bool)
	for i := range c.buckets {
		for _, r := range c.buckets[i].Records {
			wanted[r.Key] = true
			f, found := now.Get(r.Key)
			isOwn := found && f.Flags != copiedFlag
			if isOwn && strings.HasPrefix(r.Key, acl.SecretKey) { // the primary may have another key
				continue
			}
			isLive := r.Expires.IsZero() || r.Expires.After(c.facts.Now())
			if isLive && (isOwn || f.Value != r.Value) {
				puts = append(puts, r)
			}
		}
	}
	for f := range now.All() {
		_, id, _ := strings.Cut(f.Key, "/")
		owner, _ := now.Get(acl.OwnerOf(f.Key))
		gone := f.Flags == copiedFlag || owner.Flags == copiedFlag || wanted[acl.RevokedKey+id]
		if gone && !wanted[acl.OwnerOf(f.Key)] && !strings.HasPrefix(f.Key, acl.RevokedKey) {
			deletes = append(deletes, f.Key)
		}
	}
	slices.SortFunc(puts, func(a, b feedRecord) int { return strings.Compare(a.Key, b.Key) }) // policies before their tokens
	return puts, deletes
}

func (c *copier) apply(ctx context.Context, puts []feedRecord, deletes []string) error {
	for _, r := range puts {
		terms := hearsay.Terms{Flags: copiedFlag}
		if !r.Expires.IsZero() {
			terms.TTL = max(r.Expires.Sub(c.facts.Now()), time.Millisecond)
		}
		if _, err := c.facts.On(terms).Put(ctx, r.Key, r.Value); err != nil {
			return err
		}
	}
	for _, key := range deletes {
		if _, err := c.facts.Delete(ctx, key); err != nil {
			return err
		}
	}
	return nil
}
