package facts

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// pace limits how fast this node writes, if others cannot keep up. The rate has additive increase
// and multiplicative decrease (van Renesse et al., LADIS 2008).
type pace struct {
	most, rate int         // bytes a second: the limit, and the present rate
	tokens     int         // bytes that may be written now; negative after a large write
	filled     member.Time // when tokens was last brought up to date
	judged     member.Time // when the rate last changed
}

const (
	paceBurst = 2   // how many seconds of unused rate can be saved up
	rateShare = 16  // each second, the rate rises by this part of the limit
	rateLeast = 256 // the rate never falls below this part of the limit
)

func newPace(now member.Time, most int) pace {
	return pace{most: most, rate: most, tokens: paceBurst * most, filled: now, judged: now}
}

// admit reports whether size bytes may be written now, and counts them if so.
func (p *pace) admit(now member.Time, size int) bool {
	if steps := int(now.Sub(p.judged) / time.Second); steps > 0 {
		p.judged = now
		p.rate = min(p.rate+min(steps, rateShare)*(p.most/rateShare), p.most)
	}
	passed := min(now.Sub(p.filled), paceBurst*time.Second)
	p.filled = now
	p.tokens = min(p.tokens+int(int64(p.rate)*passed.Milliseconds()/1000), paceBurst*p.rate)
	if p.tokens <= 0 {
		return false
	}
	p.tokens -= size
	return true
}

// slowDown halves the rate, at most once a second. It is called when a peer lacks more writes of
// this node than fit into one answer.
func (p *pace) slowDown(now member.Time) {
	if now.Sub(p.judged) >= time.Second {
		p.judged = now
		p.rate = max(p.rate/2, p.most/rateLeast, 1)
		p.tokens = min(p.tokens, p.rate)
	}
}
