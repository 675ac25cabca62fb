package shard

import (
	"context"
	"encoding/base64"

	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Version identifies the state of a key. Each write gives the key a version that it has never had before, and all members agree on that.
// The version of a missing key is empty. Versions have no order. Over HTTP, the version in quotes is the key's ETag.
type Version string

var versionEncoding = base64.RawURLEncoding.Strict()

func versionOf(tag string) Version {
	return Version(versionEncoding.AppendEncode(make([]byte, 0, 32), []byte(tag)))
}

// versionAfter returns the version of a key after a write, or nothing if that has failed.
func versionAfter(write replica.Dot, err error) Version {
	if err != nil {
		return ""
	}
	return versionOf(call.TagOf(write))
}

// tag is the reverse of versionOf. It reports false for a text that is the version of no key.
func (v Version) tag() (_ string, isValid bool) {
	tag, err := versionEncoding.DecodeString(string(v))
	isValid = err == nil && len(tag) <= KeyMax && versionOf(string(tag)) == v // the decoder skips line breaks
	return string(tag), isValid
}

// Entry is [Map.Get] with the key's expiry and version. It always asks the key's owner, so it neither uses a near copy nor bypasses a
// cache. If a cache has not stored the value that it has loaded, that has a version which never matches.
func (m *Map[V]) Entry(ctx context.Context, key string) (Entry[V], error) {
	encoded, err := m.calls.Entry(ctx, key, m.terms.ofLoads())
	e := Entry[V]{Key: key}
	if err == nil {
		e, err = m.decodeEntry(encoded)
	}
	return e, m.describe("get", err)
}

// PutIf sets the value of a key if that has a version, and returns its new version. With the empty version, the key must be missing.
// Otherwise PutIf changes nothing, and fails with [ErrChanged]. Like [Map.Update], it keeps the key's expiry unless the [Terms] or
// the [Options] name another. The other errors are those of [Map.Put].
//
// During a network partition, the owners on both sides can each accept a write for one version, so PutIf is no lock.
func (m *Map[V]) PutIf(ctx context.Context, key string, value V, version Version) (Version, error) {
	edit, err := m.editToSet(value)
	var dot replica.Dot
	if err == nil {
		dot, err = m.editIf(ctx, key, edit, version)
	}
	if err == nil && edit.Expiry.HasPassed(message.Now()) { // the key is missing
		return "", nil
	}
	return versionAfter(dot, err), m.describe("put", err)
}

// DeleteIf removes a key if that has a version. Otherwise it changes nothing, and fails with [ErrChanged]. For a missing key, it succeeds
// only with the empty version. The other errors are those of [Map.Delete].
func (m *Map[V]) DeleteIf(ctx context.Context, key string, version Version) error {
	_, err := m.editIf(ctx, key, message.Edit{Action: message.Remove}, version)
	return m.describe("delete", err)
}

func (m *Map[V]) editIf(ctx context.Context, key string, edit message.Edit, version Version) (replica.Dot, error) {
	tag, isValid := version.tag()
	if !isValid {
		return replica.Dot{}, ErrChanged
	}
	return m.calls.EditIf(ctx, key, edit, tag)
}
