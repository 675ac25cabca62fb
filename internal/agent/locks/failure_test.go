package locks

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"weak"
)

// The faults of a fake member. Any other text is the message of an error response.
const (
	hang, hangUp, refuseDial = "hang", "hang up", "refuse dial"
	// longList makes each read return a large first page, and hang at the second page.
	longList = "long list"
	// slow delays a correct response by more than outageTimeout.
	slow = "slow"
)

// fakeEtcd has the members a and b, and no keys. It accepts each commit, and forgets it. The tests in
// internal/lab/etcd use a real etcd.
type fakeEtcd struct {
	mu     sync.Mutex
	faults map[string]string // by member, or by "member kind"
	log    []string
}

func withFake(t *testing.T, test func(*testing.T, *Store, *fakeEtcd)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeEtcd{}
		s := New(Config{
			URLs: []string{"http://a", "http://b"}, Prefixes: Prefixes{"k"}, dial: f.dial,
			User: "user", Password: func() (string, error) { return "password", nil },
		})
		var running sync.WaitGroup
		running.Go(func() { s.Run(t.Context()) })
		t.Cleanup(running.Wait)
		synctest.Wait()
		f.expect(t, "a login, a read")
		test(t, s, f)
	})
}

func (f *fakeEtcd) fail(faults map[string]string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.faults = faults
}

// expect compares the requests since its last call.
func (f *fakeEtcd) expect(t *testing.T, want string) {
	t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if got := strings.Join(f.log, ", "); got != want {
		t.Errorf("requests are %q, want %q", got, want)
	}
	f.log = nil
}

// count returns how many requests of a kind have arrived since its last call.
func (f *fakeEtcd) count(kind string) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := strings.Count(strings.Join(f.log, ", "), kind)
	f.log = nil
	return n
}

func (f *fakeEtcd) dial(_ context.Context, _, addr string) (net.Conn, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.faults[addr[:1]] == refuseDial {
		return nil, errors.New("connection refused")
	}
	ours, theirs := net.Pipe()
	go func() {
		defer ours.Close()
		r, err := http.ReadRequest(bufio.NewReader(ours))
		if err != nil {
			return
		}
		switch text := f.respond(r); text {
		case hang:
			_, _ = io.Copy(io.Discard, ours) // until the client gives up
		case hangUp:
		default:
			fmt.Fprint(ours, "HTTP/1.0 200 OK\r\n\r\n", text)
		}
	}()
	return theirs, nil
}

