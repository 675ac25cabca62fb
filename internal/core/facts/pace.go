package facts

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// pace limits how fast this node writes, if others cannot keep up. The rate has additive increase
// and multiplicative decrease (van Renesse et al., LADIS 2008).
//
// The signal is the backlog of this node. The paper slows a writer when a peer lacks more than one message holds, but
// that also happens whenever a node joins a healthy cluster.
type pace struct {
	most, rate int         // bytes a second: the limit, and the present rate
	tokens     int64       // what may be written now; negative after a large write
	filled     member.Time // tokens were added up to this time
	raiseAfter member.Time // the rate does not rise before
	halveAfter member.Time // the rate does not fall before
}

const (
	paceBurst = 2   // how many seconds of unused rate can be saved up
	rateShare = 16  // each second, the rate rises by this part of the limit
	rateLeast = 256 // the rate never falls below this part of the limit

	// byteTokens is how many tokens a byte costs. So each millisecond adds rate tokens, and
	// nothing is lost to rounding.
	byteTokens = 1000
)

func newPace(now member.Time, most int) pace {
	p := pace{most: most, rate: most, filled: now, raiseAfter: now, halveAfter: now.Add(time.Second)}
	p.tokens = p.earned(paceBurst * time.Second)
	return p
}

// earned returns the tokens that the present rate adds in d, up to what can be saved.
func (p *pace) earned(d time.Duration) int64 {
	return int64(p.rate) * min(d, paceBurst*time.Second).Milliseconds()
}

// admit reports whether size bytes may be written now, and counts them if so.
func (p *pace) admit(now member.Time, size int) bool {
	if now >= p.raiseAfter {
		steps := 1 + int(now.Sub(p.raiseAfter)/time.Second)
		p.raiseAfter = now.Add(time.Second)
		p.rate = min(p.rate+min(steps, rateShare)*(p.most/rateShare), p.most)
	}
	passed := now.Sub(p.filled).Truncate(time.Millisecond) // the rest counts the next time
	p.filled = p.filled.Add(passed)
	p.tokens = min(p.tokens+p.earned(passed), p.earned(paceBurst*time.Second))
	if p.tokens <= 0 {
		return false
	}
	p.tokens -= int64(size) * byteTokens
	return true
}

// SlowDown tells the store that its writes pile up, since the network does not carry them.
func (s *Store) SlowDown(now member.Time) { s.writer.pace.slowDown(now) }

// slowDown halves the rate, at most once a second.
func (p *pace) slowDown(now member.Time) {
	if now >= p.halveAfter {
		p.raiseAfter, p.halveAfter = now.Add(time.Second), now.Add(time.Second)
		p.rate = max(p.rate/2, p.most/rateLeast, 1)
		p.tokens = min(p.tokens, p.earned(time.Second))
	}
}
