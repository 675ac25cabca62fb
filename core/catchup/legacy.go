package catchup

import "github.com/hearsay-gossip/hearsay/wire"

// The keys of metadata under which releases 0.5 and 0.6 publish their state, and look for that of other members.
const (
	// Key has a [Mark].
	Key = wire.LoadingKey
	// SavedKey has the head of a [Saved], which one byte may follow. Release 0.5 does not know it.
	SavedKey = wire.FoundingKey
)

// OwnsKey reports whether a key of metadata is [Key] or [SavedKey].
func OwnsKey(key string) bool { return key == Key || key == SavedKey }

// Mark tells other members why they cannot rely on a node yet. No mark is valid UTF-8, so that no release shows
// it among the metadata of a node in the catalog.
type Mark string

// The marks.
const (
	// Unmarked is a node without the key: it is ready, or does not say.
	Unmarked Mark = ""
	// MarkSearching is [Expecting].
	MarkSearching Mark = "\xffsearching"
	// MarkRefused is [Refused].
	MarkRefused Mark = "\xffrefused"
	// MarkStarting is [Starting].
	MarkStarting Mark = "\xffstarting"
)

// marks returns the mark of each [Readiness].
func marks() [Ready + 1]Mark {
	return [...]Mark{Starting: MarkStarting, Expecting: MarkSearching, Refused: MarkRefused, Ready: Unmarked}
}

// readiness returns what a mark says. An unknown mark counts as [Starting].
func (m Mark) readiness() Readiness {
	for r, mark := range marks() {
		if mark == m {
			return Readiness(r)
		}
	}
	return Starting
}

// saysEmpty is the last byte under [SavedKey] of a lone node without facts.
const saysEmpty = 2

// SomeFacts is the [Report.Facts] of a member that may have facts, and does not say which.
const SomeFacts = 1

// ancient returns what stands for a cluster that release 0.5 or an earlier one has begun.
func ancient() Lineage { return Lineage{{Time: -1 << 63}} }

// isBound reports whether f is what release 0.6 saves in place of a founding that it does not know.
func isBound(f Founding) bool { return f.Node == 1<<64-1 && f.Gaps == 0 }

// Published returns the values of [Key] and [SavedKey] that say what a report says. An empty value stands for no key.
func (r *Report) Published() (mark Mark, saved []byte) {
	// Members of 0.6 would all sync from a lone node whose founding is older than theirs.
	if r.Data != Searching && !r.Lone {
		saved = Saved{State: r.Data, Lineage: r.Lineage}.appendHead(nil)
	}
	return marks()[r.Readiness], saved
}

// ParsePublished is the reverse of [Report.Published].
func ParsePublished(mark Mark, saved []byte) Report {
	s, _ := ParseSaved(saved) // without one it is zero
	r := Report{
		Readiness: mark.readiness(),
		Lone:      len(saved) > headSize && saved[headSize] == saysEmpty, Data: s.State, Lineage: s.Lineage,
	}
	if r.Ready() && s.State == Syncing { // it publishes no mark in the first moment of a second sync
		r.Readiness = Starting
	}
	if r.Ready() {
		r.Data = Loaded
	}
	if !r.Lone {
		r.Facts = SomeFacts
	}
	return r
}
