package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/alecthomas/kong"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type messageCmd struct {
	Send  messageSendCmd  `cmd:"" help:"Send a message to members."`
	Watch messageWatchCmd `cmd:"" help:"Print messages as they arrive, until interrupted."`
}

// filter holds the flags that choose members.
type filter struct {
	Node []string `placeholder:"NAME" help:"Only for members with these names; * stands for any text."`
	Tag  []string `placeholder:"KEY=VALUE" help:"Only for members with this metadata; * stands for any text."`
	Zone string   `placeholder:"ZONE" help:"Only for members whose metadata has this zone."`
}

func (f *filter) shape() (api.Filter, error) {
	out := api.Filter{Names: f.Node, Zone: f.Zone}
	for _, tag := range f.Tag {
		key, value, found := strings.Cut(tag, "=")
		if !found || key == "" {
			return out, usagef("tag %q: want KEY=VALUE", tag)
		}
		if out.Tags == nil {
			out.Tags = make(map[string]string)
		}
		if _, twice := out.Tags[key]; twice {
			return out, usagef("tag %q: given twice", key)
		}
		out.Tags[key] = value
	}
	return out, nil
}

// payload holds the flags for the payload of a message or query.
type payload struct {
	Payload source `arg:"" optional:"" help:"The payload (default: none); - reads standard input."`
	File    string `placeholder:"FILE" help:"Read the payload from a file."`
}

func (p *payload) read(t *terminal) ([]byte, error) { return p.Payload.read(t, p.File, payloadMax) }

// payloadMax is more than an agent takes.
const payloadMax = 64<<20 + 1

type messageSendCmd struct {
	connection
	Name string `arg:"" name:"topic" help:"Topic of the message."`
	payload
	filter
	Ordered bool          `help:"Deliver it after all messages that this agent sent before."`
	Wait    time.Duration `placeholder:"TIME" help:"Wait up to this long until all members have it; exit with 1 if some do not, or the agent is stale."`
	JSON    bool          `name:"json" help:"Print JSON."`
}

func (c *messageSendCmd) Run(t *terminal) error {
	if err := errors.Join(topic(c.Name), atLeast("wait", c.Wait, 0)); err != nil {
		return err
	}
	body, err := c.payload.read(t)
	if err != nil {
		return err
	}
	to, err := c.filter.shape()
	if err != nil {
		return err
	}
	report, err := ask(t, &c.connection, func(ctx context.Context, cl *client.Client) (api.SendReport, error) {
		return cl.Send(ctx, client.Message{Topic: c.Name, Payload: body, Ordered: c.Ordered, Filter: to, Wait: c.Wait})
	})
	if err != nil {
		return err
	}
	warnOfNobody(t, report.Matched)
	absent := c.absent(&report)
	if absent > 0 && *report.Matched > 0 {
		t.warnf("%d of the names belong to no live member", absent)
	}
	switch {
	case c.JSON:
		err = printJSON(t.stdout, report)
	case report.Matched != nil && *report.Matched == 0:
		err = t.printf("sent %s to no member\n", report.ID)
	case c.Wait > 0:
		err = t.printf("sent %s: %s\n", report.ID, c.describe(&report))
	default:
		err = t.printf("sent %s to %s\n", report.ID, counted(report.Live, "member"))
	}
	switch missing := report.Live - report.Reached; {
	case err != nil, c.Wait == 0:
		return err
	case missing > 0 && report.Done:
		return fmt.Errorf("%d of %d members did not confirm it: they are dead or unreachable", missing, report.Live)
	case missing > 0:
		return fmt.Errorf("%d of %d members have not confirmed it yet", missing, report.Live)
	case report.Stale != "":
		return fmt.Errorf("the agent is stale (%s), so there may be more members than it has reached", escape(report.Stale))
	case absent > 0:
		return errors.New("not all members that are named have it")
	}
	return nil
}

// absent returns how many members that are named are not live, if nothing but their names chooses them.
func (c *messageSendCmd) absent(r *api.SendReport) int {
	if r.Matched == nil || len(c.Tag) > 0 || c.Zone != "" || strings.Contains(strings.Join(c.Node, ""), "*") {
		return 0
	}
	return max(len(slices.Compact(slices.Sorted(slices.Values(c.Node))))-*r.Matched, 0)
}

// warnOfNobody warns if a filter matches no member that the agent knows.
func warnOfNobody(t *terminal, matched *int) {
	if matched != nil && *matched == 0 {
		t.warnf("no live member matches the names, tags and zone given")
	}
}

