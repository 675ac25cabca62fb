package agent

import (
	"crypto/rand"
	"os"
	"path/filepath"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/doctor"
)

// diagnosisFile, in the data directory, has a secret with which clients on this host may diagnose the
// agent without a token. Each start makes a new one, so it need not survive a power cut.
const diagnosisFile = "diagnosis.token"

// newDiagnosisSecret writes the file. Without a data directory the result is zero.
func (a *Agent) newDiagnosisSecret() (p doctor.Proof, err error) {
	if a.cfg.DataDir == "" {
		return p, nil
	}
	if p.File, err = filepath.Abs(filepath.Join(a.cfg.DataDir, diagnosisFile)); err != nil {
		return p, err
	}
	p.Secret = api.DiagnosisPrefix + rand.Text()
	err = a.disk.watch().Do("write "+p.File, func() error {
		_ = os.Remove(p.File) // a copy of the directory may have given it another mode
		return os.WriteFile(p.File, []byte(p.Secret+"\n"), 0o600)
	})
	return p, err
}
