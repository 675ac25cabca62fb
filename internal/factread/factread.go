// Package factread lends the agent two ways of reading shared facts that are no part of the API.
//
// They need the private fields of package view, which therefore sets them. This package cannot
// import view in turn, so their users assert their types.
package factread

// After is a func(s view.FactSnapshot, key string) iter.Seq[view.Fact]. It returns the facts of s
// that come after a key, in the order of their keys.
var After any

// NextBelow is a func(ctx context.Context, f view.Facts, after view.FactSnapshot, start string)
// (view.FactSnapshot, bool). It is Facts.Next for the keys that begin with start. A key followed by
// the byte 0 selects only that key.
var NextBelow any
