package problem

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/frontend/fault"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

var (
	begin      = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	self, b, c = member.NodeID{'a'}, member.NodeID{'b'}, member.NodeID{'c'}
	somewhere  = netip.MustParseAddrPort("10.0.0.9:7946")
)

// rig steps a list as an agent does.
type rig struct {
	List
	now          time.Time
	began, ended []api.AgentProblem
}

// started returns the list of an agent that has been healthy for two days.
func started() *rig {
	r := &rig{now: begin}
	for at := begin.Add(-2 * day); at.Before(begin); at = at.Add(Every) {
		r.clock.Advance(at)
	}
	r.run(0, func(*Sight) {})
	return r
}

// run makes a step now, and further ones for a while, and returns the codes that are listed then.
func (r *rig) run(d time.Duration, fault func(*Sight)) string {
	for end := r.now.Add(d); ; r.now = r.now.Add(min(Every, end.Sub(r.now))) {
		s := Sight{Now: r.now, Self: view.Member{ID: self, Name: "a"}, NameOf: func(id member.NodeID) string { return string(id[:1]) }}
		fault(&s)
		changes := r.Step(&s)
		r.began, r.ended = append(r.began, changes.Began...), append(r.ended, changes.Ended...)
		if r.now.Equal(end) {
			break
		}
	}
	var codes []string
	for _, p := range r.Problems() {
		codes = append(codes, string(p.Code))
	}
	return strings.Join(codes, " ")
}

func broken(fault view.PathFault) func(*Sight) {
	return func(s *Sight) {
		s.Broken = []view.BrokenPath{{Peer: c, Fault: fault, Since: begin.Add(time.Second)}, {Peer: b, Fault: fault, Since: begin}}
	}
}

var stuck = hang.Operation{What: "sync x", Since: begin}

func inMap(m sharding.Status) func(*Sight) {
	m.Name = "m"
	return func(s *Sight) { s.Maps = []sharding.Status{{Name: "healthy"}, m} }
}

