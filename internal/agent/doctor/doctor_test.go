package doctor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
	"github.com/hearsay-gossip/hearsay/internal/node/trial"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/rotation"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func want(t *testing.T, findings []api.Finding, lines ...string) {
	t.Helper()
	var got []string
	for _, f := range findings {
		got = append(got, string(f.Code)+": "+f.Cause)
		if !strings.HasSuffix(f.Remedy, ".") {
			t.Errorf("%+v has no remedy", f)
		}
	}
	if !slices.Equal(got, lines) {
		t.Errorf("findings:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(lines, "\n"))
	}
}

// cluster is agents named a, b, … in virtual time, whose trials have the results that a test sets.
type cluster struct {
	doctors []*Doctor
	nodes   []*hearsay.Node
	result  func(from, to string) trial.Result
	trials  atomic.Int64
}

// newCluster starts a node for each version. With "" it is no agent, and with "old" it does not answer.
func newCluster(t *testing.T, versions ...string) *cluster {
	t.Helper()
	c := &cluster{result: func(string, string) trial.Result { return trial.Result{} }}
	network := mem.NewNetwork(mem.Options{})
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for i, version := range versions {
		name := string(rune('a' + i))
		at := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), 7946)
		port, err := network.Listen(at)
		if err != nil {
			t.Fatal(err)
		}
		cfg := hearsay.Config{Name: name, Insecure: true, Transport: port, Seeds: []string{"10.0.0.1"}, Logger: slog.New(slog.DiscardHandler)}
		if version != "" {
			cfg.Meta = map[string][]byte{services.VersionKey: []byte(version)}
		}
		n, err := hearsay.Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Close() })
		d := &Doctor{
			Node: n, Seeds: func(context.Context) []Seed { return nil }, Problems: func() []api.AgentProblem { return nil },
			Try: func(_ context.Context, addr netip.AddrPort, _ member.NodeID) trial.Result {
				c.trials.Add(1)
				time.Sleep(2 * trial.Patience)
				return c.result(name, string(rune('a'+addr.Addr().As4()[3]-1)))
			},
		}
		if version != "" && version != "old" {
			d.Serve(t.Context(), &running)
		}
		c.doctors, c.nodes = append(c.doctors, d), append(c.nodes, n)
	}
	time.Sleep(10 * time.Second)
	return c
}

func (c *cluster) diagnose(t *testing.T) api.Diagnosis {
	t.Helper()
	d, err := c.doctors[0].Diagnose(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestEachFaultIsOneFindingWithItsDirection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "v1", "v1", "v1", "v1")
		want(t, c.diagnose(t).Findings)
		for _, row := range []struct {
			broken string // pairs of names, each from and to
			result trial.Result
			want   []string
		}{
			{"ac bc dc ca cb cd", trial.Result{UDP: trial.Dropped}, []string{"udp-blocked: UDP between c (10.0.0.3:7946) and a, b, d gets no answer"}},
			{"ac bc dc", trial.Result{TCP: trial.Refused}, []string{"tcp-blocked: TCP from a, b, d to c (10.0.0.3:7946) is refused"}},
			{"ca cb cd", trial.Result{TCP: trial.Dropped}, []string{"tcp-blocked: TCP from c to a, b, d is dropped"}},
			{"bd db", trial.Result{UDP: trial.Dropped, TCP: trial.Dropped}, []string{"unreachable: neither UDP nor TCP gets through between b (10.0.0.2:7946) and d"}},
			{"ab cd", trial.Result{TCP: trial.TooLarge, Passes: 1280}, []string{
				"large-packets-lost: large TCP packets are lost from a to b (10.0.0.2:7946), while those of 1280 bytes arrive",
				"large-packets-lost: large TCP packets are lost from c to d (10.0.0.4:7946), while those of 1280 bytes arrive",
			}},
			{"ba", trial.Result{UDP: trial.Dropped, TCP: trial.OtherKey}, []string{"keys-differ: connections from b to a (10.0.0.1:7946) fail, since the two share no ring key"}},
			{"ba", trial.Result{TCP: "of a later release"}, []string{"not-tried: the path from b to a (10.0.0.1:7946) could not be tried"}},
		} {
			c.result = func(from, to string) trial.Result {
				if strings.Contains(row.broken, from+to) {
					return row.result
				}
				return trial.Result{}
			}
			want(t, c.diagnose(t).Findings, row.want...)
		}
	})
}

func TestAnAgentThatIsNotReadyDoesNotCallItsClusterHealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "v1", "v1")
		c.doctors[0].Ready = func() error { return errors.New("it is syncing") }
		want(t, c.diagnose(t).Findings, "not-tried: this agent is not ready, so it may not know all members (it is syncing)")
		c.doctors[0].Ready = c.nodes[0].Ready
		want(t, c.diagnose(t).Findings)
	})
}

