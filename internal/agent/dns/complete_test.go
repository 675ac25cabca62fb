package dns

import (
	"testing"

	miekg "github.com/miekg/dns"
)

func TestAnIncompleteCatalogueDeniesNoName(t *testing.T) {
	s, _ := serverOf(t, func(c *Config) { c.Complete = func() bool { return false } })
	if m := s.ask("none.service.consul", miekg.TypeA); m.Rcode != miekg.RcodeServerFailure {
		t.Errorf("an unknown service: %v", m)
	}
	if m := s.ask(s.cfg.Name+".node.consul", miekg.TypeA); m.Rcode != miekg.RcodeSuccess || len(m.Answer) != 1 {
		t.Errorf("its own node: %v", m)
	}
}
