package timeline

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// sentences has the text of each kind. The words in braces stand for fields.
var sentences = map[string]string{
	"joined":              "{who} has joined",
	"updated":             "{who} has {update}",
	"suspected":           "{who} is suspected: {by} could not reach it",
	"unreachable":         "{who} is unreachable: dead, or behind a partition",
	"recovered":           "{who} is back",
	"died":                "{who} is dead{detail}",
	"crashed":             "{who} has crashed: its host refuses connections",
	"replaced":            "{who} was replaced: another member has its name",
	"left":                "{who} has left{detail}",
	"forgotten":           "{who} is no longer listed",
	"name-conflict":       "{who} claims a name that {by} already uses",
	"name-resolved":       "{who} no longer has a name conflict",
	"degraded":            "{who} is degraded{detail}",
	"mended":              "{who} is no longer degraded",
	"meta-overdue":        "The metadata of {who} is overdue",
	"meta-current":        "The metadata of {who} is no longer overdue",
	"fact-set":            "{who} published the metadata {key}",
	"fact-deleted":        "{who} deleted the metadata {key}",
	"partition-suspected": "The network may be partitioned: {members} became unreachable at once",
	"partition-over":      "A partition is no longer suspected",
	"health-changed":      "The local health score of this agent is {count}, where 0 is healthy",
	"paused":              "This agent's process was paused{detail}",
	"self-refuted":        "This agent has refuted a suspicion by {by}",
	"identity-outdated":   "Another member has a newer record of this agent: its disk was rolled back, or a copy of it runs",
	"resync":              "The timeline lacks {events} about members, because too many arrived at once",

	"key-set":     "{who} set the key {key}",
	"key-deleted": "{who} deleted the key {key}",
	"key-merged":  "{who} changed the counter, set or register {key}",
	"key-expired": "The key {key} has expired",
	"key-voided":  "The key {key} was removed, because its writer is gone",

	api.KindMessage:          `{who} sent the message "{topic}"{detail}`,
	api.KindServiceAdded:     "{who} offers {owner}",
	api.KindServiceUpdated:   "{who} has changed the registration of {owner}",
	api.KindServiceRemoved:   "{who} no longer offers {owner}",
	api.KindServiceDown:      "On {who}, {owner} is down{detail}",
	api.KindServiceInDoubt:   "On {who}, {owner} may be down{detail}",
	api.KindServiceBack:      "On {who}, {owner} is back with its node",
	api.KindCheckChanged:     "On {who}, the check {check} of {owner} is {status}{detail}",
	api.KindCheckRemoved:     "On {who}, the check {check} of {owner} was removed",
	api.KindMaintenanceBegan: "On {who}, {owner} is in maintenance{detail}",
	api.KindMaintenanceEnded: "On {who}, {owner} is no longer in maintenance",
	api.KindProblemBegan:     "{who} has the problem {problem}{detail}",
	api.KindProblemEnded:     "{who} no longer has the problem {problem}",
	api.KindAgentStarted:     "This agent has started",
	api.KindAgentStopped:     "This agent has stopped",
	api.KindGap:              "Entries of the {span} before this time may be missing{detail}",
}

// Describe returns the text of an entry. It names nothing but what the fields of the entry have.
func Describe(e *api.TimelineEntry) string {
	switch e.Kind {
	case api.KindKeysChanged:
		return fmt.Sprintf("%s of keys%s%s %s%s", counted(e.Changes, "change"), optional(" below ", e.Key), optional(" by ", e.Member), within(e), optional(", ", e.Detail))
	case api.KindServicesChanged:
		return fmt.Sprintf("%d changes of instances and checks%s%s %s", e.Changes, optional(" of the service ", e.Service), optional(" on ", e.Member), within(e))
	case api.KindMembersChanged:
		return fmt.Sprintf("%d changes of members, their metadata or their problems %s", e.Changes, within(e))
	}
	var text strings.Builder
	rest := cmp.Or(sentences[e.Kind], "{kind}: {who}{detail}")
	for rest != "" {
		var plain, name string
		plain, rest, _ = strings.Cut(rest, "{")
		name, rest, _ = strings.Cut(rest, "}")
		text.WriteString(plain)
		text.WriteString(field(e, name))
	}
	switch {
	case e.Changes > 1:
		fmt.Fprintf(&text, " (the last of %d changes %s)", e.Changes, within(e))
	case e.Kind == api.KindAgentStarted && !e.First.IsZero():
		text.WriteString(", " + field(e, "span") + " after its last record")
	}
	return text.String()
}

// field returns the text for a word in braces.
func field(e *api.TimelineEntry, name string) string {
	switch name {
	case "kind":
		return e.Kind
	case "who":
		return cmp.Or(e.Member, "A member")
	case "by":
		return cmp.Or(e.By, "another member")
	case "owner":
		return ownerOf(e)
	case "key":
		return e.Key
	case "topic":
		return e.Topic
	case "check":
		return e.Check
	case "problem":
		return e.Problem
	case "status":
		return e.Status
	case "detail":
		return optional(": ", e.Detail)
	case "update":
		return cmp.Or(e.Detail, "restarted, or changed its name or address")
	case "count":
		return strconv.Itoa(e.Count)
	case "members":
		return counted(e.Count, "member")
	case "events":
		return counted(e.Count, "event")
	case "span":
		return max(e.Time.Sub(e.First).Round(time.Second), time.Second).String()
	}
	return ""
}

func counted(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}

func ownerOf(e *api.TimelineEntry) string {
	switch e.Service {
	case "":
		return "the node"
	case e.Instance:
		return "the service " + e.Service
	}
	return "the service " + e.Service + " (" + e.Instance + ")"
}

func within(e *api.TimelineEntry) string { return "within " + field(e, "span") }

// optional returns a text with the words before it, or nothing if it is empty.
func optional(before, text string) string {
	if text == "" {
		return ""
	}
	return before + text
}
