package agent

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/seal"
)

// keySinceFile holds, in the data directory, the ID of the ring key and when this agent first saw
// it. The time of the file ring.key does not show that, since systemd and Kubernetes write the
// file again at each start, and a copy has a time of its own.
const keySinceFile = "ring.since"

// clockMin is a time before all keys. An earlier time comes from a clock that was not set yet, or
// from an archive without times.
var clockMin = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)

// keySince is a ring key with the earliest time at which it is known to have been in use.
type keySince struct {
	id   seal.KeyID
	time time.Time
}

// earlier notes a time at which the key existed.
func (k *keySince) earlier(t time.Time) {
	if t.After(clockMin) && (t.Before(k.time) || k.time.Before(clockMin)) {
		k.time = t
	}
}

// keySince returns the earliest time that is known for the key with which the agent starts, and
// notes it for later starts. The file of the key is in the directory from, which is empty if there
// is none.
func (a *Agent) keySince(from string) keySince {
	k := keySince{id: a.ring.Primary(), time: a.begun}
	if from == "" {
		return k // the key of --dev, which cannot be replaced
	}
	if info, err := os.Stat(filepath.Join(from, seal.RingFile)); err == nil {
		k.earlier(info.ModTime())
	}
	if a.cfg.DataDir == "" {
		return k
	}
	name := filepath.Join(a.cfg.DataDir, keySinceFile)
	text, _ := os.ReadFile(name) // the file is missing at the first start
	if stamp, same := strings.CutPrefix(string(text), k.id.String()+" "); same {
		if t, err := time.Parse(time.RFC3339, strings.TrimSpace(stamp)); err == nil {
			k.earlier(t)
		}
	}
	if now := fmt.Sprintf("%s %s\n", k.id, k.time.UTC().Format(time.RFC3339)); now != string(text) {
		_ = os.WriteFile(name, []byte(now), 0o600) // if the disk is full, saving the state reports it, and the next start tries again
	}
	return k
}

// keyAge returns how many keys the agent accepts, and for how long it has used the present one, as
// far as it knows.
func (a *Agent) keyAge() (accepted int, age time.Duration) {
	keys := a.keys.Keys()
	since := keys[0].Since // zero for the first key of a cluster
	if first := a.firstKey; keys[0].ID == first.id && (since.IsZero() || first.time.Before(since)) {
		since = first.time
	}
	if since.IsZero() {
		since = a.begun
	}
	return len(keys), max(0, time.Since(since))
}
