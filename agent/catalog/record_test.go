package catalog

import (
	"fmt"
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

// Each change reads the whole bucket again, but unchanged records are held in memory only
// once.
func TestRecordsThatStayAreHeldOnce(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		var ids []string
		for i := 0; len(ids) < 3; i++ {
			if id := fmt.Sprint("web-", i); bucketOf(id) == 7 {
				ids = append(ids, id)
				c.must(c.Register(webService(id), false))
				c.pass(10 * time.Second)
			}
		}
		for _, one := range c.all {
			h := one.hosts.byKey[string(c.hosts.self.node.Member[:])]
			if n := len(h.bucket(7).records); n != len(ids) {
				t.Errorf("%s: the bucket has %d records", one.hosts.self.node.Name, n)
			}
			for _, r := range h.bucket(7).records {
				if h.offers[r.Service.ID].record != r {
					t.Errorf("%s: %s is there twice", one.hosts.self.node.Name, r.Service.ID)
				}
			}
		}
	})
}
