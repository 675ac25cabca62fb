package agents

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

const (
	grace     = 15 * time.Second  // for a check to notice a change, and for the news to arrive
	prompt    = 5 * time.Second   // for the news of a withdrawal
	recovery  = 45 * time.Second  // after a partition
	buried    = 80 * time.Second  // until a lost host is known to be dead, at worst
	settled   = 100 * time.Second // after the last fault, until the end is judged
	newcomer  = 15 * time.Second  // for which an agent is new after it has joined
	firstWait = 15 * time.Second  // of new agents, for a cluster that may be running
	warmUp    = 5 * time.Second   // for a new cluster to form
)

// judge counts a use of a rule, and notes its first breach.
func (h *host) judge(rule string, holds bool, format string, args ...any) {
	h.w.locked(func() {
		h.w.judged[rule]++
		if !holds && h.w.broken[rule] == "" && h.ctx.Err() == nil {
			h.w.broken[rule] = fmt.Sprintf("at %v on %s: ", h.w.now(), h.name) + fmt.Sprintf(format, args...)
			if *logs {
				fmt.Println("BROKEN", rule, h.w.broken[rule])
			}
		}
	})
}

// judgeOrder has the rule of programs that look for the latest key. It compares the keys that the agents have received one
// after another. An agent that starts or leaves a partition receives all its missing keys at once.
func (h *host) judgeOrder(path string, got response) {
	if !strings.HasPrefix(path, "kv/app/?recurse") || got.status != http.StatusOK {
		return
	}
	w, dc, keys := h.w, h.dc, "keys"
	if strings.Contains(path, "dc=") {
		dc, keys = h.otherDC(), "remote keys"
	}
	isUndisturbed := func(p phase) bool {
		return p.isWhole() && !slices.ContainsFunc(w.hosts, func(o *host) bool { return o.dc == dc && (p.down[o] || o.built > p.at) })
	}
	var pairs []api.KVPair
	must(0, json.Unmarshal([]byte(got.body), &pairs))
	written := make(map[string]time.Duration)
	w.locked(func() {
		pairs = slices.DeleteFunc(pairs, func(p api.KVPair) bool {
			r := w.records[dc+"/v1/kv/"+p.Key+"?raw"]
			if r == nil || !r.sure || r.want != string(p.Value) {
				return true
			}
			written[p.Key] = r.at
			return !w.during(w.now()-r.at+warmUp/2, isUndisturbed)
		})
	})
	slices.SortFunc(pairs, func(a, b api.KVPair) int { return cmp.Compare(written[a.Key], written[b.Key]) })
	for i := 1; i < len(pairs); i++ {
		a, b := pairs[i-1], pairs[i]
		h.judge(keys+" have their ModifyIndex in the order of their writes", a.ModifyIndex < b.ModifyIndex, "%s was written before %s: %v", a.Key, b.Key, got)
	}
}

// calmSince returns the start of the time of which a client on one host may have its news about another.
// It is calm if no fault has lately been between the two.
func (w *world) calmSince(here, there *host) (since time.Duration, calm bool) {
	since, calm = w.now(), true
	for i, end := len(w.phases)-1, w.now(); i >= 0; i, end = i-1, w.phases[i].at {
		p, after := w.phases[i], time.Duration(-1)
		if p.down[there] {
			after = 0
		}
		isSplit := (p.away[here.ip] == cut) != (p.away[there.ip] == cut)
		if isSplit || (here.dc != there.dc && !w.isLinked(p)) {
			after = recovery
		}
		if after >= 0 && end+after+grace >= since {
			since, calm = min(since, p.at), false
		}
	}
	return since, calm
}

// isLinked reports whether each datacenter is whole, and has a gateway that reaches one of the other.
func (w *world) isLinked(p phase) bool {
	up := make(map[string]bool)
	for _, h := range w.all {
		if p.away[h.ip] == cut {
			return false
		}
		isFresh := func(earlier phase) bool { // the others dial it once a second
			return earlier.down[h] && earlier.at <= p.at && earlier.until > p.at-3*time.Second
		}
		if h.isGateway() && !p.down[h] && h.built <= p.at && !slices.ContainsFunc(w.phases, isFresh) {
			up[h.dc] = true
		}
	}
	return !p.unlinked && len(up) == 2
}

