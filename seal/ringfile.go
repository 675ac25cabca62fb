package seal

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
)

// RingFile is the name of a ring's file within a data directory.
const RingFile = "ring.key"

// ringTitle is the first line of the ring file; its number is the format.
const ringTitle = "hearsay ring 1"

// ringEnd is the last line. Without it, the file is not complete.
const ringEnd = "end"

// ringRandomNonce stands behind a key of the suite AES256GCMRandom; without it the suite
// is AES256GCM.
const ringRandomNonce = "random-nonce"

// WriteRing writes the ring to the file [RingFile] in dir, readable by the
// owner alone. The file appears whole or not at all; an existing one is never
// replaced ([io/fs.ErrExist]).
//
// The file is text:
//
//	hearsay ring 1
//	cluster <32 digits>
//	primary <key id, 8 digits> <key, 64 digits>
//	key     <key id, 8 digits> <key, 64 digits>
//	end
//
// with a key line for each further key, ordered by key ID, and the word random-nonce
// behind each key of the suite [AES256GCMRandom]. A key ID is derived from
// the key and the cluster, so each key line is checked by itself. White space, case and
// encoding do not matter to [LoadRing]: people copy the file through terminals.
func WriteRing(dir string, ring *Ring) error {
	if err := writeKeyFile(dir, RingFile, ring.encode()); err != nil {
		return fmt.Errorf("write ring: %w", err)
	}
	return nil
}

// ReplaceRing is [WriteRing] over an existing file: the step of a key rotation
// that must be durable before it is acknowledged.
func ReplaceRing(dir string, ring *Ring) error {
	if err := replaceKeyFile(dir, RingFile, ring.encode()); err != nil {
		return fmt.Errorf("replace ring: %w", err)
	}
	return nil
}

// LoadRing reads the cluster's encryption key from a directory that "hearsay init" or [WriteRing] has created. Put
// the result in the node's Config.Ring.
//
// The error is [io/fs.ErrNotExist] if there is no key file, [ErrKeyFileMode] if other users can read the file, and
// [ErrKeyFile] with the faulty line if its contents are damaged.
func LoadRing(dir string) (*Ring, error) { return loadKeyFile("ring", dir, RingFile, decodeRing) }

func (r *Ring) encode() []byte {
	text := fmt.Appendf(nil, "%s\ncluster %s\n", ringTitle, r.cluster)
	text = r.keys[0].encode(text, "primary")
	others := slices.SortedFunc(slices.Values(r.keys[1:]), func(a, b *ringKey) int {
		return bytes.Compare(a.id[:], b.id[:])
	})
	for _, k := range others {
		text = k.encode(text, "key    ")
	}
	return append(text, ringEnd+"\n"...)
}

func (k *ringKey) encode(text []byte, word string) []byte {
	suite := ""
	if k.suite == AES256GCMRandom {
		suite = " " + ringRandomNonce
	}
	return fmt.Appendf(text, "%s %s %s%s\n", word, k.id, hex.EncodeToString(k.secret[:]), suite)
}

// decodeRing reads what encode wrote, even if copying by hand has changed it; see [keyText].
func decodeRing(text []byte) (*Ring, error) {
	t, err := newKeyText(text)
	if err != nil {
		return nil, err
	}
	ring := &Ring{}
	if !t.word(ringTitle) {
		return nil, t.fault("want %q", ringTitle)
	}
	if !t.word("cluster") || !t.digits(ring.cluster[:]) {
		return nil, t.fault("want \"cluster\" and %d hexadecimal digits", 2*clusterIDSize)
	}
	for word := "primary"; !t.word(ringEnd); word = "key" {
		if len(t.rest) == 0 && len(ring.keys) > 0 {
			return nil, t.fault("the last line is not %q", ringEnd)
		}
		if err := ring.decodeKey(word, t); err != nil {
			return nil, err
		}
	}
	if len(ring.keys) == 0 {
		return nil, t.fault("no primary key")
	}
	if len(t.rest) > 0 {
		return nil, t.fault("there is text after %q", ringEnd)
	}
	return ring, nil
}

func (r *Ring) decodeKey(word string, t *keyText) error {
	var id KeyID
	var secret Key
	switch {
	case !t.word(word), !t.digits(id[:]), !t.digits(secret[:]):
		return t.fault("want %q, %d and %d hexadecimal digits", word, 2*keyIDSize, 2*keySize)
	case len(r.keys) == ringKeysMax:
		return t.fault("over %d keys", ringKeysMax)
	}
	line, suite := t.line, AES256GCM
	if t.word(ringRandomNonce) {
		suite = AES256GCMRandom
	}
	t.line = line // the key is what may be wrong, not what follows it
	k := newRingKey(r.cluster, secret, suite)
	if k.id != id {
		return t.fault("key %s does not belong to its id or to the cluster", id)
	}
	if r.find(id) != nil {
		return t.fault("key %s is there twice", id)
	}
	r.keys = append(r.keys, k)
	return nil
}
