// Package telemetry shows a node's counters to Prometheus. It keeps none of its own: each scrape
// reads [hearsay.Stats] once, so that all numbers of a page belong to one moment.
//
// Labels are a state, a lane or a reason, each from a fixed set that is complete
// from the first scrape on. Addresses and keys are never labels. The names of at most 100 services are, and those of
// a few members while they cause a problem.
package telemetry

import (
	"iter"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/catalog"
)

// Source provides the numbers. Each scrape calls its fields, and several scrapes may do so at the
// same time.
type Source struct {
	Stats func() hearsay.Stats
	// Problems returns each kind of problem, and whether the agent has it. It may be nil.
	Problems func() []Problem
	// Culprits has the members that cause problems, each with a code. It may be nil, and is read only after Problems.
	Culprits iter.Seq2[string, string]
	// DataAge returns the Age of [hearsay.Node.Freshness]. It may be nil.
	DataAge func() time.Duration
	// Saves returns how often state was saved, and how often that failed; nil
	// without a data directory.
	Saves func() (done, failed uint64)
	// HTTP returns how many requests were answered, by the first digit of the
	// status, and how many streams of events are open; nil without an interface.
	HTTP func() (answers [6]uint64, streams int)
	// Refused returns how many clients the interface turned away, by reason; nil
	// without an interface.
	Refused func() map[string]uint64
	// DNS returns the number of questions by type of record, of answers by code, of answers that
	// were truncated, and of connections that were closed since too many were open. Nil without
	// DNS.
	DNS func() (queries, answers map[string]uint64, truncated, refusedConns uint64)
	// HeldInstances returns how many instances of services are offered as a last resort; nil without a
	// catalogue.
	HeldInstances func() int
	// Tallies is [catalog.Reader.Tallies]; nil without a catalogue.
	Tallies func() map[string]map[catalog.Status]int
	// Instances returns the instances of all services of the cluster. It is used if Tallies is nil.
	Instances func() iter.Seq[catalog.Instance]
	// Checks counts the checks of this agent by status; nil without a catalogue.
	Checks func() map[catalog.Status]int
	// Replaced returns how many dead members have a live successor of the same name; nil: the
	// metric is left out.
	Replaced func() int
	// Keys returns how many ring keys the node accepts, and for how long it has sealed with
	// the present one; nil where traffic is plaintext.
	Keys func() (accepted int, age time.Duration)
	// AuditLost returns how many lines of the audit log could not be written. It may be nil.
	AuditLost func() uint64
	// Certificates returns the certificate that expires first in each file for TLS. It may be nil.
	Certificates func() []Certificate
	// Datacenters returns the numbers about other datacenters. It may be nil.
	Datacenters func() Datacenters
	Version     string
	// Name is the name of the node, and Datacenter that of its cluster, if it has one.
	Name, Datacenter string
	// Cluster is the cluster's ID. Insecure is set where traffic is plaintext.
	Cluster  string
	Insecure bool
}

// Problem is a kind of problem that an agent can have.
type Problem struct {
	Code, Severity string
	Present        bool
}

// Certificate is a certificate that the agent uses or trusts.
type Certificate struct {
	Setting  string        // that names its file, such as "tls-cert"
	Left     time.Duration // until it expires; negative afterwards
	Lifetime time.Duration // from the beginning of its validity to the end
}

// Handler serves the numbers of a source, of the Go runtime and of the process.
func Handler(s Source) (http.Handler, error) {
	registry := prometheus.NewRegistry()
	for _, c := range []prometheus.Collector{
		NewCollector(s), collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	} {
		if err := registry.Register(c); err != nil {
			return nil, err
		}
	}
	return promhttp.HandlerFor(registry, promhttp.HandlerOpts{Registry: registry}), nil
}

// NewCollector returns the collector of a source.
func NewCollector(s Source) prometheus.Collector { return collector{s} }

type collector struct{ Source }

// Describe implements prometheus.Collector.
func (c collector) Describe(descs chan<- *prometheus.Desc) {
	for _, d := range allDescs {
		descs <- d
	}
}

var allDescs []*prometheus.Desc

func desc(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc("hearsay_"+name, help, labels, nil)
	allDescs = append(allDescs, d)
	return d
}

