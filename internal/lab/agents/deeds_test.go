package agents

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
)

// record is a key, an external node, a prepared query or a token.
type record struct {
	dc, path, token string
	id              string
	want            string // a part of the response; empty: the record does not exist
	sure            bool   // the last change was answered without a warning, and nothing may have undone it
	at              time.Duration
}

type message struct {
	text string
	from *host
	run  *run
	at   time.Duration
}

// own makes a change to the services of an agent, and reports whether it has found what it was about.
func (h *host) own(path, body string) bool {
	got := h.call("PUT", path, management, body)
	h.judge("an agent accepts changes to its own services", got.status == http.StatusOK || got.status == http.StatusNotFound, "%s: %v", path, got)
	return got.status == http.StatusOK
}

// ids are those of the instances on each host, named after their checks. The last is defined in a file.
var ids = []string{"http", "ttl", "plain", "file"}

func (h *host) register(arg int) {
	h.change(ids[arg%3], func(i *instance) { i.port = h.w.next() })
	h.own("/v1/agent/service/register", h.definition(ids[arg%3]))
}

// deeds are what applications and operators do at a running agent.
var deeds = map[string]func(h *host, arg int){
	"register": (*host).register,
	"deregister": func(h *host, arg int) {
		h.change(ids[arg%3], func(i *instance) { i.port, i.maintained = 0, false })
		h.own("/v1/agent/service/deregister/"+ids[arg%3], "")
	},
	"health": func(h *host, arg int) {
		h.change([]string{"http", "ttl", "file"}[arg%3], func(i *instance) {
			if i.health == "" {
				i.sickened = h.w.now()
			}
			i.health = []string{"", "", "failing", "silent"}[arg/3]
		})
	},
	"maintain": func(h *host, arg int) {
		id, on, was := ids[arg%4], arg < 8, false
		h.change(id, func(i *instance) { was, i.maintained = i.maintained, on })
		if !h.own(fmt.Sprint("/v1/agent/service/maintenance/", id, "?enable=", on), "") {
			h.change(id, func(i *instance) { i.maintained = was })
		}
	},
	"maintain-node": func(h *host, arg int) {
		h.change("", func(*instance) { h.maintained = arg < 6 })
		h.own(fmt.Sprint("/v1/agent/maintenance?enable=", arg < 6), "")
	},
	"deploy": func(h *host, arg int) {
		remove, reload := arg < 4, arg%2 == 0
		h.change("file", func(i *instance) {
			i.port = h.w.next()
			if remove {
				i.port, i.maintained = 0, i.maintained && !reload
			}
		})
		h.deploy()
		if reload {
			h.own("/v1/agent/reload", "")
		}
	},
	"put": func(h *host, arg int) {
		path, value := fmt.Sprint("/v1/kv/app/k", arg%3), fmt.Sprint(h.w.next())
		h.write(record{path: path + "?raw", want: value}, "PUT", path, value)
	},
	"put-for-a-while": func(h *host, arg int) {
		h.call("PUT", "/v1/kv/app/brief/"+[]string{"t?ttl=7s", "l?lease"}[arg%2], management, fmt.Sprint(h.w.next()))
	},
	"delete": func(h *host, arg int) {
		path := fmt.Sprint("/v1/kv/app/k", arg%3)
		h.write(record{path: path + "?raw"}, "DELETE", path, "")
	},
	"external": func(h *host, arg int) {
		node, port := fmt.Sprint("ext", arg%2), fmt.Sprint(h.w.next())
		if arg < 4 {
			h.write(record{path: "/v1/catalog/node/" + node}, "PUT", "/v1/catalog/deregister", `{"Node":"`+node+`"}`)
			return
		}
		h.write(record{path: "/v1/catalog/node/" + node, want: `"Port":` + port}, "PUT", "/v1/catalog/register",
			fmt.Sprintf(`{"Node":%q,"Address":"192.0.2.1","Service":{"Service":"ext","Port":%s},"Check":{"CheckID":"c","Status":"passing"}}`, node, port))
	},
	"query": func(h *host, arg int) {
		name := fmt.Sprint("q", h.w.next())
		h.create(arg, "/v1/query/", func(id string) record { return record{path: "/v1/query/" + id, want: name} },
			"POST", "/v1/query", `{"Name":"`+name+`","Service":{"Service":"web"}}`)
	},
	"token": func(h *host, arg int) {
		if h.w.acl {
			secret := fmt.Sprintf("22222222-2222-4222-8222-%012d", h.w.next())
			h.create(arg, "/v1/acl/token/", func(id string) record { return record{path: "/v1/acl/token/self", token: secret, want: id} },
				"PUT", "/v1/acl/token", `{"SecretID":"`+secret+`","Policies":[{"Name":"read"}]}`)
		}
	},
	"roll-out": func(h *host, arg int) { // all hosts at about the same time
		for _, o := range h.w.hosts {
			if o.dc == h.dc && o.agent != nil {
				o.register(arg)
				pause(h.ctx, rand.N(100*time.Millisecond))
			}
		}
	},
	"send": func(h *host, _ int) { h.send() },
	"retire": func(h *host, _ int) {
		for _, o := range h.w.all {
			if o.dc == h.dc && o.agent == nil && h.w.hosts[o.place].name != o.name {
				h.call("PUT", "/v1/agent/force-leave/"+o.name, management, "")
			}
		}
	},
}

