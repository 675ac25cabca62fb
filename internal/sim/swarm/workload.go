package swarm

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

// workload runs what the applications of the nodes do.
type workload struct {
	*play
	roster    *roster
	talk      *talk
	directs   *directs
	sharing   *sharing
	discovery *discovery
}

// repeat runs an act now, and again if it says so.
func (wl *workload) repeat(w *Write) {
	wl.act(w)
	if w.Every > 0 {
		wl.after(time.Duration(w.Every), func() { wl.repeat(w) })
	}
}

// act runs an act, unless its node is down or frozen.
func (wl *workload) act(w *Write) {
	slot := wl.roster.slots[w.Node-1]
	if !wl.awake(slot) {
		return
	}
	switch w.Do {
	case put:
		wl.put(slot, w.Key, w.Len)
	case remove:
		wl.c.Step(slot, &core.Delete{Key: w.Key})
		wl.oracle.Put(slot, w.Key, "")
	case retire:
		about := wl.roster.slots[w.About-1]
		in := core.Retire{ID: wl.c.ID(about)}
		wl.c.Step(slot, &in)
		if in.OK {
			wl.oracle.Retired(about)
		}
	case send:
		for range max(w.Count, 1) {
			wl.talk.send(slot, w.Len, w.Ordered)
		}
	case sendTo:
		for range max(w.Count, 1) {
			wl.directs.send(slot, wl.roster.slots[w.About-1], w.Len)
		}
	case ask:
		wl.talk.ask(slot, w.Len)
	case share, erase:
		wl.sharing.write(slot, w)
	default:
		wl.discovery.act(slot, w)
	}
}

// put makes a node write metadata.
func (wl *workload) put(slot int, key string, size int) {
	value := wl.newValue(size)
	in := core.Put{Key: key, Value: []byte(value)}
	wl.c.Step(slot, &in)
	if in.Err == nil {
		wl.oracle.Put(slot, key, value)
	}
}