var (
	buildInfo   = desc("build_info", "Always 1; the labels say which program runs.", "version", "go")
	clusterInfo = desc("cluster_info", "Always 1; the labels say which cluster, and whether its traffic is encrypted.", "cluster", "sealed")
	agentInfo   = desc("agent_info", "Always 1; the labels name the cluster, its datacenter, and this node.", "cluster_id", "dc", "member")
	culprit     = desc("member_problem", "1 for a member that is down, or is the cause of a broken path of this node.", "member", "code")
	problem     = desc("problem", "1 while the agent has the problem with this code; hearsay info shows its cause and its remedy.", "code", "severity")
	dataAge     = desc("data_age_seconds", "Time since this node last had evidence that it lacked nothing that its peers had; 0 while it is current.")
	members     = desc("members", "Members that this node knows, including itself.", "state")
	replaced    = desc("members_replaced", "Dead members whose name another member has taken.")
	twin        = desc("twin", "1 while another process runs with the key of this node.")
	partition   = desc("partition_suspected", "1 while so many members are missing that a network partition is suspected.")
	deaf        = desc("deaf_seconds", "Seconds since this node last heard from another member, although some should have sent packets; 0 normally.")
	clockAhead  = desc("clock_ahead_seconds", "How far the clock of this host is ahead of the clocks of most members; negative if it is behind.")
	clocksWrong = desc("clocks_wrong", "Members whose clocks are wrong, including this node.")
	held        = desc("members_held", "Dead members that discovery still lists, since too many failed at once.")
	health      = desc("local_health", "Local health score: 0 is healthy; the higher it is, the longer are this node's timeouts.")
	hotRumors   = desc("hot_rumors", "Rumors that are still being spread.")
	metaKeys    = desc("metadata_keys", "Keys in the metadata of all members.")
	facts       = desc("facts", "Deprecated name of hearsay_metadata_keys.")
	shared      = desc("shared_facts", "Keys of shared facts that hold a value.")
	sharedBytes = desc("shared_facts_bytes", "Bytes of shared facts, keys and values.")
	snapshotAge = desc("members_age_seconds", "Age of the list of members that readers see.")

	wireSent        = desc("wire_sent_bytes_total", "Bytes sent: encrypted datagrams, and frames before TLS.", "lane")
	zonesSent       = desc("other_zones_sent_bytes_total", "Bytes sent to members of other zones, before encryption.")
	wireReceived    = desc("wire_received_bytes_total", "Bytes received, including refused datagrams.", "lane")
	packetsSent     = desc("packets_sent_total", "Datagrams sent.")
	packetsReceived = desc("packets_received_total", "Datagrams received.")
	packetsDropped  = desc("packets_dropped_total", "Packets, frames and messages dropped, including those that slow subscribers lost.", "reason")
	framesSent      = desc("frames_sent_total", "Frames sent on streams.")
	framesReceived  = desc("frames_received_total", "Frames received on streams.")
	streamsOpened   = desc("streams_opened_total", "Streams opened by either side.")
	streamsOpen     = desc("streams_open", "Streams open now.")

	probes        = desc("probes_total", "Probes that ended, answered or not.")
	probeFailures = desc("probe_failures_total", "Probes that were not answered within a period.")
	probeRTT      = desc("probe_rtt_seconds", "Round-trip times of direct probes.")
	reports       = desc("reports_total", "Reports of applications about members; reports that were combined count once.", "outcome")
	unreachable   = desc("members_unreachable", "Suspects that no member can reach, while too few members answer to declare them dead.")
	flapping      = desc("members_flapping", "Members that are back after repeated losses, and that discovery does not list yet.")
	degraded      = desc("members_degraded", "Live members that many others fail to reach, or that fail their applications.")
	suspicions    = desc("suspicions_total", "Members that became suspect.")
	deaths        = desc("deaths_total", "Members that were declared dead.")
	falseDeaths   = desc("false_deaths_total", "Members that were declared dead, and later refuted it.")
	refutations   = desc("refutations_total", "Times that this node refuted being suspect or dead.")
	pauses        = desc("pauses_total", "Times that this process was paused, as when its host was suspended.")
	misplaced     = desc("misplaced_total", "Times that a member could not reach this node at its advertised address, and got its datagrams from another one.")
	syncs         = desc("syncs_total", "Anti-entropy exchanges that this node began.")
	joins         = desc("joins_total", "Seeds that answered a join.")
	joinFailures  = desc("join_failures_total", "Seeds that did not answer a join, or refused it.")

	published       = desc("events_published_total", "Messages and queries that this node has sent.")
	delivered       = desc("events_delivered_total", "Messages of others delivered here.")
	duplicates      = desc("events_duplicate_total", "Copies of messages that this node already had.")
	repaired        = desc("events_repaired_total", "Messages of others that this node had to ask for.")
	missed          = desc("events_missed_total", "Messages that this node has missed for good, since no member keeps them any more.")
	copies          = desc("events_relays_sent_total", "Copies of messages passed on, for the first time or again.", "reason")
	messageBytes    = desc("events_sent_bytes_total", "Bytes sent for messages before encryption, by purpose.", "part")
	messageQueue    = desc("events_queue_bytes", "Bytes of messages that wait to be sent.")
	messageWindow   = desc("events_window_bytes", "Bytes of messages kept for members that missed them.")
	messageInFlight = desc("events_in_flight", "Messages of this node that are still on their way to some members.")
	messageLatency  = desc("events_receipt_seconds", "Time until a message of this node had reached all members.")
	directSent      = desc("events_to_members_sent_total", "Messages sent to single members, one for each of them.")
	directReceived  = desc("events_to_members_received_total", "Messages that were sent to this node alone.")
	directFailed    = desc("events_to_members_failed_total", "Messages to single members that were refused, or whose member was gone before it had them.")
	queries         = desc("queries_received_total", "Queries of others that are for this node.")
	answers         = desc("query_answers_received_total", "Answers to queries of this node.")

	sharedMissing  = desc("shared_facts_missing", "Writes of shared facts that other members have and this node lacks.")
	sharedDiverged = desc("shared_facts_diverged_total", "Times that a peer with the same writes held other values, which is repaired.")
	sharedUnspread = desc("shared_facts_unspread", "Writes of shared facts by this node that some members may lack.")
	sharedSpread   = desc("shared_facts_spread_seconds", "Time until all members were known to have a write of shared facts by this node.")
	sharedInStep   = desc("shared_facts_in_step_seconds", "Time since another member last had exactly the same writes.")

	httpAnswers = desc("http_answers_total", "Requests answered, by class of status.", "class")
	httpStreams = desc("http_streams_open", "Streams of events, messages, queries or answers open now.")
	httpRefused = desc("http_refused_total", "Connections and blocking queries that were refused, since too many were open, no file descriptor was left, or the TLS handshake failed.", "reason")
	tlsExpiry   = desc("tls_certificate_expiry_seconds", "Time until the first certificate in the file of a setting expires; negative afterwards.", "setting")
	tlsLifetime = desc("tls_certificate_lifetime_seconds", "Whole period of validity of that certificate.", "setting")

	heldInstances = desc("service_instances_held", "Instances that are offered as a last resort, since no instance of their service is usable.")
	checks        = desc("checks", "Health checks of this agent, by status.", "status")
	dnsQueries    = desc("dns_queries_total", "Queries over DNS, by type of record.", "type")
	dnsAnswers    = desc("dns_answers_total", "Answers over DNS, by code.", "code")
	dnsTruncated  = desc("dns_truncated_total", "Answers over DNS that were truncated to fit into a packet.")
	dnsRefused    = desc("dns_connections_refused_total", "Connections for DNS over TCP that were closed, since too many were open.")
	ringKeys      = desc("ring_keys", "Ring keys that the node accepts: more than one while a key is replaced.")
	ringKeyAge    = desc("ring_key_age_seconds", "Age of the ring key with which the node encrypts, as far as it knows.")

	stateSaves    = desc("state_saves_total", "Times that the state was saved to the data directory.")
	stateFailures = desc("state_save_failures_total", "Times that the state could not be saved.")
	auditLost     = desc("audit_lines_lost_total", "Lines of the audit log that could not be written.")
)

