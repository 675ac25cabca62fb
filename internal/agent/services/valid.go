package services

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits of a registration.
const (
	IDMax          = 256 // bytes of an ID or a name
	TagMax         = 1024
	TagsMax        = 256
	MetaMax        = 64 // pairs
	MetaKeyMax     = 128
	MetaValueMax   = 512
	ChecksMax      = 64       // of one registration
	notesMax       = 4096     // longer notes are cut
	definitionText = 64 << 10 // bytes of a body or a URL: what is saved with each service
)

// OutputMax is how much of the output of a check this node keeps, in bytes, and publishedMax how much
// of it other nodes get.
const (
	OutputMax    = 4096
	publishedMax = 512
)

// The least durations of a check. Shorter ones are raised.
const (
	IntervalMin   = time.Second
	TTLMin        = time.Second
	DeregisterMin = time.Minute
)

// ErrCommand: a registration over an API has a check that runs a command.
var ErrCommand = errors.New("checks that run commands can only be defined in files on their host")

// CheckError is what is wrong with one check of a registration.
type CheckError struct {
	Index int // in Registration.Checks
	Err   error
}

// Error returns what is wrong.
func (e *CheckError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *CheckError) Unwrap() error { return e.Err }

// mistakes are all errors of a registration.
type mistakes []error

// Error returns them in one line.
func (m mistakes) Error() string {
	all := make([]string, len(m))
	for i, err := range m {
		all[i] = err.Error()
		if one, is := errors.AsType[mistake](err); is {
			all[i] = string(one)
		}
	}
	return ErrInvalid.Error() + ": " + strings.Join(all, "; ")
}

// Unwrap returns them.
func (m mistakes) Unwrap() []error { return m }

// Fill checks a registration, and fills in defaults. The catalogue calls it, too. The error wraps
// [ErrInvalid] or [ErrCommand], and a [CheckError] for each check with a mistake.
func (r *Registration) Fill() error {
	s := &r.Service
	s.ID = cmp.Or(s.ID, s.Name)
	s.Weights = cmp.Or(s.Weights, Weights{1, 1})
	var errs mistakes
	if err := s.validate(); err != nil {
		errs = append(errs, err)
	}
	if len(r.Checks) > ChecksMax {
		return invalid("service %q has %d checks, at most %d are possible", s.ID, len(r.Checks), ChecksMax)
	}
	checks := make([]Definition, 0, len(r.Checks))
	for i, d := range r.Checks {
		standard := "service:" + s.ID
		if len(r.Checks) > 1 {
			standard += ":" + strconv.Itoa(i+1)
		}
		d.ServiceID = s.ID
		d.Source = r.Source
		if err := d.fill(standard, "Service '"+s.Name+"' check"); err != nil {
			errs = append(errs, &CheckError{i, err})
		}
		// As in Consul, the last check with an ID wins.
		checks = append(slices.DeleteFunc(checks, func(earlier Definition) bool { return earlier.ID == d.ID }), d)
	}
	if len(errs) > 0 {
		return errs
	}
	r.Checks = checks
	return nil
}

// mistake is one thing that is wrong with a registration.
type mistake string

// Error returns what is wrong.
func (m mistake) Error() string { return ErrInvalid.Error() + ": " + string(m) }

// Unwrap returns [ErrInvalid].
func (mistake) Unwrap() error { return ErrInvalid }

func invalid(format string, args ...any) error { return mistake(fmt.Sprintf(format, args...)) }

func (s *Service) validate() error {
	if s.Name == "" {
		return invalid("a service needs a Name")
	}
	for _, t := range []struct{ what, text string }{{"Name", s.Name}, {"ID", s.ID}, {"Address", s.Address}, {"SocketPath", s.SocketPath}} {
		if err := text(t.what, t.text, IDMax); err != nil {
			return err
		}
	}
	if isUnspecified(s.Address) {
		return invalid("service %q: Address %s means all addresses of a host; leave it out to use the address of the node", s.ID, s.Address)
	}
	if err := s.fillPorts(); err != nil {
		return err
	}
	if err := validateTags(s.ID, s.Tags); err != nil {
		return err
	}
	for _, key := range sortedKeys(s.Tagged) {
		e := s.Tagged[key]
		if err := errors.Join(text("a tagged address", key, MetaKeyMax), text("a tagged address", e.Address, IDMax), port(s.ID, e.Port)); err != nil {
			return err
		}
	}
	if s.Weights.Passing < 0 || s.Weights.Warning < 0 || s.Weights.Passing > 65535 || s.Weights.Warning > 65535 {
		return invalid("service %q: weights are 0 to 65535", s.ID)
	}
	return validateMeta("service %q", s.ID, s.Meta)
}

