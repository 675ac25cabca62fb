package migrate

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
)

// Up to Consul 1.14 the list of tokens has the secret of a legacy token, and not its rules.
func TestALegacyTokenInTheListBlocksTheMove(t *testing.T) {
	var listed consulToken
	const entry = `{"AccessorID": "0f0e0d0c-0b0a-4908-8706-050403020100", "SecretID": "the-secret-of-the-old-app", "Legacy": true}`
	if err := json.Unmarshal([]byte(entry), &listed); err != nil {
		t.Fatal(err)
	}
	c := converter{Records: new(Records), directory: acl.NewDirectory()}
	c.addToken(&listed)
	if len(c.Blocks) != 1 || !strings.Contains(c.Blocks[0], "legacy") || c.Tokens != 0 {
		t.Errorf("%d tokens are copied; blockers: %q", c.Tokens, c.Blocks)
	}
}
