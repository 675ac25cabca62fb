package observer

import (
	"fmt"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/opinion"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// step is a step of an explanation, with the member that it is about.
type step struct {
	view.Step
	about        member.NodeID
	hasRestarted bool
}

// by returns the name of the other party, or the beginning of its ID.
func (s *step) by() string {
	if s.ByName != "" {
		return s.ByName
	}
	return s.By.Short()
}

// sentences has the text for each kind of step. own tells whether this node is the other party.
var sentences = map[effect.Kind]func(s *step, own bool) string{
	effect.ProbeFailed: func(s *step, _ bool) string {
		switch {
		case s.Path == effect.PathRefused.String():
			return "did not answer this node: TCP connection refused"
		case s.Total == 0:
			return "did not answer this node, which asked no helper"
		case s.Total == 1 && s.Count == 0:
			return "did not answer this node, whose only helper was silent"
		case s.Total == 1:
			return "did not answer this node; the only helper could not reach it either"
		}
		text := fmt.Sprintf("did not answer this node; %d of %d helpers could not reach it either", s.Count, s.Total)
		if s.Count < s.Total {
			text += ", and the others were silent"
		}
		return text
	},
	effect.ProbeLate: func(s *step, _ bool) string {
		after := fmt.Sprintf("after %v", s.Elapsed)
		switch s.Path {
		case effect.PathHelper.String():
			return "answered only through " + s.by() + ", " + after
		case effect.PathStream.String():
			return "answered only on a stream, " + after
		}
		return "answered only the second ping, " + after
	},
	effect.MemberSuspected: func(s *step, own bool) string {
		if own {
			return "is suspected"
		}
		return "is suspected: " + s.by() + " could not reach it" + heard(s)
	},
	effect.MemberAccused: func(s *step, own bool) string {
		who := s.by()
		if own {
			who = "this node"
		}
		if s.Path == effect.PathRefused.String() {
			return fmt.Sprintf("did not answer %s: TCP connection refused; accuser %d of %d needed", who, s.Count, s.Total)
		}
		return fmt.Sprintf("was not reached by %s%s: accuser %d of %d needed", who, heard(s), s.Count, s.Total)
	},
	effect.MemberVouched: func(s *step, _ bool) string {
		if s.By == s.about {
			return "answered this node after all"
		}
		return "was reached by " + s.by() + ", so this node trusts it again"
	},
	effect.MemberUnreachable: func(*step, bool) string {
		return "cannot be reached, and too few answer to say that it is dead: perhaps the network is partitioned"
	},
	effect.MemberRefuted: func(s *step, _ bool) string {
		return fmt.Sprintf("refuted it, and is alive: incarnation %d", s.Incarnation)
	},
	effect.MemberDied: func(*step, bool) string {
		return "is dead: it was not reached, and did not refute the suspicion in time"
	},
	effect.MemberCrashed: func(*step, bool) string { return "has crashed: its host refuses TCP connections" },
	effect.MemberLeft:    func(*step, bool) string { return "has left" },
	effect.MemberSettled: func(*step, bool) string { return "has stayed for long enough to be relied on again" },
	effect.MemberJoined:  func(*step, bool) string { return "is back" },
	effect.MemberUpdated: func(s *step, _ bool) string {
		if s.hasRestarted {
			return "has restarted"
		}
		return fmt.Sprintf("refuted a suspicion, or changed its name or address: incarnation %d", s.Incarnation)
	},
	effect.MemberReported: func(s *step, own bool) string {
		who, what := s.by(), map[string]string{"ok": "serves", "slow": "is slow for", "failing": "fails"}[s.Reason]
		if own {
			who = "this node"
		}
		text := what + " the application of " + who
		if s.Context != "" {
			text += fmt.Sprintf(" (%q)", s.Context)
		}
		return text + fmt.Sprintf("; applications that report failures: %d (%d make it degraded)", s.Count, s.Total)
	},
	effect.MemberDefended: func(s *step, _ bool) string {
		if s.Count == 1 {
			return "serves another member well: the fault is on the side of this node"
		}
		return fmt.Sprintf("serves %d others well: the fault is on the side of this node", s.Count)
	},
	effect.MemberDegraded: func(s *step, _ bool) string { return "is degraded: " + degradedReason(s) },
	effect.MemberMended:   func(*step, bool) string { return "is no longer degraded" },
	effect.SelfRefuted: func(s *step, _ bool) string {
		return fmt.Sprintf("was accused by %s, and refuted it: incarnation %d", s.by(), s.Incarnation)
	},
	effect.SelfOutdated: func(*step, bool) string {
		return "met a newer record of itself: its disk was rolled back, or a copy runs elsewhere"
	},
	effect.Paused: func(s *step, _ bool) string {
		return fmt.Sprintf("did not run for %v", s.Elapsed)
	},
	effect.HealthChanged: func(s *step, _ bool) string {
		if s.Count == 0 {
			return "is healthy again"
		}
		return fmt.Sprintf("misses answers: its health score is %d, and its timeouts are longer", s.Count)
	},
}

// degradedReason says in what way a degraded member does its work badly.
func degradedReason(s *step) string {
	if s.Reason == opinion.Reason {
		return "it fails several applications"
	}
	return "many fail to reach it"
}

// heard says how the news came to this node.
func heard(s *step) string {
	switch s.Path {
	case effect.PathGossip.String():
		return " (gossip)"
	case effect.PathWitness.String():
		return " (a witness)"
	case effect.PathRefused.String():
		return " (TCP connection refused)"
	}
	return ""
}
