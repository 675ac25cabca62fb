package httpapi

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/backup"
	"github.com/hearsay-gossip/hearsay/view"
)

// restorePath is the path of the request whose body is a backup.
const restorePath = transferPath + "/restore"

// onAllFacts needs a level on all keys, and on all nodes and services, since external ones are facts.
func onAllFacts(level acl.Level) permission {
	about := aboutOf(acl.Key, level) + ", " + aboutOf(acl.Node, level) + " and " + aboutOf(acl.Service, level) + " for the whole cluster"
	return permission{about, func(c *caller, _ *http.Request) error {
		for _, resource := range []acl.Resource{acl.Node, acl.Service, acl.Key} { // the audit log names the last
			if err := c.needAccess(acl.Access{Resource: resource, Level: level, Below: true}); err != nil {
				return err
			}
		}
		return nil
	}}
}

// backup writes all shared facts of one moment.
func (h *hearsayKV) backup(w http.ResponseWriter, r *http.Request) error {
	if err := known(r.URL.Query()); err != nil {
		return err
	}
	h.reader.wait(r.Context())
	w.Header().Set("Content-Type", "application/json")
	if r.Method != http.MethodHead {
		_ = backup.Write(w, h.node.Facts("").Snapshot(), time.Now()) // an error means that the client is gone
	}
	return nil
}

// restore makes the shared facts equal to the backup in the body.
func (h *hearsayKV) restore(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	dryRun, errDry := flagOf(q, "dry-run")
	keepOthers, errKeep := flagOf(q, "keep-others")
	for _, err := range []error{known(q, "dry-run", "keep-others"), errDry, errKeep} {
		if err != nil {
			return err
		}
	}
	entries, err := backup.Read(http.MaxBytesReader(w, r.Body, backup.SizeMax))
	if errors.Is(err, backup.ErrInvalid) {
		return refuse(http.StatusBadRequest, api.ReasonBadJSON, err.Error()+"; nothing was changed")
	} else if err != nil {
		return bodyRefusal(err, "backup", api.ReasonBodyLimit)
	}
	h.reader.wait(r.Context())
	facts := h.node.Facts("")
	plan := backup.NewPlan(facts.Snapshot(), entries, time.Now(), keepOthers)
	if !dryRun {
		if err := plan.Apply(r.Context(), facts, time.Now); err != nil {
			refused := refusalOf(err)
			return refuse(refused.status, refused.Reason, refused.Problem.Error+"; the restore is incomplete and can be repeated")
		}
	}
	plan.Report.Problem = h.agent.Describe().Problem
	return ok(w, plan.Report)
}

// keys lists the keys of all types that begin with ?prefix=, with their last writers. ?search= keeps
// those that contain a text in any case, and ?merged those of counters, sets and registers.
// ?separator= folds keys into folders, and ?limit= ends the list.
func (h *hearsayKV) keys(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	if err := known(q, "prefix", "search", "merged", "separator", "limit"); err != nil {
		return err
	}
	merged, err := flagOf(q, "merged")
	if err != nil {
		return err
	}
	limit := -1
	if text := q.Get("limit"); text != "" {
		if limit, err = strconv.Atoi(text); err != nil || limit < 1 {
			return invalid("limit", text)
		}
	}
	prefix, search, separator := q.Get("prefix"), strings.ToLower(q.Get("search")), q.Get("separator")
	out, caller := []api.KVKey{}, callerOf(r)
	for e := range view.Entries(h.reader.facts(r.Context()).Snapshot(), prefix) {
		if merged && e.Type == "value" || search != "" && !strings.Contains(strings.ToLower(e.Key), search) || !caller.sees(acl.Key, e.Key) {
			continue
		}
		rest, below := strings.CutPrefix(e.Key, prefix)
		if !below { // the prefix reaches into the name of a part
			continue
		}
		key, folder := e.Key, false
		if at := strings.Index(rest, separator); separator != "" && at >= 0 {
			key, folder = e.Key[:len(prefix)+at+len(separator)], true
		}
		if len(out) == 0 || out[len(out)-1].Key != key {
			if len(out) == limit {
				break
			}
			out = append(out, api.KVKey{Key: key})
		}
		if !folder {
			noteEntry(&out[len(out)-1], &e)
		}
	}
	noteFound(w, len(out) > 0)
	return ok(w, out)
}

// noteEntry adds one of the entries of a key to its description.
func noteEntry(k *api.KVKey, e *view.Entry) {
	if !slices.Contains(k.Types, e.Type) {
		k.Types = append(k.Types, e.Type)
	}
	if e.Time.After(k.Time) {
		k.Writer, k.Time = e.Dot.Origin.String(), e.Time.UTC()
	}
}
