package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

type messageCmd struct {
	Send  messageSendCmd  `cmd:"" help:"Send a message to members."`
	Watch messageWatchCmd `cmd:"" help:"Print messages as they arrive, until interrupted."`
}

// filter holds the flags that choose members.
type filter struct {
	Node []string `placeholder:"NAME" help:"Send only to members with these names; * is a wildcard."`
	Tag  []string `placeholder:"KEY=VALUE" help:"Send only to members with this metadata; * is a wildcard."`
	Zone string   `placeholder:"ZONE" help:"Send only to members whose metadata places them in this zone."`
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
	Ordered bool          `help:"Deliver the message after all earlier messages from this agent."`
	Wait    time.Duration `placeholder:"TIME" help:"Wait up to this long for all members to receive the message. Exit with code 1 if some have not received it, or if the agent is stale."`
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
		return fmt.Errorf("%d of %s did not confirm it: they are dead or unreachable", missing, counted(report.Live, "member"))
	case missing > 0:
		return fmt.Errorf("%s not confirmed it yet", membersHave(missing, report.Live))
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
	have := membersHave(r.Reached, r.Live) + " it"
	if (!c.direct() || c.absent(r) > 0) && (len(c.Node)+len(c.Tag) > 0 || c.Zone != "") {
		have += ", to deliver it or to pass it on,"
	}
	if r.Done && r.Reached < r.Live {
		return fmt.Sprintf("%s; the agent stopped waiting for the others after %s", have, seconds(r.ElapsedSeconds))
	}
	return fmt.Sprintf("%s after %s", have, seconds(r.ElapsedSeconds))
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
