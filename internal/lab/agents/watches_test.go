package agents

import (
	"fmt"
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// stream ranges over a sequence of package client in a loop, as its documentation says.
func stream[T any](h *host, news iter.Seq2[T, error], take func(T)) {
	h.w.running.Go(func() {
		for ; h.ctx.Err() == nil; pause(h.ctx, time.Second) {
			for e, err := range news {
				if err != nil {
					var whole bool
					h.w.locked(func() { whole = h.w.during(recovery, phase.isWhole) })
					h.judge("a watch ends only with an error that is retryable", client.Retryable(err) || !whole, "%T: %v", e, err)
					break
				}
				take(e)
			}
		}
	})
}

func describe(entries []api.ServiceEntry) (text string) {
	for _, e := range entries {
		text += fmt.Sprint(" ", e.Node.Node, ":", e.Service.Port)
		for _, c := range e.Checks {
			text += " " + c.CheckID + "=" + c.Status
		}
	}
	return text
}

// watch runs the watches of package client.
func (h *host) watch() {
	// An agent that is not ready may refuse a watch, and answer a read with a warning.
	keepsUp := func(rule string, look func() string, read func() (string, bool)) {
		h.keepsUp(rule, "", 7*time.Second, func() picture { return picture{text: look()} }, func() (string, bool) {
			if !h.isReady() {
				return "", false
			}
			return read()
		})
	}
	w, c := h.w, h.client(reader)
	keys, web, live := map[string]string{}, "", map[string]bool{}
	stream(h, c.Watch(h.ctx, "app/"), func(e api.Change) {
		w.locked(func() {
			switch {
			case e.Kind == api.ChangeResync:
				clear(keys)
			case e.Kind == "set":
				keys[e.Key] = string(*e.Value)
			default:
				delete(keys, e.Key)
			}
		})
	})
	keepsUp("Watch tells what Pairs shows", func() string { return fmt.Sprint(keys) }, func() (string, bool) {
		pairs, err := c.Pairs(h.ctx, "app/")
		is := map[string]string{}
		for _, p := range pairs {
			is[p.Key] = string(p.Value)
		}
		return fmt.Sprint(is), err == nil
	})
	stream(h, c.ServiceNews(h.ctx), func(e api.ServiceNews) {
		if e.Kind == api.ChangeResync || e.Service == "web" {
			w.locked(func() { web = describe(e.Instances) })
		}
	})
	keepsUp("ServiceNews tells what Instances shows", func() string { return web }, func() (string, bool) {
		entries, err := c.Instances(h.ctx, "web")
		return describe(entries), err == nil
	})
	note := func(into map[string]bool, members ...api.Member) map[string]bool {
		for _, m := range members {
			key, isLive := m.Name+"/"+m.ID[:4], m.State == "alive" || m.State == "suspect"
			if isLive && !m.Flapping {
				into[key] = true
			} else {
				delete(into, key)
			}
		}
		return into
	}
	stream(h, c.Events(h.ctx), func(e api.Event) {
		if e.Kind == api.KindResync {
			members, _ := c.Members(h.ctx)
			w.locked(func() { live = note(map[string]bool{}, members...) })
		} else if e.Member != nil && e.Member.State != "" {
			w.locked(func() { note(live, *e.Member) })
		}
	})
	keepsUp("Events tells what Members shows", func() string { return fmt.Sprint(live) }, func() (string, bool) {
		members, err := c.Members(h.ctx)
		return fmt.Sprint(note(map[string]bool{}, members...)), err == nil
	})
	stream(h, c.Messages(h.ctx, "deploy"), func(e api.Event) {
		var again bool
		w.locked(func() {
			switch {
			case e.Kind == api.KindMessage:
				memory, hasCome := h.got[string(*e.Message.Payload)]
				again = hasCome && memory == h.memory
				h.got[string(*e.Message.Payload)] = h.memory
			case e.Kind == api.KindLagged || e.Kind == api.KindMissed:
				h.lastLoss = w.now()
			case h.subscribed < 0:
				h.subscribed = w.now()
			}
		})
		if e.Kind == api.KindMessage {
			h.judge("a message comes once, unless the agent has since crashed or restarted without a data directory", !again, "%s", *e.Message.Payload)
		}
	})
}