// isUnspecified reports whether an address is 0.0.0.0 or ::, however it is written.
func isUnspecified(address string) bool {
	if address == "" { // as most are, and the parser would allocate an error
		return false
	}
	a, err := netip.ParseAddr(address)
	return err == nil && a.IsUnspecified()
}

func validateTags(id string, tags []string) error {
	if len(tags) > TagsMax {
		return invalid("service %q has %d tags, at most %d are possible", id, len(tags), TagsMax)
	}
	for _, t := range tags {
		if err := text("a tag", plainTag(t), TagMax); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) fillPorts() error {
	if err := port(s.ID, s.Port); err != nil {
		return err
	}
	defaults := 0
	names := make(map[string]bool)
	for _, p := range s.Ports {
		if err := errors.Join(text("the name of a port", p.Name, MetaKeyMax), port(s.ID, p.Port)); err != nil {
			return err
		}
		if names[p.Name] || p.Name == "" {
			return invalid("service %q: each of its Ports needs a different Name", s.ID)
		}
		names[p.Name] = true
		if p.Default {
			defaults++
			s.Port = cmp.Or(s.Port, p.Port)
		}
	}
	if len(s.Ports) > 0 && defaults != 1 {
		return invalid("service %q: one of its Ports must be the Default", s.ID)
	}
	return nil
}

// Askable reports whether the name of a service is a valid DNS label, so that it can be looked up.
func Askable(name string) bool {
	return len(name) <= 63 && !strings.Contains(name, ".") && IsPlainName(name)
}

// IsPlainName reports whether a text has only the characters of host names.
func IsPlainName(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool {
		return r != '.' && r != '-' && r != '_' && (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z')
	})
}

func port(id string, p int) error {
	if p < 0 || p > 65535 {
		return invalid("service %q: port %d is not between 0 and 65535", id, p)
	}
	return nil
}

// validateMeta names the owner by a format and a name. It builds no text for valid metadata, since each agent
// validates each instance of the cluster.
func validateMeta(format, name string, meta map[string]string) error {
	if len(meta) > MetaMax {
		return invalid("%s: Meta has %d pairs, at most %d are possible", fmt.Sprintf(format, name), len(meta), MetaMax)
	}
	for _, key := range sortedKeys(meta) {
		if key == "" {
			return invalid("%s: Meta has an empty key", fmt.Sprintf(format, name))
		}
		err := text("a key of Meta", key, MetaKeyMax)
		if long("", meta[key], MetaValueMax) != nil {
			err = errors.Join(err, long("Meta "+strconv.Quote(key), meta[key], MetaValueMax))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// text refuses texts that are too long, or cannot be shown in one line.
func text(what, s string, most int) error {
	for _, r := range s {
		reorders := r > unicode.MaxASCII && unicode.Is(unicode.Bidi_Control, r)
		if unicode.IsControl(r) || reorders {
			return invalid("%s contains the character %U", what, r)
		}
	}
	return long(what, s, most)
}

func long(what, s string, most int) error {
	switch {
	case len(s) > most:
		return invalid("%s has %d bytes, at most %d are possible", what, len(s), most)
	case !utf8.ValidString(s):
		return invalid("%s is not UTF-8", what)
	}
	return nil
}

// cut shortens s to no more than most bytes, without splitting a character.
func cut(s string, most int) string {
	s = strings.ToValidUTF8(s, string(utf8.RuneError))
	if len(s) <= most {
		return s
	}
	for most > 0 && !utf8.RuneStart(s[most]) {
		most--
	}
	return s[:most]
}

// cutOutput is like cut, but it marks the place where an output was cut.
func cutOutput(s string, most int) string {
	const mark = " …"
	s = strings.ToValidUTF8(s, string(utf8.RuneError))
	if len(s) <= most || most < len(mark) {
		return cut(s, most)
	}
	return cut(s, most-len(mark)) + mark
}

// Fill checks the definition of a check that is registered alone, and fills in defaults, as
// [Registration.Fill] does.
func (d *Definition) Fill() error { return d.fill("", "") }

func (d *Definition) fill(id, name string) error {
	d.Name = cmp.Or(d.Name, name)
	d.ID = cmp.Or(d.ID, id, d.Name)
	if d.Name == "" {
		return invalid("a check needs a Name")
	}
	what := "check " + strconv.Quote(d.ID)
	d.Notes = cut(strings.ToValidUTF8(d.Notes, "\uFFFD"), notesMax)
	if err := errors.Join(text("the ID of a check", d.ID, IDMax), text("the name of a check", d.Name, IDMax),
		long(what+": Body", d.Body, definitionText), long(what+": HTTP", d.HTTP, definitionText)); err != nil {
		return err
	}
	if d.ID == memberCheckID || d.ID == nodeMaintenance || strings.HasPrefix(d.ID, serviceMaintenance) {
		return invalid("the ID %q is reserved", d.ID)
	}
	if (len(d.Args) > 0 || d.Problem != "") && d.Source == "" {
		return fmt.Errorf("%s: %w", what, ErrCommand)
	}
	d.Status = cmp.Or(d.Status, Critical)
	if !d.Status.Valid() {
		return invalid("%s: Status %q is not passing, warning or critical", what, d.Status)
	}
	return d.fillKind(what)
}

func (d *Definition) fillKind(what string) error {
	d.keepFirstTarget()
	kinds := d.Kinds()
	switch {
	case len(kinds) == 0:
		return invalid("%s does not say what to check: want HTTP, TCP, UDP, GRPC, TTL, AliasService or AliasNode", what)
	case len(kinds) > 1:
		return invalid("%s is both a %s check and a %s check: define two checks", what, kinds[0], kinds[1])
	case kinds[0] == KindTTL && d.Interval != 0:
		return invalid("%s has both an Interval and a TTL", what)
	case kinds[0] == KindTTL && d.TTL < 0, d.Interval < 0, d.Timeout < 0, d.DeregisterAfter < 0:
		return invalid("%s has a duration below 0", what)
	case kinds[0] != KindTTL && kinds[0] != KindAlias && d.Interval == 0:
		return invalid("%s needs an Interval, such as \"10s\"", what)
	case d.SuccessBeforePassing < 0, d.FailuresBeforeWarning < 0, d.FailuresBeforeCritical < 0:
		return invalid("%s has a threshold below 0", what)
	case d.FailuresBeforeWarning > d.FailuresBeforeCritical:
		return invalid("%s: FailuresBeforeWarning is above FailuresBeforeCritical", what)
	}
	if err := d.validateTarget(what); err != nil {
		return err
	}
	d.FailuresBeforeWarning = cmp.Or(d.FailuresBeforeWarning, d.FailuresBeforeCritical)
	if d.TTL != 0 {
		d.TTL = max(d.TTL, TTLMin)
	}
	if d.Interval != 0 {
		d.Interval = max(d.Interval, IntervalMin)
	}
	if d.DeregisterAfter != 0 {
		d.DeregisterAfter = max(d.DeregisterAfter, DeregisterMin)
	}
	return nil
}

// keepFirstTarget drops all but the first of HTTP, TCP, UDP, GRPC and a command, as Consul does.
func (d *Definition) keepFirstTarget() {
	found := false
	for _, target := range []*string{&d.HTTP, &d.TCP, &d.UDP, &d.GRPC} {
		if found {
			*target = ""
		}
		found = found || *target != ""
	}
	if found {
		d.Args, d.Problem = nil, ""
	}
}

// validateTarget returns an error if the URL or address of a check is malformed.
func (d *Definition) validateTarget(what string) error {
	if d.HTTP != "" {
		u, err := url.Parse(d.HTTP)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" { // it may hold a password, so it is not repeated
			return invalid("%s: HTTP is not a URL such as http://127.0.0.1:8080/health", what)
		}
	}
	grpc, _, _ := strings.Cut(d.GRPC, "/")
	for _, t := range []struct{ kind, address string }{{"TCP", d.TCP}, {"UDP", d.UDP}, {"GRPC", grpc}} {
		if _, port, err := net.SplitHostPort(t.address); t.address != "" && (err != nil || port == "") {
			return invalid("%s: %s %q is not an address such as 127.0.0.1:8080", what, t.kind, t.address)
		}
	}
	return nil
}

// IsAddress reports whether text is an IP address or a host name, without a port.
func IsAddress(text string) bool {
	if _, err := netip.ParseAddr(text); err == nil {
		return true
	}
	name := strings.TrimSuffix(text, ".")
	top := name[strings.LastIndexByte(name, '.')+1:]
	return strings.Trim(top, "0123456789") != "" && IsPlainName(name)
}
