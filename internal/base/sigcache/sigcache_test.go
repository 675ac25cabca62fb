package sigcache

import (
	"crypto/ed25519"
	"crypto/sha256"
	"fmt"
	"sync"
	"testing"
)

func sumOf(i int) sum { return sha256.Sum256(fmt.Append(nil, i)) }

func TestTheTableGrowsWithItsUseAndKeepsItsSums(t *testing.T) {
	var c Cache
	const sums = 200 // a record and a session for each of 100 members
	for i := range sums {
		c.add(sumOf(i))
		c.add(sumOf(i))
	}
	if c.Len() != sums || len(c.slots) > slotsMax/8 {
		t.Errorf("%d sums in %d slots, want %d in at most %d", c.Len(), len(c.slots), sums, slotsMax/8)
	}
	for i := range 2 * sums {
		if got, want := c.has(sumOf(i)), i < sums; got != want {
			t.Errorf("has(sum %d) = %v, want %v", i, got, want)
		}
	}
}

func TestAFullTableTakesNewSumsAndDoesNotGrow(t *testing.T) {
	var c Cache
	for i := range 4 * slotsMax {
		c.add(sumOf(i))
		if !c.has(sumOf(i)) {
			t.Fatalf("sum %d is missing just after it was added", i)
		}
	}
	if len(c.slots) != slotsMax || c.Len() < slotsMax*9/10 {
		t.Errorf("%d sums in %d slots, want nearly all of %d in use", c.Len(), len(c.slots), slotsMax)
	}
}

func TestConcurrentChecksStoreEachGoodSignatureOnce(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	public := key.Public().(ed25519.PublicKey)
	const messages = 20
	var c Cache
	var checks sync.WaitGroup
	for range 4 {
		checks.Go(func() {
			for i := range byte(messages) {
				signature := ed25519.Sign(key, []byte{i})
				if !c.Verify(public, []byte{i}, signature) || c.Verify(public, []byte{i + 1}, signature) {
					t.Errorf("signature %d was refused, or accepted for another message", i)
				}
			}
		})
	}
	checks.Wait()
	if c.Len() != messages {
		t.Errorf("the cache has %d signatures, want %d", c.Len(), messages)
	}
}

func TestShareUndoesSeparate(t *testing.T) {
	Separate()
	own := ForNode()
	Share()
	if own == nil || ForNode() != nil {
		t.Errorf("a node has its own cache: %t after Separate, and %t after Share", own != nil, ForNode() != nil)
	}
}
