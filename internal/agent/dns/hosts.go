package dns

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	miekg "github.com/miekg/dns"
)

const (
	// silentWait is how long an answer waits for recursors that give no sign of life. It leaves time for a second
	// one, and is well below the five seconds after which stub resolvers give up.
	silentWait = recurseTimeout + time.Second
	// probeName is what a probe asks for. It reveals nothing, and resolvers answer it themselves (RFC 6761 section 6.3).
	probeName = "localhost."
	// lastWait is how long an answer waits for the last of three or more recursors. With three, it then comes
	// within the five seconds after which stub resolvers ask again or give up. A probe gets as long.
	lastWait = 750 * time.Millisecond
	// resolveWindow is how many lookups one answer has in flight.
	resolveWindow = 64
	// waitingMax bounds the answers that wait for host names. Further ones take what is there.
	waitingMax = recursing
	// hostsKept is how long the result of a lookup is used again, unless its TTL is 0. Thousands of
	// queries for a service then cost the recursors one for each host name, and no TTL needs adjusting.
	hostsKept = time.Second
	// hostsPacket is the size of answers that lookups announce: it passes all networks unfragmented.
	hostsPacket = 1232
)

// hostLookup is a query to the recursors for the addresses of a host name.
type hostLookup struct {
	done    chan struct{}
	records []miekg.RR // CNAMEs and addresses; read them when done is closed, and do not change them
	until   time.Time  // zero while the lookup runs; the lock of the recursors guards it
}

// resolveTimeout returns how long an answer waits for host names at most: until each recursor has had its turn. A client that
// asks again meanwhile shares the lookup. Asking several at once would be faster, but would tell a public recursor
// the names that a slow inner one knows.
func (r *recursors) resolveTimeout() time.Duration {
	return time.Duration(max(len(r.addrs)-1, 2))*recurseTimeout + lastWait
}

// resolve returns the records for each question, as far as they arrive in time.
func (r *recursors) resolve(questions []miekg.Question) [][]miekg.RR {
	if len(questions) == 0 {
		return nil
	}
	patient := r.waiting.Add(1) <= waitingMax
	defer r.waiting.Add(-1)
	begun, probe := time.Now(), sync.OnceValue(r.probe)
	lookups, all := make([]*hostLookup, 0, len(questions)), make([][]miekg.RR, len(questions))
	for i := range questions {
		for len(lookups) < min(i+resolveWindow, len(questions)) {
			lookups = append(lookups, r.lookUp(questions[len(lookups)]))
		}
		if patient {
			patient = r.await(lookups[i], begun, probe)
		}
		select {
		case <-lookups[i].done:
			all[i] = lookups[i].records
		default:
		}
	}
	return all
}

// await waits for a lookup of an answer, and reports whether it has ended. Beyond silentWait it waits only if there is
// evidence that a later recursor works. The lookup goes on in any case.
func (r *recursors) await(l *hostLookup, begun time.Time, probe func() *atomic.Bool) bool {
	if l.endsBy(begun.Add(silentWait - lastWait)) {
		return true
	}
	answered := probe()
	if l.endsBy(begun.Add(silentWait)) {
		return true
	}
	oneWorks := answered.Load() || r.foundLate.Load()
	return oneWorks && l.endsBy(begun.Add(r.resolveTimeout()))
}

func (l *hostLookup) endsBy(deadline time.Time) bool {
	select {
	case <-l.done:
		return true
	default:
	}
	select {
	case <-l.done:
		return true
	case <-time.After(time.Until(deadline)):
		return false
	}
}

// probe asks all recursors but the first for probeName, unless that was just done. The result is set when one
// answers, with whatever code.
func (r *recursors) probe() *atomic.Bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.probed) < hostsKept {
		return r.probeAnswered
	}
	answered := new(atomic.Bool)
	r.probed, r.probeAnswered = time.Now(), answered
	for i := 1; i < len(r.addrs); i++ {
		r.running.Go(func() {
			if _, err := r.exchange(new(miekg.Msg).SetQuestion(probeName, miekg.TypeA), r.addrs[i], false); err == nil {
				answered.Store(true)
			}
		})
	}
	return answered
}

// lookUp returns a running or recent lookup of a question, or else starts one.
func (r *recursors) lookUp(q miekg.Question) *hostLookup {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	isOld := func(_ miekg.Question, l *hostLookup) bool { return !l.until.IsZero() && !now.Before(l.until) }
	if l := r.hosts[q]; l != nil && !isOld(q, l) {
		return l
	}
	if now.Sub(r.swept) > hostsKept {
		maps.DeleteFunc(r.hosts, isOld)
		r.swept = now
	}
	l := &hostLookup{done: make(chan struct{})}
	if !r.enter() {
		close(l.done)
		return l
	}
	r.hosts[q] = l
	r.running.Go(func() {
		defer close(l.done)
		defer r.leave()
		l.records = r.addressesOf(q)
		until := time.Now()
		if !slices.ContainsFunc(l.records, func(rr miekg.RR) bool { return rr.Header().Ttl == 0 }) {
			until = until.Add(hostsKept)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		l.until = until
	})
	return l
}

// addressesOf asks the recursors for the A or AAAA records of a name, and the CNAMEs that lead to them.
func (r *recursors) addressesOf(q miekg.Question) []miekg.RR {
	req := new(miekg.Msg).SetQuestion(q.Name, q.Qtype).SetEdns0(hostsPacket, false)
	begun := time.Now()
	answer, from := r.ask(r.addrs, req, false)
	if time.Since(begun) > silentWait {
		r.foundLate.Store(answer != nil)
	}
	if answer != nil && answer.Truncated {
		if whole, _ := r.ask(r.addrs[from:], req, true); whole != nil {
			answer = whole
		}
	}
	if answer == nil {
		return nil
	}
	return slices.DeleteFunc(answer.Answer, func(rr miekg.RR) bool { return !isAlias(rr) && rr.Header().Rrtype != q.Qtype })
}