// describe says how many members have a message.
func (c *messageSendCmd) describe(r *api.SendReport) string {
	have := "have it"
	if (!c.direct() || c.absent(r) > 0) && (len(c.Node)+len(c.Tag) > 0 || c.Zone != "") {
		have = "have it, to deliver it or to pass it on,"
	}
	if r.Done && r.Reached < r.Live {
		return fmt.Sprintf("%d of %d members %s; the agent stopped waiting for the others after %s", r.Reached, r.Live, have, seconds(r.ElapsedSeconds))
	}
	return fmt.Sprintf("%d of %d members %s after %s", r.Reached, r.Live, have, seconds(r.ElapsedSeconds))
}

// direct reports whether the message goes straight to the members that are named, and to
// no others.
func (c *messageSendCmd) direct() bool {
	return len(c.Node) > 0 && !c.Ordered && !strings.Contains(strings.Join(c.Node, ""), "*")
}

// topic refuses an invalid topic.
func topic(name string) error {
	const most = 128
	if name == "" || len(name) > most {
		return usagef("name of %d bytes: want 1 to %d", len(name), most)
	}
	return nil
}

// atLeast refuses a value that is below a bound.
func atLeast[T cmp.Ordered](flag string, v, least T) error {
	if v < least {
		return usagef("--%s %v: want %v or more", flag, v, least)
	}
	return nil
}

// seconds prints a short time.
func seconds(s float64) string {
	return time.Duration(s * float64(time.Second)).Round(10 * time.Microsecond).String()
}

type messageWatchCmd struct {
	connection
	Names       []string      `arg:"" optional:"" name:"topic" help:"Only these topics."`
	Members     bool          `help:"Also print members that join, leave, fail or change."`
	Exec        string        `placeholder:"COMMAND" help:"Run a program for each message, one at a time, with the payload as its input. For a shell write: sh -c '…'."`
	ExecTimeout time.Duration `placeholder:"TIME" help:"Stop a command after this time (default: never)."`
	Count       int           `placeholder:"N" help:"Stop after N messages."`
	JSON        bool          `name:"json" help:"Print one JSON object per line."`

	word string // what the output calls the things that arrive: message or event
}

// Help is shown below the line of the command.
func (messageWatchCmd) Help() string {
	return "No shell runs the command of --exec: it is split at spaces outside of quotes. It finds the kind of the event in HEARSAY_EVENT (user, " +
		"member-join, member-leave, member-failed or member-update), its topic or member in HEARSAY_EVENT_NAME, and also what Serf tells its handlers. " +
		"With --members and without --count it first runs for each live member, as for one that joins. " +
		"A command that fails is reported, and not run again."
}

func (c *messageWatchCmd) Run(t *terminal, parsed *kong.Context) error {
	c.word = "message"
	if c.Members || strings.HasPrefix(parsed.Command(), "event ") { // scripts that use hearsay event may expect "event"
		c.word = "event"
	}
	wrong := []error{atLeast("count", c.Count, 0), atLeast("exec-timeout", c.ExecTimeout, 0)}
	for _, name := range c.Names {
		wrong = append(wrong, topic(name))
	}
	if c.Exec != "" && c.JSON {
		wrong = append(wrong, usagef("want --exec or --json, not both"))
	}
	if err := errors.Join(wrong...); err != nil {
		return err
	}
	cl, err := c.client(t)
	if err != nil {
		return err
	}
	if c.Exec != "" {
		return c.handle(t, cl)
	}
	r := c.roster(t, cl)
	if err := c.begin(r); err != nil {
		return err
	}
	count := 0
	for e, err := range c.news(r, c.events(t, r.patience, cl)) {
		if err != nil {
			return err
		}
		if err := c.print(t, &e); err != nil {
			return err
		}
		if count++; count == c.Count {
			return nil
		}
	}
	return nil
}

func (c *messageWatchCmd) roster(t *terminal, cl *client.Client) *roster {
	return &roster{lives: lives{}, t: t, patience: new(patience), client: cl, timeout: c.Timeout}
}

// begin decides what the reader knows at first. A handler that runs until it is interrupted knows nobody, and so
// is told of all live members. Other readers wait for what happens next.
func (c *messageWatchCmd) begin(r *roster) error {
	if !c.Members || (c.Exec != "" && c.Count == 0) {
		return nil
	}
	return r.assume()
}

// news returns the events that the reader is told.
func (c *messageWatchCmd) news(r *roster, events iter.Seq2[api.Event, error]) iter.Seq2[api.Event, error] {
	if c.Members {
		return r.news(events)
	}
	return func(yield func(api.Event, error) bool) {
		for e, err := range events {
			if e.Kind != api.KindResync && !yield(e, err) {
				return
			}
		}
	}
}

