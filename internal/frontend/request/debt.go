package request

import "context"

type debtKey struct{}

// WithoutDebt returns a context for a handler whose callers do without an answer.
func WithoutDebt(ctx context.Context) context.Context { return context.WithValue(ctx, debtKey{}, true) }

// OwesNothing reports whether a context comes from [WithoutDebt].
func OwesNothing(ctx context.Context) bool { return ctx.Value(debtKey{}) != nil }
