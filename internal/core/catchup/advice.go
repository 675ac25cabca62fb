package catchup

import (
	"errors"
	"fmt"
)

const bootstrapCall = `"hearsay bootstrap" or Node.Bootstrap`

// advice returns how long a wait can take, and what ends it. It is empty if the cause is no wait of this package.
//
// A bootstrap can hide a cluster's data, so it is advised only where nothing else may help.
func (e Error) advice() string {
	length := "this wait has no time limit"
	if e.Limit > 0 {
		length = fmt.Sprintf("this wait takes up to %v", e.Limit)
	}
	is := func(cause error) bool { return errors.Is(e.Cause, cause) }
	switch {
	case is(ErrUnconfirmed):
		return "if all peers had left, this wait ends when the node has run alone for an hour, and otherwise it has no time limit; " +
			`start a peer, or if all are gone for good, use "hearsay force-leave" for each of them, or ` + bootstrapCall
	case e.Stuck:
		return "this wait has no time limit; if no member will bring the data, " + bootstrapCall + " lets this node go on with what it has"
	case is(ErrUnfound):
		return fmt.Sprintf("this wait ends %v after the start of the first new node; if the cluster is really new, %s ends it now", e.Limit, bootstrapCall)
	case is(ErrPeers):
		return length + `; start them, or if they are gone for good, use "hearsay force-leave" or Node.Retire`
	case is(ErrNoSeed), is(ErrSilent), is(ErrNoName):
		return length + "; start a seed, or correct the list of seeds"
	case is(ErrLost):
		return "this wait ends when a member with the data responds; start one"
	case is(ErrRefused):
		return length + "; give this node the current ring key"
	case is(ErrFull), is(ErrOldCluster): // these name their cures
		return length
	case is(ErrStarting):
		return `this takes a few seconds, unless one of them waits for something else; "hearsay info" there says what to do`
	case is(ErrLoading):
		return "this ends by itself when the copy is complete"
	}
	return ""
}