// events returns the events that match the flags, each message once, and a resync for each gap.
func (c *messageWatchCmd) events(t *terminal, p *patience, cl *client.Client) iter.Seq2[api.Event, error] {
	kinds := []string{api.KindMessage}
	if c.Members {
		kinds = slices.Concat(kinds, slices.Sorted(maps.Keys(memberKinds)), []string{"suspected", "forgotten"})
	}
	return func(yield func(api.Event, error) bool) {
		known, again := told{}, false
		for e, err := range follow(t, p, func(ctx context.Context) iter.Seq2[api.Event, error] {
			known.again, known.fresh, again = again, true, true
			if known.again {
				return cl.NewsSince(ctx, known.latest, kinds, c.Names)
			}
			return cl.News(ctx, false, kinds, c.Names)
		}) {
			if e.Kind == api.KindResync {
				known.resync(e.Time)
			}
			if known.first(e.Message) && !yield(e, err) {
				return
			}
		}
	}
}

// handle runs the command for each event.
func (c *messageWatchCmd) handle(t *terminal, cl *client.Client) error {
	t, release := untilHangup(t)
	defer release()
	h, err := newHandler(t, c.Exec, c.ExecTimeout)
	if err != nil {
		return err
	}
	r := c.roster(t, cl)
	if err := persist(t, r.patience, c.Timeout, func(ctx context.Context) error { return h.introduce(ctx, cl) }); err != nil {
		return err
	}
	if err := c.begin(r); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(t.ctx)
	waiting := &waitingEvents{events: make(chan *api.Event, backlogEvents)}
	h.behind = func() string { return counted(len(waiting.events), c.word) }
	var reader sync.WaitGroup
	var failure error
	reader.Go(func() { failure = waiting.fill(c.events(t.with(ctx), r.patience, cl)) })
	failed := c.handleAll(t, h, r, waiting)
	cancel()
	reader.Wait()
	if client.ReasonOf(failed) != "" { // the stream was refused for the same reason
		return failed
	}
	return errors.Join(failure, failed)
}

// handleAll runs the command for each event until the stream ends, or the number that the user has
// set is reached.
func (c *messageWatchCmd) handleAll(t *terminal, h *handler, r *roster, waiting *waitingEvents) error {
	count, failed := 0, 0
	for e, err := range c.news(r, waiting.all) {
		switch {
		case err != nil, t.ctx.Err() != nil:
			return err
		case e.Kind == api.KindLagged, e.Kind == api.KindMissed:
			t.warnf("%s lost", counted(e.Count, c.word))
			continue
		case isReplaced(&e):
			continue
		}
		env, input := describe(&e, r.lives)
		if err := h.run(t.ctx, env, input); err != nil && t.ctx.Err() == nil {
			failed++
			t.warnf("%s: %s", h.command[0], err)
		}
		if count++; count == c.Count {
			break
		}
	}
	if failed > 0 && t.ctx.Err() == nil {
		return fmt.Errorf("the command failed for %d of %s", failed, counted(count, c.word))
	}
	return nil
}

func (c *messageWatchCmd) print(t *terminal, e *api.Event) error {
	if c.JSON {
		return printLine(t.stdout, e)
	}
	at := e.Time.Local().Format("15:04:05.000")
	m := e.Message
	switch {
	case e.Member != nil:
		return t.printf("%s  %s  %s  %s\n", at, serfKind(e), escape(e.Member.Name), e.Member.Address)
	case e.Kind == api.KindLagged || m == nil:
		return t.printf("%s  -- %d or more %ss lost: this reader is too slow, or was away\n", at, e.Count, c.word)
	case e.Kind == api.KindMissed:
		return t.printf("%s  -- %d %ss of %s missed: no member has them any more\n", at, e.Count, c.word, escape(m.OriginName))
	}
	return t.printf("%s  %s  from %s  %s\n", at, escape(m.Topic), escape(m.OriginName), shown(m.Payload))
}

// shown returns a payload as one line of text. A payload above 1 KiB is truncated: to 1 KiB, or to
// 32 bytes if it is binary, since most such bytes take four characters.
func shown(b *api.Bytes) string {
	if b == nil {
		return ""
	}
	most := 1024
	if len(*b) <= most {
		return escape(string(*b))
	}
	if begin := string((*b)[:64]); len(escape(begin)) > 2*len(begin) {
		most = 32
	}
	return escape(string((*b)[:most])) + "… (" + strconv.Itoa(len(*b)) + " bytes)"
}

