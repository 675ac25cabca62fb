package doctor

import "context"

type recheckKey struct{}

// WithRecheck returns a context for the start of an agent. Its doctor then calls recheck, which reads the settings
// again without applying them, and returns why the next start would fail. Only the command knows where the settings
// come from. The function travels in the context so that it is no part of the API.
func WithRecheck(ctx context.Context, recheck func() error) context.Context {
	return context.WithValue(ctx, recheckKey{}, recheck)
}

// RecheckFrom returns the function of [WithRecheck], or nil.
func RecheckFrom(ctx context.Context) func() error {
	recheck, _ := ctx.Value(recheckKey{}).(func() error)
	return recheck
}
