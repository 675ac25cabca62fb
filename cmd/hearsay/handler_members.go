package main

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

// A watch of members remembers what it has told its reader, and tells only what differs from that. This holds for
// the agent's events, and for the list of members that it reads after each gap.

// Serf's names for news about members.
const (
	memberJoin   = "member-join"
	memberLeave  = "member-leave"
	memberFailed = "member-failed"
	memberUpdate = "member-update"
)

// memberKinds are the kinds of events that a reader may be told, with Serf's names.
var memberKinds = map[string]string{
	"joined": memberJoin, "recovered": memberJoin, "left": memberLeave, "died": memberFailed,
	"updated": memberUpdate, "fact-set": memberUpdate, "fact-deleted": memberUpdate,
}

func serfKind(e *api.Event) string { return cmp.Or(memberKinds[e.Kind], "user") }

// isReplaced reports whether an event is about a member whose name another one has taken. Handlers know members
// by their names, and would remove that one.
func isReplaced(e *api.Event) bool { return e.Member != nil && e.Member.Replaced }

// lives is what a reader knows of each member, by ID.
type lives map[string]life

type life struct {
	member api.Member
	status string // memberJoin, memberLeave or memberFailed
	tags   string // role and tags as in [lives.line]; they are kept since the agent forgets them when a member leaves
}

// isNews reports whether the reader is told an event about a member, and notes that it is. The return of a member
// that was never reported as gone is news only if it has moved, and then becomes an update.
func (l lives) isNews(e *api.Event) bool {
	id, kind := e.Member.ID, memberKinds[e.Kind]
	was := l[id]
	now := life{*e.Member, kind, was.tags}
	switch {
	case e.Kind == "forgotten" && was.status == memberJoin:
		e.Kind, now.status = "died", memberFailed
	case e.Kind == "forgotten":
		delete(l, id)
		return false
	case e.Kind == "suspected" && was.status == "": // it was there before the watch
		now.status = memberJoin
		l[id] = now
		return false
	case kind == "", services.IsReserved(e.Key):
		return false
	case kind == memberUpdate:
		now.status = was.status
	case kind == memberJoin && was.status == memberJoin:
		e.Kind, l[id] = "updated", now
		return was.member.Address != now.member.Address || was.member.Name != now.member.Name
	case kind == was.status:
		return false
	}
	l[id] = now
	return true
}

// eventsTo returns events that lead from what the reader knows to a list of members with their tags, departures
// first. Some may be no news. A member that the list lacks has failed, unless the list may be incomplete.
func (l lives) eventsTo(list []life, complete bool) []api.Event {
	var gone, there []api.Event
	unlisted, names, at := maps.Clone(l), make(map[string]bool), time.Now().UTC().Round(0)
	for i := range list {
		now, was := &list[i], l[list[i].member.ID]
		e := api.Event{Time: at, Member: &now.member}
		delete(unlisted, now.member.ID)
		names[now.member.Name] = names[now.member.Name] || now.status == memberJoin
		switch {
		case now.status != memberJoin && was.status == "": // it was never there for the reader
		case now.status == memberLeave:
			e.Kind = "left"
			gone = append(gone, e)
		case now.status == memberFailed:
			e.Kind = "died"
			gone = append(gone, e)
		case was.status == memberJoin && (was.tags != now.tags || was.member.Epoch != now.member.Epoch):
			e.Kind = "updated"
			there = append(there, e)
		case was.status == memberJoin, !now.member.Flapping: // the agent tells when one that flaps has settled
			e.Kind = "joined"
			there = append(there, e)
		}
	}
	if !complete {
		clear(unlisted)
	}
	for _, id := range slices.Sorted(maps.Keys(unlisted)) {
		m := unlisted[id].member
		m.State, m.Replaced = "dead", names[m.Name]
		gone = append(gone, api.Event{Kind: "forgotten", Time: at, Member: &m})
	}
	return append(gone, there...)
}

// line describes a member as Serf does: its name, address, role and tags, with tabs between them.
func (l lives) line(m *api.Member) []byte {
	host := m.Address
	if before, _, hasPort := strings.CutLast(host, ":"); hasPort {
		host = strings.Trim(before, "[]")
	}
	return []byte(m.Name + "\t" + host + "\t" + cmp.Or(l[m.ID].tags, "\t") + "\n")
}

// roster keeps the lives of a reader in step with an agent.
type roster struct {
	lives
	t        *terminal
	patience *patience
	client   *client.Client
	timeout  time.Duration // of one request
	warned   bool          // that the token may not read a member

	// forHandler says that the reader gets a member's tags, and not the key and the value of an event.
	forHandler bool
}

// assume makes the present members known without telling of them.
func (r *roster) assume() error {
	list, _, err := r.list()
	for i := range list {
		r.lives[list[i].member.ID] = list[i]
	}
	return err
}

