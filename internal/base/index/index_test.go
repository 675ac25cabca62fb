package index

import (
	"testing"

	"pgregory.net/rapid"
)

// An index finds what a map finds, also when the keys have few hashes.
func TestAnIndexFindsWhatAMapFinds(t *testing.T) {
	type thing struct{ key byte }
	for _, hash := range []func(byte) Hash{
		func(key byte) Hash { return Hash(key) * 0x9e37 },
		func(key byte) Hash { return Hash(key%5) << 13 },
		func(byte) Hash { return 1<<16 - 1 },
	} {
		rapid.Check(t, func(t *rapid.T) {
			var x Index[thing]
			find := func(key byte) *thing { return x.Find(hash(key), func(it *thing) bool { return it.key == key }) }
			all := make(map[byte]*thing)
			for range rapid.IntRange(0, 300).Draw(t, "steps") {
				key := rapid.ByteRange(0, 99).Draw(t, "key")
				if it := all[key]; it != nil {
					x.Remove(hash(key), it)
					delete(all, key)
				} else {
					all[key] = &thing{key}
					x.Add(hash(key), all[key])
				}
				if find(key) != all[key] || x.Len() != len(all) {
					t.Fatalf("%d is found as %p of %d, want %p of %d", key, find(key), x.Len(), all[key], len(all))
				}
			}
			for key := range byte(100) {
				if find(key) != all[key] {
					t.Fatalf("%d is found as %p, want %p", key, find(key), all[key])
				}
			}
			from := hash(rapid.Byte().Draw(t, "from"))
			seen := make(map[*thing]bool)
			for it := range x.From(from) {
				if seen[it] || all[it.key] != it {
					t.Fatalf("%d was yielded twice, or after its removal", it.key)
				}
				seen[it] = true
			}
			if len(seen) != len(all) {
				t.Fatalf("%d of %d entries were yielded", len(seen), len(all))
			}
		})
	}
}
