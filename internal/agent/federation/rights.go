package federation

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/federation/watch"
)

// Tokens share a watch if the other datacenter has said that they get the same responses.
//
// Invariant: a token gets a shared response only while it has a grant of that class, which was given at the
// present revision of the datacenter's rules, and while its rights at this agent are those of that time.

const (
	// grantsMax bounds the tokens whose rights are remembered for one datacenter.
	grantsMax = 1 << 16
	// grantKept is after how long a grant is asked for again, although no revision has ended it.
	grantKept = 10 * time.Minute
	askingMax = 128
	// sharingTries is how often a read asks again after a change of rights, before it stops sharing.
	sharingTries = 3
)

// remoteRules is what is known of the policies and tokens of one datacenter.
type remoteRules struct {
	revision string                   // empty: it says nothing of rights
	grants   map[string]grant         // by holder
	asked    map[string]chan struct{} // by holder; closed with the answer
}

type grant struct {
	watch.Rights
	at time.Time
}

// rulesOf and revise are called with the lock.
func (s *stage) rulesOf(datacenter string) *remoteRules {
	r := s.remotes[datacenter]
	if r == nil {
		r = &remoteRules{grants: make(map[string]grant), asked: make(map[string]chan struct{})}
		s.remotes[datacenter] = r
	}
	return r
}

func (s *stage) revise(now time.Time, datacenter, revision string) {
	if r := s.rulesOf(datacenter); revision != r.revision && revision != "" {
		r.revision = revision
		clear(r.grants)
		s.table.Revise(now, datacenter)
	}
}

// noteRevision takes the revision that a probe or a heartbeat has brought.
func (s *stage) noteRevision(datacenter, revision string) {
	s.step(func(now time.Time) { s.revise(now, datacenter, revision) })
}

// holderOf identifies a token with its present rights at this agent. So what was kept for it is out of its
// reach once it is revoked here, also while the other datacenter cannot be asked.
func (s *stage) holderOf(token string) string {
	if s.view == nil {
		return token
	}
	return s.view(token) + "\x00" + token
}

// answer is a result, and whether it comes from a shared watch.
type answer struct {
	watch.Result
	shared bool
}

// read returns the result of a read. current reports whether a stale lookup would return it again.
func (s *stage) read(ctx context.Context, req Request) (_ answer, current func() (Staleness, bool), _ error) {
	end := time.Now().Add(req.Wait)
	for tries := 0; ; tries++ {
		holder := s.holderOf(req.Token)
		key := watch.Key{Resource: watch.ResourceOf(&req), Holder: holder}
		req.Wait = max(time.Until(end), 0)
		if tries < sharingTries && s.shares(&req, key) {
			if rights, err := s.rightsOf(ctx, &req); err == nil && rights.Class(req.Path) != "" {
				key.Class, key.Holder = rights.Class(req.Path), ""
				if !rights.Expires.IsZero() {
					req.Wait = min(req.Wait, s.until(rights.Expires))
				}
			}
		}
		begun := time.Now()
		result, err := s.await(ctx, &req, key)
		entitled := func() bool { return s.holderOf(req.Token) == holder && s.hasClass(&key, holder) }
		if !errors.Is(err, watch.ErrRights) && (err != nil || entitled()) {
			return answer{result, key.Class != ""}, func() (Staleness, bool) {
				still := entitled()
				s.mu.Lock()
				defer s.mu.Unlock()
				staleness, same := result.IsCurrent(time.Now())
				return staleness, same && still
			}, err
		}
		if req.Index != 0 && req.Have != "" { // heartbeats would vouch for an agent's query while it waits for its rights
			return answer{}, nil, watch.ErrRights
		}
		if time.Since(begun) > time.Second { // only changes in quick succession count
			tries = -1
		}
	}
}

func (s *stage) shares(req *Request, own watch.Key) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return (req.Follow || req.Index != 0) && s.rulesOf(req.Datacenter).revision != "" && s.table.Shares(own)
}

// hasClass reports whether a holder may get the responses of a key.
func (s *stage) hasClass(key *watch.Key, holder string) bool {
	if key.Class == "" {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	g := s.rulesOf(key.Datacenter).grants[holder]
	return g.Class(key.Path) == key.Class && !g.Expired(s.now())
}

// rightsOf returns the rights of the token of a request, and asks for them unless they are known.
func (s *stage) rightsOf(ctx context.Context, req *Request) (watch.Rights, error) {
	holder := s.holderOf(req.Token)
	s.mu.Lock()
	rules := s.rulesOf(req.Datacenter)
	known, has := rules.grants[holder]
	has = has && !known.Expired(s.now())
	answered := rules.asked[holder]
	if answered == nil && (!has || time.Since(known.at) > grantKept) && s.ctx.Err() == nil {
		answered = make(chan struct{})
		rules.asked[holder] = answered
		question := Request{Datacenter: req.Datacenter, Method: http.MethodGet, Path: probePath, Token: req.Token, Lane: req.Lane}
		s.running.Go(func() { s.askRights(&question, holder) })
	}
	s.mu.Unlock()
	if has {
		return known.Rights, nil
	}
	select {
	case <-answered:
	case <-ctx.Done():
	case <-s.ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if known, has = rules.grants[holder]; !has {
		return watch.Rights{}, fmt.Errorf("datacenter %s has not said what the token may read", req.Datacenter)
	}
	return known.Rights, nil
}

func (s *stage) askRights(question *Request, holder string) {
	if question.Lane == watch.Bulk {
		s.asking <- struct{}{}
		defer func() { <-s.asking }()
	}
	ctx, cancel := context.WithTimeout(s.ctx, callMax)
	defer cancel()
	resp, err := s.next(ctx, &watch.Call{Request: *question}, func() {})
	s.step(func(now time.Time) {
		rules := s.rulesOf(question.Datacenter)
		if err == nil {
			s.revise(now, question.Datacenter, resp.Rights.Revision)
			if len(rules.grants) >= grantsMax {
				clear(rules.grants)
			}
			rules.grants[holder] = grant{resp.Rights, now}
		}
		close(rules.asked[holder])
		delete(rules.asked, holder)
	})
}
