package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"

	"github.com/hearsay-gossip/hearsay/agent"
	"github.com/hearsay-gossip/hearsay/internal/command/validate"
)

// validateCmd takes all settings of the agent, from the same places.
type validateCmd struct {
	agentCmd
	Strict bool     `help:"Exit with 1 after warnings, too."`
	Paths  []string `arg:"" optional:"" name:"path" help:"Check only these files or directories of service definitions."`
}

// Help is shown below the line of the command.
func (validateCmd) Help() string {
	return "Takes the flags, variables and configuration file of hearsay agent. It checks them, the key, tokens and certificates that they name, " +
		"and the definitions in --service-dir. It opens no port and writes nothing, so it can run beside the agent. " +
		"Exits with 2 if there is a mistake, and prints each with its file and line."
}

func (c *validateCmd) Run(t *terminal) error {
	var warnings []string
	var errs []error
	what, paths, commands := "", c.Paths, true
	if len(paths) == 0 {
		cfg, err := c.config()
		if err == nil {
			err = cmp.Or(cfg.Validate(), agent.ValidateFiles(cfg))
		}
		errs, what, commands = append(errs, err), "settings, ", c.CheckCommands
		for _, name := range unknownVariables(t) {
			warnings = append(warnings, "environment variable "+name+" is not a setting")
		}
		if _, err := os.ReadDir(c.ServiceDir); c.ServiceDir != "" && err != nil {
			errs = append(errs, fmt.Errorf("service-dir: %w", err))
		} else if c.ServiceDir != "" {
			paths = []string{c.ServiceDir}
		}
	}
	found, err := validate.Definitions(paths, commands)
	warnings = append(warnings, found.Warnings...)
	for _, w := range warnings {
		t.warnf("%s", w)
	}
	if err := errors.Join(append(errs, err)...); err != nil {
		return usagef("%w", err)
	}
	if c.Strict && len(warnings) > 0 {
		return errors.New(counted(len(warnings), "warning") + " with --strict")
	}
	return t.printf("valid: %s%s, %s\n", what, counted(found.Services, "service"), counted(found.Checks, "check"))
}
