package acl

import (
	"strings"
	"testing"
)

func mustSet(t *testing.T, d *Directory, key, value string) {
	t.Helper()
	if _, err := d.Set(key, value); err != nil {
		t.Fatal(err)
	}
}

func grantOf(t *testing.T, grants Grants) Grant {
	t.Helper()
	d := NewDirectory()
	mustSet(t, d, TokenKey+id(1), record(Token{Hash: HashOf("secret"), Grants: grants}))
	grant, err := d.Resolve(HashOf("secret"), Place{Datacenter: "dc1"}, noon)
	if err != nil {
		t.Fatal(err)
	}
	return grant
}

// The missing record might deny what the other grants allow.
func TestATokenHasNoRightsWhileAPolicyOrRoleIsMissing(t *testing.T) {
	for _, grants := range []Grants{{Policies: []string{id(9)}}, {Roles: []string{id(9)}}} {
		grants.Services = []Identity{{Service: "web"}}
		if grant := grantOf(t, grants); grant.Reads(Service, "web") {
			t.Errorf("%+v can read the service", grants)
		}
	}
}

func TestServiceIdentitiesHaveTheirOwnRightsAndCacheKeys(t *testing.T) {
	web := grantOf(t, Grants{Services: []Identity{{Service: "web"}}})
	db := grantOf(t, Grants{Services: []Identity{{Service: "db"}}})
	if web.ID() == db.ID() {
		t.Error("two identities have the same cache key")
	}
	for name, want := range map[string]bool{"web": true, "web-sidecar-proxy": true, "db": false} {
		reads, writes := web.Reads(Service, name), web.Allows(Access{Resource: Service, Level: Write, Name: name})
		if !reads || writes != want {
			t.Errorf("%s: read %t, write %t", name, reads, writes)
		}
	}
}

func TestTheRevisionChangesWheneverARightMayBeLost(t *testing.T) {
	d, final := NewDirectory(), make(map[string]string)
	for _, r := range [][2]string{
		{PolicyKey + id(1), record(Policy{Name: "p", Rules: `operator = "write"`})},
		{PolicyKey + id(1), record(Policy{Name: "p"})},
		{TokenKey + id(2), record(Token{Hash: HashOf("secret"), Created: 2, Changed: 3})},
		{TokenKey + AnonymousToken, record(Token{Hash: anonymousHash})},
		{RevokedKey + id(2), "1"},
		{PolicyKey + id(1), ""},
	} {
		before := d.Revision()
		mustSet(t, d, r[0], r[1])
		final[r[0]] = r[1]
		if d.Revision() == before {
			t.Errorf("%q leaves the revision unchanged", r)
		}
	}
	other := NewDirectory()
	for key, value := range final {
		mustSet(t, other, key, value)
	}
	if other.Revision() != d.Revision() {
		t.Error("the revision depends on earlier records")
	}
}

func TestAnUpdateDoesNotBringARevokedPolicyBack(t *testing.T) {
	d := NewDirectory()
	mustSet(t, d, RevokedKey+id(1), "1")
	mustSet(t, d, PolicyKey+id(1), record(Policy{Name: "p"}))
	if _, err := d.Policy(PolicyKey, id(1)); err == nil || d.KindOf(id(1)) != "" {
		t.Error("the policy exists")
	}
	if _, _, err := d.AdmitPolicy(&Policy{ID: id(2), Name: "p"}); err != nil {
		t.Errorf("its name cannot be used again: %v", err)
	}
}

func TestInvalidRecordsAreRefused(t *testing.T) {
	long := strings.Repeat("a", DescriptionMax+2)
	for name, r := range map[string][2]string{
		"long name":        {PolicyKey, record(Policy{Name: long})},
		"long description": {PolicyKey, record(Policy{Name: "p", Description: long})},
		"long zone":        {PolicyKey, record(Policy{Name: "p", Zones: []string{long}})},
		"many zones":       {PolicyKey, record(Policy{Name: "p", Zones: make([]string, zonesMax+1)})},
		"long hash":        {TokenKey, `{"hash": "` + long + `"}`},
		"anonymous secret": {TokenKey, record(Token{Hash: anonymousHash})},
	} {
		if _, err := NewDirectory().Set(r[0]+id(1), r[1]); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestTheClosestRuleDecidesAcrossPolicies(t *testing.T) {
	const narrow, wide = `node "db" { policy = "read" }`, `node_prefix "" { policy = "write" }`
	for _, rights := range []Rights{rightsOf(t, narrow, wide), rightsOf(t, wide, narrow)} {
		for name, want := range map[string]bool{"web": true, "db": false, "DB": false} {
			if got := rights.Allows(Access{Resource: Node, Level: Write, Name: name}); got != want {
				t.Errorf("write to %s: %t, want %t", name, got, want)
			}
		}
	}
}

func TestTheCatalogIDOfFullAccessNeedsServicesAndNodes(t *testing.T) {
	const services, nodes = `service_prefix "" { policy = "read" }`, `node_prefix "" { policy = "read" }`
	all := Everything()
	for rules, want := range map[string]bool{services: false, nodes: false, services + " " + nodes: true} {
		rights := rightsOf(t, rules)
		if got := rights.CatalogID() == all.CatalogID(); got != want {
			t.Errorf("%s: has the ID of full access: %t", rules, got)
		}
	}
}

func TestTheManagementPolicyAllowsEverything(t *testing.T) {
	grant := grantOf(t, Grants{Policies: []string{ManagementPolicy}})
	for r := range resources {
		if !grant.Allows(Access{Resource: r, Level: Write, Below: true}) {
			t.Errorf("it lacks %s:write", r)
		}
	}
}

func TestAnAccessorIsFoundInAnyCase(t *testing.T) {
	const accessor = "0B9E7D21-3C44-4F5A-8D6E-1A2B3C4D5E6F"
	d := NewDirectory()
	mustSet(t, d, TokenKey+accessor, record(Token{Hash: HashOf("secret")}))
	if got := d.Spelled(strings.ToLower(accessor)); got != accessor {
		t.Errorf("got %s, want %s", got, accessor)
	}
}
