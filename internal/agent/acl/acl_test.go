package acl

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func rightsOf(t testing.TB, texts ...string) Rights {
	t.Helper()
	var all []*Rules
	for _, text := range texts {
		rules, _, err := Parse(text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		all = append(all, rules)
	}
	return RightsOf(all...)
}

func TestTheClosestRuleDecides(t *testing.T) {
	r := rightsOf(t, `
		key_prefix "" { policy = "read" }
		key_prefix "app/" { policy = "write" }
		key_prefix "app/secret/" { policy = "deny" }
		key "app/secret/open" { policy = "read" }
		key_prefix "listed/" { policy = "list" }
		key "both" { policy = "write" }
		key "torn" { policy = "write" }
		service_prefix "" { policy = "write" }
		service "db" { policy = "deny" }
		node "Big" { policy = "write" }
		operator = "read"`,
		`{"key": {"both": {"policy": "read"}, "torn": {"policy": "deny"}}, "key_prefix": [{"app/x/": [{"policy": "WRITE"}]}]}`)
	for a, want := range map[Access]bool{
		{Key, Read, "other", false}: true, {Key, Write, "other", false}: false, {Key, Write, "app", false}: false,
		{Key, Read, "app/a", false}: true, {Key, Write, "app/a", false}: true, {Key, Write, "APP/a", false}: false,
		{Key, Read, "app/secret/a", false}: false, {Key, Read, "app/secret/open", false}: true, {Key, Read, "app/secret/opener", false}: false,
		{Key, Read, "listed/a", false}: true, {Key, Write, "listed/a", false}: false,
		{Key, Write, "both", false}: true, {Key, Read, "torn", false}: false,
		{Key, Write, "app/", true}: false, {Key, Write, "app/x/", true}: true, {Key, Write, "both", true}: false, {Key, Read, "l", true}: true,
		{Service, Write, "web", false}: true, {Service, Read, "db", false}: false, {Service, Write, "DB", false}: false,
		{Node, Write, "Big", false}: true, {Node, Write, "big", false}: false,
		{Event, Read, "", false}: false, {Operator, Read, "", false}: true, {Operator, Read, "", true}: true, {Operator, Write, "", false}: false, {Keyring, Read, "", false}: false,
	} {
		if got := r.Allows(a); got != want {
			t.Errorf("%v: %t, want %t", a, got, want)
		}
	}
}

// An access below a prefix is allowed exactly if it is for each name there.
func TestRulesAreReadAsByConsul(t *testing.T) {
	for text, want := range map[string]bool{
		"acl = \"write\"\nacl = \"read\"": false, "acl = \"write\"\nacl = \"\"": false, `{"acl": "deny", "acl": "write",}`: true,
	} {
		_, warnings, err := Parse(text)
		if r := rightsOf(t, text); len(warnings) != 1 || r.Allows(Access{ACL, Write, "", false}) != want {
			t.Errorf("%s: %q, %v; want write to be %t, and a warning", text, warnings, err, want)
		}
	}
	if r := rightsOf(t, `{"key": [{"a\",}": {"policy": "read", }, }, ], }`); !r.Reads(Key, `a",}`) {
		t.Error("a trailing comma changes a name")
	}
}

func TestBelowMeansEachName(t *testing.T) {
	names := []string{""}
	for i := 0; len(names[i]) < 4; i++ {
		names = append(names, names[i]+"a", names[i]+"b", names[i]+"c")
	}
	rapid.Check(t, func(rt *rapid.T) {
		name := rapid.StringMatching(`[ab]{0,3}`)
		rule := rapid.Custom(func(rt *rapid.T) string {
			return fmt.Sprintf("%s %q { policy = %q }", rapid.SampledFrom([]string{"key", "key_prefix"}).Draw(rt, "word"), name.Draw(rt, "name"),
				rapid.SampledFrom([]string{"write", "write", "read", "deny"}).Draw(rt, "level"))
		})
		r, prefix := rightsOf(t, rapid.SliceOfN(rule, 0, 6).Draw(rt, "rules")...), name.Draw(rt, "prefix")
		want := !slices.ContainsFunc(names, func(n string) bool { return strings.HasPrefix(n, prefix) && !r.Allows(Access{Key, Write, n, false}) })
		if got := r.Allows(Access{Key, Write, prefix, true}); got != want {
			rt.Fatalf("%t, want %t", got, want)
		}
	})
}

var badRules = map[string]string{
	`key "a" { policy = "all" }`:                                `key "a": want "read", "write" or "deny", not "all"`,
	`node "a" { policy = "list" }`:                              `not "list"`,
	`key "a" { polcy = "deny" }`:                                "policy is missing",
	`key = "read"`:                                              `want key "NAME" {`,
	`key { policy = "read" }`:                                   `want key "NAME" {`,
	`acl "x" { policy = "read" }`:                               `acl: want "read"`,
	`key "a" { policy = read }`:                                 "At 1:20",
	`key "a" {`:                                                 "expected closing RBRACE",
	`key "\777" { policy = "read" }`:                            "Failed to parse",
	`{"acl": "read"} {}`:                                        "after top-level value",
	`{"key": {"a": {"policy": 1}}}`:                             `want "read"`,
	"a = " + strings.Repeat("[{", 50):                           "nested too deeply",
	strings.Repeat(`{"a":`, 50) + "1" + strings.Repeat("}", 50): "nested too deeply",
}

func TestWrongRulesAreRefusedWithTheCause(t *testing.T) {
	for text, want := range badRules {
		if _, _, err := Parse(text); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
	if _, _, err := Parse(strings.Repeat(" ", RulesMax+1)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("too many bytes: %v", err)
	}
	if _, warnings, err := Parse("mesh = \"read\"\r\nkeyring_prefix \"\" { policy = \"write\" }"); err != nil || len(warnings) != 1 {
		t.Errorf("an unknown word: %q, %v", warnings, err)
	}
}

// Any text is refused as invalid or gives rules, and a deny beside them still denies.
func FuzzParse(f *testing.F) {
	for text := range badRules {
		f.Add(text, "a")
	}
	f.Add(management.Rules, "a")
	f.Add(`{"key_prefix": [{"a": [{"policy": "list"}]}], "acl": ""}`, "ab")
	f.Add("key \"a\" {\n policy = <<X\nread\nX\n}", "a")
	f.Fuzz(func(t *testing.T, text, name string) {
		rules, warnings, err := Parse(text)
		if err != nil {
			if !errors.Is(err, ErrInvalid) && !errors.Is(err, ErrTooLarge) {
				t.Fatal(err)
			}
			return
		}
		denial := new(Rules)
		denial.add(Key, name, false, Deny)
		alone, denied := RightsOf(rules), RightsOf(rules, denial)
		if len(warnings) > warningsMax || denied.Reads(Key, name) || alone.Allows(Access{Key, Write, name, true}) && !alone.Reads(Key, name) {
			t.Fatalf("wrong decision, or %d warnings", len(warnings))
		}
	})
}

var noon = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

func id(n int) string { return fmt.Sprintf("11111111-2222-4333-8444-%012d", n) }

func record(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}

// standing returns what a secret may do with the key "a".
func standing(d *Directory, secret string, now time.Time) string {
	grant, err := d.Resolve(HashOf(secret), Place{Datacenter: "dc1"}, now)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(grant.Reads(Key, "a"))
}

func TestRecordsDecideInAnyOrder(t *testing.T) {
	const allow, deny = `key_prefix "" { policy = "read" }`, `key "a" { policy = "deny" }`
	token := func(n int, secret string, policies ...string) [2]string {
		return [2]string{TokenKey + id(n), record(Token{Hash: HashOf(secret), Grants: Grants{Policies: policies}, Expires: noon.Add(time.Hour)})}
	}
	role := func(n int, policies ...string) [2]string {
		return [2]string{RoleKey + id(n), record(Policy{Name: fmt.Sprint("r", n), Grants: Grants{Policies: policies}})}
	}
	member := func(n int, secret string, roles ...string) [2]string {
		return [2]string{TokenKey + id(n), record(Token{Hash: HashOf(secret), Grants: Grants{Roles: roles}})}
	}
	records := [][2]string{
		{PolicyKey + id(1), record(Policy{Name: "allow", Rules: allow})},
		{PolicyKey + id(2), record(Policy{Name: "deleted", Rules: deny})},
		{RevokedKey + id(2), "1"},
		{PolicyKey + id(3), "unreadable"},
		{PolicyKey + id(4), record(Policy{Name: "elsewhere", Rules: deny, Zones: []string{"eu"}})},
		token(11, "good", id(1), id(2), id(4)),
		token(12, "revoked", id(1)), // as an update brings it back
		{RevokedKey + id(12), "1"},
		token(13, "waits for a policy", id(1), id(9)),
		token(14, "has an unreadable policy", id(1), id(3)),
		token(15, "twice", id(1)),
		token(16, "twice"),
		role(21, id(1), id(2), id(4)),
		{PolicyKey + id(5), record(Policy{Name: "deny", Rules: deny})},
		role(22, id(5)),
		role(23, id(5)),
		{RevokedKey + id(23), "1"},
		role(24, id(9)),
		{RoleKey + id(25), "unreadable"},
		member(31, "by a role", id(21), id(23)),
		member(32, "denied by a role", id(21), id(22)),
		member(33, "waits for a role", id(21), id(9)),
		member(34, "waits for the policy of a role", id(24), id(21)),
		member(35, "has an unreadable role", id(21), id(25)),
		member(36, "takes a policy for a role", id(1)),
	}
	var digest Hash
	rapid.Check(t, func(rt *rapid.T) {
		d := NewDirectory()
		_, _ = d.Set(TokenKey+id(11), token(11, "earlier")[1])
		for _, r := range rapid.Permutation(records).Draw(rt, "order") {
			if _, err := d.Set(r[0], r[1]); err != nil && r[1] != "unreadable" {
				rt.Fatal(err)
			}
		}
		for secret, want := range map[string]string{
			"good": "true", "twice": "true", "revoked": "ACL not found", "earlier": "ACL not found",
			"waits for a policy": "false", "has an unreadable policy": "false", AnonymousSecret: "false",
			"by a role": "true", "denied by a role": "false", "waits for a role": "false", "waits for the policy of a role": "false",
			"has an unreadable role": "false", "takes a policy for a role": "false",
		} {
			if got := standing(d, secret, noon); got != want {
				rt.Errorf("%s: %s, want %s", secret, got, want)
			}
		}
		if got := standing(d, "good", noon.Add(time.Hour)); got != "ACL not found" {
			rt.Errorf("expired: %s", got)
		}
		if digest != (Hash{}) && d.Digest() != digest {
			rt.Error("the digest depends on the order")
		}
		digest = d.Digest()
	})
}

// Releases 0.5 to 0.12 put a mark before the hash of a token with roles or templates.
func TestATokenIsStoredWithAPlainHashAndReadWithAMarkedOne(t *testing.T) {
	token := Token{Accessor: id(3), Hash: HashOf("s"), Secret: "plain", Grants: Grants{Roles: []string{id(2)}}}
	text, err := NewDirectory().AdmitToken(&token, noon)
	if err != nil || !strings.Contains(text, fmt.Sprintf(`"hash":"%x"`, token.Hash[:])) || strings.Contains(text, "plain") {
		t.Fatalf("it is stored as %s: %v", text, err)
	}
	for _, stored := range []string{text, strings.Replace(text, `"hash":"`, `"hash":"2:`, 1)} {
		d := NewDirectory()
		if _, err := d.Set(TokenKey+id(3), stored); err != nil || d.Holder(HashOf("s"), noon).Accessor != id(3) {
			t.Errorf("the secret does not find %s: %v", stored, err)
		}
	}
}

func TestTheNumbersOfRecordsAreLimited(t *testing.T) {
	d := NewDirectory()
	for n := range TokensMax {
		token := Token{Accessor: id(n), Hash: HashOf(id(n))}
		if n < PoliciesMax {
			d.policies[PolicyKey][id(n)] = &policy{Policy: Policy{ID: id(n), Name: fmt.Sprint("p", n)}}
		}
		if _, err := d.Set(TokenKey+id(n), record(token)); err != nil {
			t.Fatal(err)
		}
	}
	_, _, newPolicy := d.AdmitPolicy(&Policy{ID: id(TokensMax), Name: "more"})
	_, _, oldPolicy := d.AdmitPolicy(&Policy{ID: id(1), Name: "renamed"})
	_, newToken := d.AdmitToken(&Token{Accessor: id(TokensMax), Hash: HashOf("more")}, noon)
	_, oldToken := d.AdmitToken(&Token{Accessor: id(1), Hash: HashOf(id(1))}, noon)
	if !errors.Is(newPolicy, ErrFull) || !errors.Is(newToken, ErrFull) || oldPolicy != nil || oldToken != nil {
		t.Errorf("new: %v, %v; changed: %v, %v", newPolicy, newToken, oldPolicy, oldToken)
	}
}

// No record makes the directory fail, and removing it leaves no trace.
func FuzzRecords(f *testing.F) {
	f.Add(PolicyKey+id(1), record(Policy{Name: "p", Rules: management.Rules}))
	f.Add(TokenKey+id(2), record(Token{Hash: HashOf("s"), Grants: Grants{Policies: []string{ManagementPolicy}, Services: []Identity{{Service: "web"}}}}))
	f.Add(TokenKey+AnonymousToken, record(anonymous.Token))
	f.Add(RevokedKey+ManagementPolicy, "1")
	f.Fuzz(func(t *testing.T, key, value string) {
		d := NewDirectory()
		_, _ = d.Set(key, value)
		for _, token := range d.Tokens(noon) {
			if grant, err := d.Resolve(token.Hash, Place{Datacenter: "dc1"}, noon); err != nil || grant.Accessor != token.Accessor {
				t.Errorf("the listed token %s resolves to %q, %v", token.Accessor, grant.Accessor, err)
			}
		}
		if p, _ := d.Policy(PolicyKey, ManagementPolicy); p.Rules != management.Rules {
			t.Error("the built-in policy has changed")
		}
		if _, err := d.Set(key, ""); err != nil || d.Digest() != (Hash{}) || len(d.Policies(PolicyKey)) != 1 || len(d.tokens)+len(d.byHash)+len(d.sums) != 0 {
			t.Errorf("a trace is left: %v, %+v", err, d)
		}
	})
}

func TestANewTokenWithItsSecretLeavesTheRevision(t *testing.T) {
	d := NewDirectory()
	for key, value := range map[string]string{SecretKey + id(1): "sealed", TokenKey + id(1): record(Token{Hash: HashOf("new")})} {
		if _, err := d.Set(key, value); err != nil || d.Revision() != (Hash{}) {
			t.Fatalf("%s: the revision is %x, %v", key, d.Revision(), err)
		}
	}
}