// The kinds of metrics, for the table below.
const (
	gauge = prometheus.GaugeValue
	count = prometheus.CounterValue
)

// value is one value of a metric.
type value struct {
	desc   *prometheus.Desc
	kind   prometheus.ValueType
	number float64
	label  string // empty: the metric has no label
}

// valuesOf returns the values that are numbers in the statistics of a node.
func valuesOf(s *hearsay.Stats) []value {
	m := &s.Messages
	return []value{
		{members, gauge, float64(s.Alive), "alive"},
		{members, gauge, float64(s.Suspect), "suspect"},
		{members, gauge, float64(s.Dead), "dead"},
		{members, gauge, float64(s.Left), "left"},
		{partition, gauge, float64(min(s.Missing, 1)), ""},
		{deaf, gauge, s.Deaf.Seconds(), ""},
		{clockAhead, gauge, s.ClockAhead.Seconds(), ""},
		{clocksWrong, gauge, float64(len(s.WrongClocks)), ""},
		{held, gauge, float64(s.Held), ""},
		{health, gauge, float64(s.Health), ""},
		{hotRumors, gauge, float64(s.HotRumors), ""},
		{metaKeys, gauge, float64(s.MetaKeys), ""},
		{facts, gauge, float64(s.MetaKeys), ""},
		{snapshotAge, gauge, s.SnapshotAge.Seconds(), ""},
		{wireSent, count, float64(s.DatagramBytesSent), "datagram"},
		{wireSent, count, float64(s.StreamBytesSent), "stream"},
		{zonesSent, count, float64(s.OtherZoneBytesSent), ""},
		{wireReceived, count, float64(s.DatagramBytesReceived), "datagram"},
		{wireReceived, count, float64(s.StreamBytesReceived), "stream"},
		{packetsSent, count, float64(s.DatagramsSent), ""},
		{packetsReceived, count, float64(s.DatagramsReceived), ""},
		{framesSent, count, float64(s.FramesSent), ""},
		{framesReceived, count, float64(s.FramesReceived), ""},
		{streamsOpened, count, float64(s.StreamsOpened), ""},
		{streamsOpen, gauge, float64(s.StreamsOpen), ""},
		{probes, count, float64(s.Probes), ""},
		{probeFailures, count, float64(s.ProbeFailures), ""},
		{unreachable, gauge, float64(s.Unreachable), ""},
		{flapping, gauge, float64(s.Flapping), ""},
		{degraded, gauge, float64(s.Degraded), ""},
		{suspicions, count, float64(s.Suspicions), ""},
		{deaths, count, float64(s.Deaths), ""},
		{falseDeaths, count, float64(s.FalseDeaths), ""},
		{refutations, count, float64(s.Refutations), ""},
		{pauses, count, float64(s.Pauses), ""},
		{misplaced, count, float64(s.Misplaced), ""},
		{syncs, count, float64(s.Syncs), ""},
		{joins, count, float64(s.Joins), ""},
		{joinFailures, count, float64(s.JoinFailures), ""},
		{shared, gauge, float64(s.Shared.Keys), ""},
		{sharedBytes, gauge, float64(s.Shared.Bytes), ""},
		{sharedMissing, gauge, float64(s.Shared.Missing), ""},
		{sharedDiverged, count, float64(s.Shared.Divergences), ""},
		{sharedUnspread, gauge, float64(s.Shared.Unspread), ""},
		{sharedInStep, gauge, s.Shared.InStep.Seconds(), ""},
		{published, count, float64(m.Published), ""},
		{delivered, count, float64(m.Delivered), ""},
		{duplicates, count, float64(m.Duplicates), ""},
		{repaired, count, float64(m.Repaired), ""},
		{missed, count, float64(m.Missed), ""},
		{copies, count, float64(m.Relays - m.Retransmits), "first"},
		{copies, count, float64(m.Retransmits), "again"},
		{messageBytes, count, float64(m.BytesEager), "eager"},
		{messageBytes, count, float64(m.BytesRepair), "repair"},
		{messageBytes, count, float64(m.BytesControl), "control"},
		{messageBytes, count, float64(m.BytesDirect), "direct"},
		{directSent, count, float64(m.DirectSent), ""},
		{directReceived, count, float64(m.DirectReceived), ""},
		{directFailed, count, float64(m.DirectFailed), ""},
		{messageQueue, gauge, float64(m.QueueBytes), ""},
		{messageWindow, gauge, float64(m.WindowBytes), ""},
		{messageInFlight, gauge, float64(m.InFlight), ""},
		{queries, count, float64(m.Queries), ""},
		{answers, count, float64(m.Answers), ""},
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(metrics chan<- prometheus.Metric) {
	s := c.Stats()
	send := func(d *prometheus.Desc, kind prometheus.ValueType, v float64, labels ...string) {
		metrics <- prometheus.MustNewConstMetric(d, kind, v, labels...)
	}
	send(buildInfo, gauge, 1, c.Version, runtime.Version())
	send(clusterInfo, gauge, 1, c.Cluster, strconv.FormatBool(!c.Insecure))
	send(agentInfo, gauge, 1, c.Cluster, c.Datacenter, strings.ToValidUTF8(c.Name, "?"))
	for _, v := range valuesOf(&s) {
		if v.label == "" {
			send(v.desc, v.kind, v.number)
		} else {
			send(v.desc, v.kind, v.number, v.label)
		}
	}
	if c.Datacenters != nil {
		new(c.Datacenters()).collect(send)
	}
	copied := 0.0
	if s.Twin.IsValid() {
		copied = 1
	}
	send(twin, gauge, copied)
	for _, d := range s.Drops {
		send(packetsDropped, count, float64(d.Count), d.Reason)
	}
	for outcome := hearsay.OK; outcome <= hearsay.Failing; outcome++ {
		send(reports, count, float64(s.Reports[outcome]), outcome.String())
	}
	metrics <- prometheus.MustNewConstHistogram(probeRTT, s.ProbeRTT.Count, s.ProbeRTT.Sum.Seconds(), cumulative(&s.ProbeRTT))
	metrics <- doubling(messageLatency, s.Messages.Latency.Counts[:], s.Messages.Latency.Sum, s.Messages.Latency.Bound)
	metrics <- doubling(sharedSpread, s.Shared.Spread.Counts[:], s.Shared.Spread.Sum, s.Shared.Spread.Bound)
	c.collectProblems(send)
	c.collectAgent(send)
}

// collectProblems sends what is wrong with the agent.
func (c collector) collectProblems(send func(*prometheus.Desc, prometheus.ValueType, float64, ...string)) {
	if c.DataAge != nil {
		send(dataAge, gauge, c.DataAge().Seconds())
	}
	if c.Problems == nil {
		return
	}
	for _, p := range c.Problems() {
		present := 0.0
		if p.Present {
			present = 1
		}
		send(problem, gauge, present, p.Code, p.Severity)
	}
	if c.Culprits != nil {
		for member, code := range c.Culprits {
			send(culprit, gauge, 1, member, code)
		}
	}
}

// collectAgent sends the metrics of what the agent has besides its node.
func (c collector) collectAgent(send func(*prometheus.Desc, prometheus.ValueType, float64, ...string)) {
	if c.Replaced != nil {
		send(replaced, gauge, float64(c.Replaced()))
	}
	if c.HTTP != nil {
		answers, streams := c.HTTP()
		for class := 2; class < len(answers); class++ {
			send(httpAnswers, count, float64(answers[class]), strconv.Itoa(class)+"xx")
		}
		send(httpStreams, gauge, float64(streams))
	}
	if c.Refused != nil {
		for reason, n := range c.Refused() {
			send(httpRefused, count, float64(n), reason)
		}
	}
	if c.Certificates != nil {
		for _, cert := range c.Certificates() {
			send(tlsExpiry, gauge, cert.Left.Seconds(), cert.Setting)
			send(tlsLifetime, gauge, cert.Lifetime.Seconds(), cert.Setting)
		}
	}
	if c.HeldInstances != nil {
		send(heldInstances, gauge, float64(c.HeldInstances()))
	}
	if c.Tallies != nil {
		collectServices(c.Tallies(), send)
	} else if c.Instances != nil {
		collectServices(talliesOf(c.Instances()), send)
	}
	if c.Checks != nil {
		for status, n := range c.Checks() {
			send(checks, gauge, float64(n), string(status))
		}
	}
	if c.DNS != nil {
		queries, answers, truncated, refused := c.DNS()
		for kind, n := range queries {
			send(dnsQueries, count, float64(n), kind)
		}
		for code, n := range answers {
			send(dnsAnswers, count, float64(n), code)
		}
		send(dnsTruncated, count, float64(truncated))
		send(dnsRefused, count, float64(refused))
	}
	if c.Keys != nil {
		accepted, age := c.Keys()
		send(ringKeys, gauge, float64(accepted))
		send(ringKeyAge, gauge, age.Seconds())
	}
	if c.AuditLost != nil {
		send(auditLost, count, float64(c.AuditLost()))
	}
	if c.Saves != nil {
		done, failed := c.Saves()
		send(stateSaves, count, float64(done))
		send(stateFailures, count, float64(failed))
	}
}

// doubling converts counts per bucket to a Prometheus histogram. The last bucket has no upper
// bound.
func doubling(d *prometheus.Desc, counts []uint64, total time.Duration, bound func(int) time.Duration) prometheus.Metric {
	buckets := make(map[float64]uint64, len(counts)-1)
	sum := uint64(0)
	for i, n := range counts {
		sum += n
		if i < len(counts)-1 {
			buckets[bound(i).Seconds()] = sum
		}
	}
	return prometheus.MustNewConstHistogram(d, sum, total.Seconds(), buckets)
}

// cumulative returns the buckets as Prometheus wants them: each counts all that
// is not above its bound.
func cumulative(h *hearsay.Histogram) map[float64]uint64 {
	buckets := make(map[float64]uint64, len(hearsay.ProbeRTTBounds))
	sum := uint64(0)
	for i, bound := range hearsay.ProbeRTTBounds {
		sum += h.Counts[i]
		buckets[bound] = sum
	}
	return buckets
}
