package definition

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/agent/ignored"
)

// unknown reports the fields of an object that have not been read. A file gets a warning for each field.
// A request gets a single warning for all fields, because its warnings are sent as HTTP headers.
func (r *reader) unknown(o *object, where string) {
	for _, f := range o.rest() {
		r.doubt(f.at, "%s has no effect in %s", f.name, where)
		r.ignore(f)
	}
}

// ignore notes fields of a request that have no effect. It does nothing for a file.
func (r *reader) ignore(fields ...field) {
	for _, f := range fields {
		if !r.isFile && ignored.Matters(f.name, f.value.native()) {
			r.ignored = append(r.ignored, f)
		}
	}
}

// warnOfIgnored adds the warning about the ignored fields that have no warning of their own.
func (r *reader) warnOfIgnored() {
	var names ignored.Names
	var first position
	for _, f := range r.ignored {
		isAtField := func(w Warning) bool { return f.at == position{w.Line, w.Column} }
		if !slices.ContainsFunc(r.warnings, isAtField) {
			names.Add(f.name)
			first = cmp.Or(first, f.at)
		}
	}
	if warning := names.Warning(); warning != "" {
		r.warn(first, "%s", warning)
	}
}