func (f *fakeEtcd) respond(r *http.Request) string {
	body, _ := io.ReadAll(r.Body)
	kind := "read"
	switch {
	case r.URL.Path == "/v3/watch":
		return hang
	case r.URL.Path == "/v3/auth/authenticate":
		kind = "login"
	case bytes.Contains(body, []byte("request_put")):
		kind = "commit"
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.log = append(f.log, r.Host+" "+kind)
	switch fault := f.faults[r.Host] + f.faults[r.Host+" "+kind]; fault {
	case "":
	case hang, hangUp:
		return fault
	case slow:
		f.mu.Unlock()
		time.Sleep(2 * outageTimeout)
		f.mu.Lock()
	case longList:
		if !bytes.Contains(body, []byte(`"revision":0`)) {
			return hang
		}
		first := object{"response_range": object{"more": true, "kvs": []object{{"value": make([]byte, longReadBytes/pageGrowth)}}}}
		return string(encode(object{"header": object{"revision": "5"}, "responses": []object{first, first}}))
	default:
		return string(encode(object{"error": fault, "message": fault}))
	}
	var txn struct{ Success []any }
	_ = json.Unmarshal(body, &txn) // a login has no operations
	for i := range txn.Success {
		txn.Success[i] = object{"response_range": object{"kvs": []object{{"key": []byte(DefaultRoot + formatRow), "value": []byte(format), "mod_revision": "2"}}}}
	}
	return string(encode(object{"header": object{"revision": "5"}, "token": "t", "succeeded": true, "responses": txn.Success}))
}

var create = []Op{{Verb: CAS, Key: "k"}}

func TestCommitIsRepeatedOnlyIfEtcdCannotHaveAppliedIt(t *testing.T) {
	for _, c := range []struct {
		where, fault string
		want         error
		requests     string
	}{
		{"a", "", nil, "a commit"},
		{"a", refuseDial, nil, "b commit"},
		{"a commit", hangUp, ErrUnknown, "a commit"},
		{"a commit", hang, ErrUnknown, "a commit"},
		{"a commit", "etcdserver: request timed out", ErrUnknown, "a commit"},
		{"a commit", "etcdserver: mvcc: database space exceeded", ErrUnknown, "a commit"},
		{"a commit", "etcdserver: too many operations in txn request", ErrTooLarge, "a commit"},
		{"a commit", "etcdserver: invalid auth token", errToken, "a commit, a login, a commit"},
	} {
		withFake(t, func(t *testing.T, s *Store, f *fakeEtcd) {
			time.Sleep(tick / 2) // so that no probe coincides with a timeout
			f.fail(map[string]string{c.where: c.fault})
			if out, err := s.Transact(t.Context(), create); !errors.Is(err, c.want) || out.Failures != nil {
				t.Errorf("%s: got %+v and %v, want %v", c.fault, out, err, c.want)
			}
			f.expect(t, c.requests)
		})
	}
}

func TestGuessNeverRefusesAWrite(t *testing.T) {
	withFake(t, func(t *testing.T, s *Store, f *fakeEtcd) {
		for _, requests := range []string{"a commit", "a read, a commit"} { // the fake has lost the first write
			if out, err := s.Transact(t.Context(), create); err != nil || out.Failures != nil {
				t.Error(out, err)
			}
			f.expect(t, requests)
		}
	})
}

func TestIdleAgentIsSilentAndFindsAMemberBeforeItCommits(t *testing.T) {
	withFake(t, func(t *testing.T, s *Store, f *fakeEtcd) {
		time.Sleep(time.Minute + tick/2)
		f.fail(map[string]string{"a": hang})
		if _, err := s.Transact(t.Context(), create); err != nil {
			t.Error(err)
		}
		f.expect(t, "a read, b read, b commit")
	})
}

func TestCutOffHolderLearnsItBeforeItsSessionCanExpire(t *testing.T) {
	withFake(t, func(t *testing.T, s *Store, f *fakeEtcd) {
		time.AfterFunc(time.Millisecond, func() { f.fail(map[string]string{"a": hang, "b": hang}) })
		for _, want := range []time.Duration{recheck + patience, outageTimeout, outageTimeout} { // the client retries
			begun := time.Now()
			_, _, err := s.Keys(t.Context(), Query{Key: "k"}, Blocking{Index: 2, Consistent: true})
			if took := time.Since(begun); !errors.Is(err, ErrUnavailable) || took != want {
				t.Errorf("got %v after %v, want a failure after %v", err, took, want)
			}
		}
		if s.Status().Failure == "" {
			t.Error("the outage is not reported")
		}
		f.fail(nil)
		time.Sleep(patience)
		if failure := s.Status().Failure; failure != "" {
			t.Errorf("after the outage: %s", failure)
		}
	})
}

func TestFullEtcdIsReportedUntilWritesWorkAgain(t *testing.T) {
	withFake(t, func(t *testing.T, s *Store, f *fakeEtcd) {
		f.fail(map[string]string{"a commit": "etcdserver: mvcc: database space exceeded"})
		_, errWrite := s.Transact(t.Context(), create)
		time.Sleep(3 * probeEvery)
		_, _, errRead := s.Keys(t.Context(), Query{Key: "k"}, Blocking{})
		if failure := s.Status().Failure; errWrite == nil || errRead != nil || !strings.Contains(failure, "space exceeded") {
			t.Errorf("write %v, read %v, status %q", errWrite, errRead, failure)
		}
		f.fail(nil)
		time.Sleep(2 * probeEvery)
		if failure := s.Status().Failure; failure != "" {
			t.Errorf("with space: %s", failure)
		}
	})
}

func TestFailedLoginsAreRepeatedAtGrowingIntervals(t *testing.T) {
	const outage = 3 * time.Minute
	for fault, pause := range map[string]time.Duration{
		"etcdserver: authentication failed": refusedPauseMax,
		hangUp:                              silentPauseMax,
	} {
		withFake(t, func(t *testing.T, s *Store, f *fakeEtcd) {
			f.fail(map[string]string{"a login": fault, "b login": fault})
			s.etcd.login.token.Store(nil)
			for begun := time.Now(); time.Since(begun) < outage; time.Sleep(tick) {
				if _, _, err := s.Keys(t.Context(), Query{Key: "k"}, Blocking{}); err == nil {
					t.Fatal("a read has succeeded without a login")
				}
			}
			const growing = 6 // logins until the pause has reached its limit
			if got, most := f.count("a login"), int(outage/(pause/2))+growing; got > most {
				t.Errorf("%s: %d logins, want at most %d", fault, got, most)
			}
			f.fail(nil)
			time.Sleep(pause)
			if _, _, err := s.Keys(t.Context(), Query{Key: "k"}, Blocking{}); err != nil {
				t.Errorf("%s: after the pause: %v", fault, err)
			}
		})
	}
}

func TestOnlyANewPasswordEndsThePauseAfterARefusedLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, password := &fakeEtcd{faults: map[string]string{"a login": "etcdserver: authentication failed"}}, "old"
		c := newClient(Config{URLs: []string{"http://a"}, dial: f.dial, User: "user", Password: func() (string, error) { return password, nil }})
		for _, step := range [][2]string{{"old", "a login"}, {"old", ""}, {"new", "a login"}} {
			password = step[0]
			if _, err := c.call(t.Context(), request{path: txnPath}); !errors.Is(err, errPassword) {
				t.Errorf("got %v, want a refused password", err)
			}
			f.expect(t, step[1])
		}
	})
}