func TestWhatWasNotTriedIsSaid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "v1", "v1", "old", "")
		d := c.diagnose(t)
		want(t, d.Findings,
			"versions-differ: agents run different versions (v1 on a, b; old on c)",
			"not-tried: no results came from c, so the disks and the paths from there are untried")
		if len(d.Notes) != 1 || !strings.HasSuffix(d.Notes[0], "no agents: d.") {
			t.Errorf("notes: %q", d.Notes)
		}
		if got := silentFindings([]string{"c"}, []link{{to: end{name: "c"}, path: path{UDP: trial.Dropped, TCP: trial.Dropped}}}); got != nil {
			t.Errorf("an unreachable agent is named twice: %+v", got)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if d, err := c.doctors[0].Diagnose(ctx); err == nil {
			t.Errorf("interrupted, it returns %+v", d)
		}
	})
}

func TestALargeClusterIsSampled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, slices.Repeat([]string{"v1"}, 24)...)
		d := c.diagnose(t)
		want(t, d.Findings)
		if n := c.trials.Load(); n != sampleMax*(sampleMax-1) || len(d.Tried) != sampleMax || !strings.Contains(d.Notes[0], "16 of the 24 members") {
			t.Errorf("%d trials: %+v", n, d)
		}
	})
}

func TestAQueryLeadsOnlyToMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "v1", "v1", "v1")
		a, b, stranger := c.nodes[0].Self().ID, c.nodes[1].Self().ID, member.NodeID{1}
		for _, payload := range [][]byte{nil, []byte("10.9.9.9:80"), a[:], slices.Concat(b[:], stranger[:]), slices.Repeat(slices.Concat(a[:], b[:]), sampleMax)} {
			if _, err := c.nodes[0].Query(t.Context(), hearsay.Query{Topic: topic, Payload: payload}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Minute)
		if n := c.trials.Load(); n != 0 {
			t.Errorf("%d trials", n)
		}
	})
}

func TestSeedsOfAnAgentNeedOnlyTCPAndMustBeMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "v1", "v1")
		at := func(host int) netip.AddrPort { return netip.MustParseAddrPort(fmt.Sprintf("10.0.0.%d:7946", host)) }
		c.doctors[0].Seeds = func(context.Context) []Seed {
			return []Seed{{Addrs: []netip.AddrPort{at(2), at(3), at(4)}}, {Err: errors.New("no such host")}}
		}
		c.result = func(_, to string) trial.Result {
			return map[string]trial.Result{
				"c": {UDP: trial.Dropped, Peer: trial.Peer{ID: c.nodes[1].Self().ID}}, // a load balancer
				"d": {Peer: trial.Peer{ID: member.NodeID{1}}},
			}[to]
		}
		want(t, c.diagnose(t).Findings,
			"seed-unusable: no such host", "seed-unusable: a node with the key of this cluster answers at seed 10.0.0.4:7946, but is no member")
	})
}

func TestAJoinerTriesTheAddressThatASeedAdvertises(t *testing.T) {
	seed, advertised := netip.MustParseAddrPort("10.0.0.1:7946"), netip.MustParseAddrPort("172.17.0.2:7946")
	results := map[netip.AddrPort]trial.Result{
		seed:       {UDP: trial.Dropped, Peer: trial.Peer{ID: member.NodeID{1}, Name: "a", Addr: advertised}},
		advertised: {TCP: trial.Stalled, HasClock: true, ClockAhead: time.Minute},
	}
	j := Joiner{
		Name: "new", Seeds: []Seed{{Addrs: []netip.AddrPort{seed}}}, Own: func(netip.AddrPort) bool { return false },
		Try: func(_ context.Context, addr netip.AddrPort, _ member.NodeID) trial.Result { return results[addr] },
	}
	want(t, j.Diagnose(t.Context()).Findings,
		"tcp-blocked: TCP from new to a (172.17.0.2:7946) is accepted and then gets no answer",
		"clock-wrong: the clocks of a and new are 1m0s apart")
}

func TestTroubledMembersGetHalfOfTheSample(t *testing.T) {
	members := make([]hearsay.Member, 1000)
	for i := range members {
		members[i] = hearsay.Member{ID: member.NodeID{byte(i), byte(i >> 8)}, State: member.Alive, Self: i == 0}
		if i >= 500 {
			members[i].State = member.Dead
		}
	}
	sample := drawSample(members, []api.AgentProblem{{NodeID: members[77].ID.String()}}, rand.New(rand.NewPCG(1, 2)).Shuffle)
	live := slices.DeleteFunc(slices.Clone(sample), func(m hearsay.Member) bool { return !m.Live() })
	if len(sample) != sampleMax || !sample[0].Self || sample[1].ID != members[77].ID || len(live) != sampleMax/2+1 {
		t.Errorf("%d are live in %+v", len(live), sample)
	}
}