// during reports whether something has been so for some time.
func (w *world) during(d time.Duration, is func(phase) bool) bool {
	for _, p := range slices.Backward(w.phases) {
		if !is(p) {
			return false
		}
		if p.at <= w.now()-d {
			return true
		}
	}
	return false
}

func (p phase) isWhole() bool { return !slices.Contains(slices.Collect(maps.Values(p.away)), cut) }

// isHealing reports whether a host has just rejoined the others. Each side then learns whom the other has suspected, and
// leaves out the instances of these hosts until they have refuted that.
func (w *world) isHealing() bool {
	return !w.during(prompt, func(p phase) bool {
		return !slices.ContainsFunc(w.all, func(h *host) bool { return p.away[h.ip] == cut && w.phase().away[h.ip] != cut })
	})
}

// judgeOffer holds the instances that a client gets against what their applications have done.
func (h *host) judgeOffer(via, dc, service string, ports []int) {
	w := h.w
	var missing, wrong, dead []string
	var isHealing bool
	usable := 0
	if dc != h.dc {
		via = "remote " + via
	}
	w.locked(func() {
		isHealing = w.isHealing()
		rest := slices.Clone(ports)
		for _, o := range w.all {
			since, calm := w.calmSince(h, o)
			for id, i := range o.instances {
				if o.dc != dc || i.service != service {
					continue
				}
				lately := []int{0}
				for _, p := range i.past {
					if p.at <= since {
						lately = nil
					}
					lately = append(lately, p.port)
				}
				before := len(rest)
				rest = slices.DeleteFunc(rest, func(port int) bool { return slices.Contains(lately, port) })
				switch found := len(rest) < before; {
				case calm && !slices.Contains(lately, 0) && !found:
					missing = append(missing, o.name+"/"+id)
				case calm && !slices.Contains(lately, 0):
					usable++
				case found && w.during(buried, func(p phase) bool { return p.down[o] }) && (dc == h.dc || w.during(recovery, w.isLinked)):
					dead = append(dead, o.name+"/"+id)
				}
			}
			rest = slices.DeleteFunc(rest, func(port int) bool {
				return slices.ContainsFunc(o.orphans, func(p offer) bool { return p.port == port && p.at > since })
			})
		}
		for _, port := range rest {
			wrong = append(wrong, fmt.Sprint(port))
		}
	})
	if !isHealing {
		h.judge(via+" offers each instance that is healthy and reachable, unless a partition is just healing", len(missing) == 0, "%v are missing from %v", missing, ports)
	}
	h.judge(via+" offers no instance that has failed, is withdrawn or has moved", len(wrong) == 0, "%v are in %v", wrong, ports)
	h.judge(via+" offers no dead instance beside a usable one", len(dead) == 0 || usable == 0, "%v are in %v", dead, ports)
}

// conditions reports whether the network has been whole for a while, and whether a run of an agent must therefore be able
// to read from a datacenter.
func (h *host) conditions(dc string, r *run) (whole, steady bool) {
	w := h.w
	w.locked(func() {
		whole = w.during(recovery, phase.isWhole)
		steady = r != nil && h.agent == r && whole && w.during(recovery, func(p phase) bool { return !p.down[h] && (dc == h.dc || w.isLinked(p)) })
		hasCompany := func(p phase) bool { // a restarted agent that is alone waits for its seeds
			up := make(map[string]int)
			for _, o := range w.hosts {
				if !p.down[o] {
					up[o.dc]++
				}
			}
			return up[h.dc] > 1 && up[dc] > 1
		}
		steady = steady && w.during(recovery, hasCompany)
	})
	return whole, steady
}

// judgeStatus says when a read may fail.
func (h *host) judgeStatus(path, dc string, got response, began time.Duration, r *run) {
	whole, steady := h.conditions(dc, r)
	if whole && h.w.acl {
		h.judge("a valid token is not refused", got.status != http.StatusForbidden, "%s: %v", path, got)
	}
	if steady && dc == h.dc {
		h.judge("an agent that has run for a while answers", got.isAnswer(), "%s, asked at %v: %v", path, began, got)
	} else if steady {
		h.judge("a remote read succeeds while each side has a gateway", got.isAnswer(), "%s, asked at %v: %v", path, began, got)
	}
}

