package core

import (
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/copies"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/confirm"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/evidence"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/metasync"
	"github.com/hearsay-gossip/hearsay/internal/core/parts/writes"
	"github.com/hearsay-gossip/hearsay/internal/core/route"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
)

// Machines and parts declare the operations of congestion control that they need. The functions in this file
// combine the handles that provide those operations.

func swimCongestion(c *congestion.Control) swim.Congestion {
	return &struct {
		congestion.Sampler
		congestion.Streams
		congestion.Detours
		congestion.Gauge
		congestion.Delays
		congestion.Peers
		congestion.Budget
		congestion.Scouts
	}{c.Sampler, c.Streams, c.Detours, c.Gauge, c.Delays, c.Peers, c.Budget, c.Scouts}
}

func routeCongestion(c *congestion.Control) route.Congestion {
	return &struct {
		congestion.Sampler
		congestion.Streams
		congestion.Detours
		congestion.Gauge
		congestion.Budget
	}{c.Sampler, c.Streams, c.Detours, c.Gauge, c.Budget}
}

func copiesCongestion(c *congestion.Control) copies.Congestion {
	return &struct {
		congestion.Delays
		congestion.Peers
		congestion.Budget
	}{c.Delays, c.Peers, c.Budget}
}

func confirmCongestion(c *congestion.Control) confirm.Congestion {
	return &struct {
		congestion.Delays
		congestion.Peers
		congestion.Budget
	}{c.Delays, c.Peers, c.Budget}
}

func evidenceCongestion(c *congestion.Control) evidence.Congestion {
	return &struct {
		congestion.Sampler
		congestion.Gauge
		congestion.Budget
	}{c.Sampler, c.Gauge, c.Budget}
}

func metasyncCongestion(c *congestion.Control) metasync.Congestion {
	return &struct {
		congestion.Gauge
		congestion.Budget
	}{c.Gauge, c.Budget}
}

func writesCongestion(c *congestion.Control) writes.Congestion {
	return &struct {
		congestion.Gauge
		congestion.Delays
	}{c.Gauge, c.Delays}
}
