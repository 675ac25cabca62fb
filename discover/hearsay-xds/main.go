// Command hearsay-xds tells Envoy proxies where the services of a hearsay cluster are: a cluster of
// Envoy (CDS) for each service, and its endpoints (EDS), which follow the health of the instances.
// It runs beside an agent, and reads its catalogue over HTTP.
//
//	hearsay-xds --listen 127.0.0.1:18000 --http 127.0.0.1:8500
//
// A passing instance is HEALTHY, with the service's weight. An instance with a warning is DEGRADED, and one that is
// draining or in maintenance mode is DRAINING. An instance is omitted if it is critical, is on a dead node, or has a
// weight of 0. It is also omitted if it has a host name instead of an IP address, or no port, and the log then gives
// the reason.
//
// agent.go reads the catalogue, resources.go converts it to the types of Envoy, feed.go keeps the
// result, and server.go answers proxies.
// It is a separate program, because Envoy's libraries would add ten modules to the agent.
package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"

	"github.com/alecthomas/kong"
)

// settings are the flags of the command.
type settings struct {
	Listen     string   `default:"127.0.0.1:18000" placeholder:"HOST:PORT" env:"HEARSAY_XDS" help:"Address on which Envoy can connect. The traffic is not encrypted (default ${default})."`
	HTTP       string   `name:"http" default:"127.0.0.1:8500" placeholder:"HOST:PORT" env:"HEARSAY_HTTP" help:"Address of the agent's HTTP API: host:port, https://host:port or unix:///path (default ${default})."`
	TokenFile  string   `placeholder:"FILE" env:"HEARSAY_TOKEN_FILE" help:"File containing the token, if the agent requires a token for reads."`
	CAFile     string   `name:"ca-file" placeholder:"FILE" env:"HEARSAY_CA_FILE" help:"CA certificates for verifying the agent's certificate (default: the system's CAs)."`
	ClientCert string   `placeholder:"FILE" env:"HEARSAY_CLIENT_CERT" help:"TLS client certificate, if the agent requires client authentication."`
	ClientKey  string   `placeholder:"FILE" env:"HEARSAY_CLIENT_KEY" help:"Private key for the certificate (default: read from the certificate file)."`
	Service    []string `placeholder:"NAME" help:"Serve only this service; may be repeated."`
}

func main() {
	var s settings
	kong.Parse(&s, kong.Name("hearsay-xds"), kong.Description("Tell Envoy proxies where the services of a hearsay cluster run."))
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	if err := run(ctx, &s, slog.New(slog.NewTextHandler(os.Stderr, nil))); err != nil {
		fmt.Fprintln(os.Stderr, "hearsay-xds:", err)
		os.Exit(1)
	}
}

// run serves proxies until the context ends.
func run(ctx context.Context, s *settings, log *slog.Logger) error {
	from, err := newAgent(s)
	if err != nil {
		return err
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", s.Listen)
	if err != nil {
		return fmt.Errorf("--listen: %w", err)
	}
	feed := newFeed(s.Service, log)
	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	following.Go(func() { from.follow(ctx, feed, log) })
	log.Info("waiting for the catalog", "agent", from.Addr(), "xds", listener.Addr())
	select {
	case <-feed.ready: // before that, a proxy would think that there are no services
	case <-ctx.Done():
		return listener.Close()
	}
	log.Info("serves", "xds", listener.Addr(), "services", feed.clusters.NumResources())
	return feed.serve(ctx, listener)
}

var errToken = errors.New("the file contains no token")

// token returns the token to send to the agent, or "" if there is none.
func (s *settings) token() (string, error) {
	if s.TokenFile == "" {
		return strings.TrimSpace(os.Getenv("HEARSAY_TOKEN")), nil
	}
	text, err := os.ReadFile(s.TokenFile)
	if err != nil {
		return "", fmt.Errorf("--token-file: %w", err)
	}
	token := strings.TrimSpace(string(text))
	if token == "" || strings.ContainsAny(token, "\r\n") {
		return "", fmt.Errorf("--token-file %s: %w", s.TokenFile, errToken)
	}
	return token, nil
}
