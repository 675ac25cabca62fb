package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
	"github.com/hearsay-gossip/hearsay/typed"
)

// Cron runs the jobs that its node owns.
type Cron struct {
	node    hearsay.AnyNode
	keeper  *ring.Keeper
	periods typed.Facts[time.Duration] // of the jobs, by name
	last    typed.Facts[time.Time]     // the start of the last period in which a job ran
	run     func(job string, due time.Time)
}

const (
	// tick is how often a node looks for jobs that are due.
	tick = 100 * time.Millisecond
	// grace outlasts a restart. A stand-in runs the member's jobs meanwhile.
	grace = time.Minute
)

// NewCron starts the scheduler on a node that is ready. It calls run for each job that is due on this node.
func NewCron(ctx context.Context, node hearsay.AnyNode, run func(job string, due time.Time)) (*Cron, error) {
	keeper, err := ring.Of(ctx, node, ring.Options{Grace: grace})
	if err != nil {
		return nil, err
	}
	c := &Cron{
		node: node, keeper: keeper, run: run,
		periods: typed.NewFacts[time.Duration](node.Facts("periods")), last: typed.NewFacts[time.Time](node.Facts("last")),
	}
	node.HandleQueries(ctx, "run", func(_ context.Context, q hearsay.Question) ([]byte, error) {
		job := string(q.Payload)
		if _, found, _ := c.periods.Get(job); !found {
			return nil, fmt.Errorf("no job %q", job)
		}
		run(job, node.Now())
		return []byte(node.Self().Name), nil
	})
	c.runDue(ctx)
	return c, nil
}

// Add schedules a job, and returns when all live members know it.
func (c *Cron) Add(ctx context.Context, job string, period time.Duration) error {
	if period < time.Second {
		return fmt.Errorf("a period of %v, want at least 1s", period)
	}
	dot, err := c.periods.Put(ctx, job, period)
	if err != nil {
		return err
	}
	return c.node.WaitReplicated(ctx, dot, 0)
}

// RunNow asks the owner of a job to run it, and calls done with the owner's name.
func (c *Cron) RunNow(ctx context.Context, job string, done func(name []byte, err error)) {
	owner, found := c.owner(job)
	if !found {
		done(nil, errors.New("no member is reachable"))
		return
	}
	c.node.RequestFunc(ctx, owner, "run", []byte(job), done)
}

// owner returns the member that runs a job. Ring.Owner could name a member that is down.
func (c *Cron) owner(job string) (member.NodeID, bool) {
	reachable := c.keeper.Ring().Replicas([]byte(job)).Reachable()
	if len(reachable) == 0 {
		return member.NodeID{}, false
	}
	return reachable[0].ID, true
}

// runDue runs this node's jobs whose period has begun, now and after each tick.
func (c *Cron) runDue(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	defer c.node.After(tick, func() { c.runDue(ctx) })
	for job, err := range c.periods.All() {
		if owner, _ := c.owner(job.Key); err != nil || owner != c.node.Self().ID {
			continue
		}
		due := c.node.Now().Truncate(job.Value)
		if last, _, _ := c.last.Get(job.Key); !due.After(last) {
			continue
		}
		if _, err := c.last.Put(ctx, job.Key, due); err != nil { // tells the next owner
			log.Print(err)
			if !errors.Is(err, hearsay.ErrUnsaved) { // that write is in effect, so nobody else will run the job
				continue
			}
		}
		c.run(job.Key, due)
	}
}
