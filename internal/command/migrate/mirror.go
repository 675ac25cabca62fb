package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/services"
)

const (
	// CopyTTL is how long a copied check keeps its status if the mirror does not renew it.
	CopyTTL = time.Minute
	// renewAfter is when an unchanged status of a copied check is reported again. With rounds up to
	// half a TTL apart, that is in time.
	renewAfter = CopyTTL / 4
	// mark begins the outputs, notes and maintenance reasons that the mirror writes. By it the mirror
	// tells its own from those of applications and operators, also after a restart.
	mark = "Mirrored from Consul"
	// ownCheck begins the ID of the check that each copy has of its own.
	ownCheck = services.MirrorMeta + ":"
)

// Mirror makes an agent of hearsay offer what an agent of Consul offers. A service of Consul is one
// of three things to hearsay:
//
//   - Unknown, or a copy. The mirror registers a copy with a TTL check for each check, under the same
//     IDs. When the application registers itself, its checks replace these and inherit their status.
//   - Read by both from a file. Hearsay runs its checks. The mirror adds what only Consul was told:
//     TTL reports, maintenance, and further checks.
//   - Registered with both by its application. The mirror copies only its maintenance mode.
type Mirror struct {
	From *Consul
	To   *client.Client
	// Back also gives Consul what has moved to hearsay; see back.go.
	Back bool
	// Warn is called in each round with what is doubtful.
	Warn func(problem string)

	copies   map[string]api.ServiceRegistration // as they were registered last, by ID
	returned map[string]returned                // the same for Back
	tags     map[string][]string                // that services from files had in Consul
	renewed  map[string]time.Time               // the last report of each check
	// moved has the TTL checks whose reports went to hearsay in the last round, with what Consul had for them then.
	moved map[string]result
}

type result struct{ status, output string }

// Mirrored counts what hearsay knows only through the mirror.
type Mirrored struct {
	Services int
	Checks   int // of the node, and of services from files
}

// side is what an agent offers, by ID.
type side struct {
	services map[string]service
	checks   map[string]check
	self     self // zero if the token may not read it
}

// round is one comparison of the two agents.
type round struct {
	*Mirror
	theirs   *side
	services map[string]api.AgentService // of hearsay
	checks   map[string]api.AgentCheck
	info     api.Info
	inFiles  map[string]*fileService // the services that Consul has from files; nil if it does not tell
	reported map[string]time.Time
	wasMoved map[string]result
	inConsul map[string]bool // the services of which Consul has a copy
	count    Mirrored
	errs     []error
}

// Round brings hearsay up to date. If it cannot read all that Consul has, it changes nothing.
func (m *Mirror) Round(ctx context.Context) (Mirrored, error) {
	r := &round{Mirror: m, reported: make(map[string]time.Time), wasMoved: m.moved}
	m.moved = make(map[string]result) // also if the round fails: a restart of Consul changes checks, and is no report
	var err error
	// Consul comes first. An application that has left it by then has registered with hearsay before.
	if r.theirs, err = m.read(ctx); err != nil {
		return r.count, err
	}
	if r.services, err = m.To.OwnServices(ctx); err != nil {
		return r.count, err
	}
	if r.checks, err = m.To.OwnChecks(ctx); err != nil {
		return r.count, err
	}
	var infoErr error // the token may be good for services only
	if r.theirs.self.Config.NodeName != "" {
		r.info, infoErr = m.To.Info(ctx)
	}
	r.findFiles()
	r.copyBack(ctx)
	r.copyChecks(ctx, func(k *check) bool { return k.ServiceID == "" }) // before any service that they may keep from passing
	r.copyServices(ctx)
	r.copyChecks(ctx, func(k *check) bool { return k.ServiceID != "" })
	r.removeStale(ctx)
	if r.note(infoErr); infoErr == nil {
		r.note(r.copyNode(ctx))
	}
	m.renewed = r.reported
	return r.count, errors.Join(r.errs...)
}

