package demo

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/discover"
	"github.com/hearsay-gossip/hearsay/internal/agent/ui"
	"github.com/hearsay-gossip/hearsay/internal/base/errno"
)

// server is the node that is an agent and serves the page.
const server = 0

// pageHTTP is where the page is served, unless another process has that address.
const pageHTTP = "127.0.0.1:8510"

// page is the dashboard of a demonstration: that of an agent, with buttons for the nodes.
type page struct {
	cluster *cluster
	http    string // where to serve it
	version string // of the program

	carts    atomic.Pointer[carts] // nil until the load is started
	stopWork context.CancelFunc
	working  sync.WaitGroup

	mu       sync.Mutex // guards the following
	addr     netip.AddrPort
	services map[*hearsay.Node]*discover.Services
	told     int // facts, events and services so far
}

// serve starts the node that serves the page, before all others, and the load on the map.
func (c *cluster) serve(ctx context.Context, http, version string) error {
	c.page = &page{cluster: c, http: http, version: version, services: make(map[*hearsay.Node]*discover.Services)}
	if err := c.startServer(ctx); err != nil {
		return err
	}
	return c.page.work(ctx)
}

func (c *cluster) startServer(ctx context.Context) error {
	if c.page.http != "" {
		return c.start(ctx, server)
	}
	c.page.http = pageHTTP
	err := c.start(ctx, server)
	// Windows denies access to a port that is reserved, as for Hyper-V, or in exclusive use.
	if errno.Is(err, syscall.EADDRINUSE) || errno.Is(err, syscall.EACCES) {
		c.page.http = "127.0.0.1:0"
		err = c.start(ctx, server)
	}
	return err
}

// agent returns the configuration of an agent whose node is to be this one. Development mode keeps
// it on this host, and its HTTP interface with it.
func (p *page) agent(node *hearsay.Config) agent.Config {
	return agent.Config{
		Name: node.Name, Security: agent.Dev, HTTP: p.http, DNS: agent.NoDNS, Logger: node.Logger, Version: p.version,
		Demo: p.handler(),
		Prepare: func(n *hearsay.Config) {
			n.Timing, n.Transport, n.Identity, n.Epoch, n.Seeds = node.Timing, node.Transport, node.Identity, node.Epoch, node.Seeds
		},
	}
}

// served notes where the page is, and the services of the agent.
func (p *page) served(a *agent.Agent) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.addr = a.HTTPAddr()
	p.services[a.Node()] = discover.With(a.Catalog())
}

// url returns the address of the page.
func (p *page) url() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return fmt.Sprintf("http://%s%s", p.addr, ui.Path)
}

// servicesOf returns the services of a node that runs.
func (p *page) servicesOf(node *hearsay.Node) (*discover.Services, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.services[node]; s != nil {
		return s, nil
	}
	s, err := discover.New(node)
	if err == nil {
		p.services[node] = s
	}
	return s, err
}

// forget ends what the page began at a node.
func (p *page) forget(node *hearsay.Node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.services[node]; s != nil {
		s.Close()
	}
	delete(p.services, node)
}

// next numbers what is told, so that no two values are the same.
func (p *page) next() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.told++
	return p.told
}
