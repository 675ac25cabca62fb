package message

import (
	"math/rand/v2"
	"strings"

	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// The statuses of caches. Only callers that have set the matching flag get them.
const (
	// MustLoad answers a call with Loads other than a Get, if its key is missing and can be loaded. The owner has done nothing.
	MustLoad Status = 32 + iota
	// Unconfirmed says that a deletion is in effect at an owner that is outnumbered by silent members.
	Unconfirmed
)

// UnstoredTag returns a tag for a loaded value that the cache does not have. No writer has the number 0, so no key ever has this tag.
// It is random, since clients take equal tags for equal values.
func UnstoredTag() string {
	return replica.RecordOf(replica.Version{Dot: replica.Dot{N: rand.Uint64()}}).Tag()
}

// IsUnstored reports whether a tag comes from [UnstoredTag].
func IsUnstored(tag string) bool {
	const noWriter = "\x00\x00\x00\x00\x00\x00\x00\x00"
	return strings.HasPrefix(tag, noWriter)
}

// Unstored returns the response with the result of a Fill, as callers get it if the cache does not store it.
func Unstored(fill *Request) Response {
	switch {
	case fill.Flags&Oversized != 0:
		return Response{Status: TooLarge}
	case fill.Flags&Fails != 0:
		return Response{Status: Failed, Value: string(fill.Value)}
	case fill.Flags&Removes != 0:
		return Response{}
	}
	return Response{Version: UnstoredTag(), Value: string(fill.Value)}
}
