package tokens

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

// Each letter is a token with the same secret: c is a copy from Consul, e an edited copy, and h was made in hearsay.
// A capital is newer than the deleted token. All were created before the deletion.
func TestWhichTokensOfASecretOutliveADeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := cluster(t, 1, new(atomic.Bool))[0]
		kinds := []string{"", "c", "C", "e", "h", "H"}
		for _, deleted := range []string{"c", "e", "h"} {
			for i, first := range kinds {
				for _, second := range kinds[i:] {
					for _, late := range kinds {
						deleteTwin(t, s, deleted, first+second, late, false)
						deleteTwin(t, s, deleted, first+second, late, true)
					}
				}
			}
		}
	})
}

func deleteTwin(t *testing.T, s *Store, deleted, present, late string, local bool) {
	t.Helper()
	hash := acl.HashOf(NewID())
	hasCopy := func(kinds string) bool { return strings.ContainsAny(kinds, "cC") }
	put := func(kind string, created int) string {
		id, changed := NewID(), created
		if hasCopy(kind) {
			changed = 1
		}
		record := fmt.Sprintf(`{"hash":"%x","created":%d,"changed":%d,"local":%t,"copied":%t}`, hash[:], created, changed, local, kind == "e")
		_, err := s.facts.Put(t.Context(), acl.TokenKey+id, record)
		check(t, err)
		return id
	}
	created := map[rune]int{'c': 10, 'e': 10, 'h': 10, 'C': 30, 'H': 30}
	target := put(deleted, 20)
	lives := map[string]bool{target: false}
	for _, kind := range present {
		lives[put(string(kind), created[kind])] = deleted != "h" && hasCopy(present)
	}
	_, err := s.Revoke(t.Context(), acl.TokenKey, target, false)
	check(t, err)
	for _, kind := range late {
		lives[put(string(kind), created[kind])] = deleted != "h"
	}
	for id, want := range lives {
		if _, err := Read(s, func(d *acl.Directory) (acl.Token, error) { return d.Token(id, s.Now()) }); (err == nil) != want {
			t.Errorf("%s deleted beside %q, before %q, local %t: a token lives: %t", deleted, present, late, local, !want)
		}
	}
}
