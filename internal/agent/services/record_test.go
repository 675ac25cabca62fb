package services

import (
	"testing"
	"time"
)

// Applications older than the catalogue may use keys with the same prefix as its keys.
func TestOnlyBucketsBelongToTheCatalogue(t *testing.T) {
	for key, want := range map[string]bool{
		keyOf(servicesPrefix, 0): true, keyOf(healthPrefix, buckets-1): true, keyOf(outputPrefix, 7): true,
		keyOf(servicesPrefix, buckets): false, "hearsay/services/web": false, "hearsay/own": false, "zone": false, VersionKey: true, DNSKey: true,
	} {
		if OwnsKey(key) != want {
			t.Errorf("OwnsKey(%q) = %v", key, !want)
		}
	}
}

func TestAddressesOfHosts(t *testing.T) {
	for text, want := range map[string]bool{
		"10.0.0.1": true, "::1": true, "web.example.org": true, "web_1": true, "db.": true,
		"": false, "10.0.0.300": false, "10.0.0.1:80": false, "http://web": false, "[::1]": false, "a b": false,
	} {
		if IsAddress(text) != want {
			t.Errorf("IsAddress(%q) = %v", text, !want)
		}
	}
}

func TestAReservedKeyNeitherShowsNorWakesAWatcher(t *testing.T) {
	r := newRig(t, "owner", "reader")
	owner, reader := r.agents[0], r.agents[1]
	owner.register("db")
	r.pass(time.Second)
	indexes := func() [2]uint64 { return [...]uint64{reader.Index(TopicService("db")), reader.Index(TopicNodes())} }
	before := indexes()
	for _, key := range []string{"shard/carts", "hearsay/problems", "hearsay/key-file", EtcdKey, LibraryKey, "hearsay/of-a-later-release"} {
		reader.receive(owner, Write{Key: key, Value: []byte("1")})
		if meta := reader.NodeNamed("owner").Meta; len(meta) > 0 || indexes() != before {
			t.Errorf("after %s the node has %v, and the indexes have gone from %v to %v", key, meta, before, indexes())
		}
	}
	reader.receive(owner, Write{Key: "shard", Value: []byte("1")})
	if meta := reader.NodeNamed("owner").Meta; meta["shard"] != "1" || indexes() == before {
		t.Errorf("after a key of an application the node has %v, and the indexes are %v", meta, indexes())
	}
}
