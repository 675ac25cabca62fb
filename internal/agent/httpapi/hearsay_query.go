package httpapi

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/member"
)

// queryMax bounds how long answers to a query are waited for.
const queryMax = 10 * time.Minute

// hearsayQueries asks other members, and passes their questions on to programs on this host.
type hearsayQueries struct {
	*backend
	topics questionTopics
}

// ask asks members, and streams their answers as server-sent events. The last event has the
// stats.
func (h *hearsayQueries) ask(w http.ResponseWriter, r *http.Request, req api.QueryRequest) error {
	if err := callerOf(r).need(acl.Query, acl.Write, req.Topic); err != nil {
		return err
	}
	if !(req.TimeoutSeconds >= 0 && req.TimeoutSeconds <= queryMax.Seconds()) {
		return badRequest("timeout_seconds: want 0 to " + strconv.FormatFloat(queryMax.Seconds(), 'f', -1, 64))
	}
	// The query ends when its client disconnects.
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	names, err := h.targetNames(w, r, req.Filter.Names)
	if err != nil {
		return err
	}
	to := hearsay.Filter{Names: names, Tags: tagsOf(req.Filter.Tags), Zone: req.Filter.Zone}
	matched := liveMatches(h.node, &to)
	answers, err := h.node.Query(ctx, hearsay.Query{
		Topic: req.Topic, Payload: req.Payload, WantAck: req.WantAck, Filter: to,
		Timeout: time.Duration(req.TimeoutSeconds * float64(time.Second)),
	})
	if err != nil {
		return err
	}
	warnOfLoading(w, h.unloaded()) // the query reaches only the members that are known
	return h.waiters.stream(w, r, func(ctx context.Context, send sender) {
		stop := context.AfterFunc(ctx, cancel)
		defer stop()
		for a := range answers.All() {
			answer := api.Answer{ID: idOf(a.ID), Name: a.Name, Payload: a.Payload, ElapsedSeconds: a.Elapsed.Seconds(), Lagged: a.Lagged}
			if !send(api.QueryNews{Answer: &answer}) {
				return
			}
		}
		st := answers.Stats()
		send(api.QueryNews{Stats: &api.QueryStats{
			Live: st.Live, Reached: st.Reached, Acks: st.Acks, Answers: st.Answers, ElapsedSeconds: st.Elapsed.Seconds(), Matched: matched,
		}})
	})
}

// tagsOf returns the conditions of a filter in a fixed order.
func tagsOf(all map[string]string) []hearsay.Tag {
	var tags []hearsay.Tag
	for _, key := range slices.Sorted(maps.Keys(all)) {
		tags = append(tags, hearsay.Tag{Key: key, Value: all[key]})
	}
	return tags
}

// questions streams the queries that this node is asked, on the topics of
// ?topic= or on all, as server-sent events.
func (h *hearsayQueries) questions(w http.ResponseWriter, r *http.Request) error {
	topics := r.URL.Query()["topic"]
	return h.waiters.subscription(w, r, func(ctx context.Context) func(sender) {
		questions := h.node.Questions(sharding.HideRequests(ctx), topics...)
		return func(send sender) {
			for q := range questions {
				question := questionOf(&q)
				if c := callerOf(r); c != nil && q.Lagged == 0 {
					if !c.sees(acl.Query, q.Topic) {
						continue
					}
					h.topics.remember(question.ID, q.Topic, q.Deadline)
				}
				if !send(question) {
					return
				}
			}
		}
	})
}

func questionOf(q *hearsay.Question) api.Question {
	if q.Lagged > 0 {
		return api.Question{Lagged: q.Lagged}
	}
	id := hearsay.MessageID{Origin: q.AskerID, Epoch: q.Epoch, Seq: q.Seq}
	return api.Question{
		ID: id.String(), Topic: q.Topic, Payload: q.Payload, Asker: idOf(q.AskerID), AskerName: q.AskerName,
		Deadline: q.Deadline.UTC().Round(0), SecondsLeft: time.Until(q.Deadline).Seconds(),
	}
}

// answer answers a question with the body of the request.
func (h *hearsayQueries) answer(w http.ResponseWriter, r *http.Request) error {
	// For a question that no stream has shown, the topic could be any.
	topic, shown := h.topics.of(r.PathValue("question"))
	if err := callerOf(r).needAccess(acl.Access{Resource: acl.Query, Level: acl.Write, Name: topic, Below: !shown}); err != nil {
		return err
	}
	q, known := questionNamed(r.PathValue("question"))
	if !known {
		return refuse(http.StatusNotFound, api.ReasonUnknownQuery, "no such query, or it has ended: "+quote(r.PathValue("question")))
	}
	payload, err := payloadOf(w, r)
	if err != nil {
		return err
	}
	err = h.node.Answer(r.Context(), q, payload)
	return reply(w, struct{}{}, err)
}

// questionTopics has the topics of the questions that streams have shown, since an answer names only
// the ID of its question, and rules are about topics. It is safe for concurrent use.
type questionTopics struct {
	mu    sync.Mutex
	all   map[string]questionTopic
	sweep int // at this size, questions that have ended are dropped
}

type questionTopic struct {
	topic    string
	deadline time.Time
}

func (t *questionTopics) remember(id, topic string, deadline time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.all == nil {
		t.all = make(map[string]questionTopic)
	}
	if len(t.all) >= t.sweep {
		maps.DeleteFunc(t.all, func(_ string, q questionTopic) bool { return time.Now().After(q.deadline) })
		t.sweep = 2*len(t.all) + 64
	}
	t.all[id] = questionTopic{topic, deadline}
}

func (t *questionTopics) of(id string) (topic string, known bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q, known := t.all[id]
	return q.topic, known
}

// questionNamed returns the question that an ID stands for.
func questionNamed(text string) (q hearsay.Question, ok bool) {
	parts := strings.Split(text, ".")
	if len(parts) != 3 {
		return q, false
	}
	id, err1 := member.ParseNodeID(parts[0])
	epoch, err2 := strconv.ParseUint(parts[1], 10, 64)
	seq, err3 := strconv.ParseUint(parts[2], 10, 64)
	q.AskerID, q.Epoch, q.Seq = id, epoch, seq
	return q, err1 == nil && err2 == nil && err3 == nil
}
