package replication

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/shard/internal/holders"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// caller keeps the responses to its calls.
type caller []message.Response

func (c *caller) reply(r message.Response) { *c = append(*c, r) }

// call returns the first call of a session, for the key "k".
func (c *caller) call(op message.Op) Call {
	return Call{Request: &message.Request{Op: op, Key: "k", Session: 1, Seq: 1}, Reply: c.reply}
}

// has reports whether the caller has got just one response, which has some status.
func (c *caller) has(status message.Status) bool { return len(*c) == 1 && (*c)[0].Status == status }

// lonePrimary returns a primary without followers or a disk, which commits each change at once.
func lonePrimary(t *testing.T) *Primary {
	a := claimant(t)
	a.finish()
	return a.primary
}

// replicate lets the first follower acknowledge all changes.
func (p *Primary) replicate() {
	p.followers[0].NextPart(backlogMax)
	p.followers[0].handleVerdict(message.Accepted, p.last())
}

func TestACallIsRefusedOnlyForAReasonThatConcernsIt(t *testing.T) {
	doubt := func(p *Primary) { p.silent = holders.List{{Disk: 4}} }
	oneCopy := func(p *Primary) { p.isAlone, p.fullStandIn = true, &silentPeer{} }
	backlog := func(p *Primary) {
		for !p.isBackedUp() {
			p.Propose(p.NewItem("k", make([]byte, message.ValueMax), 0, 0))
		}
	}
	for name, c := range map[string]struct {
		change func(*Primary)
		op     message.Op
		flags  message.Flags
		want   message.Status
	}{
		"a read in doubt":              {doubt, message.Get, 0, message.OK},
		"one that allows no doubt":     {doubt, message.Get, message.Undoubted, message.Incomplete},
		"a write with only one copy":   {oneCopy, message.Put, 0, message.Full},
		"a read with only one copy":    {oneCopy, message.Get, 0, message.OK},
		"a write with a second copy":   {func(p *Primary) { p.fullStandIn = &silentPeer{} }, message.Put, 0, message.OK},
		"a write behind a backlog":     {backlog, message.Put, 0, message.Moved},
		"a read behind such a backlog": {backlog, message.Get, 0, message.OK},
	} {
		p, got := primaryOfThree(t), new(caller)
		c.change(p)
		call := got.call(c.op)
		call.Flags = c.flags
		if p.Admit(call) == Admitted {
			call.Reply(message.Response{})
		}
		if !got.has(c.want) {
			t.Errorf("%s gets %+v, want the status %d", name, *got, c.want)
		}
	}
}

func TestTheRetryOfAnOperationGetsTheFirstAnswer(t *testing.T) {
	p, first, retry := lonePrimary(t), new(caller), new(caller)
	p.Put(first.call(message.Run), p.NewItem("k", nil, 0, 0), replica.ResultOf("", []byte("answer")), 0)
	if p.Admit(retry.call(message.Run)) != Finished || !slices.Equal(*retry, *first) || (*retry)[0].Value != "answer" {
		t.Errorf("the first attempt gets %+v, and the retry %+v", *first, *retry)
	}
}

func TestACallerThatHasSeenMoreDeletesOnlyIfNobodyCanReturnWithThat(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*View)
		want   message.Status
	}{
		"nobody is missing":     {func(*View) {}, message.OK},
		"a member is missing":   {func(v *View) { v.Missing = 1 }, message.Outdated},
		"the map is a cache":    {func(v *View) { v.Missing, v.IsCache = 1, true }, message.OK},
		"a member has returned": {func(v *View) { v.Layout = viewOf(1).Layout }, message.Moved},
	} {
		p, got := lonePrimary(t), new(caller)
		c.change(p.shard.view)
		call := got.call(message.Delete)
		call.Seen = replica.Vector{7: 1}
		if isDone := p.Delete(call, "", 0); !got.has(c.want) || isDone != (c.want == message.OK) {
			t.Errorf("%s: the caller gets %+v, and the key is deleted: %t", name, *got, isDone)
		}
	}
}

func TestAWithdrawalIsRecordedOnlyIfTheBaseOfItsSwapIsReplaced(t *testing.T) {
	for _, isReplaced := range []bool{false, true} {
		p, got := lonePrimary(t), new(caller)
		call := got.call(message.Withdraw)
		p.Propose(p.NewItem("k", []byte("base"), 0, 0))
		call.Version = p.shard.copy.Get("k").Tag()
		if isReplaced {
			p.Propose(p.NewItem("k", []byte("later"), 0, 0))
		}
		present := p.shard.copy.Get("k")
		p.Withdraw(call, present, 0)
		if !got.has(message.OK) || p.hasApplied(call) != isReplaced || p.shard.copy.Get("k") != present {
			t.Errorf("the base is replaced: %t, the caller gets %+v, and there is a record: %t", isReplaced, *got, p.hasApplied(call))
		}
	}
}

// A later primary whose clock is behind would otherwise bring the key back.
func TestExpiryIsADeletion(t *testing.T) {
	p := lonePrimary(t)
	p.Propose(p.NewItem("early", nil, 10, 0))
	p.Propose(p.NewItem("late", nil, 30, 0))
	p.Expire(20, 10)
	if p.shard.copy.Get("early") != "" || p.shard.copy.Get("late") == "" {
		t.Errorf("the copy has %q", slices.Collect(p.shard.copy.Items))
	}
}

func TestAReadOfAllKeysWaitsForTheLastChange(t *testing.T) {
	p, got := primaryOfThree(t), new(caller)
	p.advance()
	p.RespondForShard(got.call(message.Count), message.Response{})
	early := len(*got)
	p.replicate()
	if early > 0 || !got.has(message.OK) {
		t.Errorf("the caller gets %+v, and %d of that before the commit", *got, early)
	}
}

// Such a response has no dot, so the follower could not hold it back.
func TestEvenAFollowerWaitsUntilTheFirstStateOfATermIsCommitted(t *testing.T) {
	p, got := primaryOfThree(t), new(caller)
	p.replicated, p.committed, p.readable = none, none, none
	call := got.call(message.Get)
	call.Follower, call.Promised = 2, p.shard.promised
	p.RespondForKey(call, message.Response{}, "")
	if len(*got) > 0 {
		t.Errorf("the caller gets %+v", *got)
	}
}

func TestOnlyCallsThatHaveWaitedTooLongAreInterrupted(t *testing.T) {
	p, early, late := primaryOfThree(t), new(caller), new(caller)
	for arrived, c := range []*caller{early, late} {
		call := c.call(message.Count)
		call.Arrived = int64(arrived)
		p.RespondForShard(call, message.Response{})
	}
	p.InterruptBefore(1)
	p.replicate()
	if !early.has(message.Interrupted) || !late.has(message.OK) {
		t.Errorf("the early call gets %+v, and the late one %+v", *early, *late)
	}
}
