//go:build e2e && large && linux

package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/netlab"
)

const (
	alertmanagerModule = "github.com/prometheus/alertmanager"
	// A thousand silences with comments of 30 KiB take 30 MiB.
	bulkSilences, bulkComment = 1024, 30 << 10
	// timedSilences is the number of silences whose propagation is timed.
	timedSilences = 30
	cutTime       = time.Minute
	// questionPause is the pause between polls. It leaves CPU time to the Alertmanagers.
	questionPause = time.Millisecond
	// peerTimeout is how long each Alertmanager waits for the one before it to notify.
	peerTimeout = 3 * time.Second
	hookPort    = 9000
)

// alertmanager is one of the three Alertmanager processes.
type alertmanager struct {
	host   *netlab.Host
	client *http.Client
	url    string
}

// TestThreeAlertmanagers needs the tag large, since it builds Alertmanager twice, and
// takes some five minutes.
func TestThreeAlertmanagers(t *testing.T) {
	netlab.Require(t)
	source := alertmanagerSource(t, "v0.35.0")
	for _, library := range libraries {
		t.Run(library.name, func(t *testing.T) {
			binary := embedder(t, library.flags, source, alertmanagerModule+"/cmd/alertmanager")
			lab, err := netlab.New(t, 3)
			if err != nil {
				t.Fatal(err)
			}
			notified := receiver(t, lab.Host(0))
			all := []*alertmanager{runAlertmanager(t, binary, lab, 0)}
			for range bulkSilences {
				all[0].silence(t, strings.Repeat("x", bulkComment))
			}
			for i := 1; i < 3; i++ {
				all = append(all, runAlertmanager(t, binary, lab, i))
			}
			took := await(t, patience, "newcomers have all silences", func() error {
				for _, a := range all {
					if n, err := a.silences(); n != bulkSilences {
						return fmt.Errorf("%s has %d silences: %w", a.url, n, err)
					}
				}
				return nil
			})
			t.Logf("newcomers answer with 30 MiB of silences %v after their start", took.Round(10*time.Millisecond))
			timeSilences(t, all)
			oneNotification(t, all, notified)
			apartAndTogether(t, lab, all)
		})
	}
}

