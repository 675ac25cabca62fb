package services

import (
	"errors"
	"slices"
	"testing"
)

func TestAMemberIsUnreadableUntilItReplacesTheValue(t *testing.T) {
	r := newRig(t)
	a, b := r.join("a"), r.join("b")
	for _, prefix := range []string{servicesPrefix, healthPrefix, outputPrefix} {
		a.receive(b, Write{Key: keyOf(prefix, 0), Value: []byte("{")})
		if got := a.UnreadableMembers(); !slices.Equal(got, []string{"b"}) {
			t.Errorf("%s: the unreadable members are %v", prefix, got)
		}
		a.receive(b, Write{Key: keyOf(prefix, 0)})
		if got := a.UnreadableMembers(); got != nil {
			t.Errorf("%s: after the deletion, the unreadable members are %v", prefix, got)
		}
	}
}

func TestAFailureToPublishLastsUntilTheRetrySucceeds(t *testing.T) {
	r := newRig(t)
	a := r.join("a")
	a.do(func(m *Machine) error {
		m.Wrote([]Write{{Key: keyOf(servicesPrefix, 0), Err: errors.New("full")}})
		return nil
	})
	a.register("web")
	r.pass(publishRetry / 2)
	before := a.PublishFailure()
	r.pass(publishRetry)
	if after := a.PublishFailure(); before != "full" || after != "" {
		t.Errorf("the failure is %q before the retry, and %q after it", before, after)
	}
}
