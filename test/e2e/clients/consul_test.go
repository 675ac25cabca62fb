package clients

import (
	"slices"
	"testing"

	"github.com/hashicorp/consul/api"
)

// Consul's official Go client works for the calls that programs commonly make.
func TestConsulsClient(t *testing.T) {
	all := clusterOf(t)
	c, other := all[0].client, all[1].client

	services, meta, err := c.Catalog().Services(nil)
	must(t, err)
	if tags := services["web"]; !slices.Contains(tags, "n5") || meta.LastIndex == 0 || !meta.KnownLeader {
		t.Errorf("services are %v, %+v", services, meta)
	}
	nodes, _, err := c.Catalog().Nodes(nil)
	must(t, err)
	if len(nodes) != 5 || nodes[0].Node != "n1" {
		t.Errorf("%d nodes: %+v", len(nodes), nodes)
	}
	node, _, err := c.Catalog().Node("n2", nil)
	must(t, err)
	if node.Services["web-n2"] == nil {
		t.Errorf("node n2 is %+v", node)
	}
	if none, _, err := c.Catalog().Node("none", nil); err != nil || none != nil {
		t.Errorf("an unknown node is %+v, %v", none, err)
	}
	entries, _, err := c.Health().Service("web", "n3", true, &api.QueryOptions{Filter: `Service.Meta.rack == "r1"`, Near: "_agent"})
	must(t, err)
	if len(entries) != 1 || entries[0].Service.ID != "web-n3" || entries[0].Checks.AggregatedStatus() != api.HealthPassing {
		t.Errorf("web with tag n3 is %+v", entries)
	}

	t.Run("a status is seen by a blocking query elsewhere", func(t *testing.T) {
		must(t, c.Agent().UpdateTTL("alive-n1", "broken", api.HealthCritical))
		all[4].waitForWeb(4)
		must(t, c.Agent().PassTTL("alive-n1", "well"))
		all[4].waitForWeb(5)
		if status, _, err := c.Agent().AgentHealthServiceByID("web-n1"); err != nil || status != api.HealthPassing {
			t.Errorf("its own agent says %s, %v", status, err)
		}
	})
	t.Run("maintenance", func(t *testing.T) {
		must(t, c.Agent().EnableServiceMaintenance("web-n1", "new disk"))
		all[4].waitForWeb(4)
		must(t, c.Agent().DisableServiceMaintenance("web-n1"))
		all[4].waitForWeb(5)
	})
	t.Run("keys", func(t *testing.T) {
		_, err := c.KV().Put(&api.KVPair{Key: "app/color", Value: []byte("red"), Flags: 7}, nil)
		must(t, err)
		await(t, "the key at another agent", "red", func() string {
			pair, _, err := other.KV().Get("app/color", nil)
			must(t, err)
			if pair == nil {
				return ""
			}
			return string(pair.Value)
		})
		if done, _, err := c.KV().CAS(&api.KVPair{Key: "app/color"}, nil); err == nil || done {
			t.Errorf("compare-and-set gives %t, %v", done, err)
		}
	})
	t.Run("events", func(t *testing.T) {
		id, _, err := c.Event().Fire(&api.UserEvent{Name: "deploy", Payload: []byte("v2")}, nil)
		must(t, err)
		await(t, "the event at another agent", id+" v2", func() string {
			events, _, err := other.Event().List("deploy", nil)
			must(t, err)
			if len(events) == 0 {
				return ""
			}
			return events[0].ID + " " + string(events[0].Payload)
		})
	})
	t.Run("members and coordinates", func(t *testing.T) {
		members, err := c.Agent().Members(false)
		must(t, err)
		coordinates, _, err := c.Coordinate().Nodes(nil)
		must(t, err)
		if len(members) != 5 || len(coordinates) == 0 {
			t.Errorf("%d members, %d coordinates", len(members), len(coordinates))
		}
		if leader, err := c.Status().Leader(); err != nil || leader == "" {
			t.Errorf("leader is %q, %v", leader, err)
		}
	})
	t.Run("names", func(t *testing.T) {
		for question, want := range map[string]string{
			"n2.node.consul A": "127.0.0.32", "n3.web.service.consul A": "127.0.0.33", "n3.web.service.dc1.consul SRV": "1 1 8003 n3.node.dc1.consul.",
			"_web._n4.service.consul SRV": "1 1 8004 n4.node.dc1.consul.", "7f000001.addr.consul A": "127.0.0.1", "-x 127.0.0.35": "n5.node.dc1.consul.",
			"+tcp n2.node.consul A": "127.0.0.32", "none.service.consul A": "",
		} {
			if got := dig(t, all[0], question); got != want {
				t.Errorf("dig %s: %q, want %q", question, got, want)
			}
		}
		servers := "n1.node.dc1.consul.\nn2.node.dc1.consul.\nn3.node.dc1.consul.\nn4.node.dc1.consul.\nn5.node.dc1.consul."
		await(t, "all name servers", servers, func() string { return dig(t, all[0], "consul NS") })
	})
}
