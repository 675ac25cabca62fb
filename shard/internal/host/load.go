package host

import (
	"cmp"
	"strconv"

	"github.com/hearsay-gossip/hearsay/shard/internal/call"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// loads are the missing keys of a shard that are being fetched.
type loads struct {
	byToken map[uint64]*load
	byKey   map[string]*load // without those that a write has overtaken, which are not stored, and which no further call joins
	// oversized has some keys whose last values were too large for a response. Callers that have Load fetch those themselves,
	// since the source would otherwise be asked twice for each read.
	oversized map[string]bool
}

type load struct {
	key     string
	token   uint64
	callers []parked
	began   tick        // when this member began to fetch the key, or last told a caller to
	fetch   *call.Fetch // nil if a caller fetches the key

	borrower   uint64 // the Session of the Get whose caller was last told to fetch the key
	isForWrite bool
}

const (
	// lendPatience is how long other callers wait for one that fetches a key, before one of them does so too. It may have crashed.
	lendPatience = 5 * ticksPerSecond
	// writeGrace is how long a value lasts at least if it is loaded for a write. That is enough to lock the key and to use up the lock.
	writeGrace = 2 * message.LockLimit
	// oversizedMax is how many such keys a shard remembers.
	oversizedMax = 16
)

// overtake keeps the running load of a key from being stored.
func (v *server) overtake(key string) {
	if running := v.loads.byKey[key]; running != nil {
		delete(v.loads.byKey, key)
		v.reviewCallers(running)
	}
}

// mayLoad reports whether a call asks for its missing key to be loaded, and some member can do that.
func (v *server) mayLoad(c parked) bool {
	cfg := &v.host.cfg
	if !cfg.Cache || c.Flags&message.Loads == 0 {
		return false
	}
	return cfg.Load != nil || c.Flags&message.CanLoad != 0 || v.loads.byKey[c.Key] != nil
}

// requireLoad tells the caller of a write to have its missing key loaded first, unless the result could not be stored.
func (v *server) requireLoad(c parked) {
	if name := v.whoIsFull(); name != "" {
		c.Refuse(message.Full, name)
		return
	}
	c.Refuse(message.MustLoad, "")
}

// load has a Get wait until its missing key has been fetched.
func (v *server) load(c parked) {
	c = c.keep()
	isForWrite := c.Flags&message.ForWrite != 0
	if running := v.loads.byKey[c.Key]; running != nil {
		running.callers = append(running.callers, c)
		running.isForWrite = running.isForWrite || isForWrite
		if running.fetch != nil && len(running.callers) == 1 {
			running.fetch.Resume()
		}
		return
	}
	if v.loads.byKey == nil {
		v.loads = loads{map[uint64]*load{}, map[string]*load{}, map[string]bool{}}
	}
	running := &load{key: c.Key, token: roster.RandomID(), isForWrite: isForWrite}
	v.loads.byToken[running.token], v.loads.byKey[c.Key] = running, running
	v.beginFetch(running, c, c.Arrived)
}

// beginFetch has this member or the caller of a Get fetch the key of a load. If neither can, the Get finds the key as it is.
func (v *server) beginFetch(running *load, c parked, now tick) {
	h := v.host
	callerCan := c.Flags&message.CanLoad != 0
	switch {
	case callerCan && (h.cfg.Load == nil || v.loads.oversized[c.Key]):
		running.began, running.borrower = now, c.Session
		c.Reply(message.Response{Status: message.LoadIt, Version: strconv.FormatUint(running.token, 10)})
	case h.cfg.Load != nil:
		running.began, running.callers = now, append(running.callers, c)
		running.fetch = h.Calls.Fetch(c.Request, running.token, func(fill *message.Request) { h.Serve(fill, func(message.Response) {}) })
	default:
		v.read(c, v.primary.Lookup(c.Key, message.Now()))
	}
}

// fill takes the result of a load, and answers all who have waited for it. They began before any write that has overtaken the load,
// so the result is right for them even if it is not stored.
func (v *server) fill(c parked, old replica.Record, now uint64) {
	running := v.loads.byToken[c.Token]
	isCurrent := running != nil && v.loads.byKey[c.Key] == running
	hasValue := c.Flags&(message.Fails|message.Removes) == 0
	isWanted := isCurrent && old == "" && v.whoIsFull() == ""
	var r message.Response
	switch {
	case len(c.Value) > message.AnswerMax:
		r.Status = message.TooLarge
	case hasValue && isWanted && len(c.Value) <= message.ValueMax:
		expires := cmp.Or(c.Expiry, message.After(v.host.cfg.TTL)).From(now)
		if expires != 0 && running.isForWrite {
			expires = max(expires, message.After(writeGrace).From(now))
		}
		v.sweepForWrite(now)
		item := v.primary.NewItem(c.Key, c.Value, expires, now)
		r, _ = v.host.describe(c, item.Record())
		r.Dot = replica.Dot{}
		v.primary.Propose(item)
		v.use(c.Key, 2) // a load is a write and a read
	default:
		r = message.Unstored(c.Request)
	}
	c.Reply(r)
	if running == nil {
		return
	}
	v.endLoad(running)
	if c.Flags&message.Canceled != 0 { // the loader did not know of these callers, so they start another
		turnAway(running.callers, everybody)
		return
	}
	v.loads.noteSize(c.Key, r.Status == message.TooLarge)
	for _, caller := range running.callers {
		caller.Reply(r)
	}
}

func (all *loads) noteSize(key string, isOversized bool) {
	delete(all.oversized, key)
	if !isOversized {
		return
	}
	for other := range all.oversized {
		if len(all.oversized) >= oversizedMax {
			delete(all.oversized, other)
		}
	}
	all.oversized[key] = true
}

func (v *server) endLoad(running *load) {
	delete(v.loads.byToken, running.token)
	if v.loads.byKey[running.key] == running {
		delete(v.loads.byKey, running.key)
	}
}

// giveUp ends the wait of the Get that another names, whose caller has gone.
func (s *shard) giveUp(c parked) {
	isMeant := func(get parked) bool { return get.Op == message.Get && get.Session == c.Session }
	s.early = turnAway(s.early, isMeant)
	if v := s.server; v != nil {
		for _, running := range v.loads.byToken {
			switch {
			case running.key != c.Key:
			case running.fetch == nil && running.borrower == c.Session: // it has missed the response, so another caller must fetch the key
				v.endLoad(running)
				turnAway(running.callers, everybody)
			default:
				running.callers = turnAway(running.callers, isMeant)
				v.reviewCallers(running)
			}
		}
	}
	c.Reply(message.Response{})
}

// reviewCallers sees to a load of this member if all its callers have gone. It may go on only if its result can still be stored.
func (v *server) reviewCallers(running *load) {
	switch {
	case running.fetch == nil, len(running.callers) > 0:
	case v.hasEnded(), v.loads.byKey[running.key] != running:
		running.fetch.Cancel()
	default:
		running.fetch.Abandon()
	}
}

// reviewLoads has another caller fetch each key whose loader has been silent, and gives up the loads that nobody will finish.
func (v *server) reviewLoads(now tick) {
	for _, running := range v.loads.byToken {
		isLent := running.fetch == nil
		switch age := now - running.began; {
		case isLent && age >= lendPatience && len(running.callers) > 0:
			next := running.callers[0]
			running.callers = running.callers[1:]
			v.beginFetch(running, next, now)
		case age > callTicks: // its loader has crashed, or Load ignores its context, so the callers start another
			v.endLoad(running)
			turnAway(running.callers, everybody)
		}
	}
}