func TestDeadMembersAreNamedUnlessReplacedOrExplained(t *testing.T) {
	members := listed([]hearsay.Member{
		{Name: "a", State: member.Alive, Self: true},
		{Name: "a", State: member.Dead, Standing: member.Replaced},
		{Name: "b", State: member.Left},
		{Name: "c", State: member.Dead},
		{Name: "d", State: member.Dead},
	})
	want(t, deadFindings(members, []link{{to: end{name: "c"}, path: path{TCP: trial.Refused}}}), "members-dead: the cluster lists d as dead")
}

func TestTheClockOfTheMinorityIsWrong(t *testing.T) {
	want(t, clockFindings(map[string]time.Duration{"a": 0, "b": time.Second, "c": -time.Second}))
	want(t, clockFindings(map[string]time.Duration{"a": 0, "b": 0, "c": time.Hour}), "clock-wrong: the clock of c is 1h0m0s ahead of the others")
	want(t, clockFindings(map[string]time.Duration{"a": 0, "b": time.Hour, "c": time.Hour}), "clock-wrong: the clock of a is 1h0m0s behind the others")
}

func TestKeysThatDifferAreNamed(t *testing.T) {
	old, next := rotation.KeyID{1}, rotation.KeyID{2}
	row := func(name string, state member.State, keys ...rotation.KeyID) rotation.MemberStatus {
		return rotation.MemberStatus{Member: hearsay.Member{Name: name, State: state}, Keys: keys}
	}
	s := rotation.Status{Members: []rotation.MemberStatus{row("a", member.Alive, next, old), row("b", member.Alive, next, old), row("c", member.Dead, old), row("d", member.Alive)}}
	want(t, keyFindings(s))
	s.Members = append(s.Members, row("e", member.Alive, old), row("f", member.Alive, old, next))
	want(t, keyFindings(s), "keys-differ: the ring key in use is missing on e", "keys-differ: the ring keys of f differ from those of this agent")
}

func TestManyProblemsMakeFewFindings(t *testing.T) {
	var problems []api.AgentProblem
	for i := range 100 {
		node := fmt.Sprintf("n%02d", i)
		problems = append(problems,
			api.AgentProblem{Node: node, Code: "a", Severity: "warning", Cause: "it is " + node, Remedy: "Look."},
			api.AgentProblem{Node: node, Code: "b", Severity: "critical", Cause: "it burns", Remedy: "Run."})
	}
	findings := problemFindings(problems)
	if len(findings) != causesMax+2 || len(findings[0].Members) != 100 || len(findings[causesMax+1].Members) != 100-causesMax {
		t.Fatalf("%+v", findings)
	}
	want(t, findings[:2], "b: on n00, n01, n02, n03, n04 and 95 more, it burns", "a: on n00, it is n00")
}

func TestADiskThatHangsIsNamedAndHoldsOneWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, "v1", "v1")
		var writes atomic.Int64
		thaw := make(chan struct{})
		c.doctors[1].Disk = &Disk{write: func() DiskResult {
			writes.Add(1)
			<-thaw
			return DiskResult{}
		}}
		for range 2 {
			want(t, c.diagnose(t).Findings, "disk-hung: the data directory of b has not finished a write in 8s")
		}
		if n := writes.Load(); n != 1 {
			t.Errorf("%d writes", n)
		}
		close(thaw)
		want(t, c.diagnose(t).Findings)
	})
}

func TestATrialOfADirectoryLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	for _, tried := range []string{dir, filepath.Join(dir, "not", "yet")} {
		if r := tryDirectory(tried); r != (DiskResult{}) {
			t.Errorf("%s: %+v", tried, r)
		}
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("%v, %v", files, err)
	}
	file := filepath.Join(dir, "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if r := tryDirectory(file); r.Code != api.ProblemDiskFailing {
		t.Errorf("a file: %+v", r)
	}
}

func TestAnAgentThatCannotStartIsNamedOnce(t *testing.T) {
	problems := []api.AgentProblem{
		{Node: "tried", Code: api.FindingCannotStart},
		{Node: "tried", Code: api.ProblemMemoryLow},
		{Node: "outside-the-sample", Code: api.FindingCannotStart},
	}
	got := withoutRepeats(problems, []api.Finding{{Code: api.FindingCannotStart, Members: []string{"tried"}}})
	if !slices.Equal(got, problems[1:]) {
		t.Errorf("the remaining problems are %+v", got)
	}
}
