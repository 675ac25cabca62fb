package main

import (
	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
)

func init() {
	earlier := configure
	configure = func(cfg *agent.Config, options *client.Options) {
		earlier(cfg, options)
		cfg.DataOwner = "first.default"
	}
}
