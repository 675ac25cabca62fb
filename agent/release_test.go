package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/releases"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// leftBy copies the files that two agents of a release left when they crashed, and returns their
// configurations. See testdata/release/make.go.
func leftBy(t *testing.T, release string) (a, b Config) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "release")
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "release", release))); err != nil {
		t.Fatal(err)
	}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return os.Chmod(path, 0o700)
		}
		return os.Chmod(path, 0o600) // a checkout makes them readable for all
	})
	if err != nil {
		t.Fatal(err)
	}
	a, b = config("a", filepath.Join(dir, "secret")), config("b", filepath.Join(dir, "secret"))
	a.DataDir, b.DataDir = filepath.Join(dir, "a"), filepath.Join(dir, "b")
	a.DNS, b.DNS = NoDNS, NoDNS
	a.CheckNetworks = []string{"192.0.2.0/24"} // so that no restored check connects
	return a, b
}

// written has, for each release, the beginning of the ID of node a, and a test of what its more.go wrote.
var written = map[string]struct {
	id    string
	check func(t *testing.T, a *Agent)
}{
	"58a7e58": {"9caed089", func(*testing.T, *Agent) {}},
	"c49ee70": {"ad8ace47", func(t *testing.T, a *Agent) { checkServices(t, a); checkKeys(t, a, "3f7c1a5b", "44e67852") }},
	"5441aec": {"74c3e556", func(t *testing.T, a *Agent) {
		checkServices(t, a)
		checkKeys(t, a, "c693b2e3", "a4fd8a03")
		checkStoredQuery(t, clientOf(t, a))
	}},
	"22380f5": {"3edf56d8", func(t *testing.T, a *Agent) {
		checkServices(t, a)
		checkKeys(t, a, "8ba7251a", "2b8c7c34")
		checkStoredQuery(t, clientOf(t, a))
	}},
	"3ce7098": {"cd42dce7", func(t *testing.T, a *Agent) {
		checkServices(t, a)
		checkKeys(t, a, "dea7cb19", "f9e057bf")
		checkStoredQuery(t, clientOf(t, a))
	}},
	"dca1d40": {"2b74c8a7", func(t *testing.T, a *Agent) {
		checkServices(t, a)
		checkKeys(t, a, "cab4fdd1", "65e8c419")
		checkStoredQuery(t, clientOf(t, a))
	}},
	"154827e": {"0e3afdd5", func(t *testing.T, a *Agent) {
		checkServices(t, a)
		checkKeys(t, a, "d4db8a49", "4fe29a29")
		checkStoredQuery(t, clientOf(t, a))
	}},
	"5bda5fb": {"262a81ef", func(t *testing.T, a *Agent) {
		checkServices(t, a)
		checkKeys(t, a, "3989fd3c", "9b21caa5")
		checkStoredQuery(t, clientOf(t, a))
	}},
	"f816ead": {"c7e32c02", func(t *testing.T, a *Agent) {
		checkServices(t, a)
		checkKeys(t, a, "a961f441", "abbdc6ae")
		checkStoredQuery(t, clientOf(t, a))
	}},
	"330f329": {"f2111497", func(t *testing.T, a *Agent) {
		checkServices(t, a)
		checkKeys(t, a, "68695612", "60660699")
		checkStoredQuery(t, clientOf(t, a))
	}},
	"c28bf7d": {"182d696a", func(t *testing.T, a *Agent) {
		checkServices(t, a)
		checkKeys(t, a, "527ec66c", "c18575f9")
		checkStoredQuery(t, clientOf(t, a))
		checkCrossedReset(t, a)
	}},
	"5c9f4f1": {"d638e881", func(t *testing.T, a *Agent) {
		checkServices(t, a)
		checkKeys(t, a, "dd3bb74d", "513ec9d3")
		checkStoredQuery(t, clientOf(t, a))
		checkCrossedReset(t, a)
	}},
}

