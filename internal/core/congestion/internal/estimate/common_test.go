package estimate

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

const (
	ms     = time.Millisecond
	period = time.Second
)

// at returns the time some milliseconds after the start of a test.
func at(millis int) member.Time { return member.Time(time.Hour + time.Duration(millis)*ms) }

func from(peer byte, took time.Duration) Sample {
	return Sample{Peer: member.NodeID{peer}, Took: took, Exact: true}
}

func check[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