// findFiles sets inFiles. Consul lists the files of its start, also after a reload, so hearsay's list corrects it.
func (r *round) findFiles() {
	defined := r.theirs.self.DebugConfig.Services
	if defined == nil {
		return
	}
	r.inFiles = make(map[string]*fileService)
	for _, s := range *defined {
		if id := cmp.Or(s.ID, s.Name); r.info.FileServices == nil || r.isInOurFiles(id) {
			r.inFiles[id] = &s
		}
	}
	for id, tags := range r.info.FileServices {
		if s, has := r.theirs.services[id]; has && r.inFiles[id] == nil && s.Meta[services.MirrorMeta] == "" {
			r.inFiles[id] = &fileService{ID: id, Tags: tags}
		}
	}
}

func (r *round) isInOurFiles(id string) bool {
	_, is := r.info.FileServices[id]
	return is
}

func (r *round) note(err error) { r.errs = append(r.errs, err) }

// errHidden is returned if the token may not read all that the agent offers. Consul gives no error
// for that, only a shorter list.
var errHidden = errors.New("set CONSUL_HTTP_TOKEN to a token that may read the agent, its node and all services")

func (m *Mirror) read(ctx context.Context) (*side, error) {
	s, err := m.readOnce(ctx)
	if errors.Is(err, errHidden) { // or something was registered between two requests
		return m.readOnce(ctx)
	}
	return s, err
}

func (m *Mirror) readOnce(ctx context.Context) (s *side, err error) {
	s = new(side)
	// Services come first. A service is registered together with its checks, so none is seen without them.
	if s.services, err = get[map[string]service](ctx, m.From, "agent/services"); err != nil {
		return nil, err
	}
	if s.checks, err = get[map[string]check](ctx, m.From, "agent/checks"); err != nil {
		return nil, err
	}
	s.self, err = get[self](ctx, m.From, "agent/self")
	switch denied := hasStatus(err, http.StatusForbidden); {
	case denied && len(s.services) == 0:
		return nil, fmt.Errorf("the Consul at %s has ACLs, and shows no services: %w", m.From.address, errHidden)
	case denied:
		m.Warn("Consul has ACLs, and may hide some services and checks: " + errHidden.Error())
		return s, nil
	case err != nil:
		return nil, err
	}
	// A count that is missing is read as 0.
	services, _ := strconv.Atoi(s.self.Stats.Agent.Services)
	checks, _ := strconv.Atoi(s.self.Stats.Agent.Checks)
	if s.self.DebugConfig.ACLsEnabled && (services > len(s.services) || checks > len(s.checks)) {
		return nil, fmt.Errorf("the Consul at %s shows %d of %d services, and %d of %d checks: %w",
			m.From.address, len(s.services), services, len(s.checks), checks, errHidden)
	}
	return s, m.readTags(ctx, s)
}

// readTags takes the tags that others may override from the catalog. The agent learns of them only
// after a minute or so.
func (m *Mirror) readTags(ctx context.Context, s *side) error {
	overridable := func(one service) bool { return one.EnableTagOverride }
	if s.self.Config.NodeName == "" || !slices.ContainsFunc(slices.Collect(maps.Values(s.services)), overridable) {
		return nil
	}
	listed, err := servicesOf(ctx, m.From, s.self.Config.NodeName)
	for id, one := range s.services {
		if there, found := listed[id]; found && overridable(one) {
			one.Tags = there.Tags
			s.services[id] = one
		}
	}
	return err
}

