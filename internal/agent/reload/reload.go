// Package reload tells the warnings of a reload from its failures.
package reload

// Warning is an error about what only a start of the agent applies. It fails `systemctl reload`, but not the
// request to Consul's endpoint, where Consul ignores such settings.
type Warning struct{ Err error }

func (w Warning) Error() string { return w.Err.Error() }

func (w Warning) Unwrap() error { return w.Err }

// Split returns the warnings among the joined errors of a reload, and whether there is any other error.
func Split(err error) (warnings []Warning, failed bool) {
	switch err := err.(type) { //nolint:errorlint // errors.As finds one error, and each one counts
	case nil:
		return nil, false
	case Warning:
		return []Warning{err}, false
	case interface{ Unwrap() []error }:
		for _, part := range err.Unwrap() {
			more, partFailed := Split(part)
			warnings, failed = append(warnings, more...), failed || partFailed
		}
		return warnings, failed
	}
	return nil, true
}