// read holds one record against what an agent has.
func (h *host) read(rule string, r *record) {
	began := h.run()
	got := h.call("GET", r.path, cmp.Or(r.token, management), "")
	var is bool
	h.w.locked(func() { is = r.sure && h.w.records[r.dc+r.path+r.token] == r && h.agent == began })
	absent := got.status == http.StatusNotFound || got.status == http.StatusForbidden || strings.HasPrefix(got.body, "null")
	if is && got.isPlain() && (absent || got.status == http.StatusOK) {
		h.judge(rule, absent == (r.want == "") && strings.Contains(got.body, r.want), "%s %s: want %q, got %v", r.path, r.token, r.want, got)
	}
}

// readEverywhere reads a record at the members that the agent has listed as alive since a write began.
func (h *host) readEverywhere(r *record, began time.Duration) {
	members, err := h.client(management).Members(h.ctx)
	for _, o := range h.w.hosts {
		isAlive := func(m api.Member) bool {
			since := m.Since.Sub(h.w.began)
			return m.Name == o.name && m.State == "alive" && o.agent != nil && o.agent.began <= since && since < began
		}
		if err == nil && slices.ContainsFunc(members, isAlive) {
			o.read("a write without a warning is visible at each member that is alive", r)
		}
	}
}

func (h *host) readRecords() {
	var some []*record
	h.w.locked(func() {
		for _, r := range h.w.records {
			if r.dc == h.dc && r.sure && r.at < h.w.now()-prompt && len(some) < 2 && h.w.during(recovery, phase.isWhole) {
				some = append(some, r)
			}
		}
	})
	for _, r := range some {
		h.read("a confirmed write stays", r)
	}
}

// judgeTheEnd checks what must hold at each running agent when all faults are over.
func (w *world) judgeTheEnd() {
	var judging sync.WaitGroup
	for _, h := range w.hosts {
		if h.agent == nil {
			continue
		}
		judging.Go(func() {
			for _, check := range h.checks {
				check()
			}
			for _, r := range w.records {
				if r.dc == h.dc {
					h.read("a confirmed write stays", r)
				}
			}
			h.judgeMessages()
			h.judgeNodes()
			h.judgeAgreement()
		})
	}
	judging.Wait()
}

// judgeMessages has the rule of guarantee 10. The sender must still run, and the receiver must not be joining.
func (h *host) judgeMessages() {
	w := h.w
	var due []message
	w.locked(func() {
		due = slices.DeleteFunc(slices.Clone(w.messages), func(m message) bool {
			isNew := slices.ContainsFunc(h.newTimes, func(s span) bool { return s.from <= m.at && m.at < s.until })
			isListening := h.subscribed >= 0 && h.subscribed < m.at && !isNew
			return m.from.dc != h.dc || m.from.agent != m.run || !isListening || m.at > w.now()-prompt
		})
	})
	for _, m := range due {
		var isTold bool
		w.locked(func() {
			_, hasCome := h.got[m.text]
			isTold = hasCome || h.lastLoss >= m.at
		})
		h.judge("a message arrives, or its loss is reported", isTold, "%s, sent by %s at %v", m.text, m.from.name, m.at)
	}
}

func (h *host) judgeNodes() {
	var nodes []api.Node
	if got := h.call("GET", "/v1/catalog/nodes", management, ""); json.Unmarshal([]byte(got.body), &nodes) != nil {
		return
	}
	for _, o := range h.w.hosts {
		if o.agent != nil && o.dc == h.dc {
			own := slices.DeleteFunc(slices.Clone(nodes), func(n api.Node) bool { return n.Address != o.ip.String() })
			h.judge("the catalog lists each running host once, by its name", len(own) == 1 && own[0].Node == o.name, "%s: %v", o.name, own)
		}
	}
}

func (h *host) judgeAgreement() {
	other := h.w.hosts[slices.IndexFunc(h.w.hosts, func(o *host) bool { return o.dc == h.dc && o.agent != nil })]
	for _, path := range []string{"/v1/kv/app/?recurse", "/v1/query", "/v1/catalog/service/ext", "/v1/catalog/service/web"} {
		ours, theirs := h.call("GET", path, management, ""), other.call("GET", path, management, "")
		if ours.isAnswer() && theirs.isAnswer() {
			h.judge("agents agree in the end", ours.content() == theirs.content(), "%s\n%v\non %s: %v", path, ours, other.name, theirs)
		}
	}
}
