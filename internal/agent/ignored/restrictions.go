package ignored

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/typo"
)

// These patterns match whole normalized names. A name such as ExcludedDatacenters or DNSTTL means something else.
var (
	datacenterName = regexp.MustCompile(`^(valid|allowed|only)?(in)?(datacenter|datacentre|dc|zone)(s|names?|list)?$`)
	lifetimeName   = regexp.MustCompile(`^(token|max)?(ttl|timetolive|lifetime|lease|duration|maxage|validity|validfor|validuntil|validto|notafter|` +
		`expir(e|es|y|ation))(at|in|on|after|time|timestamp|date|ttl|duration)?(seconds)?$`)
)

// isNamed reports whether the name of the field matches a pattern, or is a misspelling of one of Consul's names.
func (f Field) isNamed(pattern *regexp.Regexp, consulNames ...string) bool {
	name := normalize(f.Name)
	return pattern.MatchString(name) || slices.ContainsFunc(consulNames, func(meant string) bool { return typo.Near(name, meant) })
}

// Excludes reports whether the field is evidently a list of permitted datacenters that lacks the given datacenter.
func (f Field) Excludes(datacenter string) bool {
	if !f.isNamed(datacenterName, "datacenters", "datacenter") {
		return false
	}
	items, isList := f.Object[f.Name].([]any)
	if !isList {
		items = []any{f.Object[f.Name]}
	}
	var names []string
	for _, item := range items {
		text, _ := item.(string)
		names = append(names, strings.Fields(strings.ReplaceAll(text, ",", " "))...)
	}
	permits := func(name string) bool { return name == "*" || strings.EqualFold(name, datacenter) }
	return len(names) > 0 && !slices.ContainsFunc(names, permits)
}

// EndsBefore reports whether the field is evidently a lifetime that ends before expires. A zero expires means never.
func (f Field) EndsBefore(expires, now time.Time) bool {
	if !f.isNamed(lifetimeName, "expirationttl", "expirationtime") {
		return false
	}
	text, _ := f.Object[f.Name].(string)
	if number, isNumber := f.Object[f.Name].(float64); isNumber {
		text = strconv.FormatFloat(number, 'f', -1, 64)
	}
	if end, err := time.Parse(time.RFC3339, text); err == nil {
		return expires.IsZero() || end.Before(expires)
	}
	if lifetime, err := time.ParseDuration(text); err == nil && !expires.IsZero() {
		const slack = time.Minute // the client may have computed expires from the same lifetime, with its own clock
		return lifetime > 0 && now.Add(lifetime).Add(slack).Before(expires)
	}
	// A value such as 3600 or "30d" cannot be compared with a time, but it is finite, unlike -1 or "never".
	isFinite := strings.ContainsAny(text, "123456789") && !strings.HasPrefix(text, "-")
	return isFinite && expires.IsZero()
}
