package timeline

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/records"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

// rig is a cluster of two nodes in virtual time, of which the first has a timeline.
type rig struct {
	*Timeline
	t       *testing.T
	cluster *hearsaytest.Cluster
	cfg     Config
	own     *catalog.Catalog
	stop    func()
}

func withRig(t *testing.T, test func(*rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, cluster: hearsaytest.New(t, hearsaytest.Options{Nodes: 2, Disks: true}), cfg: Config{Dir: t.TempDir(), Prefixes: []string{"app/"}}}
		r.start()
		defer func() { r.stop() }()
		test(r)
	})
}

func (r *rig) start() {
	ctx, cancel := context.WithCancel(r.t.Context())
	r.Timeline = Open(r.cfg)
	go r.Follow(ctx, r.cluster.Node(0))()
	own, err := catalog.Start(catalog.Config{Node: r.cluster.Node(0), Logger: slog.New(slog.DiscardHandler), Observe: r.NoteChanges})
	check(r.t, err)
	r.own = own
	r.SetCatalog(own)
	own.WaitSynced(ctx)
	r.stop = func() {
		r.Close()
		own.Close()
		cancel()
	}
}

func (r *rig) restart() {
	r.stop()
	time.Sleep(time.Minute)
	r.start()
}

func (r *rig) facts() hearsay.Facts { return records.Keys(r.cluster.Node(0), "", nil) }

func (r *rig) put(facts hearsay.Facts, key string, values ...string) {
	r.t.Helper()
	for _, value := range values {
		_, err := facts.Put(r.t.Context(), key, value)
		check(r.t, err)
	}
}

func (r *rig) present(key string) *hearsay.Fact {
	if f, found := r.facts().Get(key); found {
		return &f
	}
	return nil
}

func (r *rig) previous(key string) (string, error) {
	_, write, err := r.Previous(r.t.Context(), key, r.present(key), time.Now())
	return write.Value, err
}

// expect compares the entries, other than the agent's starts and stops, with some texts, in which A and B stand for the nodes.
func (r *rig) expect(want ...string) {
	r.t.Helper()
	time.Sleep(time.Second)
	names := strings.NewReplacer(r.cluster.Node(0).Self().Name, "A", r.cluster.Node(1).Self().Name, "B")
	got := slices.DeleteFunc(texts(read(r.t, r.Timeline, Query{})), func(text string) bool { return strings.HasPrefix(text, "This agent has st") })
	if got, want := names.Replace(strings.Join(got, "\n")), strings.Join(want, "\n"); got != want {
		r.t.Errorf("the entries are\n%s\nwant\n%s", got, want)
	}
}

// onDisk reports whether a file of the timeline has a text.
func (r *rig) onDisk(text string) bool {
	paths, _ := filepath.Glob(filepath.Join(r.cfg.Dir, dirName, "*"))
	return slices.ContainsFunc(paths, func(path string) bool {
		content, _ := os.ReadFile(path)
		return bytes.Contains(content, []byte(text))
	})
}

func TestKeysAreRecordedWithTheirWritersAndWithoutValues(t *testing.T) {
	withRig(t, func(r *rig) {
		ctx, other := r.t.Context(), r.cluster.Node(1).Facts("")
		r.put(records.ACL.Facts(r.cluster.Node(0)), "token/x", "a token")
		r.put(other, "color", "secret")
		time.Sleep(time.Second)
		_, err := r.facts().Delete(ctx, "color")
		check(r.t, err)
		time.Sleep(time.Second)
		_, err = other.Counter("hits").Add(ctx, 1)
		check(r.t, err)
		time.Sleep(time.Second)
		r.put(r.facts().On(hearsay.Terms{TTL: time.Second}), "brief", "secret")
		time.Sleep(time.Hour)
		r.restart()
		r.expect("B set the key color", "A deleted the key color", "B changed the counter, set or register hits", "A set the key brief", "The key brief has expired")
		if r.onDisk("secret") || r.onDisk("token") {
			r.t.Error("a file has a value or a token")
		}
	})
}

func TestEachWriteHasTheAccessorOfItsOwnToken(t *testing.T) {
	withRig(t, func(r *rig) {
		want := []string{"x", "y", "", "y", "y", "x"}
		for i, accessor := range want {
			facts := r.facts()
			if accessor != "" {
				facts = door.Inside.With(facts, kv.Options{Author: r.Author(accessor)})
			}
			r.put(facts, "k", fmt.Sprint(i))
		}
		h, _ := r.History(r.t.Context(), "k", r.present("k"))
		var got []string
		for _, c := range h.Changes {
			got = append(got, c.Accessor)
			if c.Value != nil {
				r.t.Errorf("a key outside the prefixes has the value %q", *c.Value)
			}
		}
		if !slices.Equal(got, want) {
			r.t.Errorf("the accessors are %q, want %q", got, want)
		}
	})
}

