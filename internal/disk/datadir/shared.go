package datadir

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/atomicfile"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/seal"
)

const (
	ownerFile = "owner"
	// aliasFile holds the owner's name and its alias. It repeats the name, because an older release replaces only ownerFile.
	aliasFile = "owner.alias"
	othersDir = "others"
	// predecessorWait is how long an agent that has named no owner may take to end. By default the chart allows a pod 35 s,
	// and restarts one that has not answered for 50 s.
	predecessorWait = 40 * time.Second
	lockEvery       = 100 * time.Millisecond
)

// Share is one installation's part of a directory that several may use, as Helm releases do with a directory of their node.
//
// The first installation has the directory itself, where agents that name no owner keep their data. So nothing moves in
// an upgrade or on the way back. Each other one has a subdirectory. Nothing is ever deleted.
//
// The agent chooses its part, because a hostPath with the name of the release would need a lookup in an upgrade, which
// helm template cannot do. A release with a new Secret would also find the data of the old cluster. An unlocked
// directory does not prove that its owner is gone, since that agent may be restarting; see IsGone.
type Share struct {
	Root    string
	Owner   string
	Cluster seal.ClusterID
	// Alias is the name by which other installations can check that this owner still exists. The default is Owner.
	Alias string
	// IsGone reports whether another owner is known to be uninstalled. It gets the owner's alias, and may be nil.
	IsGone func(owner string) bool

	former string // the name of an installation whose claim has ended
}

func (s Share) name() string { return url.QueryEscape(s.Owner) + "@" + s.Cluster.String() }

func (s Share) subdirectory() string { return filepath.Join(s.Root, othersDir, s.name()) }

// Find returns the data directory, and writes nothing. settled is false if that is the root, and nobody has claimed it.
func (s Share) Find() (dir string, settled bool, err error) {
	if _, err := os.Stat(s.subdirectory()); err == nil {
		return s.subdirectory(), true, nil
	}
	if cluster, err := snapshot.ClusterOf(snapshot.OS(), s.Root); err == nil && cluster != s.Cluster {
		return s.subdirectory(), true, nil
	}
	owner, err := os.ReadFile(filepath.Join(s.Root, ownerFile))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return s.Root, false, nil
	case err != nil:
		return "", false, fmt.Errorf("data directory: %w", err)
	case strings.TrimSpace(string(owner)) == s.name():
		return s.Root, true, nil
	case s.former != "" && strings.TrimSpace(string(owner)) == s.former:
		return s.Root, false, nil
	}
	return s.subdirectory(), true, nil
}

// endedClaim returns the name of the installation that has the root, if this one succeeds it: that one has the same
// cluster and is gone, and this one has no data of its own.
func (s Share) endedClaim() string {
	if _, err := os.Stat(s.subdirectory()); err == nil || s.IsGone == nil {
		return ""
	}
	text, _ := os.ReadFile(filepath.Join(s.Root, ownerFile)) // Find reports the error
	name := strings.TrimSpace(string(text))
	escaped, isOurs := strings.CutSuffix(name, "@"+s.Cluster.String())
	owner, err := url.QueryUnescape(escaped)
	if err != nil || !isOurs || owner == s.Owner || !s.IsGone(cmp.Or(s.aliasOf(name), owner)) {
		return ""
	}
	return name
}

// aliasOf returns the alias that the named installation has recorded, or the empty string.
func (s Share) aliasOf(name string) string {
	text, _ := os.ReadFile(filepath.Join(s.Root, aliasFile)) // most owners have no alias
	recorded, alias, _ := strings.Cut(strings.TrimSpace(string(text)), " ")
	if recorded != name {
		return ""
	}
	return alias
}

// recordAlias saves the alias if it has changed, as it can in a reinstallation. After an error, the next start tries again.
func (s Share) recordAlias() {
	if s.aliasOf(s.name()) != s.Alias {
		_ = atomicfile.WriteText(filepath.Join(s.Root, aliasFile), []byte(s.name()+" "+s.Alias+"\n"))
	}
}

// Claim returns the data directory, and takes the root if that is free. An agent of the same cluster that runs there
// without an owner, or for one that is gone, is this one's predecessor if it ends soon, and otherwise another installation.
func (s Share) Claim(ctx context.Context, log *slog.Logger) (string, error) {
	s.former = s.endedClaim()
	if s.former != "" {
		log.Info("the owner of the data directory is no longer installed", "dir", s.Root, "owner", s.former)
	}
	dir, err := s.tryClaim()
	if errors.Is(err, snapshot.ErrLocked) {
		log.Info("waiting for the agent that uses the data directory to end", "dir", s.Root, "limit", predecessorWait)
	}
	for limit := time.After(predecessorWait); errors.Is(err, snapshot.ErrLocked); {
		select {
		case <-time.After(lockEvery):
			dir, err = s.tryClaim()
		case <-limit:
			dir, err = s.subdirectory(), nil
		case <-ctx.Done():
			return "", errors.Join(err, ctx.Err())
		}
	}
	if dir == s.Root {
		s.recordAlias()
	}
	if dir != s.subdirectory() {
		return dir, err
	}
	if _, err := os.Stat(dir); err == nil {
		log.Info("using a subdirectory of the shared data directory", "dir", dir)
	} else {
		owner, _ := os.ReadFile(filepath.Join(s.Root, ownerFile)) // an older release writes none
		log.Warn("data directory belongs to another installation: starting empty in a subdirectory", "dir", dir, "other", strings.TrimSpace(string(owner)))
	}
	return dir, nil
}

func (s Share) tryClaim() (string, error) {
	if dir, settled, err := s.Find(); settled || err != nil {
		return dir, err
	}
	_ = snapshot.OS().MkdirAll(s.Root) // otherwise the lock fails
	lock, err := snapshot.OS().Lock(filepath.Join(s.Root, lockFile))
	if err != nil {
		return "", fmt.Errorf("data directory %s: %w", s.Root, err)
	}
	defer lock.Close()
	if dir, settled, err := s.Find(); settled || err != nil { // another one was faster
		return dir, err
	}
	s.recordAlias() // first, so that nobody finds the owner without its alias
	// An agent starts on a full disk, too, and reports that. Its next start tries again.
	_ = atomicfile.WriteText(filepath.Join(s.Root, ownerFile), []byte(s.name()+"\n"))
	return s.Root, nil
}
