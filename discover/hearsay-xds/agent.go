package main

import (
	"context"
	"log/slog"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// retryEvery is the pause before an agent that does not answer is asked again.
const retryEvery = 200 * time.Millisecond

// agent is the agent whose catalogue is read.
type agent struct{ *client.Client }

func newAgent(s *settings) (*agent, error) {
	token, err := s.token()
	if err != nil {
		return nil, err
	}
	c, err := client.New(s.HTTP, client.Options{Token: token, CAFile: s.CAFile, ClientCert: s.ClientCert, ClientKey: s.ClientKey})
	return &agent{c}, err
}

// follow gives a feed the catalogue and its changes, until the context ends. While the agent does not
// answer, or does not know its cluster yet, the feed stays as it is.
func (a *agent) follow(ctx context.Context, to *feed, log *slog.Logger) {
	failing := false
	for ctx.Err() == nil {
		err := a.read(ctx, func(n *api.ServiceNews) {
			if n.Kind == api.ChangeCurrent && failing {
				failing = false
				log.Info("the agent answers again")
			}
			to.take(n)
		})
		if ctx.Err() == nil && !failing {
			failing = true
			log.Warn("the agent does not answer; proxies keep what they have", "agent", a.Addr(), "err", err)
		}
		select {
		case <-time.After(retryEvery):
		case <-ctx.Done():
		}
	}
}

// read passes on the news of one connection until it ends.
func (a *agent) read(ctx context.Context, each func(*api.ServiceNews)) error {
	for n, err := range a.ServiceNews(ctx) {
		if err != nil {
			return err
		}
		each(&n)
	}
	return nil
}
