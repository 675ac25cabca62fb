package servicedir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/base/typo"
)

// Skipped returns a warning for each file of a directory that looks like a definition, but is not read.
// Backups, certificates and the like get none.
func Skipped(dir string) (warnings []string) {
	entries, _ := os.ReadDir(dir) // whoever lists the definitions reports the error
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		if why := whySkipped(path); why != "" {
			warnings = append(warnings, path+" is not read: "+why)
		}
	}
	return warnings
}

func whySkipped(path string) string {
	name, ext := filepath.Base(path), filepath.Ext(path)
	switch {
	case !looksLikeDefinition(name):
		return ""
	case ext != ".json" && ext != ".hcl":
		return "only names that end in .json or .hcl count, in lower case"
	case strings.HasPrefix(name, "."):
		return "its name begins with a dot"
	}
	switch info, err := os.Stat(path); {
	case errors.Is(err, fs.ErrNotExist):
		return "it is a link without a target"
	case err == nil && !info.Mode().IsRegular():
		return "it is not a regular file"
	}
	return ""
}

func looksLikeDefinition(name string) bool {
	// Editors and macOS leave such files beside the real ones, and people switch files off in this way.
	if strings.HasPrefix(name, "._") || strings.HasPrefix(name, ".#") || strings.TrimRight(name, "~#_-") != name {
		return false
	}
	name = strings.TrimRight(strings.ToLower(name), ". \r")
	ext := filepath.Ext(strings.TrimSuffix(name, ".txt")) // Notepad adds that
	return typo.Near(ext, ".json") || slices.Contains([]string{".hcl", ".hlc", ".yaml", ".yml"}, ext)
}