func checkCrossedReset(t *testing.T, a *Agent) {
	t.Helper()
	if got := a.Node().Facts("types").Counter("reset").Value(); got != 2 {
		t.Errorf("the counter whose reset has crossed an addition is %d, want 2", got)
	}
}

func TestOnlyItsOwnerGetsTheDataOfARelease(t *testing.T) {
	for _, release := range releases.Since(t, "154827e") {
		for owner, want := range map[string]bool{"first.default": true, "second.default": false} {
			cfg, _ := leftBy(t, release)
			cfg.DataOwner = owner
			id := start(t, cfg).Node().Self().ID
			if got := strings.HasPrefix(id.String(), written[release].id); got != want {
				t.Errorf("%s: %s has the stored identity: %t, want %t", release, owner, got, want)
			}
		}
	}
}

// A data directory of any release is read completely: the node's identity, its
// metadata, the members that it knew, and the shared facts, deletions included.
func TestDataOfEveryReleaseIsWhole(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, release := range releases.All(t) {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			checkRelease(t, release)
		})
	}
}

func checkRelease(t *testing.T, release string) {
	cfgA, cfgB := leftBy(t, release)
	want := written[release]
	a := start(t, cfgA)
	if self := a.Node().Self(); !strings.HasPrefix(self.ID.String(), want.id) || self.Epoch <= 1 {
		t.Errorf("%s is in epoch %d, want node %s in one after the first", self.ID, self.Epoch, want.id)
	}
	if len(a.disk.opened.Kept.Peers) != 1 || a.disk.opened.Kept.Peers[0].Name != "b" {
		t.Errorf("it remembers %+v, want b", a.disk.opened.Kept.Peers)
	}
	if slices.Contains(releases.Since(t, "dca1d40"), release) { // a confirmed copy is on the disk
		checkShared(t, a, "last/a", "last/b")
	} else {
		checkShared(t, a, "last/a")
	}
	checkOwn(t, a, map[string]string{"role": "primary", "region": "region of a"})

	cfgB.Seeds = []string{gossipOf(a)}
	b := start(t, cfgB)
	await(t, a, has("b", "alive"))
	await(t, b, has("a", "alive"))
	checkShared(t, b, "last/a", "last/b")
	checkOwn(t, b, map[string]string{"role": "role of b", "region": "region of b"})
	want.check(t, a)
}

// checkServices checks the services of both agents, and a node without an agent.
func checkServices(t *testing.T, a *Agent) {
	t.Helper()
	c := clientOf(t, a)
	own, err := c.OwnServices(t.Context())
	web := own["web-1"]
	got := fmt.Sprint(len(own), " ", web.Service, web.Port, web.Tags, web.Address, web.Meta, web.Weights, web.TaggedAddresses["wan"])
	if want := "1 web8080 [v1 blue]192.0.2.1map[rack:r7] {5 2} {192.0.2.2 80}"; err != nil || got != want {
		t.Errorf("its own service is %s, %v, want %s", got, err, want)
	}
	checks, err := c.OwnChecks(t.Context())
	alive, page := checks["alive"], checks["page"]
	got = fmt.Sprintln(len(checks), checks["disk"].Type, alive.Type, alive.ServiceID, alive.Notes, page.Name, page.Interval, page.Timeout,
		page.Definition.HTTP, page.Definition.Method, page.Definition.TLSServerName)
	if want := "3 ttl ttl web-1 from the application front page 24h0m0s 3s https://127.0.0.1:1/health HEAD web.test\n"; err != nil || got != want {
		t.Errorf("its checks are %s, %v, want %s", got, err, want)
	}
	awaitCatalog(t, a, map[string]string{"web": "a:8080", "db": "b:5432 in maintenance", "ipp": "printer:631"})
}

// awaitCatalog waits until the catalog has these services, each with its node and port.
func awaitCatalog(t *testing.T, a *Agent, want map[string]string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	a.Catalog().WaitSynced(ctx)
	all := make(map[string]string)
	for news, err := range clientOf(t, a).ServiceNews(ctx) {
		if err != nil {
			t.Fatalf("the catalogue is %q: %v", all, err)
		}
		for _, i := range news.Instances {
			all[news.Service] = fmt.Sprint(i.Node.Node, ":", i.Service.Port)
			if slices.ContainsFunc(i.Checks, func(c api.HealthCheck) bool { return c.Notes == "new disk" }) {
				all[news.Service] += " in maintenance"
			}
		}
		if maps.Equal(all, want) {
			return
		}
	}
}

