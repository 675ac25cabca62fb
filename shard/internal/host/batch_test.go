package host

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// withOwner runs a test on a member that serves its only shard, which has the key "k".
func withOwner(t *testing.T, test func(t *testing.T, h *Host, s *shard)) {
	withIdleHost(t, 1, func(t *testing.T, _ *hearsaytest.Cluster, h *Host) {
		h.started = time.Now() // it would otherwise step down, as after a pause
		s := h.shards[0]
		r := h.beginRound(s.view)
		h.ask(r)
		if !h.finishRound(r) {
			t.Fatal("the claim has failed")
		}
		s.Primary().Propose(s.Primary().NewItem("k", []byte("v"), 0, 0))
		test(t, h, s)
	})
}

func responseTo(h *Host, q *message.Request) message.Response {
	responses := make(chan message.Response, 1)
	h.Serve(q, func(r message.Response) { responses <- r })
	return <-responses
}

func TestABatchEndsAtACallThatItMayNotHave(t *testing.T) {
	deletion := message.Request{Op: message.Delete, Key: "k", Session: 1, Seq: 1}
	whole := deletion.AppendTo(nil)
	deletion.Shard = 1
	for name, q := range map[string]*message.Request{
		"a write among reads":         {Op: message.Reads, Value: whole},
		"a call that is cut":          {Op: message.Writes, Value: whole[:len(whole)-1]},
		"a shard that does not exist": {Op: message.Writes, Value: deletion.AppendTo(nil)},
	} {
		withOwner(t, func(t *testing.T, h *Host, s *shard) {
			if r := responseTo(h, q); r.Value != "" || s.Copy().Get("k") == "" {
				t.Errorf("%s gets %+v, and leaves %q", name, r, slices.Collect(s.Copy().Items))
			}
		})
	}
}

// A write without an outcome would pass for one that has had no effect.
func TestABatchLeavesOutOnlyValuesThatDoNotFitIntoItsAnswer(t *testing.T) {
	b := &batch{outcomes: new([]byte)}
	for number := range 5 { // they have all begun, and then waited for a commit
		b.add(number, &message.Response{Version: "tag", Value: strings.Repeat("v", message.ValueMax)})
	}
	size := len(*b.outcomes)
	if size > message.AnswerMax || b.begin() {
		t.Errorf("the outcomes take %d bytes, or another call begins", size)
	}
	*b.outcomes = make([]byte, outcomesMax+message.ValueMax+1)
	b.add(5, new(message.Response))
	if len(*b.outcomes) == outcomesMax+message.ValueMax+1 {
		t.Error("an outcome without a value is left out")
	}
}

func TestAScanIsRefusedUnlessTheMemberServesAllItsTargets(t *testing.T) {
	for name, targets := range map[string][]message.Target{
		"no shard":                    nil,
		"too many shards":             {{}, {}},
		"a shard that does not exist": {{Shard: 1}},
		"a shard with a later owner":  {{Promised: message.Term{N: 1 << 62, Run: 2}}},
	} {
		withOwner(t, func(t *testing.T, h *Host, _ *shard) {
			if r := responseTo(h, &message.Request{Op: message.Scan, Targets: targets}); r.Status != message.Moved {
				t.Errorf("a scan of %s gets %+v", name, r)
			}
		})
	}
}

func TestAScanFailsIfItsOwnerHasSteppedDownMeanwhile(t *testing.T) {
	withOwner(t, func(t *testing.T, h *Host, s *shard) {
		sp, _ := h.admitSpan(&message.Request{Op: message.Scan, Targets: []message.Target{{}}}, func(*server) {})
		s.locked(s.StepDown)
		if r := sp.respond(message.Response{Value: "page"}); r.Status != message.Moved {
			t.Errorf("the scan gets %+v", r)
		}
	})
}

// A caller of release 0.12 sends that state with its next deletion.
func TestAPageOfOneShardNamesTheStateOnWhichItRests(t *testing.T) {
	withOwner(t, func(t *testing.T, h *Host, s *shard) {
		first, _ := s.Copy().Get("k").Cut()
		if r := responseTo(h, &message.Request{Op: message.List}); r.Dot != first.Dot {
			t.Errorf("the page is %+v, want the dot %v", r, first.Dot)
		}
	})
}
