package datadir

import (
	"os"
	"path/filepath"
)

// verifiedFile, in the data directory, says which signatures the node had accepted at its last clean stop. It is
// only a cache, so errors are ignored.
const verifiedFile = "verified"

// Verified reads the file.
func (d *Dir) Verified() []byte {
	b, _ := os.ReadFile(filepath.Join(d.cfg.Dir, verifiedFile))
	return b
}

// SaveVerified writes the file. A run that has met nobody leaves the last one.
func (d *Dir) SaveVerified(b []byte) {
	if len(b) > 0 {
		_ = d.writeFile(verifiedFile, b)
	}
}
