package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/internal/command/cmdline"
	"github.com/hearsay-gossip/hearsay/internal/command/migrate"
)

type migrateCmd struct {
	Check   migrateCheckCmd   `cmd:"" help:"Report what will work, what will behave differently and what blocks the migration, and suggest agent settings."`
	Nodes   migrateNodesCmd   `cmd:"" help:"Copy the external nodes of Consul, with their services and checks."`
	Records migrateRecordsCmd `cmd:"" help:"Copy the policies, roles, tokens and prepared queries of Consul."`
	Compare migrateCompareCmd `cmd:"" help:"Check that clients get the same instances, keys and permissions from Consul and from hearsay."`
}

// consulAccess ends the help of the commands that read from Consul.
const consulAccess = "To connect to Consul, the command uses Consul's environment variables: CONSUL_HTTP_TOKEN, CONSUL_HTTP_TOKEN_FILE, CONSUL_HTTP_AUTH, CONSUL_HTTP_SSL, " +
	"CONSUL_HTTP_SSL_VERIFY, CONSUL_CACERT, CONSUL_CAPATH, CONSUL_CLIENT_CERT, CONSUL_CLIENT_KEY and CONSUL_TLS_SERVER_NAME."

// both returns the clients of a Consul agent and of the hearsay agent.
func (c *connection) both(t *terminal, consul string) (*migrate.Consul, *client.Client, error) {
	to, err := c.client(t)
	if err != nil {
		return nil, nil, err
	}
	// Both have the same default address. Consul would take the writes, and keep the copies for good.
	if same, err := client.New(consul, client.Options{}); err == nil && same.Addr() == to.Addr() {
		return nil, nil, fmt.Errorf("%s is the address of both Consul and hearsay: name that of hearsay with --http%w", to.Addr(), silent{errUsage})
	}
	if _, err := within(t, c.Timeout, to.Info); client.ReasonOf(err) == "" && errors.As(err, new(*client.Error)) {
		return nil, nil, fmt.Errorf("%s is no agent of hearsay: name one with --http: %w", to.Addr(), err)
	}
	from, err := migrate.Open(consul, os.Getenv, c.Timeout)
	return from, to, err
}

type migrateCheckCmd struct {
	ConfigDir string        `placeholder:"DIR" help:"Consul's configuration directory on this host (default: /etc/consul.d, if it exists)."`
	Write     string        `placeholder:"FILE" help:"Also write the settings to this file, which must not exist, and Consul's default token to FILE.token."`
	Writers   []string      `name:"write-networks" placeholder:"CIDR" help:"If Consul runs without ACLs, the networks of the containers and hosts that write to it, or 'none'."`
	JSON      bool          `name:"json" help:"Print JSON."`
	Timeout   time.Duration `default:"20s" help:"How long to wait for each response from Consul."`
	From      string        `arg:"" name:"address" help:"HTTP address of the Consul agent on this host."`
}

// Help is shown below the line of the command.
func (migrateCheckCmd) Help() string {
	return "Inspects a running Consul cluster and its configuration files, without changing them. " +
		"The exit code is 1 if something blocks the migration or could not be read.\n\n" + consulAccess
}

// usualConfigDir is where Consul's packages keep its configuration.
const usualConfigDir = "/etc/consul.d"