// news returns the events of a stream that are news. The difference to the agent's list takes the place of each resync.
func (r *roster) news(stream iter.Seq2[api.Event, error]) iter.Seq2[api.Event, error] {
	return func(yield func(api.Event, error) bool) {
		for e, err := range stream {
			events := []api.Event{e}
			if e.Kind == api.KindResync {
				var list []life
				var complete bool
				list, complete, err = r.list()
				if err == nil && complete {
					list, err = r.withHidden(list)
				}
				events = r.eventsTo(list, complete)
			}
			if err != nil {
				yield(api.Event{}, err)
				return
			}
			for i := range events {
				if r.t.ctx.Err() != nil { // an interrupt may have cut the list short
					return
				}
				if r.tells(&events[i]) && !yield(events[i], nil) {
					return
				}
			}
		}
	}
}

// tells is [lives.isNews] for any event. It also notes the present tags of the member. Those may be ahead of the
// stream, so a handler is not told of a change of metadata that leaves the tags as it knows them.
func (r *roster) tells(e *api.Event) bool {
	if e.Member == nil {
		return true
	}
	if !r.isNews(e) {
		return false
	}
	now := r.lives[e.Member.ID]
	known := now.tags
	_ = persist(r.t, r.patience, r.timeout, func(ctx context.Context) (err error) { // tagsOf has no other errors
		if now.tags, err = r.tagsOf(ctx, e.Member.ID); errors.Is(err, client.ErrUnavailable) {
			return nil // the stream has ended too, and the next list brings them
		}
		return err
	})
	r.lives[e.Member.ID] = now
	repeatsTags := r.forHandler && e.Key != "" && now.tags == known
	return !repeatsTags
}

// list returns the members that the agent knows, and whether it has met its cluster.
func (r *roster) list() (list []life, complete bool, err error) {
	var members []api.Member
	err = persist(r.t, r.patience, r.timeout, func(ctx context.Context) (err error) {
		var problem string
		members, problem, err = r.client.MembersChecked(ctx)
		complete = err == nil && problem == ""
		return err
	})
	for i := 0; i < len(members) && err == nil; i++ {
		now := life{member: members[i], status: memberJoin}
		switch now.member.State {
		case "left":
			now.status = memberLeave
		case "dead":
			now.status = memberFailed
		}
		err = persist(r.t, r.patience, r.timeout, func(ctx context.Context) (err error) {
			now.tags, err = r.tagsOf(ctx, now.member.ID)
			return err
		})
		list = append(list, now)
	}
	return list, complete, err
}

// withHidden adds to a list the members that the reader takes for live and the list lacks, unless the agent confirms
// that they are gone. A list leaves out what the token may not read, and does not say so to a request without a token.
func (r *roster) withHidden(list []life) ([]life, error) {
	unlisted := maps.Clone(r.lives)
	for i := range list {
		delete(unlisted, list[i].member.ID)
	}
	for _, id := range slices.Sorted(maps.Keys(unlisted)) {
		was, gone := unlisted[id], false
		if was.status != memberJoin {
			continue
		}
		err := persist(r.t, r.patience, r.timeout, func(ctx context.Context) (err error) {
			gone, err = r.isGone(ctx, &was.member)
			return err
		})
		if err != nil {
			return nil, err
		}
		if !gone {
			list = append(list, was)
		}
	}
	return list, nil
}

// isGone reports whether the agent confirms that a member is not live. It asks by name, since rules apply to names.
func (r *roster) isGone(ctx context.Context, m *api.Member) (bool, error) {
	now, err := r.client.Member(ctx, m.Name)
	switch reason := client.ReasonOf(err); {
	case reason == api.ReasonPermission:
		if !r.warned {
			r.t.warnf("the token may no longer read some members, such as %s; their changes are not reported", m.Name)
		}
		r.warned = true
		return false, nil
	case reason == api.ReasonUnknownMember, reason == api.ReasonAmbiguous: // no member has the name
		return true, nil
	case err != nil:
		return false, err
	}
	return now.ID != m.ID || now.State == "dead" || now.State == "left", nil
}

// tagsOf returns the role and the tags of a member. If the agent does not tell them, it returns the last ones,
// and an error only if another attempt may succeed.
func (r *roster) tagsOf(ctx context.Context, id string) (string, error) {
	meta, err := r.client.LastMetaOf(ctx, id)
	var now api.Member
	if err == nil && len(meta) == 0 {
		now, err = r.client.Member(ctx, id)
	}
	switch {
	case client.Retryable(err) && client.ReasonOf(err) != api.ReasonStale: // a stale agent still knows who lives
		return r.lives[id].tags, err
	case err != nil, now.State == "left":
		return r.lives[id].tags, nil //nolint:nilerr // a member that is unknown or hidden has no new tags
	}
	role, tags := "", make([]string, 0, len(meta))
	flat := strings.NewReplacer("\t", " ", "\n", " ")
	for _, f := range meta {
		if f.Key == "role" {
			role = flat.Replace(string(f.Value))
		}
		tags = append(tags, flat.Replace(f.Key+"="+string(f.Value)))
	}
	return role + "\t" + strings.Join(tags, ","), nil
}