type queryCmd struct {
	connection
	Name string `arg:"" name:"topic" help:"Topic of the query."`
	payload
	filter
	For  time.Duration `default:"5s" placeholder:"TIME" help:"How long to wait for answers (default 5s). In addition, the agent may take --timeout to reply."`
	Acks bool          `help:"Make each member confirm that it got the query, and print how many did."`
	JSON bool          `name:"json" help:"Print one JSON object per line."`
}

func (c *queryCmd) Run(t *terminal) error {
	if err := errors.Join(topic(c.Name), atLeast("for", c.For, time.Millisecond)); err != nil {
		return err
	}
	body, err := c.payload.read(t)
	if err != nil {
		return err
	}
	to, err := c.filter.shape()
	if err != nil {
		return err
	}
	cl, err := c.client(t)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(t.ctx, c.For+c.Timeout)
	defer cancel()
	answers := 0
	for news, err := range cl.Query(ctx, api.QueryRequest{
		Topic: c.Name, Payload: body, Filter: to, TimeoutSeconds: c.For.Seconds(), WantAck: c.Acks,
	}) {
		if err != nil && t.ctx.Err() != nil {
			return fmt.Errorf("interrupted after %s", counted(answers, "answer"))
		}
		if err == nil {
			err = c.print(t, &news)
		}
		if err != nil {
			return late(err, c.Timeout)
		}
		if news.Answer != nil {
			answers++
		}
	}
	return nil
}

func (c *queryCmd) print(t *terminal, news *api.QueryNews) error {
	if c.JSON {
		return printLine(t.stdout, news)
	}
	switch a, s := news.Answer, news.Stats; {
	case a != nil && a.Lagged > 0:
		return t.printf("-- %d answers lost: this reader is too slow\n", a.Lagged)
	case a != nil:
		return t.printf("%s  after %s  %s\n", escape(a.Name), seconds(a.ElapsedSeconds), shown(&a.Payload))
	case s != nil:
		warnOfNobody(t, s.Matched)
		acks := ""
		if c.Acks {
			acks = fmt.Sprintf("%d members have confirmed the query, ", s.Acks)
		}
		_, err := fmt.Fprintf(t.stderr, "%s%s, %d of %d members reached, %s\n", acks, counted(s.Answers, "answer"), s.Reached, s.Live, seconds(s.ElapsedSeconds))
		return err
	}
	return nil
}

type answerCmd struct {
	connection
	Name  string `arg:"" name:"topic" help:"Topic of the queries to answer."`
	Text  source `arg:"" optional:"" help:"The answer to each query; - reads it from standard input."`
	Exec  string `placeholder:"COMMAND" help:"Run a shell command for each query, with the payload as its input; the answer is its output."`
	Count int    `placeholder:"N" help:"Stop after N queries."`
}

func (c *answerCmd) Run(t *terminal) error {
	t, release := untilHangup(t)
	defer release()
	if (c.Text.text != "") == (c.Exec != "") {
		return usagef("want either a text or --exec")
	}
	if err := errors.Join(topic(c.Name), atLeast("count", c.Count, 0)); err != nil {
		return err
	}
	cl, err := c.client(t)
	if err != nil {
		return err
	}
	text, err := c.Text.read(t, "", payloadMax)
	if err != nil {
		return err
	}
	count := 0
	for q, err := range follow(t, new(patience), func(ctx context.Context) iter.Seq2[api.Question, error] { return cl.Questions(ctx, c.Name) }) {
		switch {
		case err != nil:
			return err
		case q.Lagged > 0:
			t.warnf("%d queries were lost: answers take too long", q.Lagged)
			continue
		}
		if err := c.answer(t, cl, &q, text); err != nil {
			t.warnf("query of %s: %s", q.AskerName, err)
		}
		if count++; count == c.Count {
			return nil
		}
	}
	return nil
}

// answer answers one question within its time.
func (c *answerCmd) answer(t *terminal, cl *client.Client, q *api.Question, text []byte) error {
	ctx, cancel := context.WithTimeout(t.ctx, time.Duration(q.SecondsLeft*float64(time.Second)))
	defer cancel()
	if c.Exec != "" {
		var err error
		if text, err = execute(ctx, t, c.Exec, q); err != nil {
			return err
		}
	}
	err := cl.Answer(ctx, q.ID, text)
	if errors.Is(err, context.DeadlineExceeded) {
		return errors.New("too late: the query has timed out")
	}
	return err
}