func (c *migrateCheckCmd) Run(t *terminal) error {
	if err := atLeast("timeout", c.Timeout, time.Millisecond); err != nil {
		return err
	}
	from, err := migrate.Open(c.From, os.Getenv, c.Timeout)
	if err != nil {
		return err
	}
	defer from.Close()
	if _, err := os.Stat(usualConfigDir); c.ConfigDir == "" && err == nil {
		c.ConfigDir = usualConfigDir
	}
	options := migrate.Options{ConfigDir: c.ConfigDir, TokenFile: filepath.Base(cmp.Or(c.Write, settingsFile)) + ".token"}
	if given := list(c.Writers); len(given) > 0 {
		options.WriteNetworks = slices.DeleteFunc(given, func(network string) bool { return network == "none" })
	}
	for _, network := range options.WriteNetworks {
		if _, err := netip.ParsePrefix(network); err != nil {
			return fmt.Errorf("--write-networks %q: want a network such as 10.0.0.0/8, or none%w", network, silent{errUsage})
		}
	}
	r, err := migrate.Check(t.ctx, from, options)
	if err != nil {
		return err
	}
	errs := []error{c.print(t, r)}
	if c.Write != "" {
		errs = append(errs, create(c.Write, r.Settings, 0o644)) // the user of the agent has to read it
	}
	if c.Write != "" && r.DefaultToken != "" {
		errs = append(errs, create(c.Write+".token", r.DefaultToken+"\n", 0o600))
	}
	if n := len(r.Blocks); n > 0 {
		errs = append(errs, fmt.Errorf("the move is blocked by %s", counted(n, "finding")))
	}
	if len(r.Unchecked) > 0 {
		errs = append(errs, errors.New("not everything could be checked"))
	}
	return errors.Join(errs...)
}

func (c *migrateCheckCmd) print(t *terminal, r *migrate.Report) error {
	if c.JSON {
		return printJSON(t.stdout, r)
	}
	fmt.Fprintln(t.stdout, escape(fmt.Sprintf("Consul %s, node %s, datacenter %s", r.Version, r.Node, r.Datacenter)))
	for _, section := range []struct {
		head     string
		findings []string
	}{{"Will work", r.Works}, {"Will differ", r.Differs}, {"Blocks the move", r.Blocks}, {"Could not be checked", r.Unchecked}} {
		if len(section.findings) > 0 {
			fmt.Fprintf(t.stdout, "\n%s:\n", section.head)
		}
		for _, finding := range section.findings {
			fmt.Fprintf(t.stdout, "  - %s\n", escape(finding))
		}
	}
	fmt.Fprint(t.stdout, "\nSettings for hearsay agent --config FILE on this host:\n")
	for line := range strings.Lines(r.Settings) {
		if _, err := fmt.Fprintf(t.stdout, "  %s\n", escape(strings.TrimSpace(line))); err != nil {
			return err
		}
	}
	return nil
}

// create writes a new file.
func create(path, text string, mode os.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text)
	return errors.Join(err, f.Close())
}

type migrateNodesCmd struct {
	connection
	From string `arg:"" name:"address" help:"HTTP address of any Consul agent."`
}

// Help is shown below the line of the command.
func (migrateNodesCmd) Help() string {
	return "An external node is a node that runs no agent and was registered through /v1/catalog/register. " +
		"Run this command once for each datacenter. It is safe to repeat, and never removes anything.\n\n" + consulAccess
}

func (c *migrateNodesCmd) Run(t *terminal) error {
	from, to, err := c.both(t, c.From)
	if err != nil {
		return err
	}
	defer from.Close()
	count := 0
	err = migrate.CopyNodes(t.ctx, from, to, func(node string, services int) {
		count++
		fmt.Fprintf(t.stdout, "%s: %s\n", escape(node), counted(services, "service"))
	})
	if err == nil {
		_, err = fmt.Fprintln(t.stdout, "copied: "+counted(count, "external node"))
	}
	return err
}

type migrateRecordsCmd struct {
	connection
	Every time.Duration `placeholder:"TIME" help:"Keep copying at this interval, so that revocations in Consul also take effect in hearsay."`
	From  string        `arg:"" name:"address" help:"HTTP address of any Consul agent."`
}

// Help is shown below the line of the command.
func (migrateRecordsCmd) Help() string {
	return "Copied tokens keep their secrets. Run this command for each datacenter. " +
		"If you run it again, it also deletes its copies of records that have since been deleted from Consul. " +
		"The exit code is 1 if something cannot be copied.\n\n" + consulAccess
}

func (c *migrateRecordsCmd) Run(t *terminal) error {
	from, to, err := c.both(t, c.From)
	if err != nil {
		return err
	}
	defer from.Close()
	for first := true; ; first = false {
		err := c.copy(t, from, to, first)
		if c.Every <= 0 {
			return err
		}
		if err != nil && t.ctx.Err() == nil {
			t.warn(err.Error())
		}
		if !t.sleep(c.Every) {
			return nil
		}
	}
}

