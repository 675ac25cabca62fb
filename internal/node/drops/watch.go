package drops

import (
	"context"
	"log/slog"
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport"
)

// Drop is how often something was dropped for a reason.
type Drop struct {
	Reason string
	Count  uint64
}

// Ordinary are reasons that come with restarts and retries, and are no sign of a problem.
var Ordinary = map[string]bool{
	"replay": true, "outdated": true, "session_unproven": true, "unknown_subject": true, "unproven": true,
	"not_member": true, "unknown_owner": true, "wrong_receiver": true, "queue_full": true,
	"stream_closed": true, "stream_unreachable": true, // probes of a port, and dead members that are tried again
	"event_unknown_origin": true, "event_other_life": true, "event_baseline": true, "event_pull": true,
	"void_generation": true, // metadata from an epoch that has just ended
	"rejected":        true, // by the rule of the application, which logs it once
	"stale_probe":     true, // after a pause, which is logged
	"old_release":     true, // it is logged once for each node
	"event_answer":    true, // to a query that was cancelled once it had enough answers
}

// causes has a likely cause for reasons that do not explain themselves.
var causes = map[string]string{
	"bad_magic":           "it speaks another protocol, or plaintext",
	"bad_version":         "it runs a version that this one does not know",
	"wrong_cluster":       "it belongs to another cluster",
	"unknown_key":         "it has another ring key",
	"expelled":            "it was expelled, but has the ring key",
	"auth_fail":           "it has another ring key, or still addresses an earlier node at this address, or what it sends is damaged",
	"stream_timeout":      "it did not finish the handshake in time: it is overloaded, or the network loses much",
	"accept_error":        "no file descriptor may be left",
	"no_file_descriptors": "the limit of open files is reached",
}

const (
	// lookInterval is how often the counters are checked. Warnings need not come sooner, and checks
	// cost an idle node time.
	lookInterval = 5 * time.Second
	// warnInterval is the least time between two warnings for one reason, so that the log shows
	// when a problem begins and ends, and does not fill the disk.
	warnInterval = 10 * time.Second
)

// Watch logs warnings about drops. It belongs to the goroutine that drives the machine.
type Watch struct {
	Counter   *Counter
	Machine   *core.Machine
	Transport transport.Transport
	Log       *slog.Logger

	looked core.Time
	told   uint64 // the sum of all drops when there was nothing more to warn of
	seen   map[string]uint64
	warned map[string]core.Time

	total uint64               // [core.Machine.Dropped] at the last call of Attribute
	count []uint64             // the same for each reason, in the order of [core.Machine.Drops]
	from  map[string]core.Peer // by reason: sender of the first payload since the last warning
}

// All returns every reason there is, each once, in a fixed order.
func (w *Watch) All() []Drop {
	var all []Drop
	w.each(func(reason string, count uint64) {
		for i := range all {
			if all[i].Reason == reason {
				all[i].Count += count
				return
			}
		}
		all = append(all, Drop{reason, count})
	})
	return all
}

// each calls add with every reason there is, in a fixed order. One reason may come from several
// layers.
func (w *Watch) each(add func(reason string, count uint64)) {
	for why := 1; why < sealReasons; why++ {
		add(seal.Reason(why).String(), w.Counter.seal[why].count.Load())
	}
	w.Machine.Drops(add)
	add("event_missed", w.Machine.Broadcasts().Missed)
	for i, name := range names {
		add(name, w.Counter.own[i].Load())
	}
	if t, ok := w.Transport.(transport.Counting); ok {
		s := t.Stats()
		add("oversize", s.Oversize)
		add("empty", s.Empty)
		add("receive_overflow", s.Overflow)
		add("send_lost", s.Lost)
		add("refused", s.Refused)
		add("accept_error", s.AcceptErrors)
	}
}

// Attribute notes from which peer the drops of the machine since the last call came. The zero peer
// stands for none.
func (w *Watch) Attribute(from core.Peer) {
	total := w.Machine.Dropped()
	if total == w.total {
		return
	}
	w.total = total
	i := 0
	w.Machine.Drops(func(reason string, count uint64) {
		if i == len(w.count) {
			w.count = append(w.count, 0)
		}
		if count != w.count[i] && !from.ID.IsZero() && w.from[reason].ID.IsZero() {
			if w.from == nil {
				w.from = make(map[string]core.Peer)
			}
			w.from[reason] = from
		}
		w.count[i] = count
		i++
	})
}

// Look reads the counters, if it is time to, and logs what is new.
func (w *Watch) Look(now core.Time) {
	if now.Sub(w.looked) < lookInterval {
		return
	}
	w.looked = now
	sum := uint64(0)
	w.each(func(_ string, count uint64) { sum += count })
	if sum == w.told {
		return // the usual case; All would allocate some kilobytes
	}
	w.told = sum
	for _, drop := range w.All() {
		count := drop.Count - w.seen[drop.Reason]
		if count == 0 {
			continue
		}
		if last, before := w.warned[drop.Reason]; before && now.Sub(last) < warnInterval {
			w.told = 0 // look again
			continue
		}
		if w.seen == nil {
			w.seen, w.warned = make(map[string]uint64), make(map[string]core.Time)
		}
		w.seen[drop.Reason], w.warned[drop.Reason] = drop.Count, now
		w.warn(drop.Reason, count)
	}
}

// warn logs a number of drops for one reason, and from where the first of them came, if that is
// known.
func (w *Watch) warn(reason string, count uint64) {
	level := slog.LevelWarn
	if Ordinary[reason] {
		level = slog.LevelDebug
	}
	attrs := []any{"reason", reason, "count", count}
	from, peer := w.culprit(reason)
	if from.IsValid() {
		attrs = append(attrs, "from", from)
	}
	if peer != "" {
		attrs = append(attrs, "peer", peer)
	}
	if cause := causes[reason]; cause != "" {
		attrs = append(attrs, "cause", cause)
	}
	w.Log.Log(context.Background(), level, "dropped", attrs...)
}

// culprit returns the address and the name of the sender of the first drop for a reason since the
// last call. Both are zero if the sender is not known.
func (w *Watch) culprit(reason string) (netip.AddrPort, string) {
	if from, known := w.from[reason]; known {
		delete(w.from, reason)
		v, _ := w.Machine.Lookup(from.ID)
		return from.Addr, string(v.Name)
	}
	from := w.Counter.from(reason)
	return from, w.nameAt(from.Addr())
}

// nameAt returns the name of the member at an IP address, if there is only one and it is not
// this node. It ignores ports, since streams come from temporary ones.
func (w *Watch) nameAt(ip netip.Addr) (name string) {
	if !ip.IsValid() {
		return ""
	}
	for i := range w.Machine.Len() {
		if m := w.Machine.Member(i); m.Addr.Addr() == ip {
			if name != "" || i == 0 {
				return ""
			}
			name = string(m.Name)
		}
	}
	return name
}