// compareFile copies the overridden tags of a service that both agents read from a file, and warns of
// other differences. Tags are copied only when they change in Consul, since the program that sets them
// may have moved.
func (r *round) compareFile(ctx context.Context, theirs *service, file *fileService) error {
	ours := r.services[theirs.ID]
	sameTags := slices.Equal(ours.Tags, theirs.Tags)
	if ours.Service != theirs.Service || ours.Port != theirs.Port || ours.Address != theirs.Address || !sameTags && !ours.EnableTagOverride {
		r.Warn(fmt.Sprintf("service %q has another name, address, port or tags in Consul than in its file, which hearsay follows: correct the file, or reload Consul", theirs.ID))
	}
	before, seen := r.tags[theirs.ID]
	if ours.EnableTagOverride && !sameTags && (seen && !slices.Equal(before, theirs.Tags) || !seen && slices.Equal(ours.Tags, file.Tags)) {
		ours.Tags = theirs.Tags
		if err := r.To.RegisterNode(ctx, api.NodeRegistration{Node: r.theirs.self.Config.NodeName, SkipNodeUpdate: true, Service: &ours}); err != nil {
			return fmt.Errorf("tags of service %q: %w", theirs.ID, err)
		}
	}
	if r.tags == nil {
		r.tags = make(map[string][]string)
	}
	r.tags[theirs.ID] = theirs.Tags
	return nil
}

func (r *round) isCopy(id string) bool { return r.services[id].Meta[services.MirrorMeta] != "" }

// follows reports whether Consul decides the health of a service, or of the node for "".
func (r *round) follows(id string) bool {
	_, offered := r.services[id]
	return id == "" || offered && (r.isCopy(id) || r.inFiles == nil || r.inFiles[id] != nil)
}

func (r *round) copyServices(ctx context.Context) {
	checks := make(map[string][]api.CheckRegistration) // by service
	for _, id := range slices.Sorted(maps.Keys(r.theirs.checks)) {
		if k := r.theirs.checks[id]; !isMaintenance(id) {
			checks[k.ServiceID] = append(checks[k.ServiceID], copyOfCheck(&k))
		}
	}
	copies := make(map[string]api.ServiceRegistration)
	for _, id := range slices.Sorted(maps.Keys(r.theirs.services)) {
		s := r.theirs.services[id]
		_, offered := r.services[id]
		switch {
		case offered && !r.isCopy(id):
			if file := r.inFiles[id]; file != nil {
				r.note(r.compareFile(ctx, &s, file))
			}
			continue
		case s.isProxy():
			r.Warn(fmt.Sprintf("service %q is a %s, and is not copied: hearsay has no service mesh", id, s.Kind))
			continue
		case r.isInOurFiles(id):
			r.Warn(fmt.Sprintf("service %q of a file was deregistered from hearsay, and only a copy is offered: send the agent SIGHUP before its application moves", id))
		}
		delete(r.tags, id) // if its file returns, so do the tags of the file
		c := copyOf(&s.AgentService, r.From.address)
		if !offered || !reflect.DeepEqual(r.copies[id], c) {
			alive := r.aliveCheck(id)
			if err := r.register(ctx, c, append(checks[id], copyOfCheck(&alive))); err != nil {
				r.note(fmt.Errorf("service %q: %w", id, err))
				continue
			}
		}
		copies[id] = c
	}
	for id := range r.inFiles {
		if _, still := r.theirs.services[id]; !still && r.services[id].ID != "" {
			r.Warn(fmt.Sprintf("service %q was deregistered from Consul, but hearsay offers it: remove it from its file", id))
		}
	}
	r.copies, r.count.Services = copies, len(copies)
}

// copyOf returns the registration of a copy, without checks.
func copyOf(s *api.AgentService, source string) api.ServiceRegistration {
	meta := make(map[string]string)
	maps.Copy(meta, s.Meta)
	meta[services.MirrorMeta] = source
	return api.ServiceRegistration{
		ID: s.ID, Name: s.Service, Tags: s.Tags, Port: s.Port, Ports: s.Ports, Address: s.Address, SocketPath: s.SocketPath, Meta: meta,
		TaggedAddresses: s.TaggedAddresses, Weights: &s.Weights, EnableTagOverride: s.EnableTagOverride,
	}
}

// aliveCheck returns the check that each copy has of its own, so that it does not pass for good when
// the mirror has stopped. It also keeps a new copy from passing before its maintenance mode is copied.
func (r *round) aliveCheck(id string) check {
	k := check{CheckID: ownCheck + id, ServiceID: id, Name: "Mirror of Consul", Status: "passing"}
	if mode, on := r.theirs.checks[serviceMaintenance+id]; on {
		k.Status, k.Output = "critical", mode.Notes
	}
	return k
}

