package acl

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Grants are what a token or a role gives. A role has no Roles.
type Grants struct {
	Policies  []string   `json:"policies,omitempty"` // IDs
	Services  []Identity `json:"services,omitempty"`
	Roles     []string   `json:"roles,omitempty"` // IDs
	Templates []Template `json:"templates,omitempty"`
	// AllZones is set if the record names the default datacenter, and means all its zones by that; see [Place].
	AllZones bool `json:"all_zones,omitempty"`
}

// Identity stands for a policy that allows to register one service, and to discover all.
type Identity struct {
	Service string   `json:"service"`
	Zones   []string `json:"zones,omitempty"` // as those of Policy
}

// Template stands for a policy with fixed rules: a templated policy or a node identity of Consul.
type Template struct {
	Kind  string   `json:"kind"`
	Name  string   `json:"name,omitempty"`  // of the service or node
	Zones []string `json:"zones,omitempty"` // as those of Policy
}

// The kinds of templates.
const (
	serviceTemplate = "builtin/service"
	nodeTemplate    = "builtin/node"
	dnsTemplate     = "builtin/dns"
	nodeIdentity    = "node" // it has one zone
)

// fixed returns a policy for each identity and template.
func (g *Grants) fixed() (all []*policy) {
	templates := make([]Template, 0, len(g.Services)+len(g.Templates))
	for _, i := range g.Services {
		templates = append(templates, Template{serviceTemplate, i.Service, i.Zones})
	}
	for _, t := range append(templates, g.Templates...) {
		all = append(all, &policy{Policy: Policy{Zones: t.Zones, Grants: Grants{AllZones: g.AllZones}}, rules: t.rules()})
	}
	return all
}

// rules returns nil for an unknown kind.
func (t *Template) rules() *Rules {
	r := new(Rules)
	seed := "\x00" + t.Kind + "\x00" + t.Name // no text of rules begins so
	r.add(Service, "", true, Read)
	switch t.Kind {
	case serviceTemplate:
		seed = "\x00" + t.Name // gateways of other releases compare digests, so this must not change
		r.add(Service, t.Name, false, Write)
		r.add(Service, t.Name+"-sidecar-proxy", false, Write)
		r.add(Node, "", true, Read)
	case nodeTemplate, nodeIdentity:
		r.add(Node, t.Name, false, Write)
	case dnsTemplate:
		r.add(Node, "", true, Read)
		r.add(Query, "", true, Read)
	default:
		return nil
	}
	sum := HashOf(seed)
	r.digest = string(sum[:16])
	return r
}

func checkLinks(n int) error {
	if n > LinksMax {
		return fmt.Errorf("%w: %d policies, roles and identities, at most %d are possible", ErrTooLarge, n, LinksMax)
	}
	return nil
}

func (g *Grants) check() error {
	if err := checkLinks(len(g.Policies) + len(g.Services) + len(g.Roles) + len(g.Templates)); err != nil {
		return err
	}
	var errs []error
	for _, i := range g.Services {
		errs = append(errs, checkName("service identity", i.Service), checkZones(i.Zones))
	}
	for _, t := range g.Templates {
		errs = append(errs, t.check(), checkZones(t.Zones))
	}
	return errors.Join(errs...)
}

func (t *Template) check() error {
	hasOneZone := len(t.Zones) == 1 && t.Zones[0] != ""
	switch {
	case t.rules() == nil:
		return invalid("templated policy %.140q: want %s, %s or %s, or use a plain policy", t.Kind, serviceTemplate, nodeTemplate, dnsTemplate)
	case t.Kind == nodeIdentity && !hasOneZone:
		return invalid("a node identity needs a Datacenter")
	case t.Kind == dnsTemplate && t.Name == "":
		return nil
	}
	return checkName("identity", strings.ReplaceAll(t.Name, ".", "_")) // names of nodes may have dots
}

// GrantsOf returns what a token or a role in Consul's form gives. Errors: [ErrInvalid], [ErrTooLarge].
func (d *Directory) GrantsOf(from *api.ACLToken) (g Grants, err error) {
	if err := checkLinks(len(from.Policies) + len(from.Roles)); err != nil {
		return g, err
	}
	for _, i := range from.ServiceIdentities {
		g.Services = append(g.Services, Identity{i.ServiceName, i.Datacenters})
	}
	for _, i := range from.NodeIdentities {
		g.Templates = append(g.Templates, Template{nodeIdentity, i.NodeName, []string{i.Datacenter}})
	}
	for _, p := range from.TemplatedPolicies {
		g.Templates = append(g.Templates, Template{p.TemplateName, p.TemplateVariables.Name, p.Datacenters})
	}
	if g.Policies, err = d.idsOf(PolicyKey, from.Policies); err != nil {
		return g, err
	}
	g.Roles, err = d.idsOf(RoleKey, from.Roles)
	return g, err
}

func (d *Directory) idsOf(kind string, links []api.ACLLink) (ids []string, err error) {
	for _, link := range links {
		p, err := d.Policy(kind, strings.ToLower(link.ID))
		if link.ID == "" {
			p, err = d.PolicyNamed(kind, link.Name)
		}
		switch {
		case errors.Is(err, ErrNotFound):
			return nil, invalid("no such ACL %s: %.140q", Noun(kind), cmp.Or(link.ID, link.Name))
		case err != nil:
			return nil, err
		case !slices.Contains(ids, p.ID):
			ids = append(ids, p.ID)
		}
	}
	return ids, nil
}

// Shape is the reverse of [Directory.GrantsOf]. It leaves out policies and roles that do not exist.
func (d *Directory) Shape(g *Grants) api.ACLToken {
	out := api.ACLToken{Policies: d.linksOf(PolicyKey, g.Policies), Roles: d.linksOf(RoleKey, g.Roles)}
	for _, i := range g.Services {
		out.ServiceIdentities = append(out.ServiceIdentities, api.ACLServiceIdentity{ServiceName: i.Service, Datacenters: i.Zones})
	}
	for _, t := range g.Templates {
		if t.Kind == nodeIdentity {
			out.NodeIdentities = append(out.NodeIdentities, api.ACLNodeIdentity{NodeName: t.Name, Datacenter: t.Zones[0]})
			continue
		}
		p := api.ACLTemplatedPolicy{TemplateName: t.Kind, Datacenters: t.Zones}
		p.TemplateVariables.Name = t.Name
		out.TemplatedPolicies = append(out.TemplatedPolicies, p)
	}
	return out
}

func (d *Directory) linksOf(kind string, ids []string) (links []api.ACLLink) {
	for _, id := range ids {
		if p, err := d.Policy(kind, id); err == nil {
			links = append(links, api.ACLLink{ID: id, Name: p.Name})
		}
	}
	return links
}

// AppliesOnlyElsewhere reports whether g has policies or identities, and all of them are limited to other datacenters.
func (d *Directory) AppliesOnlyElsewhere(g *Grants, datacenter string) bool {
	sources := []*Grants{g}
	for _, id := range g.Roles {
		if role := d.policies[RoleKey][id]; role != nil {
			sources = append(sources, &role.Grants)
		}
	}
	var all []*policy
	for _, source := range sources {
		all = append(all, source.fixed()...)
		for _, id := range source.Policies {
			all = append(all, d.policies[PolicyKey][id])
		}
	}
	mayApply := func(p *policy) bool { return p == nil || len(p.Zones) == 0 || slices.Contains(p.Zones, datacenter) }
	return len(all) > 0 && !slices.ContainsFunc(all, mayApply)
}