func TestLongReadsTakeTurns(t *testing.T) {
	withFake(t, func(t *testing.T, s *Store, f *fakeEtcd) {
		const clients = 10
		f.fail(map[string]string{"a": longList})
		ctx, cancel := context.WithCancel(t.Context())
		var all sync.WaitGroup
		for range clients {
			all.Go(func() { _, _, _ = s.Keys(ctx, Query{Key: "k", Tree: true}, Blocking{}) }) // it ends with ctx
		}
		synctest.Wait()
		if got := f.count("read") - clients; got != longReadsMax {
			t.Errorf("%d lists are read at once, want %d", got, longReadsMax)
		}
		f.fail(nil)
		if _, _, err := s.Keys(t.Context(), Query{Key: "k"}, Blocking{}); err != nil {
			t.Errorf("a short read beside them: %v", err)
		}
		cancel()
		all.Wait()
		if taken := len(s.etcd.longReads); taken != 0 {
			t.Errorf("%d turns were not given back", taken)
		}
	})
}

func TestQueuedReadsFailTogetherInAnOutage(t *testing.T) {
	withFake(t, func(t *testing.T, s *Store, f *fakeEtcd) {
		f.fail(map[string]string{"a": longList, "b": hang})
		begun := time.Now()
		var all sync.WaitGroup
		for range 30 {
			all.Go(func() {
				_, _, err := s.Keys(t.Context(), Query{Key: "k", Tree: true}, Blocking{})
				if took := time.Since(begun); !errors.Is(err, ErrUnavailable) || took > patience+outageTimeout {
					t.Errorf("got %v after %v, want a failure after %v", err, took, patience)
				}
			})
		}
		synctest.Wait()
		f.fail(map[string]string{"a": hang, "b": hang})
		all.Wait()
	})
}

func TestBusyAgentRecoversAlthoughLoginsAreSlow(t *testing.T) {
	withFake(t, func(t *testing.T, s *Store, f *fakeEtcd) {
		poll := func(span time.Duration) (err error) {
			for begun := time.Now(); time.Since(begun) < span; time.Sleep(20 * time.Millisecond) {
				_, _, err = s.Keys(t.Context(), Query{Key: "k"}, Blocking{})
			}
			return err
		}
		f.fail(map[string]string{"a": refuseDial, "b": refuseDial})
		if poll(2*patience) == nil {
			t.Fatal("a read has succeeded during the outage")
		}
		f.fail(map[string]string{"a login": slow, "b login": slow})
		if err := poll(patience); err != nil {
			t.Errorf("after the outage: %v", err)
		}
	})
}

func TestWaitingQueryHoldsNoLongList(t *testing.T) {
	t.Run("many rows", func(t *testing.T) { testWaitingQuery(t, pageRowsMin+1, 0) })
	t.Run("large rows", func(t *testing.T) { testWaitingQuery(t, 2, heldBytesMax) })
}

func testWaitingQuery(t *testing.T, rows, size int) {
	withFake(t, func(t *testing.T, s *Store, _ *fakeEtcd) {
		var reads []weak.Pointer[snapshot]
		read := func() (*snapshot, uint64, error) {
			n := &snapshot{rows: make(map[string]row), revision: 5}
			for i := range rows {
				n.rows[fmt.Sprint(i)] = row{value: make([]byte, size)}
			}
			reads = append(reads, weak.Make(n))
			return n, 5, nil
		}
		until := make(chan struct{})
		var query sync.WaitGroup
		query.Go(func() {
			n, _, err := s.block(t.Context(), below(keyRows), Blocking{Index: 5, Until: until}, read)
			if err != nil || len(n.rows) != rows {
				t.Errorf("the response has %d rows: %v", len(n.rows), err)
			}
		})
		synctest.Sleep(time.Minute)
		runtime.GC()
		if len(reads) != 1 || reads[0].Value() != nil {
			t.Errorf("after %d reads, the first list is at %p; want one read, whose list is freed", len(reads), reads[0].Value())
		}
		close(until)
		query.Wait()
	})
}
