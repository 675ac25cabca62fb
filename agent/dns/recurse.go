package dns

import (
	"time"

	miekg "github.com/miekg/dns"
)

// recurseTimeout is how long a recursor has to answer before the next one is asked.
const recurseTimeout = 2 * time.Second

// recursors answer questions about other domains.
type recursors struct {
	cfg    *Config
	asking chan struct{} // semaphore that limits the queries in flight
}

// recurse returns the answer of the first recursor that answers. Without recursors it refuses the
// question.
func (r *recursors) recurse(m, req *miekg.Msg, overTCP bool) *miekg.Msg {
	if len(r.cfg.Recursors) == 0 || !req.RecursionDesired {
		m.Rcode = miekg.RcodeRefused
		return m
	}
	m.Rcode = miekg.RcodeServerFailure
	select {
	case r.asking <- struct{}{}:
		defer func() { <-r.asking }()
	default:
		return m // too many questions are under way
	}
	client := miekg.Client{Net: "udp", Timeout: recurseTimeout, UDPSize: uint16(r.cfg.PacketMax)}
	if overTCP {
		client.Net = "tcp"
	}
	for _, recursor := range r.cfg.Recursors {
		answer, _, err := client.Exchange(req, recursor)
		if err != nil || answer.Rcode == miekg.RcodeServerFailure {
			continue
		}
		answer.Compress = true
		if size := r.cfg.sizeOf(req, overTCP); answer.Len() > size {
			answer.Truncate(size)
		}
		return answer
	}
	return m
}
