package replication_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
)

// These types say how a trace prints a value.
type (
	reply     message.Verdict
	counsel   message.Advice
	outcome   message.Response
	judgement struct {
		verdict replication.Verdict
		awaits  string
	}
)

// describe returns the arguments of a line of the trace, each on one line.
func (w *world) describe(args []any) []any {
	described := make([]any, len(args))
	for i, arg := range args {
		described[i] = w.describeOne(arg)
	}
	return described
}

func (w *world) describeOne(arg any) any {
	switch v := arg.(type) {
	case *node:
		return v.machine.name
	case *machine:
		return v.name
	case place.Phase:
		return []string{"waiting", "greeting", "copying", "serving", "draining", "leaving", "gone"}[v]
	case presence:
		return []string{"dropped", "suspected", "reachable"}[v]
	case reply:
		return []string{"accepted", "differs", "refused"}[v]
	case counsel:
		return []string{"ask again", "keep", "discard"}[message.Advice(v)&^message.Unavailable] + when(message.Advice(v)&message.Unavailable != 0, ", unavailable")
	case judgement:
		return []string{"failed", "must collect", "whole", "doubtful", "partial", "waiting"}[v.verdict] + when(v.awaits != "", " without "+v.awaits)
	case replica.Dot:
		return describeDot(v)
	case replica.Vector:
		return describeVector(v)
	case []replica.Change:
		return describeChanges(v)
	case message.Term:
		return w.describeTerm(v)
	case message.Offer:
		return w.describeTerm(v.Term) + " " + describeVector(v.Seen) + when(v.Complete, " complete")
	case message.Promise:
		return w.describePromise(v)
	case message.Response:
		return describeResponse(v) + when(v.Dot.N > 0, " at "+describeDot(v.Dot)) + when(v.Awaits, ", once the caller's copy has that")
	case outcome:
		return describeResponse(message.Response(v))
	case *operation:
		name := map[message.Op]string{message.Get: "get", message.Put: "put", message.Delete: "delete"}[v.Op]
		return name + " " + v.Key + when(v.Op == message.Put, "="+string(v.Value))
	case *change:
		return fmt.Sprintf("%v (%v)", describeDot(v.dot), w.describeOne(v.of))
	}
	return arg
}

func when(is bool, text string) string {
	if is {
		return text
	}
	return ""
}

func describeDot(d replica.Dot) string { return fmt.Sprintf("w%d:%d", d.Writer, d.N) }

func describeVector(v replica.Vector) string {
	var dots []string
	for _, writer := range slices.Sorted(maps.Keys(v)) {
		dots = append(dots, describeDot(replica.Dot{Writer: writer, N: v[writer]}))
	}
	return "{" + strings.Join(dots, " ") + "}"
}

func describeChanges(changes []replica.Change) string {
	var all []string
	for _, c := range changes {
		key, record := c.Item.Split()
		all = append(all, describeDot(c.Dot)+" "+key+when(record != "", "="+valuesOf(record))+when(record == "", " deleted"))
	}
	return strings.Join(all, ", ")
}

func valuesOf(r replica.Record) string {
	var values []string
	for v := range r.All {
		values = append(values, v.Value)
	}
	return strings.Join(values, "+")
}

func (w *world) describeTerm(t message.Term) string {
	for _, n := range w.runs {
		if n.status.Run == t.Run {
			return fmt.Sprintf("term %d%s", t.N, n.machine.name)
		}
	}
	return "no term"
}

func (w *world) describePromise(p message.Promise) string {
	if !p.Granted {
		return "refuse" + when(p.Term.N > 0, ", it has promised "+w.describeTerm(p.Term))
	}
	return "promise " + describeVector(p.Seen) + when(p.Complete, " complete") + when(p.Saved, " saved") +
		when(p.Writer.N > 0, ", continue "+describeDot(p.Writer))
}

func describeResponse(r message.Response) string {
	name := map[message.Status]string{
		message.OK: "ok", message.Moved: "moved", message.Interrupted: "interrupted", message.Incomplete: "unavailable",
		message.Full: "full", message.NoDisk: "too few disks", message.Outdated: "outdated",
	}[r.Status]
	return name + when(r.Value != "", " "+r.Value)
}