// faults has a fault for each code, which begins at the time begin, and a part of its cause.
var faults = map[api.ProblemCode]struct {
	cause string
	fault func(*Sight)
}{
	api.ProblemMapFull:          {`"m" has reached its memory limit of 1.5 KiB`, inMap(sharding.Status{Full: true, Bytes: 1536, MaxBytes: 1536})},
	api.ProblemMapNearlyFull:    {"more than 80 %", inMap(sharding.Status{Bytes: 80, MaxBytes: 100})},
	api.ProblemMapUnavailable:   {"not running: b", inMap(sharding.Status{Unavailable: []int{1}, Stall: "x", Absent: []sharding.Absent{{Name: "b"}}})},
	api.ProblemMapKeysLost:      {"lost", inMap(sharding.Status{LostLately: 1})},
	api.ProblemMapMayLackWrites: {`silent members "a", "b"`, inMap(sharding.Status{LacksWritesOf: `"a", "b"`})},
	api.ProblemMapCopiesLow:     {"1 of their 3", inMap(sharding.Status{FewestCopies: 1, ExpectedCopies: 2, Copies: 3})},
	api.ProblemMapDiskFailing:   {"no space", inMap(sharding.Status{DiskProblem: "no space"})},
	api.ProblemMapStalled:       {"does not settle: x", inMap(sharding.Status{Stall: "x"})},
	api.ProblemMapDown:          {"missing: b, c", func(s *Sight) { s.MapsDown = []string{MapDown("m", []string{"c", "b"})} }},
	api.ProblemMapNotHeld:       {"x; y", func(s *Sight) { s.MapsNotHeld = []string{"x", "y"} }},
	api.ProblemAgentHung:        {"sync x hangs", func(s *Sight) { s.Busy.Agent = stuck }},
	api.ProblemDiskHung:         {"sync x hangs", func(s *Sight) { s.Busy.Disk = stuck }},
	api.ProblemAuditLogHung:     {"sync x hangs", func(s *Sight) { s.Busy.Audit = stuck }},
	api.ProblemLogHung:          {"sync x hangs", func(s *Sight) { s.Busy.Log = stuck }},
	api.ProblemFilesHung:        {"sync x hangs", func(s *Sight) { s.Busy.Files = stuck }},
	api.ProblemDiskFailing:      {"no space; left\ufffd[2J", func(s *Sight) { s.DiskFailure = "no space\nleft\x1b[2J" }},
	api.ProblemDataInMemory:     {"in memory", func(s *Sight) { s.DataInMemory = "/run/x is in memory" }},
	api.ProblemServiceFiles:     {"not accepted", func(s *Sight) { s.FilesFailure = "not accepted" }},
	api.ProblemTokenInvalid:     {"revoked", func(s *Sight) { s.TokenFailure = "revoked" }},
	api.ProblemAuditLogFailing:  {"no space", func(s *Sight) { s.AuditFailure = "no space" }},
	api.ProblemTwin:             {"10.0.0.9:7946", func(s *Sight) { s.Twin = somewhere }},
	api.ProblemNameConflict:     {"10.0.0.9:7946", func(s *Sight) { s.Rival = somewhere }},
	api.ProblemKeyMissing:       {"ring key 12ab", func(s *Sight) { s.LackedKey = "12ab" }},
	api.ProblemKeyLeaked:        {"expelled: web-7", func(s *Sight) { s.KeyHolders = []string{"web-7"} }},
	api.ProblemKeyUnconfirmed:   {"no member has answered", func(s *Sight) { s.KeyUnconfirmed = true }},
	api.ProblemOldRelease:       {"runs release 0.3", func(s *Sight) { s.OldRelease = "n1 runs release 0.3" }},
	api.ProblemExpulsionUnfinished: {"an expulsion is unfinished", func(s *Sight) {
		s.Expelling = true
	}},
	api.ProblemReleaseSkipped: {"this host needs 0.12 first", func(s *Sight) {
		s.Loading, s.OldRelease, s.JoinProblem = door.Unloaded{Cause: door.ErrOldCluster}, "n1 is too old", "n1 is not admitted"
	}},
	api.ProblemJoinFailing:  {"wrong_cluster", func(s *Sight) { s.JoinProblem = "wrong_cluster" }},
	api.FindingSeedUnusable: {"no such host", func(s *Sight) { s.SeedProblem = "no such host" }},
	api.ProblemSyncStalled:  {"no member sends them", func(s *Sight) { s.Loading = door.Unloaded{Cause: door.ErrStalled} }},
	api.ProblemCutOff:       {"no other member", func(s *Sight) { s.Deaf = s.Now.Sub(begin) }},
	api.ProblemPartition: {"missing: b, c", func(s *Sight) {
		s.LostTogether, s.Freshness.Missing = 2, []member.NodeID{c, b}
	}},
	api.ProblemMembersMissing: {"partition: b", func(s *Sight) { s.Freshness.Missing = []member.NodeID{b} }},
	api.ProblemMembersDead:    {"not replaced: b", func(s *Sight) { s.Down = []view.Member{{ID: b, Standing: member.Ended}} }},
	api.ProblemDataStale: {"cannot get; newer data is at c", func(s *Sight) {
		s.Freshness = view.Freshness{Age: s.Now.Sub(begin), Cause: view.StaleBehind, Behind: []member.NodeID{c}}
	}},
	api.ProblemDatacenterUnreachable: {"reaches us (refused)", func(s *Sight) {
		s.Federation = Federation{LinkFaults: map[string][]string{"us": {"g"}}, Primary: "us", CopyFailure: "refused"} // no further problems
		s.Links = []api.Link{
			{Datacenter: "eu", State: api.LinkUp}, {Datacenter: "eu", State: api.LinkDown}, {Datacenter: "us", State: api.LinkDown, Problem: "refused"},
		}
	}},
	api.ProblemCertificateExpired: {"in tls-cert", func(s *Sight) { s.Certificates = []Certificate{{"tls-cert", -time.Hour, day}} }},
	api.ProblemCertificateExpiring: {"soon in tls-cert", func(s *Sight) {
		s.Certificates = []Certificate{{"check-ca", 15 * day, 365 * day}, {"check-cert", 7 * time.Hour, day}, {"tls-cert", 4 * time.Hour, day}}
	}},
	api.ProblemLastResort:       {"last resort: 2", func(s *Sight) { s.LastResort = 2 }},
	api.ProblemUDPBlocked:       {"UDP does not get through to or from b, c", broken(view.PathNoUDP)},
	api.ProblemTCPBlocked:       {"TCP does not get through to or from b, c", broken(view.PathNoTCP)},
	api.ProblemLargePacketsLost: {"lost to or from b, c", broken(view.PathNoLargePackets)},
	api.ProblemStoreNearlyFull:  {"80 % full", func(s *Sight) { s.PercentFull = 80 }},
	api.ProblemFactsDiffer:      {"held by b", func(s *Sight) { s.Lag = "held by b" }},
	api.ProblemClockWrong:       {"7s behind", func(s *Sight) { s.WrongClocks = []view.WrongClock{{ID: self, Ahead: -7 * time.Second}} }},
	api.ProblemMemberClockWrong: {"b (1m0s ahead)", func(s *Sight) { s.WrongClocks = []view.WrongClock{{ID: b, Name: "b", Ahead: time.Minute}} }},
	api.ProblemDegraded:         {"probes", func(s *Sight) { s.Self.Degraded = "probes" }},
	api.ProblemOverloaded: {"plain gossip: its CPU", func(s *Sight) {
		s.Overloaded, s.OverloadCause, s.LocalHealth = s.Now.Sub(begin), "its CPU", 3
	}},
	api.ProblemSlow:                {"slow", func(s *Sight) { s.LocalHealth = 3 }},
	api.ProblemCertificateUnusable: {"does not match", func(s *Sight) { s.TLSFailure = "the key does not match" }},
	api.ProblemKeyFileOutdated:     {"/etc/ring.key lacks", func(s *Sight) { s.KeyFile = DecodeKeyFile(OutdatedKeyFile{"/etc/ring.key", "/var/ring.key"}.Encode()) }},
	api.ProblemKeyOld:              {"a year", func(s *Sight) { s.KeyAge = 366 * day }},

	api.ProblemRotationUnfinished: {"2 ring keys", func(s *Sight) { s.Keys = 2 }},
	api.ProblemEtcdFailing:        {"no leader", func(s *Sight) { s.Etcd.Failure = "etcdserver: no leader" }},
	api.ProblemEtcdSettingsDiffer: {"b has another etcd", func(s *Sight) { s.Etcd.Differing = []string{"b has another etcd"} }},
	api.FindingEtcdURLUnusable:    {"another etcd", func(s *Sight) { s.Etcd.Foreign = "this member belongs to another etcd" }},
	api.ProblemEtcdHidesKeys:      {"below locks/", func(s *Sight) { s.Etcd.Hiding = []string{"locks/"} }},
	api.ProblemBackupOverdue:      {"by 2026-01-01T00:00:00Z", func(s *Sight) { s.BackupDue = begin }},
	api.ProblemAddressUnreachable: {"another address", func(s *Sight) { s.Misplaced = uint64(s.Now.Unix()) }},
	api.ProblemForeignTraffic:     {"another ring key", func(s *Sight) { s.Foreign = uint64(s.Now.Unix()) }},

	api.ProblemMemoryLow:            {"64 MiB", func(s *Sight) { s.ExhaustedMemory = 64 << 20 }},
	api.ProblemConnectionsExhausted: {"HTTP clients", func(s *Sight) { s.RefusedClients = uint64(s.Now.Unix()) }},
	api.ProblemDNSUnavailable:       {"in use", func(s *Sight) { s.DNSFailure = "in use" }},
	api.ProblemTLSFileFlawed:        {"not secret", func(s *Sight) { s.TLSFlaw = "not secret" }},
	api.ProblemLinkFailing:          {"link to g", func(s *Sight) { s.Federation.LinkFaults = map[string][]string{"us": {"g"}} }},
	api.ProblemReplicationFailing:   {"status 403", func(s *Sight) { s.Federation.CopyFailure = "status 403" }},
	api.ProblemDatacenterMismatch:   {"agent: b", func(s *Sight) { s.Federation.Misnamed = []string{"b"} }},
	api.ProblemServicesUnpublished:  {"full", func(s *Sight) { s.Records.PublishFailure = "full" }},
	api.ProblemRecordUnreadable:     {"read policy/1", func(s *Sight) { s.Records.Unreadable = []string{"policy/1"} }},
	api.ProblemQueryConflict:        {"names: q", func(s *Sight) { s.Records.QueryConflicts = []string{"q"} }},
	api.FindingDiskLow:              {"no space", func(s *Sight) { s.CompactionFailure = "no space" }},
	api.FindingCannotStart:          {"no such file", func(s *Sight) { s.StartFailure = "no such file" }},
	api.FindingKeysDiffer:           {"read-only", func(s *Sight) { s.KeyFailure = "read-only" }},
}

