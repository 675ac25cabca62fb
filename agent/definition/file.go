package definition

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/plaintext"
)

// File is the part of a configuration file that is about services.
type File struct {
	Services []catalog.Registration
	Checks   []catalog.Definition // of the node, or of services in other files
	Warnings []Warning

	servicesAt, checksAt []position // where each of them begins
}

// ServiceError adds the line and column of a service to an error about it. It returns nil for nil.
func (f *File) ServiceError(i int, err error) error { return errorAt(f.servicesAt[i], err) }

// CheckError does the same for a check.
func (f *File) CheckError(i int, err error) error { return errorAt(f.checksAt[i], err) }

func errorAt(at position, err error) error {
	if err == nil {
		return nil
	}
	return at.errorf("%s", strings.NewReplacer(catalog.ErrInvalid.Error()+": ", "", "\n", "; ").Replace(err.Error()))
}

// Read reads a configuration file in JSON or HCL: its fields service, services, check and checks.
// Other settings of Consul are named in a warning. The registrations have source as their Source.
// All errors are returned together.
func Read(source string, data []byte) (File, error) {
	var out File
	text, err := plaintext.Decode(data)
	if err != nil {
		return out, badByte(data).errorf("%v", err)
	}
	if strings.TrimSpace(text) == "" {
		return out, nil
	}
	v, err := parse(text)
	if err != nil {
		return out, err
	}
	r := reader{isFile: true}
	o := r.object("the file", v)
	for _, v := range slices.Concat(o.objects("service"), o.objects("services")) {
		for _, labelled := range unlabel(v) {
			o := r.object("a service", labelled)
			if r.mesh(o) {
				r.warn(o.at, "hearsay has no service mesh: kind, connect and proxy have no effect")
			}
			s, parts := r.service(o)
			r.unknown(o, "a service")
			s.Source = source
			for i := range s.Checks {
				s.Checks[i].Source = source
			}
			r.try(s.Fill(), parts)
			out.Services = append(out.Services, s)
			out.servicesAt = append(out.servicesAt, o.at)
		}
	}
	for _, v := range slices.Concat(o.objects("check"), o.objects("checks")) {
		before := len(r.errs)
		o := r.object("a check", v)
		d := r.check(o)
		r.unknown(o, "a check")
		d.Source = source
		r.try(d.Fill(), []part{{o.at, len(r.errs) > before}})
		out.Checks = append(out.Checks, d)
		out.checksAt = append(out.checksAt, o.at)
	}
	r.settings(o)
	out.Warnings = r.warnings
	return out, errors.Join(r.errs...)
}

// unlabel returns the services of a block such as service "web" { … }, each with its label as a
// name.
func unlabel(v value) []value {
	if len(v.fields) == 0 || slices.ContainsFunc(v.fields, func(f field) bool { return f.value.kind != isObject || known(f.name) }) {
		return []value{v}
	}
	var all []value
	for _, f := range v.fields {
		inner := f.value
		if !slices.ContainsFunc(inner.fields, func(f field) bool { return plain(f.name) == "name" }) {
			inner.fields = append(slices.Clone(inner.fields), field{at: f.at, name: "name", value: value{at: f.at, scalar: f.name}})
		}
		all = append(all, inner)
	}
	return all
}

// known reports whether name is a field of a service that holds an object.
func known(name string) bool {
	return slices.Contains([]string{"check", "checks", "meta", "weights", "taggedaddresses", "connect", "proxy", "ports", "locality"}, plain(name))
}

// unknown warns of the fields in a file that have no meaning: they may be mistyped.
func (r *reader) unknown(o *object, where string) {
	if !r.isFile {
		return // programs often send extra fields
	}
	for _, f := range o.rest() {
		r.warn(f.at, "%s has no effect in %s", f.name, where)
	}
}

// settings warns once of all settings in a file that are not about services.
func (r *reader) settings(o *object) {
	rest := o.rest()
	if len(rest) == 0 {
		return
	}
	var names []string
	for _, f := range rest {
		if !slices.Contains(names, f.name) {
			names = append(names, f.name)
		}
	}
	r.warn(rest[0].at, "these settings have no effect in a file of services: %s", strings.Join(names, ", "))
}

// try reports the errors of a registration, each with the position of its part. The first part
// stands for the whole.
func (r *reader) try(err error, parts []part) {
	if all, several := err.(interface{ Unwrap() []error }); several {
		for _, one := range all.Unwrap() {
			r.try(one, parts)
		}
		return
	}
	in := parts[0]
	var of *catalog.CheckError
	if errors.As(err, &of) {
		in = parts[1+of.Index]
	}
	if err != nil && !in.broken {
		r.errs = append(r.errs, errorAt(in.at, err))
	}
}

// badByte returns the position of the first byte that is not UTF-8.
func badByte(text []byte) position {
	at := position{1, 1}
	for len(text) > 0 {
		r, size := utf8.DecodeRune(text)
		if r == utf8.RuneError && size == 1 {
			break
		}
		if at.column++; r == '\n' {
			at = position{at.line + 1, 1}
		}
		text = text[size:]
	}
	return at
}
