package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// writer serves a real node that has no peers.
func writer(t testing.TB) (node *hearsay.Node, url string) {
	t.Helper()
	cfg := hearsay.Local()
	cfg.Name, cfg.Bind, cfg.Insecure, cfg.Logger = "a", "127.0.0.1:0", true, discard
	node, err := hearsay.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := node.Close(); err != nil {
			t.Error(err)
		}
	})
	_, addr := start(t, newFake(), func(c *Config) { c.Node = node })
	return node, "http://" + addr + api.Prefix + "kv"
}

func importInto(t testing.TB, url string, body io.Reader) (int, string) {
	t.Helper()
	resp, err := http.Post(url, "application/json", body)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

// entries returns a backup of many keys.
func entries(from, to int) string {
	var b strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintf(&b, `,{"key":"many/%06d","flags":%d,"value":"dmFsdWU="}`, i, i)
	}
	return "[" + b.String()[1:] + "]"
}

func TestAnImportThatWasCutOffIsRepeated(t *testing.T) {
	node, url := writer(t)
	const count = 3000
	backup := entries(0, count)

	// The client disconnects in the middle of an entry.
	part, end := io.Pipe()
	go func() {
		_, err := io.WriteString(end, backup[:len(backup)*2/3])
		_ = end.CloseWithError(errors.Join(err, errors.New("the cable is cut")))
	}()
	if resp, err := http.Post(url, "application/json", part); err == nil {
		_ = resp.Body.Close()
		t.Fatalf("status %d", resp.StatusCode)
	}
	// The facts that the client has sent are written when the agent notices that it is gone.
	facts := node.Facts("many")
	last := fmt.Sprintf("%06d", count/2)
	for now := facts.Snapshot(); ; {
		if _, there := now.Get(last); there {
			break
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		next, newer := facts.Next(ctx, now)
		now = next
		if cancel(); !newer {
			t.Fatal("no fact was written")
		}
	}
	status, text := importInto(t, url, strings.NewReader(backup))
	var report api.ImportReport
	if err := json.Unmarshal([]byte(text), &report); status != http.StatusOK || err != nil {
		t.Fatalf("%d: %s", status, text)
	}
	if report.Written+report.Unchanged != count || report.Unchanged <= count/2 {
		t.Errorf("%+v", report)
	}
	if f, _ := facts.Get("002999"); f.Value != "value" || f.Flags != 2999 {
		t.Errorf("%+v", f)
	}
}

// A client learns of a mistake at once, however much data follows it.
func TestAnImportIsRefusedWhileItIsSent(t *testing.T) {
	testsize.Slow(t)
	_, url := writer(t)
	rest := strings.Repeat(`{"key":"more"},`, 1<<17) + `{"key":"last"}]`
	for body, want := range map[string]string{
		`[{"key":""},` + rest: `put fact \"\"`,
		`[{"key":"a","value":"` + strings.Repeat("A", api.KVEntryMax) + `"},` + rest: "an entry is longer than",
		`[{"key":"a","value":7},` + rest:                                             "must not be of type number",
		`{"key":"a"}`:                                                                "want a list of entries",
		``:                                                                           "want a list of entries",
		`[] []`:                                                                      "want a list of entries",
		`[{"key":"a"}`:                                                               "list ended early; imported the 1 entry before it",
	} {
		if status, text := importInto(t, url, strings.NewReader(body)); status < 400 || status >= 500 || !strings.Contains(text, want) {
			t.Errorf("%.40s: %d %s, want %s", body, status, text, want)
		}
	}
}
