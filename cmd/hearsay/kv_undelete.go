package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
)

// undelete is "kv undo --recurse". It shows the deleted keys, and then has the agent restore exactly these.
func (c *kvUndoCmd) undelete(t *terminal, terms client.Terms) error {
	since, until, err := parsePeriod(c.Since, c.Until, time.Now())
	if err != nil {
		return err
	}
	if err := c.keep(t); err != nil {
		return err
	}
	request := api.KVUndeleteRequest{Prefix: c.Key, Since: since.text, Until: until.text}
	send := func(ctx context.Context, cl *client.Client) (api.KVUndeletion, error) {
		return cl.Undelete(ctx, request, terms)
	}
	found, err := ask(t, &c.connection, send)
	if err != nil {
		return err
	}
	restorable, err := showDeleted(t, &found)
	if err != nil {
		return err
	}
	var incomplete error
	if restorable < len(found.Keys) || found.Lost > 0 {
		incomplete = errors.New("not all deleted keys can be restored")
	}
	if restorable == 0 && incomplete == nil {
		return t.println("nothing to restore")
	}
	if restorable == 0 {
		return incomplete
	}
	if !c.Yes && !confirmed(t, "Type yes to restore "+counted(restorable, "key")+": ") {
		return errors.New("not confirmed, so nothing was changed; in a script, use --yes")
	}
	request.Plan = found.Plan
	done, err := ask(t, &c.connection, send)
	if err != nil {
		return err
	}
	if done.Restored < restorable {
		t.warnf("left out %s that others have written meanwhile", counted(restorable-done.Restored, "key"))
	}
	return cmp.Or(t.println("restored "+counted(done.Restored, "key")), incomplete)
}

// showDeleted prints the keys of a deletion and what an undo leaves out, and returns how many keys it would restore.
func showDeleted(t *terminal, found *api.KVUndeletion) (restorable int, err error) {
	rows := [][]string{{"KEY", "DELETED", "BY", "ACTION"}}
	for _, k := range found.Keys {
		action := "cannot be restored: " + k.Problem
		if k.Problem == "" {
			action = "restore"
			restorable++
		}
		rows = append(rows, []string{k.Key, clock(k.Time), cmp.Or(k.Writer, "-"), action})
	}
	if len(found.Keys) > 0 {
		err = table(t.stdout, rows)
	}
	if found.Rewritten > 0 {
		fmt.Fprintf(t.stderr, "hearsay: leaving out %s with a value from after the deletion\n", counted(found.Rewritten, "key"))
	}
	if found.Others > 0 {
		fmt.Fprintf(t.stderr, "hearsay: leaving out %s from other deletions; to choose deletions, use --since and --until\n", counted(found.Others, "key"))
	}
	if found.Lost > 0 {
		t.warnf("the agent has had no room for the values of %s of the deletion", counted(found.Lost, "more key"))
	}
	return restorable, err
}
