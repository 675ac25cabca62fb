package catalog

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"
)

// The next export contains each change, although unchanged records are not encoded again.
func TestExportHasEachChange(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		var last []string
		export := func() (texts []string) {
			for text := range c.Export() {
				texts = append(texts, string(text))
			}
			slices.Sort(texts[1:]) // the first is the reserved index
			return texts[1:]
		}
		for _, step := range []struct {
			what string
			do   func() error
		}{
			{"a service", func() error { return c.Register(webService("1"), false) }},
			{"a second one", func() error { return c.Register(webService("2"), false) }},
			{"a report", func() error { return c.Report("service:1", Passing, "fine") }},
			{"the same report later", func() error { return c.Report("service:1", Passing, "fine") }},
			{"other output", func() error { return c.Report("service:1", Passing, "still fine") }},
			{"a check", func() error {
				return c.RegisterCheck(Definition{Name: "more", ServiceID: "2", TTL: time.Minute, Status: Passing})
			}},
			{"its end", func() error { c.pass(2 * time.Minute); return nil }},
			{"no check", func() error { return c.DeregisterCheck("more") }},
			{"a check of the node", func() error { return c.RegisterCheck(Definition{Name: "disk", TTL: time.Hour}) }},
			{"its report", func() error { return c.Report("disk", Warning, "") }},
			{"maintenance", func() error { return c.Maintain("2", true, "a new disk") }},
			{"no maintenance", func() error { return c.Maintain("2", false, "") }},
			{"a drain", func() error { return c.Drain("1", time.Minute) }},
			{"its end", func() error { c.pass(2 * time.Minute); return nil }},
			{"no service", func() error { return c.Deregister("2") }},
		} {
			c.pass(time.Second)
			c.must(step.do())
			got := export()
			if slices.Equal(got, last) {
				t.Errorf("%s: nothing has changed in\n%s", step.what, got)
			}
			last = got
		}
	})
}

// BenchmarkRegister measures one registration among many of the same name, and the export after it.
func BenchmarkRegister(b *testing.B) {
	for _, others := range []int{250, 2000} {
		b.Run(fmt.Sprint("others=", others), func(b *testing.B) {
			c := loopback(b, 1)[0]
			for i := range others {
				if err := c.Register(webService(fmt.Sprint("web-", i)), false); err != nil {
					b.Fatal(err)
				}
			}
			for i := 0; b.Loop(); i = (i + 1) % 60_000 {
				r := webService(fmt.Sprint("web-", i%others))
				r.Service.Port = 81 + i
				if err := c.Register(r, false); err != nil {
					b.Fatal(err)
				}
				c.Export()
			}
		})
	}
}

// Older agents saved all fields of a check, including those that are not set.
func TestSavedChecksAreReadInFull(t *testing.T) {
	const text = `{"service":{"id":"1","name":"web","weights":{"passing":1,"warning":1}},"checks":[{"definition":{"ID":"c","Name":"c","Notes":"","ServiceID":"1",
		"HTTP":"","Header":null,"TCPUseTLS":false,"TTL":3600000000000,"Args":null,"Interval":0},"status":"passing","created":1,"changed":1}]}`
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.Close()
		one := c.restarted([][]byte{[]byte(text)})
		want := Definition{ID: "c", Name: "c", ServiceID: "1", TTL: time.Hour}
		for range 2 {
			if got := one.OwnChecks(); len(got) != 1 || !reflect.DeepEqual(got[0].Definition, want) {
				t.Errorf("read %+v, want %+v", got, want)
			}
			saved := slices.Collect(one.Export())
			one.Close()
			one = c.restarted(saved)
		}
	})
}
