package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/internal/agent/configfile"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
)

// connection holds the flags that say how to reach an agent.
type connection struct {
	HTTP       string        `name:"http" placeholder:"HOST:PORT" env:"HEARSAY_HTTP" help:"Address of the agent's HTTP API: host:port, https://host:port or unix:///path (default ${default_http})."`
	TokenFile  string        `placeholder:"FILE" env:"HEARSAY_TOKEN_FILE" help:"File containing the token to send to the agent."`
	CAFile     string        `name:"ca-file" placeholder:"FILE" env:"HEARSAY_CA_FILE" help:"CA certificates for verifying the agent's certificate (default: the system's CAs)."`
	ClientCert string        `placeholder:"FILE" env:"HEARSAY_CLIENT_CERT" help:"TLS client certificate, if the agent requires client authentication."`
	ClientKey  string        `placeholder:"FILE" env:"HEARSAY_CLIENT_KEY" help:"Private key for the certificate (default: read from the certificate file)."`
	Timeout    time.Duration `default:"20s" env:"HEARSAY_TIMEOUT" help:"How long to wait for the agent."`

	kept *client.Client // see keep
}

// localConnection is a connection for commands that a unit runs beside the agent, whatever its settings are.
type localConnection struct {
	connection
	Config string `placeholder:"FILE" help:"Take the defaults of --http and --token-file from the agent's configuration file."`
}

// readConfig reads that file. It is no hook of the parser, because any other hook of the same command would silently hide it.
func (c *localConnection) readConfig(t *terminal) error {
	if c.Config == "" {
		return nil
	}
	settings, err := configfile.Load(c.Config)
	c.HTTP, c.TokenFile = cmp.Or(c.HTTP, settings["http"]), cmp.Or(c.TokenFile, settings["token-file"])
	t.agentCert = settings["tls-cert"]
	return err
}

// AfterApply lets doctor, which has all settings of the agent, recognize it as a [localConnection] does.
func (c *doctorCmd) AfterApply(t *terminal) error {
	t.agentCert = c.TLSCert
	return nil
}

// connectionVars fill in the help of connection.
var connectionVars = map[string]string{"default_http": client.DefaultAddr}

// Validate refuses a timeout that is not above 0.
func (c *connection) Validate() error {
	if c.Timeout <= 0 {
		return fmt.Errorf("--timeout %v: want more than 0s", c.Timeout)
	}
	return nil
}

// client returns a client of the agent.
func (c *connection) client(t *terminal) (*client.Client, error) {
	if c.kept != nil {
		cl := *c.kept
		t.listenTo(&cl)
		return &cl, nil
	}
	token := plaintext.Trim(os.Getenv("HEARSAY_TOKEN"))
	if c.TokenFile != "" {
		var err error
		if token, err = agent.LoadTokenOf(c.TokenFile); err != nil {
			return nil, err
		}
	}
	cl, err := client.New(c.HTTP, client.Options{
		Token: token, CAFile: c.CAFile, ClientCert: c.ClientCert, ClientKey: c.ClientKey, Diagnose: true,
		AgentCert: cmp.Or(os.Getenv("HEARSAY_TLS_CERT"), t.agentCert),
	})
	if err == nil {
		t.listenTo(cl)
	}
	return cl, err
}

// target returns the agent for the commands that this one prints, whether a flag or a variable has named it. It leaves
// out the default address, which is safe for a command that only reads, or has an ID that no other cluster knows.
func (c *connection) target() cmdline.Agent {
	return cmdline.Agent{HTTP: c.HTTP, TokenFile: c.TokenFile, CAFile: c.CAFile, ClientCert: c.ClientCert, ClientKey: c.ClientKey}
}

// fixedTarget is [connection.target] for a command that would change any cluster: no variable can redirect it.
func (c *connection) fixedTarget() cmdline.Agent {
	at := c.target()
	at.HTTP = cmp.Or(at.HTTP, client.DefaultAddr)
	return at
}

// keep makes all later requests use one client. A command with several requests needs that, since the files of
// the token and the certificates may be pipes, which can be read only once.
func (c *connection) keep(t *terminal) (err error) {
	c.kept, err = c.client(t)
	return err
}

// ask calls an agent and returns its answer.
func ask[T any](t *terminal, c *connection, call func(context.Context, *client.Client) (T, error)) (T, error) {
	cl, err := c.client(t)
	if err != nil {
		var none T
		return none, err
	}
	return within(t, c.Timeout, func(ctx context.Context) (T, error) { return call(ctx, cl) })
}

// method turns a method of the client, such as (*client.Client).Lag, into a call for [ask].
func method[T any](m func(*client.Client, context.Context) (T, error)) func(context.Context, *client.Client) (T, error) {
	return func(ctx context.Context, cl *client.Client) (T, error) { return m(cl, ctx) }
}

// reading holds the flags of a command that prints one answer of an agent.
type reading struct {
	connection
	JSON bool `name:"json" help:"Print JSON."`
}

// show calls an agent, and prints its answer: as JSON if that is asked for, and otherwise with text.
func show[T any](t *terminal, r reading, call func(context.Context, *client.Client) (T, error), text func(*terminal, T) error) error {
	answer, err := ask(t, &r.connection, call)
	switch {
	case err != nil:
		return err
	case r.JSON:
		return printJSON(t.stdout, answer)
	}
	return text(t, answer)
}

// showTable is [show] for an answer whose text is a table.
func showTable[T any](t *terminal, r reading, call func(context.Context, *client.Client) (T, error), rows func(T) [][]string) error {
	return show(t, r, call, func(t *terminal, answer T) error { return table(t.stdout, rows(answer)) })
}

// do is [ask] for a request whose response has no content.
func (c *connection) do(t *terminal, call func(context.Context, *client.Client) error) error {
	_, err := ask(t, c, func(ctx context.Context, cl *client.Client) (struct{}, error) { return struct{}{}, call(ctx, cl) })
	return err
}

// within calls a function with a time limit.
func within[T any](t *terminal, limit time.Duration, call func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(t.ctx, limit)
	defer cancel()
	result, err := call(ctx)
	return result, late(err, limit)
}

// errLate: the agent did not answer within --timeout.
var errLate = errors.New("no answer in time")

// late replaces the error of a timeout that the user has set. Other errors stay, also those of
// connections that time out by themselves.
func late(err error, limit time.Duration) error {
	if errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, client.ErrUnavailable) {
		return fmt.Errorf("%w: --timeout is %v", errLate, limit)
	}
	return err
}
