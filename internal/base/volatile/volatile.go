// Package volatile recognizes the directories whose files do not outlast a restart of the host or the container.
package volatile

// Place is where such a directory is, in words that follow "the directory is".
type Place string

// The places.
const (
	None      Place = ""
	Memory    Place = "on a file system in memory"
	Container Place = "in a container's own layer, and not on a volume"
)
