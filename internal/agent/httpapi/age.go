package httpapi

import (
	"math"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation"
	"github.com/hearsay-gossip/hearsay/internal/base/duration"
)

// staleness says how old the data of an answer may be, in this datacenter or another.
type staleness = federation.Staleness

// staleness returns how old the data of this agent is.
func (b *backend) staleness() staleness { return b.stalenessOf(allFacts) }

// stalenessOf returns that for the data of a source.
func (b *backend) stalenessOf(of source) staleness {
	if b.cfg.Freshness == nil || of.linearizable {
		return staleness{}
	}
	f := b.cfg.Freshness()
	if of.published {
		return staleness{Age: f.MetaAge, Cause: string(f.MetaCause)}
	}
	return staleness{Age: f.Age, Cause: string(f.Cause)}
}

// The values of the headers of a current answer are shared.
var zeroAge, knownLeader = []string{"0"}, []string{"true"}

// setAge sets the headers that give the age of an answer.
func setAge(h http.Header, data staleness) {
	const leaderHeader = "X-Consul-Knownleader"
	if data.Age == 0 {
		h[api.AgeHeader], h[leaderHeader] = zeroAge, knownLeader
		return
	}
	h.Set(api.AgeHeader, strconv.FormatInt(max(data.Age.Milliseconds(), 1), 10))
	h.Set(leaderHeader, "false")
	h.Set(api.StaleHeader, data.Cause)
}

// ageLimit is how old data may be. The zero value allows any age.
type ageLimit struct {
	most time.Duration
	by   string // what has set it
}

func (l ageLimit) isSet() bool { return l.by != "" }

// tighten lowers the limit to most.
func (l *ageLimit) tighten(most time.Duration, by string) {
	if !l.isSet() || most < l.most {
		*l = ageLimit{max(most, 0), by}
	}
}

// ownLimit returns the limit that the agent sets for all requests.
func (b *backend) ownLimit() ageLimit {
	if b.cfg.MaxStale == 0 {
		return ageLimit{}
	}
	return ageLimit{b.cfg.MaxStale, "the agent's max-stale"}
}

// ageParams are the parameters that limit the age.
var ageParams = []string{"consistent", "max_stale"}

// limitOf returns the strictest of the limits that the agent and a read set.
func (b *backend) limitOf(q url.Values, header http.Header) (ageLimit, error) {
	limit := b.ownLimit()
	if q.Has("consistent") {
		for _, other := range []string{"stale", "cached"} {
			if q.Has(other) {
				return limit, badRequest("consistent and " + other + " cannot be used together")
			}
		}
		limit.tighten(0, "consistent")
	}
	if text := q.Get("max_stale"); text != "" {
		most, err := duration.Parse(text)
		if err != nil {
			return limit, invalid("max_stale", text)
		}
		limit.tighten(most, "max_stale")
	}
	if most, set := cacheLimit(header["Cache-Control"]); set {
		limit.tighten(most, "Cache-Control")
	}
	return limit, nil
}

// cacheLimit reads max-age, and stale-if-error, which extends it: an agent is stale only because of an
// error. It ignores malformed directives, as caches do.
func cacheLimit(headers []string) (most time.Duration, set bool) {
	for _, directive := range itemsOf(headers) {
		name, text, _ := strings.Cut(strings.ToLower(directive), "=")
		seconds, err := strconv.ParseUint(strings.Trim(text, `"`), 10, 64)
		if err == nil && (name == "max-age" || name == "stale-if-error") {
			most, set = max(most, time.Duration(min(seconds, math.MaxInt32))*time.Second), true
		}
	}
	return most, set
}

// staleCauses explain the causes.
var staleCauses = map[string]string{
	string(hearsay.StaleNeverSynced): "it has not synced with any member since its start",
	string(hearsay.StaleNoContact):   "no sync with another member has succeeded lately",
	string(hearsay.StaleMinority):    "it may be on the smaller side of a partition",
	string(hearsay.StaleBehind):      "another member has data that it cannot get",
	api.StaleUnreachable:             "it does not answer",
}

// describeAge returns a sentence on the data of a subject, such as "this agent".
func describeAge(subject string, data staleness) string {
	age := data.Age.Round(time.Millisecond).String() + " old"
	if data.Cause == string(hearsay.StaleNeverSynced) {
		age = "of unknown age"
	}
	cause := data.Cause
	if text, known := staleCauses[cause]; known {
		cause += ": " + text
	}
	return "the data of " + subject + " is " + age + " (" + cause + ")"
}

// adviseBootstrap returns a remark for an agent that has met no member since its restart, and otherwise "". If that agent is the last
// of its cluster, nothing but a bootstrap makes it current.
func adviseBootstrap(data staleness) string {
	if data.Cause != string(hearsay.StaleNeverSynced) {
		return ""
	}
	return " (if the other members are gone for good, run hearsay bootstrap at this agent)"
}

// check refuses the data of a subject if it is too old.
func (l ageLimit) check(subject string, data staleness) error {
	if !l.isSet() || data.Age <= l.most {
		return nil
	}
	allows := l.most.String()
	if l.most == 0 {
		allows = "only current data"
	}
	return refuse(http.StatusInternalServerError, api.ReasonStale, describeAge(subject, data)+", and "+l.by+" allows "+allows)
}
