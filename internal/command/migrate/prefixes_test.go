package migrate

import (
	"strings"
	"testing"
)

func TestProposedPrefixesCoverTheKeysOfEachProgram(t *testing.T) {
	var s survey
	s.proposePrefixes(nil)
	if s.etcdSettings() != "" || s.Differs != nil {
		t.Errorf("a proposal without keys: %+v", s.Report)
	}
	s.proposePrefixes([]string{"vault/core/lock", "vault/sys/token/id", "service/pg/members/a", "jobs/nightly run/.lock", "leader", "collectors/ring"})
	const want = "# etcd-prefixes = ['collectors/', 'jobs/nightly', 'leader', 'service/pg/', 'vault/']\n"
	if got := s.etcdSettings(); !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
