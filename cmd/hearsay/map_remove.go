package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

type mapRemoveCmd struct {
	connection
	Yes bool `help:"Do not ask for a confirmation."`
	namedMap
}

// Help is shown below the line of the command.
func (mapRemoveCmd) Help() string {
	return "An agent keeps its files of a map that you have removed from its settings, and a map of that name waits for them. " +
		"The command shows these files, and deletes them at all running agents whose settings no longer name the map. " +
		"Keys of which they were the last copy are lost. It needs the management token."
}

func (c *mapRemoveCmd) Run(t *terminal) error {
	if err := c.keep(t); err != nil {
		return err
	}
	found, err := c.request(t, nil)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return fmt.Errorf("no member has files of the map %q", c.Name)
	}
	if err := table(t.stdout, mapFileRows(found)); err != nil {
		return err
	}
	var ids []string
	for _, f := range found {
		switch f.State {
		case api.MapFilesUnused:
			ids = append(ids, f.ID)
		case api.MapFilesAway:
			t.warnf("%s is not running: repeat this command when it is back, or retire it with hearsay force-leave", f.Member)
		}
	}
	if len(ids) == 0 {
		return cmp.Or(failuresIn(found), errors.New("no running agent has unused files; first remove the map from the settings of agents, and restart them"))
	}
	question := fmt.Sprintf("Delete the unused files at %s? Keys of which they are the last copy are lost. Type yes: ", counted(len(ids), "agent"))
	if !c.Yes && !confirmed(t, question) {
		return errors.New("nothing was deleted; to skip the question, add --yes")
	}
	results, err := c.request(t, ids)
	if err != nil {
		return err
	}
	removed := len(slices.DeleteFunc(slices.Clone(results), func(f api.MapFiles) bool { return f.State != api.MapFilesRemoved }))
	err = errors.Join(t.println("deleted the files at "+counted(removed, "agent")), failuresIn(found), failuresIn(results))
	if err == nil && removed < len(ids) {
		return errors.New("the other agents have changed meanwhile; run the command again")
	}
	return err
}

func (c *mapRemoveCmd) request(t *terminal, ids []string) ([]api.MapFiles, error) {
	return ask(t, &c.connection, func(ctx context.Context, cl *client.Client) ([]api.MapFiles, error) {
		return cl.RemoveMap(ctx, c.Name, api.MapRemoval{Members: ids})
	})
}

func mapFileRows(all []api.MapFiles) [][]string {
	rows := [][]string{{"MEMBER", "STATE", "SIZE", "FILES"}}
	for _, f := range all {
		size, paths := "-", "-"
		if len(f.Paths) > 0 {
			size, paths = plaintext.Size(f.Bytes), strings.Join(f.Paths, ", ")
		}
		rows = append(rows, []string{f.Member, f.State, size, paths})
	}
	return rows
}

// failuresIn returns an error for each agent that has failed.
func failuresIn(all []api.MapFiles) (err error) {
	for _, f := range all {
		if f.State == api.MapFilesFailed {
			err = errors.Join(err, fmt.Errorf("%s may still have files: %s", f.Member, f.Error))
		}
	}
	return err
}
