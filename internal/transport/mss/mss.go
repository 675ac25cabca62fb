// Package mss limits the maximum segment size of TCP connections, for paths that lose large packets.
package mss

import "context"

// Small makes packets of at most 1,280 bytes, the least MTU of IPv6, whose header takes 40 and that of TCP 20.
const Small = 1220

type key struct{}

// WithSmall returns a context whose dials ask for [Small] segments. A context also passes through transports that wrap others.
func WithSmall(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// WantsSmall reports whether a context comes from [WithSmall].
func WantsSmall(ctx context.Context) bool { return ctx.Value(key{}) != nil }
