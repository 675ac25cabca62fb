package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/internal/base/secretfile"
	"github.com/hearsay-gossip/hearsay/internal/command/validate"
)

// validateCmd takes all settings of the agent, from the same places.
type validateCmd struct {
	agentCmd
	Strict bool     `help:"Exit with code 1 if there are warnings."`
	Paths  []string `arg:"" optional:"" name:"path" help:"Check only these files or directories of service definitions."`
}

// Help is shown below the line of the command.
func (validateCmd) Help() string {
	return "Accepts the same flags, environment variables and configuration file as hearsay agent. " +
		"It checks the settings, the key, token and certificate files that they refer to, and the service definitions in --service-dir. " +
		"It opens no ports and writes nothing, so it is safe to use while the agent is running. " +
		"If it finds errors, it prints each error with its file and line, and exits with code 2."
}

// check returns what is wrong with the settings, and with the files without which the agent does not start.
func (c *agentCmd) check() error {
	cfg, err := c.config()
	if err != nil {
		return err
	}
	return cmp.Or(cfg.Validate(), agent.ValidateFiles(cfg))
}

// checkAgain is like check inside a running agent. It opens no files if one is a pipe or the like, which may block.
func (c *agentCmd) checkAgain() error {
	if !slices.ContainsFunc(c.Inputs(), secretfile.IsOneShot) {
		return cmp.Or(c.check(), c.checkData())
	}
	cfg, err := c.config()
	if err != nil {
		return err
	}
	return cmp.Or(cfg.Validate(), c.checkData())
}

// checkBeside is like checkAgain for settings that follow those of a running agent. A file that is also wrong for
// that agent, such as a ring.key that was removed, is no mistake of the new settings.
func (c *agentCmd) checkBeside(running *agentCmd) error {
	err := c.checkAgain()
	if err == nil {
		return nil
	}
	if former := running.checkAgain(); former != nil && former.Error() == err.Error() {
		return nil
	}
	return err
}

// checkRest checks the definitions of services and the environment, which do not keep the agent from starting. It also
// notes a missing data directory.
func (c *agentCmd) checkRest(t *terminal) (found validate.Result, err error) {
	if c.ServiceDir != "" {
		if _, err = os.ReadDir(c.ServiceDir); err != nil {
			err = fmt.Errorf("service-dir: %w", err)
		} else {
			found, err = validate.Definitions([]string{c.ServiceDir}, c.CheckCommands)
		}
	}
	var unknown []string
	for _, name := range unknownVariables(t) {
		unknown = append(unknown, "environment variable "+name+" is not a setting; if it worked before an upgrade, see the changelog")
	}
	found.Warnings = append(unknown, found.Warnings...)
	found.Notes = append(c.dataNotes(), found.Notes...)
	return found, err
}

func (c *validateCmd) Run(t *terminal) error {
	var found validate.Result
	var err error
	what := ""
	if len(c.Paths) > 0 {
		found, err = validate.Definitions(c.Paths, true)
	} else {
		found, err = c.checkRest(t)
		what, err = "settings, ", errors.Join(c.check(), err)
	}
	warnings := found.Warnings
	for _, w := range slices.Concat(found.Notes, warnings) {
		t.warnf("%s", w)
	}
	if err != nil {
		return usagef("%w", err)
	}
	if c.Strict && len(warnings) > 0 {
		return errors.New(counted(len(warnings), "warning") + " with --strict")
	}
	return t.printf("valid: %s%s, %s\n", what, counted(found.Services, "service"), counted(found.Checks, "check"))
}
