package gap

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
)

const (
	// PullMax bounds the broadcasts that one pull asks for. The response then takes some 30 datagrams.
	PullMax = 256
	// pullMin is how many broadcasts a pull asks for when one response after the other is lost.
	pullMin = 2
	// quickTries is how many peers are asked one round trip apart. After that the pauses grow.
	quickTries = 6
)

// Pulls adapts the size and the pace of pulls. Responses have no acks and no window, so the asker must follow what its
// link carries. From the first pull on, the limit stays between pullMin and [PullMax].
type Pulls struct {
	asked   int // broadcasts that were asked for and have not come
	brought int // broadcasts that have come since the last pull
	most    int // that a pull may ask for
	tries   int // pulls in a row without any broadcast
}

// Begin starts a pull, and returns how many pulls have begun since a broadcast last arrived. It halves the limit if most
// of the last response is missing, and otherwise doubles it. Random loss of up to a third seldom takes most of a response,
// or the pull itself several times in a row.
func (p *Pulls) Begin() (tries int) {
	switch {
	case p.most == 0:
		p.most = PullMax
	case p.asked > p.brought:
		p.most = max(p.most/2, pullMin)
	default:
		p.most = min(2*p.most, PullMax)
	}
	p.asked, p.brought = 0, 0
	p.tries++
	return p.tries
}

// Patience returns how long to wait for the answer to a pull: one round trip at first, so that
// the next peer is asked soon, and longer after several pulls without any broadcast.
func (p *Pulls) Patience(timeout, longest time.Duration) time.Duration {
	return congestion.Backoff{First: timeout, Max: longest}.After(p.tries - quickTries)
}

// Limit returns how many broadcasts the current pull may ask for.
func (p *Pulls) Limit() int { return p.most }

// OnSent records how many broadcasts the current pull has asked for.
func (p *Pulls) OnSent(count int) { p.asked = count }

// OnArrival counts a broadcast that has arrived. It reports whether a pull was waiting for broadcasts, and whether
// the response is now complete.
func (p *Pulls) OnArrival() (awaited, complete bool) {
	p.tries = 0
	if p.asked == 0 {
		return false, false
	}
	p.brought++
	p.asked--
	return true, p.asked == 0
}
