package httpapi

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
)

// consulSessions serves Consul's sessions from etcd.
type consulSessions struct{ *backend }

type createdSession struct{ ID string }

func sessionPermit(r *http.Request) locks.Permit {
	return func(node string) error { return callerOf(r).need(acl.Session, acl.Write, node) }
}

// withOptionalBody wraps a handler, so that it gets an empty object in place of an empty body.
func withOptionalBody(serve handler) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		body := bufio.NewReader(r.Body)
		if _, err := body.Peek(1); errors.Is(err, io.EOF) {
			body.Reset(strings.NewReader("{}"))
		}
		r.Body = io.NopCloser(body)
		return serve(w, r)
	}
}

func (h *consulSessions) create(w http.ResponseWriter, r *http.Request, wanted locks.SessionRequest) error {
	id, err := h.etcd.Create(r.Context(), &wanted, sessionPermit(r))
	return reply(w, createdSession{id}, err)
}

func (h *consulSessions) renew(w http.ResponseWriter, r *http.Request) error {
	session, err := h.etcd.Renew(r.Context(), r.PathValue("id"), sessionPermit(r))
	if err == nil && session == nil {
		return refuse(http.StatusNotFound, api.ReasonNotFound, "Session id '"+strings.Trim(quote(r.PathValue("id")), `"`)+"' not found")
	}
	return reply(w, []*locks.Session{session}, err)
}

func (h *consulSessions) destroy(w http.ResponseWriter, r *http.Request) error {
	return replyBool(w, true, h.etcd.Destroy(r.Context(), r.PathValue("id"), sessionPermit(r)))
}

// endSessionsMax is how long a deregistration or a force-leave waits for etcd. It allows for one silent member.
const endSessionsMax = 4 * time.Second

// sessionEnder destroys some sessions of a node, and returns how many it has destroyed.
type sessionEnder func(s *locks.Store, ctx context.Context, node string) (int, error)

// endSessionsOf destroys sessions of a node that an operator has removed, unless an agent of that name still runs. It
// reports whether there were any. A failure is only a warning, so that neither members nor the catalog depend on etcd.
func (b *backend) endSessionsOf(w http.ResponseWriter, r *http.Request, node string, end sessionEnder) bool {
	if b.etcd == nil {
		return false
	}
	if m, found := b.node.Lookup(node); found && isRunning(&m) {
		return false
	}
	const remain = "the node may still have sessions; deregister it later to end them: "
	if someFacts.lacks(b.unloaded()) != nil {
		addProblem(w, remain+"this agent does not know yet which members are alive")
		return false
	}
	ctx, cancel := context.WithTimeout(r.Context(), endSessionsMax)
	defer cancel()
	count, err := end(b.etcd, ctx, node)
	if err != nil {
		addProblem(w, remain+err.Error())
	}
	return count > 0
}

// endSessionsOfRetired destroys the sessions of a retired member that would never expire. The others stay, because the
// member may be cut off only from gossip, and they expire if it is not. It reports whether it has destroyed any.
func (b *backend) endSessionsOfRetired(w http.ResponseWriter, r *http.Request, name string) bool {
	return b.endSessionsOf(w, r, name, (*locks.Store).DestroyEndlessOf)
}

// list returns all sessions, or those with the {id} or the {node} of the path.
func (h *consulSessions) list(w http.ResponseWriter, r *http.Request) error {
	blocking, stop, err := h.etcdBlocking(r)
	if err != nil {
		return err
	}
	defer stop()
	sessions, index, err := h.etcd.Sessions(r.Context(), r.PathValue("id"), blocking)
	if err != nil {
		return cmp.Or(interrupted(r), err)
	}
	node := r.PathValue("node")
	setIndex(w, index)
	return ok(w, seen(sessions, func(s locks.Session) bool {
		return (node == "" || strings.EqualFold(s.Node, node)) && callerOf(r).sees(acl.Session, s.Node)
	}))
}
