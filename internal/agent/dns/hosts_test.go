package dns

import (
	"sync"
	"testing"
	"time"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// silentRecursor returns the address of a recursor that never answers, over UDP or TCP.
func silentRecursor(t *testing.T) string {
	t.Helper()
	datagrams, streams, err := open(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = datagrams.Close(), streams.Close() })
	return streams.Addr().String()
}

func TestHostNamesResolveWhileAnyRecursorWorks(t *testing.T) {
	testsize.Slow(t)
	t.Parallel() // it waits for recurseTimeout
	silent, works, denies := silentRecursor(t), recursor(t, example), recursor(t, failing(miekg.RcodeNameError))
	// The slow recursor answers within its time, so the public one behind it must not learn the name.
	public := recursor(t, func(_ *miekg.Msg, q miekg.Question) { t.Errorf("the last recursor was asked for %s", q.Name) })
	// Only a lookup that outlasts the first recursor's turn may send a probe.
	probed := recursor(t, func(_ *miekg.Msg, q miekg.Question) {
		if q.Name != "localhost." || q.Qtype != miekg.TypeA {
			t.Errorf("the last recursor was asked for %s", q.Name)
		}
	})
	slow := recursor(t, func(m *miekg.Msg, q miekg.Question) {
		select {
		case <-time.After(recurseTimeout / 5):
		case <-t.Context().Done():
		}
		example(m, q)
	})
	var cases sync.WaitGroup
	for name, c := range map[string]struct {
		recursors []string
		host      string
		kind      uint16
		records   int
	}{
		"the third works":         {[]string{silent, silent, works, probed}, "db", miekg.TypeA, 2},
		"the third works for SRV": {[]string{silent, silent, works}, "db", miekg.TypeSRV, 3},
		"the fourth works":        {[]string{silent, silent, silent, works}, "db", miekg.TypeA, 2},
		"the answer needs TCP":    {[]string{silent, silent, works}, "big", miekg.TypeA, 101},
		"the order decides":       {[]string{silent, slow, probed}, "db", miekg.TypeA, 2},
		"the first is slow":       {[]string{slow, public, public}, "db", miekg.TypeA, 2},
		"a denial counts":         {[]string{silent, silent, denies, works}, "db", miekg.TypeA, 1},
		"none works":              {[]string{silent, silent, silent}, "db", miekg.TypeA, 1},
	} {
		s, services := serverOf(t, func(cfg *Config) { cfg.Recursors = c.recursors })
		offer(t, services, catalog.Service{Name: "web", Address: c.host + ".example.com"})
		cases.Go(func() {
			m := s.reply(new(miekg.Msg).SetQuestion("web.service.consul.", c.kind), true, client)
			if got := len(m.Answer) + len(m.Extra); got != c.records {
				t.Errorf("%s: %d records, want %d: %s", name, got, c.records, inOrder(m))
			}
		})
	}
	cases.Wait()
}

func TestLaterRecursorsLearnNoHostNameThatAnEarlierOneKnows(t *testing.T) {
	public := recursor(t, func(_ *miekg.Msg, q miekg.Question) { t.Errorf("the last recursor was asked for %s", q.Name) })
	s, c := serverOf(t, func(c *Config) {
		c.Recursors = []string{recursor(t, failing(miekg.RcodeRefused)), recursor(t, example), public}
	})
	offer(t, c, catalog.Service{Name: "web", Address: "db.example.com"})
	if m := s.ask("web.service.consul", miekg.TypeA); len(m.Answer) != 2 {
		t.Errorf("the answer is %s", inOrder(m))
	}
}

// The last recursor ignores the probe, so at first it cannot be told from the silent ones.
func TestAnAnswerWaitsOnlyForRecursorsThatHaveShownThatTheyWork(t *testing.T) {
	testsize.Slow(t)
	t.Parallel() // it waits for recurseTimeout
	silent := silentRecursor(t)
	last := recursor(t, func(m *miekg.Msg, q miekg.Question) {
		if q.Name == "localhost." {
			<-t.Context().Done()
		}
		example(m, q)
	})
	s, c := serverOf(t, func(c *Config) { c.Recursors = []string{silent, silent, last} })
	for i, name := range []string{"first", "second"} {
		offer(t, c, catalog.Service{Name: name, Address: name + ".example.com"})
		if m := s.ask(name+".service.consul", miekg.TypeA); len(m.Answer) != 1+i {
			t.Errorf("%s, want %d addresses", inOrder(m), i)
		}
		s.recursors.running.Wait()
	}
}
