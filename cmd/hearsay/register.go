package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/definition"
)

type registerCmd struct {
	connection
	ID       string            `placeholder:"ID" help:"ID of the instance, unique on its node (default: NAME)."`
	Address  string            `placeholder:"HOST" help:"Address of the service (default: the address of the node)."`
	Port     int               `help:"Port of the service."`
	Tag      []string          `placeholder:"TAG" help:"Tags that clients can use to filter instances."`
	Meta     map[string]string `placeholder:"KEY=VALUE" help:"Metadata of the instance."`
	Check    []string          `placeholder:"URL" help:"URL for the health check, starting with http://, https://, tcp://, udp:// or grpc://."`
	Interval string            `default:"10s" help:"How often to run the check."`
	TTL      string            `name:"ttl" placeholder:"TIME" help:"Use a TTL check instead of --check. The application must report its own status at least this often, for example with hearsay check."`
	File     string            `placeholder:"FILE" help:"Register the services defined in this JSON or HCL file; - reads standard input."`
	Name     string            `arg:"" optional:"" help:"Name of the service."`
}

func (c *registerCmd) Run(t *terminal) error {
	services, err := c.registrations(t)
	if err != nil {
		return err
	}
	for i := range services {
		s := &services[i]
		done := "registered: " + s.Name
		if s.ID != "" && s.ID != s.Name {
			done += " (ID " + s.ID + ")"
		}
		err := c.tell(t, done, func(ctx context.Context, cl *client.Client) error { return cl.Register(ctx, *s) })
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *registerCmd) registrations(t *terminal) ([]api.ServiceRegistration, error) {
	switch {
	case c.Name == "" && c.File == "":
		return nil, usagef("want the name of a service, or --file")
	case c.Name != "" && c.File != "":
		return nil, usagef("want the name of a service or --file, not both")
	case c.File != "":
		return c.read(t)
	}
	s := api.ServiceRegistration{ID: c.ID, Name: c.Name, Address: c.Address, Port: c.Port, Tags: c.Tag, Meta: c.Meta}
	for _, url := range c.Check {
		k, err := checkOf(url)
		if err != nil {
			return nil, err
		}
		k.Interval = c.Interval
		s.Checks = append(s.Checks, k)
	}
	if c.TTL != "" {
		s.Checks = append(s.Checks, api.CheckRegistration{TTL: c.TTL})
	}
	return []api.ServiceRegistration{s}, warnOf(t, &s)
}

// warnOf prints a warning for each setting that an agent will change, such as an interval of a
// millisecond. It returns an error for a definition that no agent accepts. Both leave out the
// position in the JSON, since the user did not write that.
func warnOf(t *terminal, s *api.ServiceRegistration) error {
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	_, warnings, err := definition.Service(text, definition.NoChecks)
	if wrong, ok := errors.AsType[*definition.Error](err); ok {
		return usagef("%s", wrong.Problem)
	}
	for _, w := range warnings {
		t.warn(w.Problem)
	}
	return nil
}

// checkOf returns the check that a URL stands for.
func checkOf(url string) (k api.CheckRegistration, err error) {
	scheme, rest, _ := strings.Cut(url, "://")
	switch scheme {
	case "http", "https":
		k.HTTP = url
	case "tcp":
		k.TCP = rest
	case "udp":
		k.UDP = rest
	case "grpc":
		k.GRPC = rest
	default:
		err = usagef("--check %q: want http://, https://, tcp://, udp:// or grpc://", url)
	}
	return k, err
}

// read returns the services in the file.
func (c *registerCmd) read(t *terminal) ([]api.ServiceRegistration, error) {
	text, err := new(source).read(t, c.File, definition.FileMax+1)
	if err != nil {
		return nil, err
	}
	file, err := definition.Read(c.File, text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.File, err)
	}
	if len(file.Unfit) > 0 {
		return nil, fmt.Errorf("%s: %w", c.File, file.Unfit[0].Err)
	}
	for _, w := range file.Warnings {
		t.warnf("%s: %s", c.File, w)
		t.warned = append(t.warned, w.Problem) // do not repeat it when the agent reports it
	}
	if len(file.Checks) > 0 {
		outside := errors.New("this check is outside of a service; move it into one, or put the file into the agent's --service-dir")
		return nil, fmt.Errorf("%s: %w", c.File, file.CheckError(0, outside))
	}
	if standIns := definition.Merge([]*definition.File{&file}).StandIns; len(standIns) > 0 {
		return nil, fmt.Errorf("%s: %s; correct or remove the key", c.File, standIns[0].Problem)
	}
	if len(file.Services) == 0 {
		return nil, errors.New(c.File + " defines no services")
	}
	services := make([]api.ServiceRegistration, len(file.Services))
	for i := range file.Services {
		services[i] = registrationOf(&file.Services[i])
		for _, d := range file.Services[i].Checks {
			if d.Problem != "" {
				return nil, fmt.Errorf("%s: %s", c.File, d.Problem)
			}
			if d.Kind() == catalog.KindCommand {
				return nil, fmt.Errorf("%s: check %q of service %q: %w; put the file into the agent's --service-dir", c.File, d.ID, d.ServiceID, catalog.ErrCommand)
			}
		}
	}
	return services, nil
}

// registrationOf returns a service as the HTTP interface takes it.
func registrationOf(r *catalog.Registration) api.ServiceRegistration {
	s := &r.Service
	out := api.ServiceRegistration{
		ID: s.ID, Name: s.Name, Tags: s.Tags, Port: s.Port, Address: s.Address, SocketPath: s.SocketPath, Meta: s.Meta,
		Weights: &api.Weights{Passing: s.Weights.Passing, Warning: s.Weights.Warning}, EnableTagOverride: s.EnableTagOverride,
	}
	for _, p := range s.Ports {
		out.Ports = append(out.Ports, api.ServicePort(p))
	}
	for name, a := range s.Tagged {
		if out.TaggedAddresses == nil {
			out.TaggedAddresses = make(map[string]api.ServiceAddress)
		}
		out.TaggedAddresses[name] = api.ServiceAddress(a)
	}
	for i := range r.Checks {
		out.Checks = append(out.Checks, checkRegistrationOf(&r.Checks[i]))
	}
	return out
}

func checkRegistrationOf(d *catalog.Definition) api.CheckRegistration {
	return api.CheckRegistration{
		ID: d.ID, Name: d.Name, Notes: d.Notes, Status: string(d.Status),
		HTTP: d.HTTP, Method: d.Method, Header: d.Header, Body: d.Body, FollowRedirects: d.FollowRedirects, DisableRedirects: d.DisableRedirects,
		TCP: d.TCP, TCPUseTLS: d.TCPUseTLS, UDP: d.UDP, GRPC: d.GRPC, GRPCUseTLS: d.GRPCUseTLS,
		TLSServerName: d.TLSServerName, TLSSkipVerify: d.TLSSkipVerify, TTL: written(d.TTL),
		AliasService: d.AliasService, AliasNode: d.AliasNode, Interval: written(d.Interval), Timeout: written(d.Timeout),
		SuccessBeforePassing: d.SuccessBeforePassing, FailuresBeforeWarning: d.FailuresBeforeWarning, FailuresBeforeCritical: d.FailuresBeforeCritical,
		DeregisterCriticalServiceAfter: written(d.DeregisterAfter),
	}
}

func written(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return d.String()
}