func TestTheLastTenValuesOutlastARestartButNotTheirPrefix(t *testing.T) {
	withRig(t, func(r *rig) {
		for i := range 30 {
			r.put(r.facts(), "app/k", fmt.Sprint("value-", i), fmt.Sprint("value-", i))
			time.Sleep(10 * time.Millisecond)
		}
		r.restart()
		h, _ := r.History(r.t.Context(), "app/k", r.present("app/k"))
		var got []string
		for _, c := range h.Changes {
			if c.Value != nil {
				got = append(got, strings.TrimPrefix(string(*c.Value), "value-"))
			}
		}
		if previous, err := r.previous("app/k"); strings.Join(got, " ") != "19 20 21 22 23 24 25 26 27 28 29" || previous != "value-28" {
			r.t.Errorf("the values are %q, and the previous one is %q: %v", got, previous, err)
		}
		r.cfg.Prefixes = nil
		r.restart()
		synctest.Wait()
		if _, err := r.previous("app/k"); !errors.Is(err, errNotKept) || r.onDisk("value-") {
			r.t.Errorf("without the prefix: %v, and values on disk: %t", err, r.onDisk("value-"))
		}
	})
}

func TestARepeatedValueIsShownAtEachOfItsWrites(t *testing.T) {
	withRig(t, func(r *rig) {
		want := []string{"good", "bad", "bad", "bad", "good", "good"}
		r.put(r.facts(), "app/k", want...)
		r.restart()
		h, _ := r.History(r.t.Context(), "app/k", r.present("app/k"))
		got := make([]string, len(h.Changes))
		for i, c := range h.Changes {
			if c.Value != nil {
				got[i] = string(*c.Value)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("the values are %q, want %q", got, want)
		}
	})
}

func TestOnlyTheTruePreviousValueIsOffered(t *testing.T) {
	withRig(t, func(r *rig) {
		expect := func(key, want string, wantErr error) {
			r.t.Helper()
			if got, err := r.previous(key); got != want || !errors.Is(err, wantErr) {
				r.t.Errorf("before %s: %q, %v; want %q, %v", key, got, err, want, wantErr)
			}
		}
		r.put(r.facts(), "app/k", "1")
		expect("app/k", "", errNoValue)
		_, err := r.facts().Delete(r.t.Context(), "app/k")
		check(r.t, err)
		expect("app/k", "1", nil)
		r.put(r.facts(), "app/k", "2")
		r.restart()
		expect("app/k", "1", nil)

		r.stop()
		r.put(r.facts(), "app/k", "3")
		r.start()
		expect("app/k", "", errMissed)

		r.put(r.facts().On(hearsay.Terms{Lease: true}), "app/leased", "1", "2")
		expect("app/leased", "", errLeased)
		r.put(r.facts().On(hearsay.Terms{TTL: time.Minute}), "app/brief", "1")
		r.put(r.facts(), "app/brief", "2")
		time.Sleep(20 * time.Second)
		if _, write, err := r.Previous(r.t.Context(), "app/brief", r.present("app/brief"), time.Now()); write.Terms.TTL.Round(time.Second) != 40*time.Second {
			r.t.Errorf("the TTL is %v: %v", write.Terms.TTL, err)
		}
		time.Sleep(time.Minute)
		expect("app/brief", "", errExpired)
	})
}

// A node that catches up gets only the last write of each key.
func TestAnAgentThatWasAbsentOffersNoPreviousValue(t *testing.T) {
	testsize.Medium(t)
	for name, during := range map[string]func(r *rig, write func()){
		"stopped": func(r *rig, write func()) {
			r.stop()
			check(r.t, r.cluster.Stop(0))
			time.Sleep(time.Second)
			write()
			time.Sleep(10 * time.Millisecond)
			r.cluster.CutLink(0, 1) // until the timeline follows the node
			r.cluster.Start(0)
			go func() {
				time.Sleep(10 * time.Millisecond)
				r.cluster.Heal()
			}()
			r.start()
		},
		"cut off": func(r *rig, write func()) {
			r.cluster.CutLink(0, 1)
			write()
			time.Sleep(time.Minute)
			r.cluster.Heal()
		},
	} {
		withRig(t, func(r *rig) {
			other := r.cluster.Node(1).Facts("")
			write := func(key string, values ...string) { // an empty value deletes the key
				for _, value := range values {
					if value != "" {
						r.put(other, key, value)
					} else if _, err := other.Delete(r.t.Context(), key); err != nil {
						r.t.Fatal(err)
					}
					time.Sleep(20 * time.Millisecond)
				}
			}
			keys := map[string]struct{ seen, missed []string }{
				"app/overwritten":   {[]string{"1"}, []string{"2", "3"}},
				"app/deleted":       {[]string{"1"}, []string{"2", ""}},
				"app/set-back":      {[]string{"1", "2"}, []string{"3", "2"}},
				"app/created-again": {[]string{"1", ""}, []string{"2", "3"}},
				"app/deleted-again": {[]string{"1", ""}, []string{"2", ""}},
			}
			for key, c := range keys {
				write(key, c.seen...)
			}
			write("app/untouched", "1", "2")
			time.Sleep(time.Second)
			during(r, func() {
				for key, c := range keys {
					write(key, c.missed...)
				}
			})
			time.Sleep(2 * time.Minute)
			write("app/overwritten-later", "1", "2")
			time.Sleep(time.Second)
			r.restart()
			for key := range keys {
				if got, err := r.previous(key); !errors.Is(err, errMissed) {
					t.Errorf("%s: before %s: %q, %v", name, key, got, err)
				}
			}
			for _, key := range []string{"app/untouched", "app/overwritten-later"} {
				if got, err := r.previous(key); got != "1" {
					t.Errorf("%s: before %s: %q, %v", name, key, got, err)
				}
			}
		})
	}
}

func TestLargeValuesPushOutNoPreviousValueOfAnotherKey(t *testing.T) {
	s := values{byKey: make(map[string][]*version)}
	s.push(&version{Serial: 1, Key: api.Bytes("small")})
	large := make(api.Bytes, 512<<10)
	for i := range 400 {
		s.push(&version{Serial: uint64(2 + i), Key: fmt.Append(nil, i%40), Value: large})
	}
	if s.bytes > valueBytesMax || len(s.byKey) != 41 {
		t.Errorf("%d bytes for %d keys", s.bytes, len(s.byKey))
	}
}

func TestServicesAndChecksOfAnotherNodeAreRecorded(t *testing.T) {
	withRig(t, func(r *rig) {
		other, err := catalog.Start(catalog.Config{Node: r.cluster.Node(1), Logger: slog.New(slog.DiscardHandler)})
		check(r.t, err)
		defer other.Close()
		do := func(err error) {
			check(r.t, err)
			time.Sleep(time.Second)
		}
		do(other.Register(catalog.Registration{
			Service: catalog.Service{Name: "db"}, Checks: []catalog.Definition{{ID: "disk", TTL: time.Hour, Status: catalog.Passing}},
		}, true))
		do(other.Report("disk", catalog.Critical, "full\nsecond line"))
		r.stop()
		time.Sleep(time.Second)
		warned := time.Now()
		do(other.Report("disk", catalog.Warning, "while it was stopped"))
		time.Sleep(time.Minute)
		r.start()
		if checks, _ := r.own.ServiceChecks("db"); !r.Since(checks[0]).Equal(stamp(warned)) {
			r.t.Errorf("the check has warned since %v, want %v", r.Since(checks[0]), warned)
		}
		do(other.Maintain("db", true, "upgrade"))
		do(other.Maintain("db", false, ""))
		do(other.Deregister("db"))
		r.expect(
			"B offers the service db",
			"On B, the check disk of the service db is critical: full …",
			"On B, the check disk of the service db is warning: while it was stopped",
			"On B, the service db is in maintenance: upgrade",
			"On B, the service db is no longer in maintenance",
			"B no longer offers the service db",
		)
	})
}

func TestACheckPassesOnlySinceItsNodeIsBack(t *testing.T) {
	withRig(t, func(r *rig) {
		other, err := catalog.Start(catalog.Config{Node: r.cluster.Node(1), Logger: slog.New(slog.DiscardHandler)})
		check(r.t, err)
		defer other.Close()
		failed := stamp(time.Now())
		check(r.t, other.Register(catalog.Registration{Service: catalog.Service{Name: "db"}, Checks: []catalog.Definition{
			{ID: "fine", TTL: time.Hour, Status: catalog.Passing}, {ID: "failed", TTL: time.Hour, Status: catalog.Critical},
		}}, true))
		time.Sleep(time.Second)
		witness := r.cluster.Add() // without it, nobody is declared dead
		time.Sleep(time.Minute)
		r.cluster.Partition([]int{0, witness}, []int{1})
		time.Sleep(2 * time.Minute)
		healed := stamp(time.Now())
		r.cluster.Heal()
		time.Sleep(2 * time.Minute)
		n, _ := r.own.Node(r.cluster.Node(1).Self().Name)
		if len(n.Checks) != 3 {
			r.t.Fatalf("the checks are %v", n.Checks)
		}
		for _, k := range n.Checks {
			since := r.Since(k)
			if k.ID == "failed" && !since.Equal(failed) {
				r.t.Errorf("it has failed since %v, want %v", since, failed)
			}
			if k.ID != "failed" && since.Before(healed) {
				r.t.Errorf("%s has passed since %v, but its node was dead until %v", k.ID, since, healed)
			}
		}
	})
}

func TestAnExternalCheckKeepsItsTimeThroughRegistrationsAndARestart(t *testing.T) {
	withRig(t, func(r *rig) {
		register := func(status catalog.Status, output string) {
			time.Sleep(time.Minute)
			check(r.t, r.own.RegisterNode(r.t.Context(), catalog.External{
				Node: catalog.Node{Name: "nas", Address: "10.0.0.9"}, Checks: []catalog.Check{{ID: "ping", Status: status, Output: output}},
			}))
		}
		register(catalog.Passing, "fine")
		register(catalog.Critical, "timeout 1")
		failed := stamp(time.Now())
		register(catalog.Critical, "timeout 2")
		r.restart()
		if n, _ := r.own.Node("nas"); !r.Since(n.Checks[0]).Equal(failed) {
			r.t.Errorf("the check has failed since %v, want %v", r.Since(n.Checks[0]), failed)
		}
		r.expect("On nas, the check ping of the node is critical: timeout 1")
	})
}

// indexAt returns the index of a time; see [services.TimeOf].
func indexAt(at time.Time) uint64 { return uint64(at.Unix()) << 20 }

func TestAnIndexFromTheFutureIsNotTakenForTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{Dir: t.TempDir()}
		tl, failed := load(cfg), time.Now()
		k := &services.Check{Node: "b", ID: "c", Status: services.Critical, Changed: indexAt(failed.Add(time.Hour))}
		tl.NoteChanges([]services.Change{{Node: "b", Member: member.NodeID{1}, OldCheck: &services.Check{Status: services.Passing}, NewCheck: k}})
		check(t, tl.save())
		time.Sleep(2 * time.Hour)
		tl = load(cfg)
		tl.NoteChanges([]services.Change{{Node: "b", Member: member.NodeID{1}, NewCheck: k}})
		if got := tl.Since(k); !got.Equal(failed) {
			t.Errorf("since %v, want %v", got, failed)
		}
	})
}