func copyOfCheck(k *check) api.CheckRegistration {
	return api.CheckRegistration{
		ID: k.CheckID, Name: cmp.Or(k.Name, k.CheckID), ServiceID: k.ServiceID, Notes: mark, TTL: CopyTTL.String(), Status: statusOf(k),
	}
}

// statusOf returns the status of a check. Consul stores any text as a status.
func statusOf(k *check) string {
	if k.Status == "passing" || k.Status == "warning" {
		return k.Status
	}
	return "critical"
}

func (r *round) register(ctx context.Context, c api.ServiceRegistration, checks []api.CheckRegistration) error {
	c.Checks = checks
	if err := r.To.Register(ctx, c); err != nil {
		return err
	}
	r.services[c.ID] = api.AgentService{ID: c.ID, Meta: c.Meta}
	for i := range c.Checks {
		r.checks[c.Checks[i].ID] = api.AgentCheck{CheckID: c.Checks[i].ID, ServiceID: c.ID, Notes: mark, Type: "ttl"}
	}
	return nil
}

// The IDs of the checks that stand for maintenance modes.
const (
	nodeMaintenance    = "_node_maintenance"
	serviceMaintenance = "_service_maintenance:"
)

func isMaintenance(checkID string) bool {
	return checkID == nodeMaintenance || strings.HasPrefix(checkID, serviceMaintenance)
}

