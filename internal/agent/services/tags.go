package services

import (
	"slices"
	"strings"
)

// plainTag returns a tag without the control characters that tags may have.
func plainTag(tag string) string {
	if !strings.ContainsAny(tag, "\t\n\r") {
		return tag
	}
	return strings.NewReplacer("\t", " ", "\n", " ", "\r", " ").Replace(tag)
}

// takeExactTags restores the tags of a service that a release up to 0.4 has saved. Those put spaces
// in the place of tabs and line breaks, and the exact tags beside the service.
func (s *Service) takeExactTags(exact []string) {
	if exact != nil {
		s.Tags = exact
	}
}

// TagOverride is a request of another program to change the tags of a service that has
// [Service.EnableTagOverride].
type TagOverride struct {
	// Changed is that of the service as the program saw it. So a request has an effect only once.
	Changed uint64   `json:"changed"`
	Tags    []string `json:"tags"`
}

// OverrideFor returns the request that gives a service other tags. Error: [ErrInvalid].
func OverrideFor(s *Service, tags []string) (TagOverride, error) {
	if !s.EnableTagOverride {
		return TagOverride{}, invalid("service %q does not have EnableTagOverride", s.ID)
	}
	return TagOverride{s.Changed, tags}, validateTags(s.ID, tags)
}

// OverrideTags changes the tags of a service of this node, unless the request is outdated. Errors:
// [ErrUnknownService], [ErrInvalid], [ErrFull].
func (o *own) OverrideTags(id string, to TagOverride) error {
	e, err := o.registry.service(id)
	if err != nil || e.service.Changed != to.Changed || slices.Equal(e.service.Tags, to.Tags) {
		return err
	}
	if _, err := OverrideFor(e.service, to.Tags); err != nil {
		return err
	}
	s, defined := *e.service, e.definedTags()
	s.Tags, s.Changed = to.Tags, o.indexes.present()
	if _, err := o.change(e, &s, e.source, e.with(), nil, nil); err != nil {
		return err
	}
	e.overridden = append([]string{}, defined...)
	o.note(Note{Kind: ServiceRegistered, Service: s.ID, Text: s.Name})
	return nil
}

// definedTags returns the tags of the last registration.
func (e *entry) definedTags() []string {
	if e.overridden != nil {
		return e.overridden
	}
	return e.service.Tags
}

// keepsOverride reports whether overridden tags outlast a registration: they do if a file is read again,
// as at each start, and has the same tags as before.
func (e *entry) keepsOverride(r *Registration) bool {
	return e.overridden != nil && r.Source != "" && r.Service.EnableTagOverride && slices.Equal(e.overridden, r.Service.Tags)
}
