package agent

import (
	"iter"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/ports"
)

// sendAndLog sends a message, and returns its time when the log has it.
func sendAndLog(t *testing.T, a *Agent, topic string) time.Time {
	t.Helper()
	_, changed := a.recent.List(topic)
	if _, err := a.Node().Broadcast(t.Context(), hearsay.Message{Topic: topic}); err != nil {
		t.Fatal(err)
	}
	<-changed
	all, _ := a.recent.List(topic)
	return all[len(all)-1].Time
}

// nextKind returns the kind of the first event that is no resync.
func nextKind(t *testing.T, events iter.Seq2[api.Event, error]) string {
	t.Helper()
	for e, err := range events {
		if err != nil {
			t.Fatal(err)
		}
		if e.Kind != api.KindResync {
			return e.Kind
		}
	}
	return ""
}

func TestAReaderIsToldOfMessagesThatARestartHasLost(t *testing.T) {
	for name, tt := range map[string]struct {
		unread       string // the topic of a message that the reader has not got
		crash, older bool
		clockBack    time.Duration
		want         string
	}{
		"it has all":           {want: api.KindMessage},
		"another topic":        {unread: "other", want: api.KindMessage},
		"it lacks the last":    {unread: "t", want: api.KindLagged},
		"a crash":              {crash: true, want: api.KindLagged},
		"an older release ran": {older: true, want: api.KindLagged},
		"the clock went back":  {clockBack: time.Hour, want: api.KindLagged},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := config("a", secret(t))
			cfg.DataDir = t.TempDir()
			file := filepath.Join(cfg.DataDir, "arrivals.json")
			a := start(t, cfg)
			since := sendAndLog(t, a, "t").Add(tt.clockBack)
			if tt.unread != "" {
				sendAndLog(t, a, tt.unread)
			}
			stop(t, a)
			saved, _ := os.ReadFile(file)
			if tt.crash {
				_ = os.Remove(file)
			}
			if tt.older {
				stop(t, start(t, cfg))
				_ = os.WriteFile(file, saved, 0o600)
			}
			a = start(t, cfg)
			sendAndLog(t, a, "t")
			if got := nextKind(t, clientOf(t, a).NewsSince(t.Context(), since, nil, []string{"t"})); got != tt.want {
				t.Errorf("first comes %q, want %q", got, tt.want)
			}
		})
	}
}

func TestTheClientReportsARestartWithoutDataOnce(t *testing.T) {
	cfg := config("a", secret(t))
	cfg.HTTP = "unix://" + ports.Socket(t)
	c, err := client.New(cfg.HTTP, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.CloseIdle()
	a := start(t, cfg)
	sendAndLog(t, a, "t")
	messages := c.RecentMessages(t.Context(), "t")
	got := []string{nextKind(t, messages)}
	stop(t, a)
	sendAndLog(t, start(t, cfg), "t")
	got = append(got, nextKind(t, messages), nextKind(t, messages))
	if want := []string{api.KindMessage, api.KindLagged, api.KindMessage}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
