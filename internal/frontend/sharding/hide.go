package sharding

import (
	"context"
	"strings"
)

type hideKey struct{}

// HideRequests returns a context for a reader of questions that must not get the requests of maps, even if it names their topics.
func HideRequests(ctx context.Context) context.Context {
	return context.WithValue(ctx, hideKey{}, true)
}

// HidesRequests reports whether a context comes from [HideRequests].
func HidesRequests(ctx context.Context) bool { return ctx.Value(hideKey{}) != nil }

// IsTopic reports whether a topic has the form of a map's: the prefix, the name of the map, a slash, and the kind of request.
//
// Readers and handlers of all topics do not get such requests. These may hold keys and values, and their senders would wait for
// the reader's answer, or take it for that of a member.
func IsTopic(topic string) bool {
	rest, hasPrefix := strings.CutPrefix(topic, KeyPrefix)
	return hasPrefix && strings.Contains(rest, "/")
}
