package ring

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
)

// Ring places keys on members. It never changes, so it is safe for concurrent use. After a
// change of the members there is another ring, which shares memory with the old one.
type Ring struct {
	opts    Options
	members []Member // ordered by ID
	zones   []uint32 // number of the zone of each member, below all.zones

	// The tokens, ordered by position, then member: len(positions) = len(owners),
	// and members[owners[i]] has the token at positions[i].
	positions []uint64
	owners    []uint32

	all, well census // of all members, and of those that are not suspect
	hasOwners bool   // some member is not dead
}

// census is a number of members, and of the zones in which they are.
type census struct{ members, zones int }

// New returns the ring of some members, which may be in any order. It leaves out those that are
// dead, have left or have a negative weight. Errors: [ErrOptions].
func New(opts Options, members []Member) (*Ring, error) {
	if err := opts.Validate(); err != nil {
		return nil, err
	}
	if opts.Grace > 0 {
		return nil, errGrace
	}
	empty := &Ring{opts: opts.filled()}
	return empty.With(members), nil
}

// With returns the ring of other members, with the same options. It returns the same as New, but
// is faster if few members have changed. If none has, it returns r itself.
func (r *Ring) With(members []Member) *Ring {
	on := canonical(members)
	if slices.Equal(on, r.members) {
		return r
	}
	next := &Ring{opts: r.opts, members: on}
	next.numberZones()
	next.all, next.well = next.count(nil, false), next.count(nil, true)
	next.hasOwners = slices.ContainsFunc(on, func(m Member) bool { return !m.dead })
	next.takeTokens(r)
	return next
}

// numberZones gives zones numbers, which are faster to compare than names.
func (r *Ring) numberZones() {
	numbers := make(map[string]uint32)
	r.zones = make([]uint32, len(r.members))
	for i, m := range r.members {
		n, known := numbers[m.Zone]
		if !known {
			n = uint32(len(numbers))
			numbers[m.Zone] = n
		}
		r.zones[i] = n
	}
	r.all.zones = len(numbers)
}

// count returns how many members and zones there are. With well, it leaves out members that are
// doubtful.
func (r *Ring) count(doubted []member.NodeID, well bool) census {
	var c census
	met := make([]bool, r.all.zones)
	for i, zone := range r.zones {
		if well && r.doubtful(uint32(i), doubted) {
			continue
		}
		c.members++
		if !met[zone] {
			met[zone] = true
			c.zones++
		}
	}
	return c
}

// doubtful reports whether a member is suspect, or doubted by the caller.
func (r *Ring) doubtful(i uint32, doubted []member.NodeID) bool {
	m := &r.members[i]
	return m.State == member.Suspect || len(doubted) > 0 && slices.Contains(doubted, m.ID)
}

// takeTokens computes the tokens of the ring. It reuses those of the ring before for members
// that are still there with the same weight.
func (r *Ring) takeTokens(before *Ring) {
	now := make([]int, len(before.members)) // index of each old member in r; -1 if its tokens cannot be reused
	for i, old := range before.members {
		now[i] = -1
		if k, found := r.find(old.ID); found && r.members[k].Weight == old.Weight {
			now[i] = k
		}
	}
	var fresh tokens
	for k, m := range r.members {
		if i, found := before.find(m.ID); !found || now[i] < 0 {
			fresh.add(m.ID, uint32(k), r.opts.tokens(m.Weight))
		}
	}
	if len(fresh) == 0 && len(before.members) == len(r.members) {
		r.positions, r.owners = before.positions, before.owners
		return
	}
	fresh.sort()
	r.merge(before, now, fresh)
}

// merge merges the tokens of the ring before with fresh ones. now has the new index of each old
// member, or -1 if its tokens are dropped.
func (r *Ring) merge(before *Ring, now []int, fresh tokens) {
	size := len(fresh)
	for _, owner := range before.owners {
		if now[owner] >= 0 {
			size++
		}
	}
	r.positions, r.owners = make([]uint64, 0, size), make([]uint32, 0, size)
	for i, owner := range before.owners {
		if now[owner] < 0 {
			continue
		}
		old := token{before.positions[i], uint32(now[owner])}
		for len(fresh) > 0 && fresh[0].compare(old) < 0 {
			r.append(fresh[0])
			fresh = fresh[1:]
		}
		r.append(old)
	}
	for _, t := range fresh {
		r.append(t)
	}
}

func (r *Ring) append(t token) {
	r.positions, r.owners = append(r.positions, t.position), append(r.owners, t.owner)
}

// token is one position of a member.
type token struct {
	position uint64
	owner    uint32 // index in members
}

// compare orders tokens by position. If two members have the same position, the member with the
// lower ID comes first.
func (t token) compare(other token) int {
	return cmp.Or(cmp.Compare(t.position, other.position), cmp.Compare(t.owner, other.owner))
}

type tokens []token

func (ts *tokens) sort() { slices.SortFunc(*ts, token.compare) }

// perHash is the number of positions that one hash gives.
const perHash = sha256.Size / 8

// add appends the first n tokens of a member. Each is eight bytes of SHA-256 over its ID and a
// counter. So a member with a smaller weight has some of the tokens that it would have with a
// larger one.
func (ts *tokens) add(id member.NodeID, owner uint32, n int) {
	var seed [member.NodeIDSize + 4]byte
	copy(seed[:], id[:])
	for i := 0; i < n; i += perHash {
		binary.BigEndian.PutUint32(seed[member.NodeIDSize:], uint32(i/perHash))
		sum := sha256.Sum256(seed[:])
		for j := range min(perHash, n-i) {
			*ts = append(*ts, token{binary.BigEndian.Uint64(sum[8*j:]), owner})
		}
	}
}

// Position returns the position of a key on the circle: the first 8 bytes of its SHA-256 hash.
func Position(key []byte) uint64 {
	sum := sha256.Sum256(key)
	return binary.BigEndian.Uint64(sum[:])
}

// Len returns the number of members on the ring.
func (r *Ring) Len() int { return len(r.members) }

// Members returns the members on the ring, ordered by ID. The slice is shared and
// must not be changed.
func (r *Ring) Members() []Member { return r.members }

// Member returns a member on the ring by its ID.
func (r *Ring) Member(id member.NodeID) (Member, bool) {
	i, found := r.find(id)
	if !found {
		return Member{}, false
	}
	return r.members[i], true
}

func (r *Ring) find(id member.NodeID) (int, bool) {
	return slices.BinarySearchFunc(r.members, id, func(m Member, id member.NodeID) int { return m.ID.Compare(id) })
}

// Share returns the share of all keys of which a member is the first home, from 0 to 1.
func (r *Ring) Share(id member.NodeID) float64 {
	i, found := r.find(id)
	if !found {
		return 0
	}
	if len(r.members) == 1 {
		return 1
	}
	var sum uint64 // cannot overflow: another member has an arc as well
	for k, owner := range r.owners {
		if int(owner) == i {
			last := r.positions[(k+len(r.positions)-1)%len(r.positions)]
			sum += r.positions[k] - last // wraps where the circle does
		}
	}
	return float64(sum) / (1 << 64)
}
