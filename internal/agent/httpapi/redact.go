package httpapi

import (
	"bytes"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

// The diagnostics of an agent need no right to read nodes, but they name members, mostly inside sentences. Those sentences
// come from many packages and from other agents, so the names are replaced here, just before an answer is sent.

// unknownID stands for a hidden node whose ID is not known.
const unknownID = "(hidden)"

// redactor maps the name of each node that a caller may not read to what stands for it, which is normally the beginning of its ID.
type redactor map[string]string

// redactorOf returns the redactor for a caller, or nil if the caller may read all nodes. It never hides this agent's own name.
func (b *backend) redactorOf(c *caller) redactor {
	if c.has(acl.Access{Resource: acl.Node, Level: acl.Read, Below: true}) || c.standing.Load().lenient {
		return nil
	}
	hidden := make(redactor)
	for _, name := range b.agent.Describe().Unmet {
		if !c.mayReadNode(name) {
			hidden[name] = unknownID
		}
	}
	for _, m := range b.node.Members() {
		if !c.mayReadNode(m.Name) {
			hidden[m.Name] = m.ID.Short()
		}
	}
	delete(hidden, b.node.Self().Name)
	return hidden
}

func (x redactor) hides(name string) bool { return x[name] != "" }

// nameLike matches a word that could be the name of a node, and the ellipsis that follows it if the text was cut there.
var nameLike = regexp.MustCompile(`[A-Za-z0-9._-]+…?`)

// text replaces the hidden names in a text.
func (x redactor) text(s string) string {
	if len(x) == 0 {
		return s
	}
	return nameLike.ReplaceAllStringFunc(s, x.word)
}

// word replaces a word that is a hidden name, or the beginning of one that was cut. A dot may follow the name, as at the end of a
// sentence or in a DNS name.
func (x redactor) word(word string) string {
	if start, isCut := strings.CutSuffix(word, "…"); isCut {
		for name := range x {
			if strings.HasPrefix(name, start) {
				return "…"
			}
		}
		return x.word(start) + "…"
	}
	for end := len(word); end > 0; end = strings.LastIndexByte(word[:end], '.') {
		if x.hides(word[:end]) {
			return x[word[:end]] + word[end:]
		}
	}
	return word
}

// problems returns a redacted copy of a list of problems, which is never nil.
func (x redactor) problems(all []api.AgentProblem) []api.AgentProblem {
	out := append([]api.AgentProblem{}, all...)
	for i := range out {
		out[i].Node, out[i].Cause = x.text(out[i].Node), x.text(out[i].Cause)
		if x != nil && out[i].Code == api.ProblemKeyLeaked { // it lists expelled nodes, which may no longer be members
			out[i].Cause, _, _ = strings.Cut(out[i].Cause, ":")
		}
	}
	return out
}

func (x redactor) info(info *api.Info) {
	info.Problems, info.NotReady = x.problems(info.Problems), x.text(info.NotReady)
	info.Unmet, info.Links = slices.Clone(info.Unmet), slices.Clone(info.Links)
	for i, name := range info.Unmet {
		info.Unmet[i] = x.text(name)
	}
	for i := range info.Links {
		l := &info.Links[i]
		l.Gateway, l.Problem = x.text(l.Gateway), x.text(l.Problem)
	}
	for i := range info.WrongClocks {
		info.WrongClocks[i].Name = x.text(info.WrongClocks[i].Name)
	}
}

// refusal returns an error with the same status and reason, and without hidden names.
func (x redactor) refusal(err error) error {
	r := refusalOf(err)
	return refuse(r.status, r.Reason, x.text(r.Problem.Error))
}

var memberLabel = regexp.MustCompile(`[{,]member="([^"]*)"`)

// serveMetrics serves the metrics. The series about a hidden member stay, so that alerts still fire, but their label has its ID.
func (b *backend) serveMetrics(w http.ResponseWriter, r *http.Request) error {
	x := b.redactorOf(callerOf(r))
	if len(x) == 0 {
		b.cfg.Metrics.ServeHTTP(w, r)
		return nil
	}
	plain := r.Clone(r.Context())
	plain.Header.Del("Accept")
	plain.Header.Del("Accept-Encoding")
	held := heldBody{ResponseWriter: w}
	b.cfg.Metrics.ServeHTTP(&held, plain)
	body := memberLabel.ReplaceAllStringFunc(held.body.String(), func(label string) string {
		key, name, _ := strings.Cut(label, "=")
		return key + "=" + x.text(name)
	})
	_, _ = w.Write([]byte(body)) // an error means that the client is gone
	return nil
}

// heldBody passes on the status and the headers of an answer, and keeps its body.
type heldBody struct {
	http.ResponseWriter
	body bytes.Buffer
}

// Write implements [http.ResponseWriter].
func (h *heldBody) Write(p []byte) (int, error) { return h.body.Write(p) }
