package migrate

import (
	"path"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/hearsay-gossip/hearsay/internal/agent/locks"
	"github.com/hearsay-gossip/hearsay/internal/base/plaintext"
)

// prefixFor returns the prefix that a program needs in etcd if it locks a key, or writes it conditionally. That is
// usually the key's folder, where programs keep the related keys.
func prefixFor(key string) string {
	folder, _ := path.Split(key)
	switch {
	case strings.HasSuffix(key, "/core/lock"): // Vault writes all of its keys in transactions
		return strings.TrimSuffix(key, "core/lock")
	case strings.HasSuffix(folder, "/members/"): // Patroni also locks the leader key beside this folder
		return strings.TrimSuffix(folder, "members/")
	case folder == "":
		return key
	}
	return folder
}

// proposePrefixes reports the value of etcd-prefixes that covers the keys which need consensus.
func (s *survey) proposePrefixes(keys []string) {
	var prefixes []string
	for _, key := range keys {
		// The setting is a list, so a prefix has to end before the first separator.
		if parts := plaintext.List(prefixFor(key)); len(parts) > 0 {
			prefixes = append(prefixes, parts[0])
		}
	}
	s.EtcdPrefixes = locks.NewPrefixes(prefixes)
	addAny(&s.Differs, "Proposed etcd-prefixes", s.EtcdPrefixes,
		"With an etcd and this setting, these keys support locks, compare-and-set and transactions. Move all users of a prefix at the same time.")
}

// etcdSettings returns the proposal as comments for the configuration file, since only the operator knows the etcd.
func (s *survey) etcdSettings() string {
	if len(s.EtcdPrefixes) == 0 {
		return ""
	}
	line, _ := toml.Marshal(map[string][]string{"etcd-prefixes": s.EtcdPrefixes}) // cannot fail: only strings
	return "\n# For locks, compare-and-set and transactions, name the members of an etcd and uncomment both lines.\n" +
		"# etcd = ['https://HOST:2379']\n# " + string(line)
}
