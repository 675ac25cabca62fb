package agents

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type response struct {
	status int // 0: none
	header http.Header
	index  uint64
	body   string
}

func (r response) String() string {
	return fmt.Sprintf("%d, index %d, %q %q: %.1500s", r.status, r.index, r.header.Values(api.ProblemHeader), r.header.Get(api.StaleHeader), r.body)
}

func (r response) isAnswer() bool {
	return r.status == http.StatusOK || r.status == http.StatusNotFound
}

// isPlain reports whether a response has no warning.
func (r response) isPlain() bool {
	return r.header.Get(api.ProblemHeader) == "" && r.header.Get(api.StaleHeader) == ""
}

func (h *host) call(method, path, token, body string) (r response) {
	req := must(http.NewRequestWithContext(h.ctx, method, "http://127.0.0.1:8500"+path, strings.NewReader(body)))
	if token != reader || h.w.acl {
		req.Header.Set("X-Consul-Token", token)
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := h.http.Do(req)
	if err != nil {
		return response{body: err.Error()}
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return response{body: err.Error()}
	}
	r = response{status: resp.StatusCode, header: resp.Header, body: string(text)}
	r.index, _ = strconv.ParseUint(resp.Header.Get("X-Consul-Index"), 10, 64)
	return r
}

func (h *host) client(token string) *client.Client {
	if token == reader && !h.w.acl {
		token = ""
	}
	return must(client.New("127.0.0.1:8500", client.Options{HTTP: h.http, Token: token}))
}

// run returns the process of the agent, or nil.
func (h *host) run() (r *run) {
	h.w.locked(func() { r = h.agent })
	return r
}

func (h *host) otherDC() string { return map[string]string{"dc1": "dc2", "dc2": "dc1"}[h.dc] }

func (h *host) startClients() {
	h.hasClients = true
	paths := []string{
		"catalog/services?", "catalog/nodes?", "catalog/service/web?", "catalog/node/" + h.w.hosts[0].name + "?", "health/service/web?",
		"health/service/web?tag=v1&passing", "health/service/ext?", "health/checks/web?", "health/state/critical?", "health/node/" + h.w.hosts[1].name + "?",
		"kv/app/k0?", "kv/app/?keys&separator=/", "query?", "event/list?",
	}
	rand.Shuffle(len(paths), func(a, b int) { paths[a], paths[b] = paths[b], paths[a] })
	for _, path := range append(paths[:4], "health/service/web?passing", "health/service/db?passing", "kv/app/?recurse") {
		h.follow(path, h.dc)
	}
	if h.w.there > 0 {
		for _, path := range []string{"health/service/web?passing", "kv/app/?recurse", "catalog/services?", "health/service/db?passing&stale"} {
			h.follow(path+"&dc="+h.otherDC(), h.otherDC())
		}
	}
	if h.place < 2 {
		h.roam([]string{"health/service/web?passing", "catalog/service/web?"}[h.place])
		h.roam([]string{"kv/app/?recurse", "health/service/db?"}[h.place])
	}
	if h.place == 0 && h.w.there > 0 {
		h.roam("kv/app/?recurse&dc=" + h.otherDC())
	}
	if h.place < 2 || h.place == h.w.here {
		h.every(10*time.Second, h.send)
	}
	h.watch()
	h.every(time.Second, func() { h.resolve("web.service.consul.", h.dc) })
	h.every(4*time.Second, func() { h.resolve("web.query.consul.", h.dc) })
	if h.w.there > 0 {
		h.every(3*time.Second, func() { h.resolve("any-db.query.consul.", "") })
		h.every(4*time.Second, func() { h.resolve("web.service."+h.otherDC()+".consul.", h.otherDC()) })
	}
	h.every(2*time.Second, func() { h.checks[rand.IntN(len(h.checks))]() })
	h.every(5*time.Second, h.readRecords)
}

// askEagerly asks an agent that has just started, at first more often than packets can arrive. Its initial sync mostly
// takes milliseconds, so the other clients would miss it.
func (h *host) askEagerly() {
	for _, ask := range []func(){
		func() { h.resolve("web.service.consul.", h.dc) },
		func() { h.resolve("db.service.consul.", h.dc) },
		func() { h.get("health/service/web?passing", h.dc) },
	} {
		h.w.running.Go(func() {
			for d := 100 * time.Microsecond; d < time.Second && pause(h.ctx, d); d *= 2 {
				ask()
			}
		})
	}
}

// get reads a path below /v1/ that is about a datacenter, and judges the response.
func (h *host) get(path, dc string) response {
	began, r := h.w.now(), h.run()
	got := h.call("GET", "/v1/"+path, reader, "")
	h.judgeStatus(path, dc, got, began, r)
	if got.status != http.StatusOK || !got.isPlain() {
		return got
	}
	if service, isService := strings.CutPrefix(path, "health/service/"); isService && strings.Contains(path, "?passing") {
		var entries []api.ServiceEntry
		var ports []int
		must(0, json.Unmarshal([]byte(got.body), &entries))
		for _, e := range entries {
			ports = append(ports, e.Service.Port)
		}
		h.judgeOffer("HTTP", dc, strings.Split(service, "?")[0], ports)
	}
	h.judgeOrder(path, got)
	return got
}

// picture is what a client has, and a number that grows with each of its requests.
type picture struct {
	text    string
	request int
}

// keepsUp adds a check that compares a client's picture with a read. Both may differ for a moment, but one request of the
// client must not wait for the whole time.
func (h *host) keepsUp(rule, about string, within time.Duration, look func() picture, read func() (string, bool)) {
	h.checks = append(h.checks, func() {
		r := h.run()
		sample := func() (has picture, is string, ok bool) {
			is, ok = read()
			h.w.locked(func() { has = look() })
			return has, is, ok && r != nil && h.run() == r
		}
		has, is, ok := sample()
		if ok && has.text != is {
			pause(h.ctx, within)
			hasLater, isLater, okLater := sample()
			ok = okLater && hasLater == has && isLater == is
		}
		if ok {
			h.judge(rule, has.text == is, "%s\nthe client has %.1500s\na read gives   %.1500s", about, has.text, is)
		}
	})
}

// indexes matches what differs between agents that have the same data.
var indexes = regexp.MustCompile(`"(Create|Modify)Index":\d+`)

// content returns the body without its indexes.
func (r response) content() string { return indexes.ReplaceAllString(r.body, "") }

// follow runs a blocking query in a loop, as Consul's documentation describes it.
func (h *host) follow(path, dc string) {
	const repeatsMax, window = 25, 30 * time.Second
	var last response
	var has picture
	var responses []time.Duration
	kind, within := "a blocking query", 7*time.Second // the agent may hold a request for 5 s while it syncs
	if dc != h.dc {
		kind, within = "a remote blocking query", 15*time.Second
	}
	h.w.running.Go(func() {
		for index := uint64(0); h.ctx.Err() == nil; {
			h.w.locked(func() { has.request++ })
			got := h.get(fmt.Sprintf("%s&wait=10m&index=%d", path, index), dc)
			if !got.isAnswer() {
				pause(h.ctx, time.Second)
				continue
			}
			is := got.content()
			if last.status != 0 && !strings.HasPrefix(path, "event") {
				h.judge("the index of "+kind+" does not fall", got.index >= last.index, "%s\nbefore: %v\nnow: %v", path, last, got)
				h.judge("the index of "+kind+" changes with the body", got.index != last.index || is == has.text, "%s\nbefore: %v\nnow: %v", path, last, got)
				if strings.HasPrefix(path, "kv/app/?recurse") && got.index > last.index {
					h.judgeModifyIndex(kind, last, got)
				}
			}
			index = got.index
			if got.index < last.index && !strings.HasPrefix(path, "event") {
				index = 0
			}
			var repeats int
			var isQuiet bool // otherwise the index may grow for changes that the response does not show
			h.w.locked(func() {
				responses = append(responses, h.w.now())
				if is != has.text {
					responses = nil
				}
				responses = slices.DeleteFunc(responses, func(at time.Duration) bool { return at < h.w.now()-window })
				last, has.text, repeats = got, is, len(responses)
				isQuiet = h.w.lastStep < h.w.now()-window-prompt
			})
			if isQuiet {
				h.judge(kind+" blocks while nothing happens", repeats < repeatsMax, "%s: %d equal responses in %v: %v", path, repeats, window, got)
			}
			if repeats >= repeatsMax { // virtual time must go on
				pause(h.ctx, time.Second)
			}
		}
	})
	h.keepsUp(kind+" does not wait through a change", path, within, func() picture { return has }, func() (string, bool) {
		got := h.get(path, dc)
		return got.content(), got.isAnswer()
	})
}

// roam runs a blocking query through a load balancer, with a short pause after each response.
func (h *host) roam(path string) {
	h.w.running.Go(func() {
		for last := (response{}); pause(h.ctx, 100*time.Millisecond); {
			var at *host
			h.w.locked(func() { at = h.w.hosts[rand.IntN(h.w.here)] })
			if at.run() == nil {
				pause(h.ctx, time.Second)
				continue
			}
			had, done := last, make(chan struct{})
			look := time.AfterFunc(7*time.Second, func() {
				now := at.call("GET", "/v1/"+path, reader, "")
				select {
				case <-done:
				case <-time.After(7 * time.Second):
					same := now.content() == had.content()
					at.judge("a blocking query that moves between agents does not wait through a change", same || !now.isAnswer(), "%s\nthe client has %v\na read gives %v", path, had, now)
				}
			})
			if got := at.call("GET", fmt.Sprintf("/v1/%s&wait=1m&index=%d", path, last.index), reader, ""); got.isAnswer() {
				at.judgeOrder(path, got)
				last = got
			}
			look.Stop()
			close(done)
		}
	})
}

// judgeModifyIndex has the rule of programs that copy only the keys above their last index.
func (h *host) judgeModifyIndex(kind string, before, now response) {
	var old, pairs []api.KVPair
	_, _ = json.Unmarshal([]byte(before.body), &old), json.Unmarshal([]byte(now.body), &pairs)
	for _, p := range pairs {
		if !slices.ContainsFunc(old, func(o api.KVPair) bool { return o.Key == p.Key && string(o.Value) == string(p.Value) }) {
			h.judge("a changed key has a ModifyIndex above the last index of "+kind, p.ModifyIndex > before.index, "before: %v\nnow: %v", before, now)
		}
	}
}

// resolve looks up the SRV records of a name, and judges them. They are from a datacenter, or from either if that is empty.
func (h *host) resolve(name, dc string) {
	r := h.run()
	m, err := h.exchange(new(dns.Msg).SetQuestion(name, dns.TypeSRV))
	hasFailed := err != nil || m.Rcode == dns.RcodeServerFailure
	if _, steady := h.conditions(dc, r); steady && dc == h.dc {
		h.judge("an agent that has run for a while answers over DNS", !hasFailed, "%s: %v, %v", name, m, err)
	}
	if hasFailed || h.run() != r {
		return
	}
	var ports []int
	for _, rr := range m.Answer {
		ports = append(ports, int(rr.(*dns.SRV).Port))
	}
	switch service, _, _ := strings.Cut(name, "."); {
	case dc != "":
		h.judgeOffer("DNS", dc, service, ports)
	case len(ports) > 0 && strings.HasSuffix(m.Answer[0].(*dns.SRV).Target, "."+h.dc+".consul."):
		h.judgeOffer("failover", h.dc, "db", ports)
	default:
		h.judgeOffer("failover", h.dc, "db", nil)
		h.judgeOffer("failover", h.otherDC(), "db", ports)
	}
}

func (h *host) exchange(query *dns.Msg) (*dns.Msg, error) {
	plain, err := h.apps.DialContext(h.ctx, "tcp", agent.DefaultDNS)
	if err != nil {
		return nil, err
	}
	defer plain.Close()
	c := dns.Conn{Conn: plain}
	if err := c.WriteMsg(query); err != nil {
		return nil, err
	}
	return c.ReadMsg()
}
