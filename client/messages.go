package client

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"slices"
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
// some are gone, there is a marker [api.KindLagged] with the count 1. That is also so if the agent has
// restarted, unless it knows from its data directory that the reader lacks nothing.
func (c *Client) Messages(ctx context.Context, topics ...string) iter.Seq2[api.Event, error] {
	return c.messages(ctx, false, topics)
}

// RecentMessages is Messages, but begins with the last messages, up to 256, that reached the agent
// before. It is for readers that come back, which may have seen some of them.
func (c *Client) RecentMessages(ctx context.Context, topics ...string) iter.Seq2[api.Event, error] {
	return c.messages(ctx, true, topics)
}

func (c *Client) messages(ctx context.Context, recent bool, topics []string) iter.Seq2[api.Event, error] {
	var at cursor
	return func(yield func(api.Event, error) bool) {
		kinds, again := []string{api.KindMessage}, !at.since.IsZero()
		news := c.News(ctx, recent, kinds, topics)
		if again {
			news = c.NewsSince(ctx, at.since, kinds, topics)
		}
		for e, err := range news {
			if again && at.passed(&e) {
				continue
			}
			at.advance(&e)
			if !yield(e, err) {
				return
			}
		}
	}
}

// cursor is how far a reader of messages has come, by the agent's clock.
type cursor struct {
	since time.Time // of the last message or marker: losses before it were reported
	last  time.Time // of the last message
	taken []string  // IDs of the messages of that time
}

// passed reports whether an event is a message that the reader has had.
func (c *cursor) passed(e *api.Event) bool {
	return e.Kind == api.KindMessage && e.Message != nil && (e.Time.Before(c.last) || slices.Contains(c.taken, e.Message.ID))
}

func (c *cursor) advance(e *api.Event) {
	switch {
	case e.Message != nil:
		if !e.Time.Equal(c.last) {
			c.taken = c.taken[:0]
		}
		c.taken = append(c.taken, e.Message.ID)
		c.since, c.last = e.Time, e.Time
	case c.since.IsZero():
		c.since, c.last = e.Time, e.Time
	case e.Kind == api.KindLagged:
		c.since = e.Time
		if c.last.Sub(e.Time) > time.Second { // the clock went back, so new messages would pass for old ones
			c.last = time.Time{}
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

// eventMax bounds one line of a stream. The largest message that can be configured has 64 MiB, and
// JSON may write each byte as six. Memory is allocated only for what arrives.
const eventMax = 6*64<<20 + 64<<10

// Events returns news about members and the messages that are delivered, from now on and in order.
// The first event is of kind [api.KindResync], and so is each event that stands for lost ones, and one
// that comes when the agent has loaded. A reader that reads the state after each of them misses nothing. The sequence ends after its first
// error. That is the error of ctx if ctx is done, and io.ErrUnexpectedEOF if the agent ends, or
// closes the stream since its reader took nothing for ten seconds.
func (c *Client) Events(ctx context.Context) iter.Seq2[api.Event, error] {
	return eventsAt[api.Event](ctx, c, http.MethodGet, api.Prefix+"events", nil)
}

// eventsAt returns the events of a stream.
func eventsAt[T any](ctx context.Context, c *Client, method, path string, in any) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		var none T
		resp, err := c.send(ctx, method, path, in)
		if err != nil {
			yield(none, err)
			return
		}
		defer resp.Body.Close()
		lines := bufio.NewScanner(resp.Body)
		lines.Buffer(nil, eventMax)
		for lines.Scan() {
			// Each event has one data line, which repeats its kind. Other fields and comments are
			// for browsers.
			data, ok := bytes.CutPrefix(lines.Bytes(), []byte("data: "))
			if !ok {
				continue
			}
			var e T
			if err := json.Unmarshal(data, &e); err != nil {
				if !lines.Scan() { // it is the last line, and cut off
					break
				}
				yield(none, fmt.Errorf("malformed event: %w", err))
				return
			}
			if !yield(e, nil) {
				return
			}
		}
		yield(none, fmt.Errorf("events: %w", endOf(ctx, lines.Err())))
	}
}

func endOf(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil || errors.Is(err, io.ErrUnexpectedEOF):
		return io.ErrUnexpectedEOF
	case errors.Is(err, bufio.ErrTooLong):
		return err
	}
	return fmt.Errorf("%w: %w", io.ErrUnexpectedEOF, err) // HTTP/2 has errors of its own for a broken stream
}
