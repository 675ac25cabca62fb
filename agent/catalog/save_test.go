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
			forgetSaved(c.Catalog)
			if want := export(); !slices.Equal(got, want) {
				t.Errorf("%s: saved is\n%s\nwant\n%s", step.what, got, want)
			}
			if slices.Equal(got, last) {
				t.Errorf("%s: nothing has changed in\n%s", step.what, got)
			}
			last = got
		}
	})
}

// forgetSaved makes the next export encode all records again.
func forgetSaved(c *Catalog) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.exports.texts {
		c.exports.texts[id] = nil
	}
}

// BenchmarkRegister measures one registration among many, and the export after it. The export encodes either
// only the changed records or all of them.
func BenchmarkRegister(b *testing.B) {
	for _, of := range []struct {
		others int
		all    bool
	}{{250, true}, {250, false}, {2000, true}, {2000, false}} {
		others := of.others
		b.Run(fmt.Sprintf("others=%d/all=%t", others, of.all), func(b *testing.B) {
			c := loopback(b, 1)[0]
			service := func(i int) Registration {
				r := webService(fmt.Sprint("web-", i))
				r.Service.Name, r.Service.Port = fmt.Sprint("web-", i), 80
				return r
			}
			for i := range others {
				if err := c.Register(service(i), false); err != nil {
					b.Fatal(err)
				}
			}
			i := 0
			for b.Loop() {
				r := service(i % others)
				r.Service.Port = 81 + i
				if err := c.Register(r, false); err != nil {
					b.Fatal(err)
				}
				if of.all {
					forgetSaved(c)
				}
				for range c.Export() {
				}
				i = (i + 1) % 60_000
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