// copy copies the records once. Unless that is the first time, it is silent while nothing changes.
func (c *migrateRecordsCmd) copy(t *terminal, from *migrate.Consul, to *client.Client, first bool) error {
	r, err := migrate.ReadRecords(t.ctx, from)
	if err != nil {
		return err
	}
	changes, err := within(t, c.Timeout, func(ctx context.Context) ([]string, error) {
		changes, conflicts, err := r.Copy(ctx, to, false)
		r.Blocks = append(r.Blocks, conflicts...)
		return changes, err
	})
	if err != nil || (!first && len(changes) == 0) {
		return err
	}
	for _, finding := range slices.Concat(r.Differs, r.Blocks) {
		t.warn(finding)
	}
	fmt.Fprintf(t.stdout, "copied: policies %d, roles %d, tokens %d, prepared queries %d; %s\n", r.Policies, r.Roles, r.Tokens, r.Queries, counted(len(changes), "change"))
	if len(r.Blocks) > 0 {
		return fmt.Errorf("%s could not be copied", counted(len(r.Blocks), "record"))
	}
	return nil
}

type migrateCompareCmd struct {
	connection
	Wait     time.Duration `placeholder:"TIME" help:"Repeat the comparison for up to this long, until there are no differences."`
	SkipKeys []string      `placeholder:"PREFIX" sep:"none" help:"Do not compare the keys with this prefix. Repeat the flag for several prefixes."`
	From     string        `arg:"" name:"address" help:"HTTP address of any Consul agent."`
}

// Help is shown below the line of the command.
func (migrateCompareCmd) Help() string {
	return "Compares the passing instances of each service by node, ID, address, port and tags. " +
		"It also compares the value and flags of each key in Consul, and Consul's policies, roles, tokens and prepared queries. " +
		"It prints the differences, and exits with code 1 if there are any. " +
		"If a program keeps writing to Consul until you move it, as Patroni does, pass its prefix to --skip-keys.\n\n" + consulAccess
}

func (c *migrateCompareCmd) Run(t *terminal) error {
	if slices.Contains(c.SkipKeys, "") {
		return usagef("--skip-keys: the prefix is empty, so no key would be compared")
	}
	from, to, err := c.both(t, c.From)
	if err != nil {
		return err
	}
	defer from.Close()
	for end := time.Now().Add(c.Wait); ; {
		found, err := migrate.Compare(t.ctx, from, to, c.SkipKeys)
		switch {
		case err == nil && len(found.Differences) == 0:
			return printSame(t, found)
		case time.Now().Before(end) && (err == nil || client.Retryable(err)):
		case err != nil:
			return err
		default:
			return printDifferences(t, found)
		}
		if !t.sleep(time.Second) {
			return t.ctx.Err()
		}
	}
}

func printSame(t *terminal, found *migrate.Comparison) error {
	if n := len(found.Extra); n > 0 {
		t.warn(fmt.Sprintf("%s only in hearsay, such as %q: an import deletes nothing", counted(n, "key"), found.Extra[:min(n, 10)]))
	}
	if found.Skipped > 0 {
		t.warn(counted(found.Skipped, "key") + " not compared: copy the skipped keys again when you move their program")
	}
	return t.printf("the same: %s, %s, %s\n", counted(found.Instances, "passing instance"), counted(found.Keys, "key"), counted(found.Records, "record"))
}

// printDifferences always returns an error.
func printDifferences(t *terminal, found *migrate.Comparison) error {
	for _, line := range found.Differences {
		fmt.Fprintln(t.stdout, escape(line))
	}
	for _, prefix := range found.Busy[:min(len(found.Busy), 10)] {
		t.warnf("a program holds a lock below %q; repeat the import, and if that program keeps changing its keys, add %s and copy them when you move it",
			prefix, cmdline.Join("--skip-keys="+prefix))
	}
	return errors.New(counted(len(found.Differences), "difference"))
}
