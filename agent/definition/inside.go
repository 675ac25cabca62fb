package definition

import (
	"github.com/hearsay-gossip/hearsay/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/hinge"
)

// inside has what the agent needs beyond the API. strict is its setting strict-checks; see misspelt.go.
type inside struct{}

type hinged = hinge.To[inside]

var _ = File{}.hinged // only other packages use it, which the linter cannot see

// UnfitName returns the name of the service f.Unfit[i].
func (inside) UnfitName(f *File, i int) string { return f.unfitNames[i] }

// Read is [Read].
func (inside) Read(source string, data []byte, strict bool) (File, error) {
	return readFile(source, data, strict)
}

// ServiceReader returns a function like [Service].
func (inside) ServiceReader(strict bool) func([]byte) (catalog.Registration, []Warning, error) {
	return func(body []byte) (catalog.Registration, []Warning, error) {
		return read(body, strict, (*reader).serviceWithoutMesh)
	}
}

// NodeReader returns a function like [Node].
func (inside) NodeReader(strict bool) func([]byte) (catalog.External, []Warning, error) {
	return func(body []byte) (catalog.External, []Warning, error) { return read(body, strict, (*reader).node) }
}