// checkKeys checks that the keys are those of the unfinished replacement, and not the one in the
// secret directory.
func checkKeys(t *testing.T, a *Agent, primary, installed string) {
	t.Helper()
	keys, err := clientOf(t, a).RingKeys(t.Context())
	got := make(map[string]string)
	for _, k := range keys {
		got[k.ID] = k.State
	}
	if want := map[string]string{primary: "primary", installed: "installed"}; err != nil || !maps.Equal(got, want) {
		t.Errorf("the keys are %q, %v, want %q", got, err, want)
	}
}

func checkStoredQuery(t *testing.T, c *client.Client) {
	t.Helper()
	q, err := c.ExplainStoredQuery(t.Context(), "front")
	if err != nil || q.Service.Service != "web" || !slices.Equal(q.Service.Tags, []string{"blue"}) {
		t.Errorf("the stored query is %+v, %v, want one for web with the tag blue", q, err)
	}
}

func TestTimelinesOfEveryReleaseAreWhole(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, release := range releases.Since(t, "5c9f4f1") {
		cfgA, cfgB := leftBy(t, release)
		cfgA.KVHistory = []string{"config/"}
		stored := storedEntries(t, cfgA.DataDir)
		a := start(t, cfgA)
		cfgB.Seeds = []string{gossipOf(a)}
		start(t, cfgB)
		must(t, a.Node().WaitReady(t.Context()))
		c := clientOf(t, a)

		timeline, err := c.Timeline(t.Context(), client.TimelineOptions{})
		must(t, err)
		for _, want := range stored {
			isSame := func(got api.TimelineEntry) bool {
				got.Text = "" // it is not stored
				return got == want
			}
			if !slices.ContainsFunc(timeline.Entries, isSame) {
				t.Errorf("%s: the timeline lacks %+v", release, want)
			}
		}

		history, err := c.History(t.Context(), "config/mode")
		must(t, err)
		isOldValue := func(c api.KVChange) bool { return c.Writer == "a" && c.Value != nil && string(*c.Value) == "light" }
		if !slices.ContainsFunc(history.Changes, isOldValue) {
			t.Errorf("%s: the history lacks the overwritten value: %+v", release, history.Changes)
		}
	}
}

// storedEntries returns the entries in the files of a timeline, without using the package that reads them.
func storedEntries(t *testing.T, dataDir string) (entries []api.TimelineEntry) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dataDir, "timeline", "entries-*"))
	must(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		must(t, err)
		for _, line := range slices.Collect(strings.Lines(string(text)))[1:] { // the first line has the format
			_, object, _ := strings.Cut(line, " ")
			var e api.TimelineEntry
			must(t, json.Unmarshal([]byte(object), &e))
			entries = append(entries, e)
		}
	}
	if len(entries) == 0 {
		t.Fatal("no entries are stored")
	}
	return entries
}

const managementToken = "the-management-token-of-the-test"

// enforcing returns a configuration with ACLs.
func enforcing(t *testing.T, cfg Config) Config {
	t.Helper()
	cfg.ACL, cfg.TokenFile = ACLEnforce, filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(cfg.TokenFile, []byte(managementToken), 0o600); err != nil {
		t.Fatal(err)
	}
	return cfg
}

func holderOf(t *testing.T, a *Agent, token string) *client.Client {
	t.Helper()
	holder, err := client.New(a.HTTPAddr().String(), client.Options{Token: token})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(holder.CloseIdle)
	return holder
}