func TestEachFaultIsListedAfterItsPatienceAndLoggedOnce(t *testing.T) {
	for _, k := range Kinds {
		t.Run(string(k.Code), func(t *testing.T) {
			r, f := started(), faults[k.Code]
			if k.patience > 0 {
				if got := r.run(k.patience-time.Second, f.fault); got != "" {
					t.Fatalf("too early: %s", got)
				}
			}
			if got := r.run(2*Every, f.fault); got != string(k.Code) {
				t.Fatalf("listed: %q", got)
			}
			p := r.Problems()[0]
			if !strings.Contains(p.Cause, f.cause) || p.Since.Before(begin) || p.Since.After(begin.Add(Every)) || p.Node != "a" || p.Remedy == "" {
				t.Errorf("%+v", p)
			}
			r.run(time.Minute, f.fault)
			if got := r.run(2*time.Minute, func(*Sight) {}); got != "" || len(r.began) != 1 || len(r.ended) != 1 {
				t.Errorf("afterwards %q is listed; began: %v, ended: %v", got, r.began, r.ended)
			}
		})
	}
}

func TestWhatIsNormalIsNoProblem(t *testing.T) {
	for what, normal := range map[string]func(*Sight){
		"a disk that is always busy": func(s *Sight) { s.Busy.Disk = hang.Operation{What: "write", Since: s.Now.Add(-3 * time.Second)} },
		"short fallbacks":            func(s *Sight) { s.Overloaded, s.OverloadCause = 15*time.Second, "its CPU" },
		"a store below 80 %":         func(s *Sight) { s.PercentFull = 79 },
		"a few stray packets":        func(s *Sight) { s.Foreign, s.Misplaced = 7, uint64(s.Now.Sub(begin)/(5*time.Minute)) },
		"a long initial sync": func(s *Sight) {
			s.Loading, s.Freshness = door.Unloaded{Cause: door.ErrLoading}, view.Freshness{Age: 365 * day, Cause: view.StaleNeverSynced}
		},
		"members that restart in turn": func(s *Sight) {
			if s.Now.Sub(begin)%(3*Every) != 0 {
				s.Freshness.Missing, s.Rival, s.JoinProblem = []member.NodeID{b}, somewhere, "refused"
			}
		},
	} {
		r := started()
		if r.run(time.Hour, normal); len(r.began) > 0 {
			t.Errorf("%s: %v", what, r.began)
		}
	}
}

