package acl

import (
	"slices"
	"strings"
)

// Rights are what some policies allow together. The zero value allows nothing. Rights never change,
// and are safe for concurrent use.
type Rights struct {
	all   bool
	rules []*Rules
	bound *Rights // must allow an access too; may be nil
	id    string
}

// Everything returns the rights of a management token.
func Everything() Rights { return Rights{all: true, id: "*"} }

// RightsOf returns what policies allow together.
func RightsOf(rules ...*Rules) Rights {
	var id strings.Builder
	for _, of := range rules {
		id.WriteString(of.digest)
	}
	return Rights{rules: rules, id: id.String()}
}

// restrict takes away what bound does not allow. It is only for rights that are being made.
func (r *Rights) restrict(bound Rights) {
	r.bound, r.id = &bound, r.id+"&"+bound.id
}

// ID returns a key for caches. Rights with the same ID allow the same.
func (r *Rights) ID() string { return r.id }

// CatalogID is like [Rights.ID] for what may be read of services and nodes. Other rules do not change it.
func (r *Rights) CatalogID() string {
	if r.Allows(Access{Resource: Service, Level: Read, Below: true}) && r.Allows(Access{Resource: Node, Level: Read, Below: true}) {
		return "*"
	}
	digests := []string{""}
	for _, of := range r.rules {
		digests = append(digests, of.catalogDigest())
	}
	slices.Sort(digests)
	id := strings.Join(slices.Compact(digests), "")
	if r.bound != nil {
		id += "&" + r.bound.CatalogID()
	}
	return id
}

// Allows decides about an access. An exact rule beats prefixes, and a longer prefix beats a shorter
// one. Among rules for the same name, deny beats write, which beats read. Without a rule the access
// is denied.
//
// A write to a service or a node must also be allowed if case is ignored. Otherwise a token that
// must not register "db" could register "DB", and get the traffic for db.service.consul.
func (r *Rights) Allows(a Access) bool {
	if r.all {
		return true
	}
	if r.bound != nil && !r.bound.Allows(a) {
		return false
	}
	if !r.allows(a, func(of *Rules) *table { return &of.tables[a.Resource] }) {
		return false
	}
	if a.Level != Write || !ignoresCase(a.Resource) {
		return true
	}
	a.Name = strings.ToLower(a.Name)
	return r.allows(a, func(of *Rules) *table { return &of.folded[a.Resource] })
}

func (r *Rights) allows(a Access, tableOf func(*Rules) *table) bool {
	allowed := func(name string, below bool) bool {
		var level Level
		closest := 0
		for _, of := range r.rules {
			if l, closeness := tableOf(of).match(name, below); closeness > closest || closeness == closest && l > level {
				level, closest = l, closeness
			}
		}
		return level.allows(a.Level)
	}
	if !allowed(a.Name, a.Below) {
		return false
	}
	// Below a prefix the decision changes only at names that have a rule.
	return !a.Below || !slices.ContainsFunc(r.rules, func(of *Rules) bool {
		t := tableOf(of)
		for name := range t.exact {
			if strings.HasPrefix(name, a.Name) && !allowed(name, false) {
				return true
			}
		}
		for name := range t.prefixes {
			if strings.HasPrefix(name, a.Name) && !allowed(name, true) {
				return true
			}
		}
		return false
	})
}

// Reads reports whether one object may be read.
func (r *Rights) Reads(resource Resource, name string) bool {
	return r.Allows(Access{Resource: resource, Level: Read, Name: name})
}