// checkTokens checks that a token has the rights of its policy, and that a revoked one has none.
func checkTokens(t *testing.T, a *Agent) {
	t.Helper()
	const reader, revoked = "11111111-1111-4111-8111-111111111111", "22222222-2222-4222-8222-222222222222"
	if err := holderOf(t, a, managementToken).Put(t.Context(), "other", nil, client.Terms{}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		token, key string
		allowed    bool
	}{{reader, "config/mode", true}, {reader, "other", false}, {revoked, "config/mode", false}} {
		if _, err := holderOf(t, a, c.token).Pair(t.Context(), c.key); (err == nil) != c.allowed {
			t.Errorf("%s reads %s: %v, want allowed: %v", c.token, c.key, err, c.allowed)
		}
	}
}

func TestTokensOfEveryReleaseKeepTheirRights(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, release := range releases.Since(t, "5441aec") {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			cfgA, cfgB := leftBy(t, release)
			a := start(t, enforcing(t, cfgA))
			cfgB.Seeds = []string{gossipOf(a)}
			start(t, cfgB)
			checkTokens(t, a)
		})
	}
}

func TestPoliciesOfEveryReleaseStillApplyInAllZones(t *testing.T) {
	testsize.Slow(t)
	for _, release := range releases.Since(t, "c28bf7d") {
		cfg, _ := leftBy(t, release)
		cfg.DataDir, cfg.Zone = "", "east"
		a := start(t, enforcing(t, cfg))
		restore(t, holderOf(t, a, managementToken), release, client.RestoreOptions{})
		if _, err := holderOf(t, a, "55555555-5555-4555-8555-555555555555").Pair(t.Context(), "config/mode"); err != nil {
			t.Errorf("%s: a policy for dc1 grants nothing in a zone: %v", release, err)
		}
	}
}

// restore restores the backup of a release.
func restore(t *testing.T, c *client.Client, release string, options client.RestoreOptions) {
	t.Helper()
	backup, err := os.Open(filepath.Join("testdata", "release", release, "backup.json"))
	if err != nil {
		t.Fatal(err)
	}
	defer backup.Close()
	if _, err := c.Restore(t.Context(), backup, options); err != nil {
		t.Fatal(err)
	}
}

func TestBackupsOfEveryReleaseAreRestored(t *testing.T) {
	for _, release := range releases.Since(t, "5441aec") {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			cfg, _ := leftBy(t, release)
			cfg.DataDir = ""
			a := start(t, cfg)
			hasTokens := slices.Contains(releases.Since(t, "22380f5"), release) // which an agent without ACLs refuses
			restore(t, clientOf(t, a), release, client.RestoreOptions{KeysOnly: hasTokens})
			checkShared(t, a)
			awaitCatalog(t, a, map[string]string{"ipp": "printer:631"})
		})
	}
}

func TestRecordsInBackupsOfEveryReleaseAreRestored(t *testing.T) {
	for _, release := range releases.Since(t, "22380f5") {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			cfg, _ := leftBy(t, release)
			cfg.DataDir = ""
			a := start(t, enforcing(t, cfg))
			operator := holderOf(t, a, managementToken)
			restore(t, operator, release, client.RestoreOptions{})
			checkTokens(t, a)
			checkStoredQuery(t, operator)
		})
	}
}

func TestRolesAndReadableSecretsOfEveryReleaseAreKept(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, release := range releases.Since(t, "3ce7098") {
		t.Run(release+"/directory", func(t *testing.T) {
			t.Parallel()
			cfgA, cfgB := leftBy(t, release)
			a := start(t, keepingSecrets(t, cfgA))
			cfgB.Seeds = []string{gossipOf(a)}
			start(t, cfgB)
			if err := a.Node().WaitReady(t.Context()); err != nil {
				t.Fatal(err)
			}
			checkRoles(t, a)
			checkEditedCopy(t, a, release)
		})
		t.Run(release+"/backup", func(t *testing.T) {
			t.Parallel()
			cfg, _ := leftBy(t, release)
			cfg.DataDir = ""
			a := start(t, keepingSecrets(t, cfg))
			restore(t, holderOf(t, a, managementToken), release, client.RestoreOptions{})
			checkRoles(t, a)
			checkEditedCopy(t, a, release)
		})
	}
}

