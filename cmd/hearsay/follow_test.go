package main

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Counters, sets and registers are printed with their values. After a reconnect, an unchanged value is
// not printed again.
func TestWatchPrintsMergedValuesOnce(t *testing.T) {
	merged := func(key string, m api.Merged) api.Change { return api.Change{Kind: "merged", Key: key, Merged: &m} }
	value := api.Bytes("text")
	fact := api.Change{Kind: "set", Key: "hits", Value: &value, Dot: "a.1.1"}
	known, stdout := held{}, bytes.Buffer{}
	for _, c := range []api.Change{
		{Kind: api.ChangeResync},
		fact,
		merged("hits", api.Merged{Count: -3}),
		merged("tags", api.Merged{Elements: []api.Bytes{api.Bytes("a"), api.Bytes("b")}, Size: 9}),
		merged("title", api.Merged{Values: []api.Bytes{api.Bytes("new"), api.Bytes("old")}}),
		{Kind: api.ChangeCurrent},
		merged("tags", api.Merged{}),
		{Kind: api.ChangeResync}, // the agent is back
		fact,
		merged("hits", api.Merged{Count: -3}),
		{Kind: api.ChangeCurrent},
		{Kind: "merged", Key: "hits"}, // from an agent of 58a7e58
		{Kind: "merged", Key: "visits"},
		{Kind: api.ChangeResync}, // it was upgraded
		fact,
		merged("visits", api.Merged{Count: 3}),
		{Kind: api.ChangeCurrent},
	} {
		for _, news := range known.news(c) {
			if err := new(kvWatchCmd).print(&terminal{stdout: &stdout}, &news); err != nil {
				t.Fatal(err)
			}
		}
	}
	want := strings.Join([]string{
		"hits  text", "hits  -3", "tags  {a, b, and 7 more}", "title  new or old", "tags  -- 0 or empty",
		"title  -- 0 or empty", "hits  -- merged", "visits  -- merged", "visits  3", "hits  -- 0 or empty", "",
	}, "\n")
	if got := stdout.String(); got != want {
		t.Errorf("printed\n%swant\n%s", got, want)
	}
}

func TestBinaryValuesTakeLittleRoom(t *testing.T) {
	for _, tt := range []struct {
		value api.Bytes
		want  string
	}{
		{api.Bytes("\xff\x00"), `\xff\x00`},
		{bytes.Repeat(api.Bytes{0}, 1024), strings.Repeat(`\x00`, 1024)},
		{bytes.Repeat(api.Bytes{0}, 500_000), strings.Repeat(`\x00`, 32) + "… (500000 bytes)"},
		{bytes.Repeat(api.Bytes("x"), 1000), strings.Repeat("x", 1000)},
		{bytes.Repeat(api.Bytes("x"), 1025), strings.Repeat("x", 1024) + "… (1025 bytes)"},
	} {
		if got := shown(&tt.value); got != tt.want {
			t.Errorf("%d bytes are shown as %.200s", len(tt.value), got)
		}
	}
}

func TestAWatchThatReconnectsSkipsMessagesFromBeforeItBegan(t *testing.T) {
	var known told
	want := func(id string, second int64, isNew bool) {
		t.Helper()
		if got := known.first(&api.Message{ID: id, Time: time.Unix(second, 0)}); got != isNew {
			t.Errorf("%s: new is %v", id, got)
		}
	}
	known.resync(time.Unix(100, 0))
	want("while the stream was opened", 99, true)
	want("printed", 101, true)
	known.again = true
	known.resync(time.Unix(110, 0))
	want("before the watch", 90, false)
	want("printed", 101, false)
	want("missed", 105, true)
	known.resync(time.Unix(50, 0))
	want("after the clock was set back", 51, true)
}
