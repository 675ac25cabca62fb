package agent

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

func TestAnUnknownDefaultTokenIsAProblem(t *testing.T) {
	cfg, _ := serviceDir(t)
	cfg.ACL, cfg.ACLDefaultTokenFile = ACLEnforce, filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(cfg.ACLDefaultTokenFile, []byte("nobody-has-made-this-token"), 0o600); err != nil {
		t.Fatal(err)
	}
	a := start(t, cfg)
	for a.tokens.View(func(*acl.Directory) error { return nil }) != nil { // no token is unknown while they load
		runtime.Gosched()
	}
	if a.sight().TokenFailure == "" {
		t.Error("the token is taken for valid")
	}
	if err := a.loadDefaultToken(""); err != nil || a.sight().TokenFailure != "" {
		t.Errorf("with the anonymous token: %q, %v", a.sight().TokenFailure, err)
	}
}
