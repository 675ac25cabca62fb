package metadata

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// hashKeys stands in for Ed25519: a signature is a hash of key and message.
type hashKeys struct{ public [wire.PublicKeySize]byte }

func (k hashKeys) Sign(message []byte) (s [wire.SignatureSize]byte) {
	sum := sha256.Sum256(append(k.public[:], message...))
	copy(s[:], sum[:])
	return s
}

func (hashKeys) Verify(_ member.NodeID, public *[wire.PublicKeySize]byte, message []byte, s *[wire.SignatureSize]byte) bool {
	return hashKeys{*public}.Sign(message) == *s
}

// rig is the store of node n, and the key that others check it by.
type rig struct {
	testing.TB
	*Store
	id     member.NodeID
	public [wire.PublicKeySize]byte
	out    effect.Out
}

// OnDelta and OnState merge what has come by anti-entropy.
func (r *rig) OnDelta(publicKey *[wire.PublicKeySize]byte, m *wire.Delta) Outcome {
	return r.Merge(publicKey, m, nil, 0)
}

func (r *rig) OnState(publicKey *[wire.PublicKeySize]byte, m *wire.State) Outcome {
	return r.Merge(publicKey, &m.Delta, &m.Signature, 0)
}

func newRig(t testing.TB, n int) *rig {
	r := &rig{TB: t, id: member.NodeID{0xaa, byte(n)}, public: [wire.PublicKeySize]byte{byte(n)}}
	r.Store = New(Config{ID: r.id, Epoch: 1, Keys: hashKeys{r.public}, Out: &r.out})
	return r
}

func (r *rig) put(key, value string) {
	r.Helper()
	if err := r.Put(0, key, []byte(value)); err != nil {
		r.Fatal(err)
	}
}

func (r *rig) del(key string) {
	r.Helper()
	if err := r.Delete(0, key); err != nil {
		r.Fatal(err)
	}
}

// rumors returns copies of the writes and adverts that were spread since the
// last call.
func (r *rig) rumors() (all []wire.Message) {
	for i := range r.out.Rumors {
		t, body, _, err := wire.Next(slices.Clone(r.out.Body(&r.out.Rumors[i])))
		if err != nil {
			r.Fatal(err)
		}
		var m interface {
			wire.Message
			Decode([]byte) error
		} = &wire.MetaWrite{}
		if t == wire.TypeAdvert {
			m = &wire.Advert{}
		}
		if err := m.Decode(body); err != nil {
			r.Fatal(err)
		}
		all = append(all, m)
	}
	r.out.Reset()
	return all
}

// delta returns what the store would send to a replica that has an owner's metadata up to from of
// g, after a trip over the wire.
func (r *rig) delta(owner *rig, g wire.Generation, from wire.Version, room int) (*wire.Delta, bool) {
	var arrived wire.Delta
	d := r.Delta(owner.id, g, from, room)
	if d == nil {
		return nil, false
	}
	if err := arrived.Decode(d.AppendBody(nil)); err != nil {
		r.Fatalf("the delta cannot be decoded: %v", err)
	}
	return &arrived, true
}

// pull has r fetch an owner's metadata from another replica until there are no more.
func (r *rig) pull(from, owner *rig, room int) {
	r.Helper()
	for range 10_000 {
		g, v := r.Wanted(owner.id)
		d, ok := from.delta(owner, g, v, room)
		if !ok {
			return
		}
		if got := r.OnDelta(&owner.public, d); got != Applied {
			r.Fatalf("%s: %v", d.Describe(), got)
		}
		checkInvariants(r, r.Store)
	}
	r.Fatal("the deltas never end")
}

// held lists an owner's metadata as "key=value", sorted.
func (r *rig) held(owner *rig) string {
	var held []string
	r.Each(owner.id, func(key string, value []byte) { held = append(held, fmt.Sprintf("%s=%.20s", key, value)) })
	slices.Sort(held)
	return strings.Join(held, " ")
}

func (r *rig) wantHeld(owner *rig, want string) {
	r.Helper()
	if got := r.held(owner); got != want {
		r.Errorf("held %q, want %q", got, want)
	}
}

// news lists the events since the last call as "key=value" and "-key".
func (r *rig) news() string {
	var all []string
	for _, e := range r.out.Events {
		if e.Kind == effect.MetaDeleted {
			all = append(all, "-"+e.Key)
		} else {
			all = append(all, fmt.Sprintf("%s=%.20s", e.Key, e.Value))
		}
	}
	r.out.Reset()
	return strings.Join(all, " ")
}

type checker interface {
	Helper()
	Fatalf(string, ...any)
}

// checkInvariants checks that every replica is consistent.
func checkInvariants(t checker, s *Store) {
	t.Helper()
	var hash uint64
	for o := range s.owners.From(0) {
		if s.find(o.id) != o {
			t.Fatalf("owner %s is not found by its ID", o.id)
		}
		checkReplica(t, &o.current)
		if next := o.next(); next != nil {
			checkReplica(t, next)
			if next.generation <= o.current.generation {
				t.Fatalf("next generation %d, current %d", next.generation, o.current.generation)
			}
		}
		hash ^= wire.HashMetadata(o.id, o.current.generation, o.current.version())
	}
	if s.hash != hash {
		t.Fatalf("hash %x, recomputed %x", s.hash, hash)
	}
}

// checkReplica checks that log and tags have the same entries, and that the log is in order.
func checkReplica(t checker, r *replica) {
	t.Helper()
	log := r.log()
	if r.many != nil && (r.only[0] != nil || len(log) != len(r.many.tags)) {
		t.Fatalf("log of %d, %d keys", len(log), len(r.many.tags))
	}
	for i, e := range log {
		if found := r.find(string(e.Key())); &found[0] != &e[0] || i > 0 && e.Version() <= log[i-1].Version() {
			t.Fatalf("%q at %d is not the newest of its key, or not in order", e.Key(), e.Version())
		}
	}
}