func (h *host) send() {
	m := message{fmt.Sprint(h.w.next()), h, h.run(), h.w.now()}
	if _, err := h.client(management).Send(h.ctx, client.Message{Topic: "deploy", Payload: []byte(m.text)}); err == nil {
		h.w.locked(func() { h.w.messages = append(h.w.messages, m) })
	}
}

// create makes a record that gets an ID, or deletes one of its kind.
func (h *host) create(arg int, kind string, made func(id string) record, method, path, body string) {
	for _, key := range slices.Sorted(maps.Keys(h.w.records)) {
		if r := *h.w.records[key]; arg%2 == 0 && r.dc == h.dc && r.want != "" && filepath.Dir(r.id)+"/" == kind {
			r.want = ""
			h.write(r, "DELETE", r.id, "")
			return
		}
	}
	var out struct{ ID, AccessorID string }
	began := h.w.now()
	if got := h.call(method, path, management, body); got.status == http.StatusOK && json.Unmarshal([]byte(got.body), &out) == nil {
		r := made(out.ID + out.AccessorID)
		r.dc, r.id, r.sure, r.at = h.dc, kind+out.ID+out.AccessorID, got.isPlain(), h.w.now()
		h.w.locked(func() { h.w.records[r.dc+r.path+r.token] = &r })
		if r.token == "" || h.dc == "dc1" { // other agents of a secondary datacenter get the token a moment later
			h.readEverywhere(&r, began)
		}
	}
}

// write changes a record.
func (h *host) write(to record, method, path, body string) {
	w, key := h.w, h.dc+to.path+to.token
	wasSure := true
	w.locked(func() {
		if old := w.records[key]; old != nil {
			wasSure, old.sure = old.sure, false
		}
	})
	began := w.now()
	got := h.call(method, path, management, body)
	pause(h.ctx, 2*time.Millisecond) // timestamps have milliseconds
	// A deletion removes only what the agent has seen, and a registration deletes what it replaces.
	isDeletion := to.want == "" || strings.HasPrefix(to.path, "/v1/catalog/")
	to.dc, to.at, to.sure = h.dc, w.now(), got.status == http.StatusOK && got.isPlain() && (wasSure || !isDeletion)
	w.locked(func() { w.records[key] = &to })
	if to.token == "" || h.dc == "dc1" {
		h.readEverywhere(&to, began)
	}
}
