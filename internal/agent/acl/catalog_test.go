package acl

import "testing"

func TestOnlyRulesForServicesAndNodesChangeTheCatalogID(t *testing.T) {
	idOf := func(texts ...string) string {
		var all []*Rules
		for _, text := range texts {
			rules, _, err := Parse(text)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, rules)
		}
		rights := RightsOf(all...)
		return rights.CatalogID()
	}
	const web, key = `service "web" { policy = "read" }`, `key "a" { policy = "read" }`
	if idOf(web) != idOf(key, web+"\n"+key, web) {
		t.Error("a rule for keys changes it")
	}
	seen := map[string]bool{idOf(web): true}
	for _, other := range [][]string{
		{key},
		{`service_prefix "web" { policy = "read" }`},
		{`node "web" { policy = "read" }`},
		{`service "web" { policy = "deny" }`},
		{web, `service "web" { policy = "deny" }`},
	} {
		if seen[idOf(other...)] {
			t.Errorf("%q has the ID of other rights", other)
		}
		seen[idOf(other...)] = true
	}
}
