package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Message is sent to all members by [Client.Send].
type Message struct {
	Topic   string
	Payload []byte
	Ordered bool
	// Filter chooses the members that get it; the zero value chooses all.
	Filter api.Filter
	// Wait is how long Send may wait until all members have the message; 20 s at most.
	Wait time.Duration
}

// Send publishes a message. The reasons of the error are [api.ReasonBadTopic],
// [api.ReasonMessageLimit] and [api.ReasonBackpressure].
func (c *Client) Send(ctx context.Context, m Message) (api.SendReport, error) {
	q := make(url.Values)
	if m.Ordered {
		q.Set("ordered", "1")
	}
	if m.Wait > 0 {
		q.Set("wait", m.Wait.String())
	}
	addFilter(q, &m.Filter)
	return ask[api.SendReport](ctx, c, http.MethodPut, withQuery(api.Prefix+"messages/"+segment(m.Topic), q), rawBody(m.Payload))
}

// Messages returns messages from now on, on some topics or on all. The first event is a resync, as
// in [Client.Events]. There are markers, too: [api.KindLagged] for messages that were lost because
// the reader was slow, and [api.KindMissed] for those that no member has any more. A second range
// over the sequence goes on where the first one stopped. The agent keeps 256 messages of all topics for that; if
// some are gone, there is a marker [api.KindLagged] with the count 1. Those that came just before the agent stopped
// are lost without one.
func (c *Client) Messages(ctx context.Context, topics ...string) iter.Seq2[api.Event, error] {
	return c.messages(ctx, false, topics)
}

// RecentMessages is Messages, but begins with the last messages, up to 256, that reached the agent
// before. It is for readers that come back, which may have seen some of them.
func (c *Client) RecentMessages(ctx context.Context, topics ...string) iter.Seq2[api.Event, error] {
	return c.messages(ctx, true, topics)
}

func (c *Client) messages(ctx context.Context, recent bool, topics []string) iter.Seq2[api.Event, error] {
	var last time.Time             // of the last event, by the agent's clock
	taken := make(map[string]bool) // IDs of the messages of that time
	return func(yield func(api.Event, error) bool) {
		kinds, again := []string{api.KindMessage}, !last.IsZero()
		news := c.News(ctx, recent, kinds, topics)
		if again {
			news = c.NewsSince(ctx, last, kinds, topics)
		}
		for e, err := range news {
			if m := e.Message; m != nil {
				if again && (e.Time.Before(last) || taken[m.ID]) {
					continue
				}
				if e.Time.After(last) {
					clear(taken)
				}
				taken[m.ID] = true
			}
			if e.Message != nil || last.IsZero() {
				last = e.Time
			}
			if !yield(e, err) {
				return
			}
		}
	}
}

// Query asks members. The sequence has their answers as they come, and then the stats. It ends
// after its first error. Breaking out of the range ends the query.
func (c *Client) Query(ctx context.Context, q api.QueryRequest) iter.Seq2[api.QueryNews, error] {
	return func(yield func(api.QueryNews, error) bool) {
		for news, err := range eventsAt[api.QueryNews](ctx, c, http.MethodPost, api.Prefix+"query", q) {
			if !yield(news, err) || err != nil || news.Stats != nil {
				return
			}
		}
	}
}

// Questions returns the queries that the agent's node is asked from now on, on
// some topics or all. [Client.Answer] answers them.
func (c *Client) Questions(ctx context.Context, topics ...string) iter.Seq2[api.Question, error] {
	return eventsAt[api.Question](ctx, c, http.MethodGet, withQuery(api.Prefix+"questions", url.Values{"topic": topics}), nil)
}

// Answer answers a question by its ID. The reason of the error is [api.ReasonUnknownQuery] if the
// member that asked no longer waits.
func (c *Client) Answer(ctx context.Context, question string, payload []byte) error {
	return c.call(ctx, http.MethodPut, api.Prefix+"answers/"+segment(question), rawBody(payload), nil)
}
