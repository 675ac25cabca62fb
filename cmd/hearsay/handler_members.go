package main

import (
	"cmp"
	"context"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// line describes a member as Serf does: its name, address, role and tags, with tabs between them.
func (h *handler) line(ctx context.Context, m *api.Member) []byte {
	ctx, cancel := context.WithTimeout(ctx, handlerGrace)
	defer cancel()
	host := m.Address
	if i := strings.LastIndexByte(host, ':'); i >= 0 {
		host = strings.Trim(host[:i], "[]")
	}
	tags := h.tagsOf(ctx, m)
	if m.State == "dead" || m.State == "left" {
		_ = h.noteMembers(ctx) // otherwise the next such event drops the forgotten ones
	}
	return []byte(m.Name + "\t" + host + "\t" + tags + "\n")
}

// tagsOf returns the role and the tags of a member, and keeps them: the agent forgets them when it leaves.
func (h *handler) tagsOf(ctx context.Context, m *api.Member) string {
	meta, err := h.client.LastMetaOf(ctx, m.ID)
	var now api.Member
	if err == nil && len(meta) == 0 {
		now, err = h.client.Member(ctx, m.ID)
	}
	if err != nil || now.State == "left" {
		return cmp.Or(h.tags[m.ID], "\t")
	}
	role, tags := "", make([]string, 0, len(meta))
	flat := strings.NewReplacer("\t", " ", "\n", " ")
	for _, f := range meta {
		if f.Key == "role" {
			role = flat.Replace(string(f.Value))
		}
		tags = append(tags, flat.Replace(f.Key+"="+string(f.Value)))
	}
	h.tags[m.ID] = role + "\t" + strings.Join(tags, ",")
	return h.tags[m.ID]
}

// noteMembers keeps the tags of all members that the agent lists, and of no others.
func (h *handler) noteMembers(ctx context.Context) error {
	members, err := h.client.Members(ctx)
	if err != nil {
		return err
	}
	listed := make(map[string]string, len(members))
	for i := range members {
		tags, known := h.tags[members[i].ID]
		if !known {
			tags = h.tagsOf(ctx, &members[i])
		}
		listed[members[i].ID] = tags
	}
	h.tags = listed
	return nil
}

// isReplaced reports whether an event is about a member whose name another one has taken. Handlers know members
// by their names, and would remove that one.
func isReplaced(e *api.Event) bool { return e.Member != nil && e.Member.Replaced }

// memberKinds are the kinds of news about members for which a command runs, with Serf's names.
var memberKinds = map[string]string{
	"joined": "member-join", "recovered": "member-join", "left": "member-leave", "died": "member-failed",
	"updated": "member-update", "fact-set": "member-update", "fact-deleted": "member-update",
}

func serfKind(e *api.Event) string { return cmp.Or(memberKinds[e.Kind], "user") }

// lives has the last event of each member that is suspected or has died, by ID. Commands run for the recovery of a dead
// member, but for that of a suspect only if it has moved.
type lives map[string]api.Event

// isNews reports whether the command runs for an event about a member. It turns a move into an update.
func (l lives) isNews(e *api.Event) bool {
	id := e.Member.ID
	switch before := l[id]; e.Kind {
	case "suspected", "died":
		if before.Kind != "died" { // the return of a member that flaps is held back
			l[id] = *e
		}
	case "recovered":
		delete(l, id)
		if before.Kind != "died" {
			e.Kind = "updated"
			return before.Member != nil && (before.Member.Address != e.Member.Address || before.Member.Name != e.Member.Name)
		}
	case "joined", "left":
		delete(l, id)
	case "fact-set", "fact-deleted":
		return !strings.HasPrefix(e.Key, "hearsay/") // services and their checks
	}
	return memberKinds[e.Kind] != ""
}
