package main

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

const (
	// progressAsks is how often within --timeout a restore asks for its progress, so that one slow answer does not end it.
	progressAsks = 4
	// blindRate is the time that a restore gets for each byte while its agent answers, but cannot tell the progress:
	// an older one, or another one behind a load balancer. That is 100 kB a second, which a slow link manages.
	blindRate = 10 * time.Microsecond
)

// restore sends a backup. The response comes only at the end, so it asks the agent meanwhile whether that gets on.
func (p *progress) restore(ctx context.Context, cl *client.Client, from io.Reader, o client.RestoreOptions) (api.RestoreReport, error) {
	o.ID = rand.Text()
	quiet := *cl
	quiet.OnProblem(func(string) {}) // the restore names them
	asking, cancel := context.WithCancel(ctx)
	var asker sync.WaitGroup
	asker.Go(func() {
		p.track(asking, func() (api.RestoreProgress, error) { return quiet.RestoreProgress(asking, o.ID) })
	})
	defer asker.Wait()
	defer cancel()
	return cl.Restore(ctx, &pacedInput{from, p}, o)
}

// track renews the limit whenever the agent has got on, until ctx ends.
func (p *progress) track(ctx context.Context, ask func() (api.RestoreProgress, error)) {
	var last api.RestoreProgress
	sent, sentAt := p.sent.Load(), time.Now()
	for sleep.For(ctx, p.limit/progressAsks) {
		if now := p.sent.Load(); now != sent { // sending has renewed it
			sent, sentAt = now, time.Now()
			continue
		}
		now, err := ask()
		_, refused := errors.AsType[*client.Error](err)
		cannotTell := refused || (err == nil && !now.Running)
		switch {
		case err == nil && now != last:
			last = now
			p.renew()
		case cannotTell && time.Since(sentAt) < time.Duration(sent)*blindRate:
			p.renew()
		}
	}
}