// alertmanagerSource returns a copy of the program's source. It adds placeholders for the
// built web pages, which the module lacks.
func alertmanagerSource(t *testing.T, version string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", alertmanagerModule+"@"+version).Output()
	if err != nil {
		t.Fatalf("download Alertmanager: %v\n%s", err, out)
	}
	var module struct{ Dir string }
	if err := json.Unmarshal(out, &module); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(module.Dir)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"elm", "mantine"} {
		pages := filepath.Join(dir, "ui/app/dist", name)
		if err := errors.Join(os.MkdirAll(pages, 0o755), os.WriteFile(filepath.Join(pages, "index.html"), nil, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// receiver counts the notifications that reach a web server in a host.
func receiver(t *testing.T, host *netlab.Host) *atomic.Int32 {
	t.Helper()
	var listener net.Listener
	err := host.Do(func() (err error) {
		listener, err = net.Listen("tcp", at(host, hookPort)) //nolint:noctx // it does not wait
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	notified := new(atomic.Int32)
	server := &http.Server{ReadHeaderTimeout: patience, Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { notified.Add(1) })}
	go server.Serve(listener) //nolint:errcheck // it ends with the test
	t.Cleanup(func() { server.Close() })
	return notified
}

// runAlertmanager starts an Alertmanager in a host of its own, and waits until it answers.
func runAlertmanager(t *testing.T, binary string, lab *netlab.Lab, i int) *alertmanager {
	t.Helper()
	dir, host := t.TempDir(), lab.Host(i)
	config := fmt.Sprintf(`{"route": {"receiver": "hook", "group_wait": "1s"},
		"receivers": [{"name": "hook", "webhook_configs": [{"url": "http://%s/"}]}]}`, at(lab.Host(0), hookPort))
	file := filepath.Join(dir, "config.yml")
	if err := os.WriteFile(file, []byte(config), 0o644); err != nil {
		t.Fatal(err)
	}
	spawnProgram(t, binary, host, nil, "--config.file="+file, "--storage.path="+dir, "--web.listen-address="+at(host, 9093),
		"--cluster.listen-address="+at(host, 9094), "--cluster.peer="+at(lab.Host(0), 9094), "--cluster.peer-timeout="+peerTimeout.String())
	a := &alertmanager{host: host, client: host.HTTPClient(), url: "http://" + at(host, 9093)}
	await(t, patience, "Alertmanager answers", func() error { return a.call(t.Context(), http.MethodGet, "/api/v2/status", nil, nil) })
	return a
}

var errNotFound = errors.New("not found")

// call sends a request to the API.
func (a *alertmanager) call(ctx context.Context, method, path string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, a.url+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := a.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return err
	case response.StatusCode == http.StatusNotFound:
		return errNotFound
	case response.StatusCode != http.StatusOK:
		return fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
	case out == nil:
		return nil
	}
	return json.Unmarshal(text, out)
}

// silence makes a silence and returns its ID.
func (a *alertmanager) silence(t *testing.T, comment string) string {
	t.Helper()
	now := time.Now().UTC()
	var made struct{ SilenceID string }
	err := a.call(t.Context(), http.MethodPost, "/api/v2/silences", map[string]any{
		"matchers": []any{map[string]any{"name": "job", "value": "none", "isRegex": false}},
		"startsAt": now, "endsAt": now.Add(time.Hour), "createdBy": "test", "comment": comment,
	}, &made)
	if err != nil {
		t.Fatal(err)
	}
	return made.SilenceID
}

// silences returns how many silences the Alertmanager has.
func (a *alertmanager) silences() (count int, err error) {
	response, err := a.client.Get(a.url + "/metrics")
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "\nalertmanager_silences{state=\"active\"} ")
	_, err = fmt.Sscan(rest, &count)
	return count, err
}

// reach waits until some Alertmanagers have a silence.
func reach(t *testing.T, id string, all ...*alertmanager) {
	t.Helper()
	var waiting sync.WaitGroup
	for _, a := range all {
		waiting.Go(func() {
			err := errNotFound
			for start := time.Now(); errors.Is(err, errNotFound) && time.Since(start) < time.Minute; <-time.After(questionPause) {
				err = a.call(t.Context(), http.MethodGet, "/api/v2/silence/"+id, nil, nil)
			}
			if err != nil {
				t.Errorf("%s, silence %s: %v", a.url, id, err)
			}
		})
	}
	waiting.Wait()
}

// timeSilences measures how long a silence takes to reach all Alertmanagers.
func timeSilences(t *testing.T, all []*alertmanager) {
	t.Helper()
	var times []time.Duration
	for i := range timedSilences {
		id := all[i%len(all)].silence(t, "timed")
		start := time.Now()
		reach(t, id, all...)
		times = append(times, time.Since(start))
	}
	slices.Sort(times)
	t.Logf("a silence is everywhere after %v, the slowest of %d after %v", times[len(times)/2], len(times), times[len(times)-1])
}

// oneNotification sends an alert to all Alertmanagers, as Prometheus does. Only one must
// notify.
func oneNotification(t *testing.T, all []*alertmanager, notified *atomic.Int32) {
	t.Helper()
	await(t, time.Minute, "the cluster has settled", func() error {
		for _, a := range all {
			var status struct{ Cluster struct{ Status string } }
			if err := a.call(t.Context(), http.MethodGet, "/api/v2/status", nil, &status); status.Cluster.Status != "ready" {
				return fmt.Errorf("%s is %q: %w", a.url, status.Cluster.Status, err)
			}
		}
		return nil
	})
	for _, a := range all {
		alert := []any{map[string]any{"labels": map[string]string{"alertname": "test"}}}
		if err := a.call(t.Context(), http.MethodPost, "/api/v2/alerts", alert, nil); err != nil {
			t.Fatal(err)
		}
	}
	await(t, patience, "a notification", func() error {
		if notified.Load() == 0 {
			return errors.New("there is none")
		}
		return nil
	})
	hold(t, time.Duration(len(all))*peerTimeout+5*time.Second, "nobody notifies again", func() error {
		if n := notified.Load(); n != 1 {
			return fmt.Errorf("%d notifications", n)
		}
		return nil
	})
}

// apartAndTogether cuts one Alertmanager off, creates silences on both sides, heals the cut,
// and waits until all agree.
func apartAndTogether(t *testing.T, lab *netlab.Lab, all []*alertmanager) {
	t.Helper()
	if err := lab.CutBoth([]int{0}, []int{1, 2}); err != nil {
		t.Fatal(err)
	}
	here, there := all[0].silence(t, "here"), all[1].silence(t, "there")
	reach(t, there, all[2])
	hold(t, cutTime, "they are apart", func() error {
		if err := all[1].call(t.Context(), http.MethodGet, "/api/v2/silence/"+here, nil, nil); !errors.Is(err, errNotFound) {
			return fmt.Errorf("a silence of the other side: %w", err)
		}
		return nil
	})
	if err := lab.Heal(); err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	reach(t, here, all...)
	reach(t, there, all...)
	t.Logf("%v after the end of a cut of %v all have the silences of both sides", time.Since(start).Round(time.Millisecond), cutTime)
}
