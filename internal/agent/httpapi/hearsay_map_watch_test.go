package httpapi

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
)

var etagField = regexp.MustCompile(`,"etag":"\\"[\w-]+\\""`)

// openWatch returns the body of a watch.
func openWatch(t *testing.T, conn net.Conn, query string) *bufio.Reader {
	t.Helper()
	t.Cleanup(func() { _ = conn.Close() })
	_, err := io.WriteString(conn, "GET "+api.MapsPath+"m/keys?watch&"+query+" HTTP/1.1\r\nHost: localhost\r\n\r\n")
	check(t, err)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil) //nolint:bodyclose // the connection is closed
	check(t, err)
	if resp.StatusCode != http.StatusOK || resp.Header.Get("Content-Type") != jsonLines {
		t.Fatalf("the response is %d %v", resp.StatusCode, resp.Header)
	}
	return bufio.NewReader(resp.Body)
}

func TestAWatchOfAPrefixHasALineForEachChange(t *testing.T) {
	withMapAgents(t, 2, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a := agents[0]
		etag := a.put("w/a", "1")
		a.put("w", "neighbor")
		lines := openWatch(t, agents[1].listen()(), "prefix=w/")
		want := func(want string) {
			t.Helper()
			if got, err := lines.ReadString('\n'); got != want+"\n" {
				t.Fatalf("the line is %q with the error %v, want %q", got, err, want)
			}
		}
		want(fmt.Sprintf(`{"key":"w/a","value":"1","etag":%q}`, etag))
		want(`{"current":true}`)
		for range 10 * time.Minute / keepAlive { // longer than all timeouts
			want("")
		}
		a.put("x", "neighbor")
		want(fmt.Sprintf(`{"key":"w/b","value":"","etag":%q}`, a.put("w/b", "")))
		a.want(200, "DELETE", "keys/w/a", "")
		want(`{"key":"w/a","removed":true}`)

		var stopping sync.WaitGroup
		defer stopping.Wait()
		stopping.Go(func() { check(t, agents[1].server.Shutdown(t.Context())) })
		if rest, err := io.ReadAll(lines); len(rest) > 0 || err != nil {
			t.Errorf("the watch ends with %q and the error %v", rest, err)
		}
	})
}

func TestAStalledWatchSkipsToTheLatestEntries(t *testing.T) {
	withMapAgents(t, 2, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		lines := openWatch(t, agents[1].listen()(), "")
		for range 100 {
			agents[0].put("k", strings.Repeat("v", 32<<10))
			time.Sleep(time.Second)
		}
		agents[0].put("k", "last")
		for count := 0; ; count++ {
			line, err := lines.ReadString('\n')
			if err != nil || count > 10 {
				t.Fatalf("after %d lines, the error is %v", count, err)
			}
			if strings.Contains(line, `"last"`) {
				return
			}
		}
	})
}

func TestTheWatchOfAClientGoesOnThroughAnOutage(t *testing.T) {
	withMapAgents(t, 2, 1, maps.Config{}, func(t *testing.T, c *hearsaytest.Cluster, agents []*mapAgent) {
		connect := agents[1].listen()
		transport := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return connect(), nil }}
		defer transport.CloseIdleConnections()
		cl, err := client.New("localhost:1", client.Options{HTTP: &http.Client{Transport: transport}})
		check(t, err)
		agents[0].put("w/stays", "1")
		var seen []string
		var watcher sync.WaitGroup
		watcher.Go(func() {
			for change, err := range cl.Map("m").WatchAll(t.Context(), "w/") {
				switch {
				case errors.Is(err, client.ErrOutage):
					seen = append(seen, "outage")
				case err != nil:
					seen = append(seen, fmt.Sprint("retryable:", client.Retryable(err)))
				case change.Current:
					seen = append(seen, "current")
				case change.Removed:
					seen = append(seen, "-"+string(change.Key))
				default:
					seen = append(seen, string(change.Key)+"="+string(change.Value))
				}
			}
		})
		time.Sleep(time.Second)
		c.Partition([]int{0}, []int{1})
		time.Sleep(2 * time.Minute)
		c.Heal()
		time.Sleep(2 * time.Minute)
		agents[0].want(200, "PUT", "keys/w/brief?ttl=5s", "2")
		time.Sleep(time.Minute)
		check(t, agents[1].server.Shutdown(t.Context()))
		watcher.Wait()
		if want := []string{"w/stays=1", "current", "outage", "w/brief=2", "-w/brief", "retryable:true"}; !slices.Equal(seen, want) {
			t.Errorf("the watch has seen %q, want %q", seen, want)
		}
	})
}

func TestAWatchThatIsCurrentHoldsNoTurn(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a := agents[0]
		a.put("k", "v")
		ctx, stop := context.WithCancel(t.Context())
		var watchers sync.WaitGroup
		for range 2 * listingsMax {
			watchers.Go(func() {
				w := httptest.NewRecorder()
				a.server.ServeHTTP(w, from("127.0.0.1:5", "GET", api.MapsPath+"m/keys?watch&keys-only").WithContext(ctx))
				if got := etagField.ReplaceAllString(w.Body.String(), ""); got != `{"key":"k"}`+"\n"+`{"current":true}`+"\n" {
					t.Errorf("a watch has got %q", got)
				}
			})
		}
		time.Sleep(time.Second)
		a.hasKeys("", 1)
		synctest.Wait()
		stop()
		watchers.Wait()
	})
}
