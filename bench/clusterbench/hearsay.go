package main

import "github.com/hearsay-gossip/hearsay/internal/command/benchcluster"

func init() {
	libraries[benchcluster.Library] = library{
		module: benchcluster.Module,
		open:   func(s benchcluster.Setup) benchcluster.Cluster { return benchcluster.NewNodes(s) },
	}
}