// keepingSecrets returns a configuration with ACLs, and with the key under which the releases have stored secrets.
func keepingSecrets(t *testing.T, cfg Config) Config {
	t.Helper()
	cfg.ACLSecretsKeyFile = filepath.Join(t.TempDir(), "secrets.key")
	if err := os.WriteFile(cfg.ACLSecretsKeyFile, []byte("the-key-for-the-secrets-of-the-test"), 0o600); err != nil {
		t.Fatal(err)
	}
	return enforcing(t, cfg)
}

// checkRoles checks a token that has its rights from a role.
func checkRoles(t *testing.T, a *Agent) {
	t.Helper()
	const secret = "33333333-3333-4333-8333-333333333333"
	token, err := holderOf(t, a, managementToken).Token(t.Context(), "33333333-0000-4000-8000-000000000000")
	if err != nil || len(token.Roles) != 1 || len(token.TemplatedPolicies) != 1 {
		t.Fatalf("the token is %+v, %v", token, err)
	}
	got := fmt.Sprintln(token.SecretID, token.Roles[0].Name, token.NodeIdentities, token.TemplatedPolicies[0].TemplateName)
	if want := secret + " readers [{a dc1}] builtin/dns\n"; got != want {
		t.Errorf("the token has %s, want %s", got, want)
	}
	if _, err := holderOf(t, a, secret).Pair(t.Context(), "config/mode"); err != nil {
		t.Errorf("its role lets it read: %v", err)
	}
	if err := holderOf(t, a, secret).Put(t.Context(), "config/mode", nil, client.Terms{}); err == nil {
		t.Error("it may write")
	}
}

// checkEditedCopy checks that a token from Consul that was changed is still known as a copy, if the release has stored that.
func checkEditedCopy(t *testing.T, a *Agent, release string) {
	t.Helper()
	if !slices.Contains(releases.Since(t, "dca1d40"), release) {
		return
	}
	token, err := holderOf(t, a, managementToken).Token(t.Context(), "44444444-0000-4000-8000-000000000000")
	if err != nil || !token.EditedCopy || token.Description != "edited" {
		t.Errorf("the token is %+v, %v, want an edited copy", token, err)
	}
}

func checkOwn(t *testing.T, a *Agent, want map[string]string) {
	t.Helper()
	own, err := clientOf(t, a).Meta(t.Context())
	got := make(map[string]string)
	for _, fact := range own {
		got[fact.Key] = string(fact.Value)
	}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("metadata is %q, %v, want %q", got, err, want)
	}
}

// checkShared checks the facts that both agents knew when they crashed. Each key in
// last must also exist, with its last letter as its value.
func checkShared(t *testing.T, a *Agent, last ...string) {
	t.Helper()
	want := map[string]string{"config/mode": "dark", "config/bytes": "\x00\xff\n", "config/empty": ""}
	for _, key := range last {
		want[key] = key[len(key)-1:]
	}
	pairs, err := clientOf(t, a).Pairs(t.Context(), "")
	got := make(map[string]string)
	for _, p := range pairs {
		if !strings.HasPrefix(p.Key, "types") {
			got[p.Key] = string(p.Value)
		}
	}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("shared facts are %q, %v, want %q", got, err, want)
	}
	if i := slices.IndexFunc(pairs, func(p api.KVPair) bool { return p.Key == "config/bytes" }); i >= 0 && pairs[i].Flags != 42 {
		t.Errorf("flags are %d, want 42", pairs[i].Flags)
	}
	types := a.Node().Facts("types")
	tags, owners := slices.Sorted(types.Set("tags").All()), types.Register("owner").Values()
	if hits := types.Counter("hits").Value(); hits != 5 || !slices.Equal(tags, []string{"a", "b", "both"}) ||
		len(owners) != 1 || owners[0].Value != "b" {
		t.Errorf("counter %d, set %q, register %v, want 5, a, b and both, b", hits, tags, owners)
	}
}
