package acl

import "testing"

const (
	readsAll     = `key_prefix "" { policy = "read" }`
	deniesSecret = `key "secret" { policy = "deny" }`
)

func TestNoStoredTokenGainsARightFromTheDefaultDatacenter(t *testing.T) {
	east, west := Place{DefaultDatacenter, "east"}, Place{DefaultDatacenter, "west"}
	plain := Place{Datacenter: DefaultDatacenter}
	for name, c := range map[string]struct {
		everywhere, scoped, scope string
		reads                     map[Place]bool
	}{
		"a zone denies": {readsAll, deniesSecret, "east", map[Place]bool{east: false, west: true, plain: true}},
		"a zone allows": {"", readsAll, "east", map[Place]bool{east: true, west: false, plain: false}},
		"dc1 denies":    {readsAll, deniesSecret, "dc1", map[Place]bool{east: false, plain: false}},
		"dc1 allows":    {"", readsAll, "dc1", map[Place]bool{east: false, plain: true}},
	} {
		d := NewDirectory()
		for key, value := range map[string]string{
			PolicyKey + id(1): record(Policy{Name: "everywhere", Rules: c.everywhere}),
			PolicyKey + id(2): record(Policy{Name: "scoped", Rules: c.scoped, Zones: []string{c.scope}}),
			TokenKey + id(3):  record(Token{Accessor: id(3), Hash: HashOf("s"), Grants: Grants{Policies: []string{id(1), id(2)}}}),
		} {
			if _, err := d.Set(key, value); err != nil {
				t.Fatal(err)
			}
		}
		byID := make(map[string]bool)
		for at, want := range c.reads {
			grant, err := d.Resolve(HashOf("s"), at, noon)
			if got := grant.Reads(Key, "secret"); err != nil || got != want {
				t.Errorf("%s, at %v: reads the key: %t, want %t (%v)", name, at, got, want, err)
			}
			if other, seen := byID[grant.ID()]; seen && other != want {
				t.Errorf("%s, at %v: different rights have the same ID", name, at)
			}
			byID[grant.ID()] = want
		}
	}
}

func TestANewRecordForTheDefaultDatacenterAppliesInAllZones(t *testing.T) {
	d, scope := NewDirectory(), []string{DefaultDatacenter}
	store := func(key, value string, err error) {
		t.Helper()
		if err == nil {
			_, err = d.Set(key, value)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	text, _, err := d.AdmitPolicy(&Policy{ID: id(1), Name: "p", Rules: readsAll, Zones: scope})
	store(PolicyKey+id(1), text, err)
	text, _, err = d.AdmitPolicy(&Policy{ID: id(2), Name: "r", IsRole: true, Grants: Grants{Services: []Identity{{"web", scope}}}})
	store(RoleKey+id(2), text, err)
	grants := Grants{Policies: []string{id(1)}, Roles: []string{id(2)}, Templates: []Template{{nodeIdentity, "n", scope}}}
	text, err = d.AdmitToken(&Token{Accessor: id(3), Hash: HashOf("s"), Grants: grants}, noon)
	store(TokenKey+id(3), text, err)

	for at, want := range map[Place]bool{{DefaultDatacenter, "east"}: true, {Datacenter: "eu"}: false} {
		grant, _ := d.Resolve(HashOf("s"), at, noon)
		for _, a := range []Access{{Resource: Key, Level: Read, Name: "k"}, {Resource: Service, Level: Write, Name: "web"}, {Resource: Node, Level: Write, Name: "n"}} {
			if grant.Allows(a) != want {
				t.Errorf("at %v: %v is allowed: %t", at, a, !want)
			}
		}
	}
}