func TestAnOutputThatArrivesAfterItsStatusJoinsThatEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := Config{Dir: t.TempDir()}
		tl := load(cfg)
		last := &services.Check{Node: "b", ID: "c", Status: services.Passing, Output: "fine"}
		for i, output := range []string{"fine", "timeout", "a later run"} {
			next := &services.Check{Node: "b", ID: "c", Status: services.Critical, Output: output}
			tl.NoteChanges([]services.Change{{Node: "b", OldCheck: last, NewCheck: next, OutputLags: i == 0}})
			check(t, tl.save())
			last = next
		}
		for _, one := range []*Timeline{tl, load(cfg)} {
			got := slices.DeleteFunc(texts(read(t, one, Query{})), func(text string) bool { return !strings.Contains(text, "check") })
			if !slices.Equal(got, []string{"On b, the check c of the node is critical: timeout"}) {
				t.Errorf("%q", got)
			}
		}
	})
}

func TestAProblemEndsOnlyIfItsMemberSaysSo(t *testing.T) {
	withRig(t, func(r *rig) {
		time.Sleep(time.Second)
		p := api.AgentProblem{Node: "c", NodeID: "1", Code: "disk-failing", Cause: "no space", Since: time.Now()}
		for _, listed := range [][]api.AgentProblem{{p}, {p}, nil, {p}} {
			r.NoteProblems(listed, func(string) bool { return true })
		}
		r.expect("c has the problem disk-failing: no space")
		r.NoteProblems(nil, func(string) bool { return false })
		r.expect("c has the problem disk-failing: no space", "c no longer has the problem disk-failing")
	})
}

func TestAMemberThatLeavesAndReturnsIsRecorded(t *testing.T) {
	withRig(t, func(r *rig) {
		check(r.t, r.cluster.Node(1).Meta().Set(r.t.Context(), "rack", []byte("secret")))
		check(r.t, r.cluster.Node(1).Meta().Set(r.t.Context(), sharding.KeyPrefix+"carts", []byte("internal")))
		time.Sleep(time.Second)
		_, err := r.cluster.Node(1).Leave(r.t.Context())
		check(r.t, err)
		r.cluster.Crash(1)
		time.Sleep(time.Second)
		r.cluster.Start(1)
		r.expect("B published the metadata rack", "B has left: graceful leave", "B has joined")
	})
}

func TestALongLineEndsWithAnEllipsis(t *testing.T) {
	got := FirstLine("x" + strings.Repeat("€", detailMax))
	if !utf8.ValidString(got) || !strings.HasSuffix(got, "€…") || len(got) > detailMax+len("…") {
		t.Errorf("%q", got)
	}
}