func TestAPauseOfTheProcessDoesNotCount(t *testing.T) {
	r, hung := started(), faults[api.ProblemDiskHung].fault
	r.now = r.now.Add(time.Hour)
	if got := r.run(Every, hung); got != "" {
		t.Errorf("just after the pause: %s", got)
	}
	if got := r.run(Every, hung); got != "disk-hung" {
		t.Errorf("later: %q", got)
	}
}

func TestDataOfUnknownAgeIsStaleSinceItWasNoticed(t *testing.T) {
	r := started()
	r.run(time.Minute, func(s *Sight) { s.Freshness = view.Freshness{Age: 365 * day, Cause: view.StaleNeverSynced} })
	if all := r.Problems(); len(all) != 1 || !all[0].Since.Equal(begin) {
		t.Errorf("%+v", all)
	}
}

func TestACauseNamesAFewOfManyMembers(t *testing.T) {
	r := started()
	r.run(time.Minute, func(s *Sight) {
		for i := range byte(20) {
			s.Freshness.Missing = append(s.Freshness.Missing, member.NodeID{'z' - i})
		}
	})
	if cause := r.Problems()[0].Cause; !strings.HasSuffix(cause, ": g, h, i, j, k and 15 more") {
		t.Error(cause)
	}
}

// writes records what a publisher writes.
type writes struct {
	Publisher
	broken []Path
	values [][]byte
	err    error
}

func (w *writes) publish(after time.Duration, problems ...api.AgentProblem) int {
	_ = w.Publish(begin.Add(after), problems, w.broken, func(value []byte) error { // the error is w.err
		if w.err == nil {
			w.values = append(w.values, value)
		}
		return w.err
	})
	return len(w.values)
}