func (r *round) copyChecks(ctx context.Context, which func(*check) bool) {
	all := maps.Clone(r.theirs.checks)
	for id := range r.copies {
		if _, still := r.theirs.services[id]; still {
			all[ownCheck+id] = r.aliveCheck(id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(all)) {
		k := all[id]
		_, offered := r.services[k.ServiceID]
		if which(&k) && (r.follows(k.ServiceID) || offered && isMaintenance(id)) {
			if err := r.copyCheck(ctx, &k); err != nil {
				r.note(fmt.Errorf("check %q: %w", id, err))
			}
		}
	}
}

func (r *round) copyCheck(ctx context.Context, k *check) error {
	ours, there := r.checks[k.CheckID]
	switch {
	case isMaintenance(k.CheckID) && there:
		return nil
	case isMaintenance(k.CheckID):
		return r.To.Maintain(ctx, k.ServiceID, true, mark+": "+k.Notes)
	case !there:
		if err := r.To.RegisterCheck(ctx, copyOfCheck(k)); err != nil {
			return err
		}
		ours.Notes = mark
	case ours.Notes == mark:
	case ours.Type != "ttl":
		return nil
	case r.hasMovedBack(k):
	case r.Back && r.isDisputed(&ours, k):
		r.Warn(fmt.Sprintf("check %q was reported as %s to hearsay and as %s to Consul: neither is copied until they agree or one expires", k.CheckID, ours.Status, k.Status))
		return nil
	case isReported(&ours, k) || strings.Contains(k.Output, backMark):
		if r.moved[k.CheckID] = (result{k.Status, k.Output}); r.Back {
			r.moved[k.CheckID] = result{output: backMark}
		}
		return r.reportBack(ctx, k.CheckID, ours.Status, ours.Output)
	}
	if !r.isCopy(k.ServiceID) {
		r.count.Checks++
	}
	status, output := statusOf(k), strings.TrimSpace(mark+". "+k.Output)
	// A check from a file has its own TTL, which may be short.
	if last := r.renewed[k.CheckID]; ours.Notes == mark && ours.Status == status && time.Since(last) < renewAfter {
		r.reported[k.CheckID] = last
		return nil
	}
	if err := r.To.ReportCheck(ctx, k.CheckID, status, output); err != nil {
		return err
	}
	r.reported[k.CheckID] = time.Now()
	return nil
}

// hasMovedBack reports whether an application that reported to hearsay has now reported to Consul.
func (r *round) hasMovedBack(theirs *check) bool {
	before, moved := r.wasMoved[theirs.CheckID]
	changed := moved && before != result{theirs.Status, theirs.Output}
	return changed && isReportedToConsul(theirs)
}

// isDisputed reports whether the two agents have different reports of an application, and the mirror has not seen
// which came later. Reports have no time, so either may be the last one.
func (r *round) isDisputed(ours *api.AgentCheck, theirs *check) bool {
	_, moved := r.wasMoved[theirs.CheckID]
	_, copied := r.renewed[theirs.CheckID]
	return !moved && !copied && ours.Status != statusOf(theirs) && isReported(ours, theirs) && isReportedToConsul(theirs)
}

// isReportedToConsul reports whether the status of a TTL check comes neither from the mirror nor from its expiry.
func isReportedToConsul(theirs *check) bool {
	return !strings.Contains(theirs.Output, backMark) && !strings.HasPrefix(theirs.Output, "TTL expired")
}

// isReported reports whether an application tells hearsay the status of a TTL check. The same check
// in Consul then expires, which means nothing. If the reports go to Consul again, ours expires.
func isReported(ours *api.AgentCheck, theirs *check) bool {
	expired := services.HasExpired(ours.Output)
	return !strings.Contains(ours.Output, mark) && ours.Output != services.FirstOutput && (!expired || statusOf(theirs) == "critical")
}

// removeStale removes what the mirror has made, and Consul has no more.
func (r *round) removeStale(ctx context.Context) {
	gone := make(map[string]bool)
	for id, s := range r.services {
		if _, still := r.theirs.services[id]; !still && s.Meta[services.MirrorMeta] == r.From.address {
			gone[id] = true
			r.note(r.To.Deregister(ctx, id))
		}
	}
	for id, k := range r.checks {
		_, still := r.theirs.checks[id]
		_, copied := r.copies[k.ServiceID]
		switch {
		case gone[k.ServiceID], r.isCopy(k.ServiceID) && !copied: // the latter may be of another mirror
		case id == ownCheck+k.ServiceID:
			if !copied {
				r.note(r.To.DeregisterCheck(ctx, id))
			}
		case !strings.HasPrefix(k.Notes, mark):
		case isMaintenance(id):
			// A service that has left Consul has lost its mode there, which nobody has ended.
			if _, original := r.theirs.services[k.ServiceID]; !still && (k.ServiceID == "" || original || r.inConsul[k.ServiceID]) {
				r.note(r.To.Maintain(ctx, k.ServiceID, false, ""))
			}
		case !still || !r.follows(k.ServiceID):
			r.note(r.To.DeregisterCheck(ctx, id))
		}
	}
}

// zoneKey is the key of the metadata that holds the zone of a node of hearsay.
const zoneKey = "zone"

// copyNode copies the metadata of the node, and warns if clients would see another node.
func (r *round) copyNode(ctx context.Context) error {
	theirs := &r.theirs.self
	if theirs.Config.NodeName == "" {
		return nil
	}
	info := &r.info
	if name := theirs.Config.NodeName; name != info.Self.Name {
		r.Warn(fmt.Sprintf("the node is %q in Consul and %q in hearsay: start the agent with --name %s", name, info.Self.Name, name))
	}
	if dc := theirs.Config.Datacenter; dc != cmp.Or(info.Datacenter, "dc1") {
		r.Warn(fmt.Sprintf("the datacenter is %q in Consul, and hearsay does not know that name: start the agent with --datacenter %s", dc, dc))
	}
	ours, err := r.To.Meta(ctx)
	if err != nil {
		return err
	}
	missing := nodeMeta(theirs.Meta)
	delete(missing, zoneKey)
	for _, e := range ours {
		if missing[e.Key] == string(e.Value) {
			delete(missing, e.Key)
		}
	}
	for key, value := range missing {
		if _, err := r.To.SetMeta(ctx, key, []byte(value)); err != nil {
			return fmt.Errorf("node_meta %q: %w", key, err)
		}
	}
	return nil
}
