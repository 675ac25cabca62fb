package dns

import (
	"fmt"
	"net/netip"
	"strings"

	miekg "github.com/miekg/dns"
)

// kind is what a name stands for.
type kind string

const (
	kindNone    kind = "" // nothing has such a name
	kindApex    kind = "apex"
	kindBetween kind = "between" // a name with others below it
	kindServers kind = "ns"      // the name servers of the domain
	kindNode    kind = "node"
	kindService kind = "service"
	kindAddress kind = "addr"
	kindQuery   kind = "query"
)

// dcLabel may follow the name of a datacenter: web.service.eu.dc.consul.
const dcLabel = "dc"

// question is a name in the domain, split into its parts.
type question struct {
	kind       kind
	name       string // of the node, service or query, or the address
	tag        string
	port       string // empty: the default one
	datacenter string // empty: this one
	full       string // the whole name, in lower case and with its final dot

	client netip.Prefix
	chosen bool // a prepared query has decided which instances are healthy
}

// parse reads the labels before the domain. All is in lower case, since names in DNS have no case.
func parse(labels []string) question {
	if len(labels) == 0 {
		return question{kind: kindApex}
	}
	if len(labels) == 1 && labels[0] == string(kindServers) {
		return question{kind: kindServers}
	}
	for at := len(labels) - 1; at >= 0; at-- {
		k := kindOf(labels[at])
		if datacenter, ok := datacenterOf(labels[at+1:]); ok && k != kindNone {
			if isRFC2782(labels[:at]) && (k == kindService || k == kindQuery) {
				return parseRFC2782(labels[0][1:], labels[1][1:], labels[2:])
			}
			return parseKind(k, labels[:at], datacenter)
		}
	}
	if len(labels) >= 2 && isRFC2782(labels[:2]) { // without the label "service"
		return parseRFC2782(labels[0][1:], labels[1][1:], labels[2:])
	}
	if datacenter, ok := datacenterOf(labels); ok {
		if len(labels) == 1 && datacenter == dcLabel {
			datacenter = ""
		}
		return question{kind: kindBetween, datacenter: datacenter}
	}
	return question{}
}

// parseKind reads the labels before "node", "service", "query" or "addr".
func parseKind(k kind, labels []string, datacenter string) question {
	q, last := question{kind: k, datacenter: datacenter}, len(labels)-1
	switch {
	case len(labels) == 0:
		q.kind = kindBetween
	case k == kindNode, k == kindQuery: // their names may have dots
		q.name = strings.Join(labels, ".")
	case k == kindService: // and so may tags
		q.name, q.tag = labels[last], strings.Join(labels[:last], ".")
	case len(labels) == 1:
		q.name = labels[0]
	default:
		return question{}
	}
	return q
}

// datacenterOf reads the labels that end a name: none, a datacenter, or a datacenter and "dc".
func datacenterOf(labels []string) (string, bool) {
	switch {
	case len(labels) == 0:
		return "", true
	case len(labels) == 1, len(labels) == 2 && labels[1] == dcLabel:
		return labels[0], true
	}
	return "", false
}

func kindOf(label string) kind {
	switch k := kind(label); k {
	case kindNode, kindService, kindAddress, kindQuery:
		return k
	}
	return kindNone
}

// isRFC2782 reports whether labels are _name._tag, and no more. In a longer name they are part of a tag.
func isRFC2782(labels []string) bool {
	return len(labels) == 2 && strings.HasPrefix(labels[0], "_") && strings.HasPrefix(labels[1], "_")
}

// parseRFC2782 reads the labels after _name._tag: perhaps "service" or "query", and a datacenter.
func parseRFC2782(name, tag string, rest []string) question {
	q := question{kind: kindService, name: name, tag: tag}
	if q.tag == "tcp" {
		q.tag = ""
	}
	if len(rest) > 0 && (rest[0] == string(kindService) || rest[0] == string(kindQuery)) {
		q.kind = kind(rest[0])
		rest = rest[1:]
	}
	var ok bool
	if q.datacenter, ok = datacenterOf(rest); !ok || q.name == "" {
		return question{}
	}
	return q
}

// labelsOf returns the labels of a name as plain text in lower case.
func labelsOf(name string) []string {
	labels := miekg.SplitDomainName(name)
	for i, l := range labels {
		labels[i] = strings.ToLower(unescape(l))
	}
	return labels
}

// unescape returns the plain text of a label, in which the library writes unusual bytes as a
// backslash and the character, or as a backslash and three digits.
func unescape(label string) string {
	if !strings.Contains(label, `\`) {
		return label
	}
	var b strings.Builder
	for i := 0; i < len(label); i++ {
		switch c := label[i]; {
		case c != '\\' || i+1 == len(label):
			b.WriteByte(c)
		case i+3 < len(label) && isDigit(label[i+1]) && isDigit(label[i+2]) && isDigit(label[i+3]):
			b.WriteByte((label[i+1]-'0')*100 + (label[i+2]-'0')*10 + label[i+3] - '0')
			i += 3
		default:
			i++
			b.WriteByte(label[i])
		}
	}
	return b.String()
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

// escape writes text as labels that are separated by its dots, with unusual characters escaped. It
// returns false if the text does not fit into a name.
func escape(text string) (string, bool) {
	var b strings.Builder
	for label := range strings.SplitSeq(text, ".") {
		if label == "" || len(label) > 63 {
			return "", false
		}
		for i := range len(label) {
			switch c := label[i]; {
			case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', isDigit(c), c == '-', c == '_':
				b.WriteByte(c)
			default:
				b.Write(fmt.Appendf(nil, `\%03d`, c))
			}
		}
		b.WriteByte('.')
	}
	return b.String(), true
}