func one(code api.ProblemCode, cause string) api.AgentProblem {
	k := kindOf(code)
	return api.AgentProblem{Node: "a", NodeID: self.String(), Code: code, Severity: k.Severity, Cause: cause, Since: begin, Remedy: k.Remedy()}
}

func TestOnlyChangesArePublished(t *testing.T) {
	var w writes
	disk, udp := one(api.ProblemDiskHung, "sync hangs"), one(api.ProblemUDPBlocked, "to b")
	reworded := one(api.ProblemDiskHung, "write hangs")
	counts := []int{
		w.publish(0), w.publish(time.Second, one(api.ProblemPartition, "all see it")),
		w.publish(2*time.Second, disk), w.publish(time.Minute, reworded), w.publish(2*time.Minute, reworded), w.publish(time.Hour, reworded),
	}
	w.err = errors.New("busy")
	counts = append(counts, w.publish(time.Hour, disk, udp))
	w.err = nil
	counts = append(counts, w.publish(time.Hour, disk, udp), w.publish(time.Hour), w.publish(day))
	if want := []int{0, 0, 1, 1, 2, 2, 2, 3, 4, 4}; !slices.Equal(counts, want) || w.values[3] != nil {
		t.Fatalf("writes so far: %v, want %v: %q", counts, want, w.values)
	}
	if got := Decode(&view.Member{ID: self, Name: "a"}, w.values[2]); !slices.Equal(got, []api.AgentProblem{disk, udp}) {
		t.Errorf("%+v", got)
	}
}

// Twelve agents on a narrow link fell back again each time that they all told each other of the overload, or of its end.
func TestProblemsOfTheLoadWaitForTheTurnOfTheAgent(t *testing.T) {
	var w writes
	w.Spread(0.5, 10)
	const s, turn = time.Second, 15 * time.Second
	disk, load := one(api.ProblemDiskHung, "sync hangs"), one(api.ProblemOverloaded, "its link")
	counts := []int{
		w.publish(0, load), w.publish(turn-s, load), w.publish(turn), // it has ended in time
		w.publish(20*s, load), w.publish(20*s+turn, load), // it lasts
		w.publish(40*s, disk, load), // other problems do not wait
		w.publish(50*s, disk), w.publish(50*s+turn, disk),
	}
	if want := []int{0, 0, 0, 0, 1, 2, 2, 3}; !slices.Equal(counts, want) {
		t.Errorf("writes so far: %v, want %v", counts, want)
	}
}

func TestAllProblemsAtOnceFitIntoADatagram(t *testing.T) {
	var all []api.AgentProblem
	for _, k := range Kinds {
		all = append(all, one(k.Code, strings.Repeat("ü", fault.CauseMax/2)))
	}
	w := writes{broken: slices.Repeat([]Path{{self, b, view.PathNoLargePackets}}, 32)}
	w.publish(0, all...)
	value := w.values[0]
	got := Decode(&view.Member{}, value)
	if len(value) > fault.ValueMax || utf8.Valid(value) || len(got) != publishedMax || !strings.HasSuffix(got[publishedMax-1].Cause, "ü…") {
		t.Errorf("%d bytes: %+v", len(value), got)
	}
}

func TestACodeOfALaterReleaseIsShown(t *testing.T) {
	got := Decode(&view.Member{}, []byte("\xffnonsense\nfan-broken c 5 it rattles\n"))
	if len(got) != 1 || got[0].Code != "fan-broken" || got[0].Severity != critical || got[0].Cause != "it rattles" || got[0].Remedy != unknownRemedy {
		t.Errorf("%+v", got)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(encode([]api.AgentProblem{one(api.ProblemDiskHung, "sync hangs")}, []Path{{self, b, view.PathNoTCP}}))
	f.Add([]byte("\xffx w 99999999999 \x1b[2J\r\xc3\n"))
	f.Fuzz(func(t *testing.T, value []byte) {
		for _, p := range DecodePaths(self, value) {
			if pathCodes[p.Fault] == "" {
				t.Errorf("path: %+v", p)
			}
		}
		for i, p := range Decode(&view.Member{}, value) {
			unsafe := strings.ContainsFunc(p.Cause+string(p.Code), func(r rune) bool { return !unicode.IsPrint(r) })
			if unsafe || i >= publishedMax || !utf8.ValidString(p.Cause) || p.Since.Year() > 9999 {
				t.Errorf("problem %d: %+v", i, p)
			}
		}
	})
}
