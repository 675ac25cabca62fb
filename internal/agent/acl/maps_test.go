package acl

import (
	"strings"
	"testing"
)

// Releases up to 0.11 store the words map and map_prefix with a warning, and drop the mark when they change a policy.
func TestRulesForMapsGrantOnlyIfThisReleaseHasStoredThem(t *testing.T) {
	const writesAll = `map_prefix "" { policy = "write" }`
	for name, c := range map[string]struct {
		admitted, stored string // by this release, and by an earlier one
		may              string // with the map carts
	}{
		"a name":                {`map "carts" { policy = "read" }`, "", "r"},
		"a prefix":              {`{"map_prefix": {"ca": {"policy": "write"}}}`, "", "rw"},
		"another name":          {`map "cart" { policy = "write" } map "Carts" { policy = "write" }`, "", ""},
		"all keys":              {`key_prefix "" { policy = "write" }`, "", ""},
		"a stored grant":        {"", writesAll, ""},
		"a stored grant beside": {`map_prefix "" { policy = "read" }`, `MAP "carts" { policy = "write" }`, "r"},
		"a stored denial":       {writesAll, `map "carts" { policy = "deny" }`, ""},
		"a stored restriction":  {writesAll, `map "carts" { policy = "read" }`, "r"},
		"a stored typing error": {writesAll, `map = "carts"`, "rw"},
	} {
		d := NewDirectory()
		admitted, _, err := d.AdmitPolicy(&Policy{ID: id(1), Name: "new", Rules: c.admitted})
		if err != nil {
			t.Fatal(err)
		}
		for key, value := range map[string]string{
			PolicyKey + id(1): admitted,
			PolicyKey + id(2): record(Policy{Name: "old", Rules: c.stored + "\n" + readsAll}),
			TokenKey + id(3):  record(Token{Accessor: id(3), Hash: HashOf("s"), Grants: Grants{Policies: []string{id(1), id(2)}}}),
		} {
			if _, err := d.Set(key, value); err != nil {
				t.Fatal(name, err)
			}
		}
		grant, _ := d.Resolve(HashOf("s"), Place{Datacenter: DefaultDatacenter}, noon)
		reads, writes := grant.Reads(Map, "carts"), grant.Allows(Access{Resource: Map, Level: Write, Name: "carts"})
		if reads != strings.Contains(c.may, "r") || writes != strings.Contains(c.may, "w") {
			t.Errorf("%s: reads: %t, writes: %t, want %q", name, reads, writes, c.may)
		}
		if !grant.Reads(Key, "color") {
			t.Errorf("%s: the stored policy has lost its other rules", name)
		}
	}
}
